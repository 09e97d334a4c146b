import { compareBallots, type Ballot } from './ballot';
import type { ReleasedLeases } from './messages';
import type { LeaseTerms } from './options';
import type { Outbox } from './outbox';

/** Leader to which this acceptor has granted a lease. `round` is the read-index round of the latest grant. */
interface LeaseHolder {
  readonly ballot: Ballot;
  readonly round: number;
}

/** Lease that this acceptor has granted. */
interface Grant {
  /** Leader that holds the lease. `undefined` after a restart, because the log does not record the leader. */
  readonly granted: LeaseHolder | undefined;
  readonly untilUs: number;
}

/**
 * Leases that this acceptor has granted to leaders. Until a lease ends, the acceptor promises no ballot to other candidates (invariant
 * `no-promise-under-a-granted-lease`).
 *
 * Individual grants are not persisted; the log records only the longest lease duration. After a restart, the acceptor waits for that
 * duration before it makes a promise or grants a lease.
 */
export class LeaseGrants {
  private hold: Grant | undefined;
  /** Longest lease duration that this acceptor has recorded in its log, in microseconds. */
  private loggedUs = 0;
  private restarted = false;

  constructor(
    /** Duration of leases. If `undefined`, this acceptor grants no leases. */
    private readonly terms: LeaseTerms | undefined,
    private readonly outbox: Outbox,
  ) {}

  /** Whether this acceptor needs a clock. True if leases are enabled, or if a lease may have survived a restart. */
  get needsTime(): boolean {
    return this.terms !== undefined || this.loggedUs > 0;
  }

  /** Restores the longest lease duration from a `lease-granted` record of the log. */
  restore(holdUs: number): void {
    this.loggedUs = holdUs;
    this.restarted = holdUs > 0;
  }

  /** Log record of the longest lease duration granted by this acceptor. The host must rewrite it before truncating the log. */
  get hardState(): { readonly kind: 'lease-granted'; readonly holdUs: number }[] {
    return this.loggedUs > 0 ? [{ kind: 'lease-granted', holdUs: this.loggedUs }] : [];
  }

  /**
   * Updates the acceptor's clock. The first call after a restart starts a waiting period: the acceptor makes no promises until any lease
   * that it granted before the restart has expired.
   */
  advanceClock(nowUs: number): void {
    if (this.restarted) {
      this.hold = { granted: undefined, untilUs: nowUs + this.loggedUs };
      this.restarted = false;
    }
    const ownUs = this.terms?.holdUs ?? 0;
    // All leases from before the restart have expired. So the log may now record the shorter duration of the current settings.
    if (this.loggedUs > ownUs && !this.holderIsUnknown(nowUs)) this.log(ownUs);
  }

  /**
   * Tries to grant a lease to the leader of `ballot`. The caller must sync the log before acknowledging a grant.
   * @returns whether the lease was granted
   */
  grant(ballot: Ballot, round: number, holdUs: number, nowUs: number): boolean {
    if (this.terms === undefined || holdUs > this.terms.holdUs || this.holderIsUnknown(nowUs)) return false;
    const before = this.hold?.granted;
    const order = before === undefined ? 1 : compareBallots(ballot, before.ballot);
    if (order < 0) return false; // This request is late: a newer leader already has a lease.
    if (holdUs > this.loggedUs) this.log(this.terms.holdUs);
    const latest = order === 0 ? Math.max(round, before?.round ?? 0) : round;
    this.hold = { granted: { ballot, round: latest }, untilUs: Math.max(nowUs + holdUs, this.hold?.untilUs ?? 0) };
    return true;
  }

  /**
   * Reports whether another leader may still hold a lease. If so, this acceptor must not promise `ballot`.
   * @param released leases to ignore, because their holder has given them up
   */
  forbids(ballot: Ballot, released: ReleasedLeases | undefined, nowUs: number): boolean {
    const { hold } = this;
    if (hold === undefined || nowUs >= hold.untilUs) return false;
    const { granted } = hold;
    if (granted === undefined) return true;
    if (compareBallots(ballot, granted.ballot) <= 0 || ballot.replica === granted.ballot.replica) return false;
    return !isReleased(granted, released);
  }

  /** Cancels the lease that this replica granted, if the leader has released it. */
  release(released: ReleasedLeases | undefined): void {
    if (this.hold?.granted !== undefined && isReleased(this.hold.granted, released)) this.hold = undefined;
  }

  /** Reports whether a lease granted before the last restart may still be valid. The acceptor no longer knows who holds it. */
  private holderIsUnknown(nowUs: number): boolean {
    return this.hold !== undefined && this.hold.granted === undefined && nowUs < this.hold.untilUs;
  }

  private log(holdUs: number): void {
    this.outbox.persist({ kind: 'lease-granted', holdUs });
    this.loggedUs = holdUs;
  }
}

function isReleased({ ballot, round }: LeaseHolder, released: ReleasedLeases | undefined): boolean {
  return released !== undefined && compareBallots(released.ballot, ballot) === 0 && released.round >= round;
}
