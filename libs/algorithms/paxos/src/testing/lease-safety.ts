import { invariant } from '@synod/invariant';
import { compareBallots, formatBallot, type Ballot, type ReplicaId } from '../ballot';
import type { Configuration } from '../configuration';
import type { Effects } from '../effects';
import type { Envelope, Message } from '../messages';
import type { LeaseTerms } from '../options';
import { isQuorumOf } from './quorum';

/** Lease that an acceptor has granted to a leader. */
interface ConfirmedLease {
  readonly ballot: Ballot;
  readonly round: number;
  /** Expiry time of the lease, in true simulation time. Until then, the acceptor must reject other candidates. */
  readonly untilUs: number;
}

/** Checks the leases and promises of a whole simulated group. Uses true time, not the clocks of the replicas. */
export class LeaseSafety {
  private readonly grantedAtUs = new WeakMap<Message, number>();
  /** Replicas that have promised each ballot. The key is the formatted ballot. */
  private readonly promises = new Map<string, { readonly ballot: Ballot; readonly by: Set<ReplicaId> }>();
  private readonly confirmed = new Map<ReplicaId, ConfirmedLease[]>();
  /** Read-index round of the latest lease that each leader has released, by ballot. That leader's earlier leases also count as released. */
  private readonly released = new Map<string, number>();

  constructor(
    private readonly terms: LeaseTerms,
    /** Speed of the fastest clock relative to true time. */
    private readonly fastest: number,
  ) {}

  /** Checks that no newer leader can exist while a leader uses its lease. */
  leased(ballot: Ballot, configuration: Configuration): void {
    for (const { ballot: later, by } of this.promises.values()) {
      if (compareBallots(later, ballot) <= 0) continue;
      invariant(
        !isQuorumOf(configuration, by),
        'lease-outlives-no-leader',
        () => `${formatBallot(later)} may lead, and a read was answered by the lease of ${formatBallot(ballot)}`,
      );
    }
  }

  stepped(node: ReplicaId, { send, sendNow }: Effects, nowUs: number): void {
    for (const { message } of send) {
      if (message.kind === 'confirmed') this.grantedAtUs.set(message, nowUs);
      if (message.kind === 'promise' || message.kind === 'prepare') this.promised(node, message.ballot, nowUs);
      if (message.kind === 'promise') this.promisesOf(message.ballot).by.add(node);
    }
    for (const { message } of sendNow) {
      if (message.kind !== 'take-over' || message.round === undefined) continue;
      const name = formatBallot(message.ballot);
      this.released.set(name, Math.max(this.released.get(name) ?? 0, message.round));
    }
  }

  messageSent(node: ReplicaId, { message }: Envelope): void {
    if (message.kind !== 'confirmed' || message.leaseGranted !== true) return;
    const untilUs = (this.grantedAtUs.get(message) ?? 0) + this.terms.holdUs / this.fastest;
    const earlier = (this.confirmed.get(node) ?? []).filter(
      (each) => compareBallots(each.ballot, message.ballot) === 0,
    );
    this.confirmed.set(node, [...earlier, { ballot: message.ballot, round: message.round, untilUs }]);
  }

  private promisesOf(ballot: Ballot): { readonly ballot: Ballot; readonly by: Set<ReplicaId> } {
    const name = formatBallot(ballot);
    let promises = this.promises.get(name);
    if (promises === undefined) this.promises.set(name, (promises = { ballot, by: new Set() }));
    return promises;
  }

  private promised(node: ReplicaId, ballot: Ballot, nowUs: number): void {
    for (const { ballot: leader, round, untilUs } of this.confirmed.get(node) ?? []) {
      if (nowUs >= untilUs || compareBallots(ballot, leader) <= 0 || ballot.replica === leader.replica) continue;
      invariant(
        (this.released.get(formatBallot(leader)) ?? -1) >= round,
        'no-promise-under-a-granted-lease',
        () =>
          `replica ${node} promised ${formatBallot(ballot)} at ${nowUs}, and ${formatBallot(leader)} that it would not`,
      );
    }
  }
}
