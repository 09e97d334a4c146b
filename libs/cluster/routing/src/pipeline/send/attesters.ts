import { type Clock, Patience, RoundTrip, SynodError } from '@synod/runtime';

/** Largest number of voters with which the leader and any one follower form a quorum. */
const VOTERS_MAX = 3;
export const ATTESTER_TIMEOUT_US_MAX = 1_000_000;
/** Time limit for an attester, in round trips and its bounds. After it, the leader must ask its followers. */
const LIMIT = { roundTrips: 3, usMin: 100_000, usMax: ATTESTER_TIMEOUT_US_MAX } as const;
/** Pause between two checks whether an attester that has failed answers again. */
const RECHECK_US = 1_000_000;

/** Chooses the voters that confirm leaders for one asker, and measures the time that this takes. The choice affects speed only. */
export class Attesters {
  /** Time until a leader and its attester have both answered: the asker's round trip to a quorum. */
  readonly roundTrip = new RoundTrip();
  /** Time of the next check of each attester that has failed. No caller waits for such an attester. */
  private readonly failures = new Map<string, number>();
  private readonly patience: Patience;
  /** Latest attester that has answered a check, and the time of its answer. */
  private latestCheck = { address: '', atUs: -Infinity };

  constructor(
    private readonly clock: Clock,
    /** Reports whether a node is in the asker's zone. */
    private readonly isNear: (address: string) => boolean,
    /** Asks a node for any attestation. */
    private readonly probe: (address: string, timeoutUs: number) => Promise<unknown>,
    /** Reports whether a node is sick or cordoned. */
    private readonly isAvoided: (address: string) => boolean = () => false,
  ) {
    this.patience = new Patience(clock, LIMIT.usMin, LIMIT.usMax);
  }

  get timeoutUs(): number {
    return Math.min(LIMIT.usMax, Math.max(this.patience.us, LIMIT.roundTrips * this.roundTrip.upperBoundUs));
  }

  /**
   * Returns the nearest voter beside the leader; undefined if the leader must ask its followers itself.
   * @param awake nodes that get a request anyway
   */
  choose(
    voters: readonly string[],
    leader: string | undefined,
    awake?: { has(address: string): boolean },
  ): string | undefined {
    if (voters.length > VOTERS_MAX || voters.length < 2) return undefined;
    let best: string | undefined;
    let bestRank = -1;
    for (const voter of voters) {
      if (voter === leader || (this.failures.size > 0 && this.isFailing(voter))) continue;
      const rank =
        (this.isAvoided(voter) ? 0 : 4) + (this.isNear(voter) ? 2 : 0) + (awake?.has(voter) === true ? 1 : 0);
      if (rank <= bestRank) continue;
      best = voter;
      bestRank = rank;
    }
    return best;
  }

  /** Avoids an attester until it has passed a check. @throws `error` if it is a bug */
  failed(address: string, error?: unknown): undefined {
    if (error !== undefined && !(error instanceof SynodError)) throw error as Error;
    this.failures.set(address, this.clock.monotonicUs() + RECHECK_US);
  }

  private isFailing(address: string): boolean {
    const checkUs = this.failures.get(address);
    if (checkUs === undefined) return false;
    const nowUs = this.clock.monotonicUs();
    if (nowUs < checkUs) return true;
    this.failures.set(address, Infinity);
    this.probe(address, LIMIT.usMax).then(
      () => this.checked(address, nowUs),
      (error: unknown) => this.failed(address, error),
    );
    return true;
  }

  /** Handles a false alarm. One slow attester is better avoided than awaited, so the limit grows only if another has failed too. */
  private checked(address: string, sentUs: number): void {
    const atUs = this.clock.monotonicUs();
    const { latestCheck } = this;
    this.latestCheck = { address, atUs };
    if (latestCheck.address !== address && atUs - latestCheck.atUs < RECHECK_US + LIMIT.usMax)
      this.patience.recordDelay(this.timeoutUs);
    if (atUs - sentUs <= this.timeoutUs) this.failures.delete(address);
    else this.failed(address);
  }
}
