import type { NodeId } from '@synod/groups';
import { agreedMs, type Clocks, majorityMs, majorityOf, type OracleTime } from '@synod/metadata';
import type { Clock } from '@synod/runtime';

/** Change of the wall clock against the monotonic clock from which it counts as a jump. */
const JUMP_MS = 100;
/** Time for which a member that has never seen an agreement waits for further members, as they start one after another. */
const STARTING_US = 2_000_000;

export interface MemberClocksOptions {
  readonly clock: Clock;
  readonly nodeId: NodeId;
  /** Returns the node of each voter; undefined for a voter that has not joined yet. */
  readonly voters: () => readonly (NodeId | undefined)[];
  /** Returns another member's wall clock: `untold` for a member of 0.5.0, and undefined while its heartbeats do not arrive. */
  readonly wallMsOf: (member: NodeId) => number | 'untold' | undefined;
}

/** Follows the time of the members' majority. Every member does, so that a new leader knows the time from before the failure. */
export class MemberClocks implements OracleTime {
  /** The majority's time minus the monotonic clock; undefined until there is a first estimate. */
  private majorityOffsetMs: number | undefined;
  /** The own wall clock minus the monotonic clock, at the latest `update`. */
  private ownOffsetMs = Infinity;
  /** The majority's time minus the own wall clock; exactly 0 while they agree. */
  private correctionMs = 0;
  private undecidedSinceUs: number | undefined;

  constructor(private readonly options: MemberClocksOptions) {}

  nowMs(): number {
    const { clock } = this.options;
    const wallMs = clock.wallMs();
    if (Math.abs(wallMs - clock.monotonicUs() / 1_000 - this.ownOffsetMs) <= JUMP_MS) return wallMs + this.correctionMs;
    return this.decide(this.read(), undefined);
  }

  settle(reachedMs: number): boolean {
    this.update();
    if (this.majorityOffsetMs !== undefined) return true;
    const clocks = this.read();
    if (clocks.heardCount < majorityOf(clocks)) return false;
    // With a majority of 0.5.0, the own clock is all that there is.
    const isAlone = clocks.readingsMs.length < majorityOf(clocks);
    const nowUs = this.options.clock.monotonicUs();
    if (!isAlone && nowUs - (this.undecidedSinceUs ??= nowUs) < STARTING_US) return false;
    this.decide(clocks, isAlone ? clocks.ownMs : reachedMs);
    return true;
  }

  /** Takes in the latest readings. Must be called after each heartbeat of another member. */
  update(): void {
    this.decide(this.read(), undefined);
  }

  /**
   * Returns the majority's time, and keeps it. Returns the own time while there is no estimate.
   * @param guessMs time to expect if the clocks have never agreed
   */
  private decide(clocks: Clocks, guessMs: number | undefined): number {
    const monotonicMs = this.options.clock.monotonicUs() / 1_000;
    const keptMs = this.majorityOffsetMs === undefined ? undefined : monotonicMs + this.majorityOffsetMs;
    const expectedMs = keptMs ?? agreedMs(clocks) ?? guessMs;
    if (expectedMs === undefined) return clocks.ownMs;
    const timeMs = majorityMs(clocks, expectedMs);
    this.majorityOffsetMs = timeMs - monotonicMs;
    this.ownOffsetMs = clocks.ownMs - monotonicMs;
    this.correctionMs = Math.round(timeMs - clocks.ownMs);
    return clocks.ownMs + this.correctionMs;
  }

  private read(): Clocks & { readonly heardCount: number } {
    const { clock, nodeId: self, voters, wallMsOf } = this.options;
    const ownMs = clock.wallMs();
    const readings = voters().map((voter) => (voter === self ? ownMs : voter === undefined ? voter : wallMsOf(voter)));
    return {
      voterCount: readings.length,
      readingsMs: readings.filter((reading) => typeof reading === 'number'),
      heardCount: readings.filter((reading) => reading !== undefined).length,
      ownMs,
    };
  }
}
