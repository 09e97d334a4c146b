import type { Instance, ReplicaId } from './ballot';
import type { Membership } from './membership';
import type { ReplicaLimits } from './options';
import type { Outbox } from './outbox';

/** Largest factor by which slow answers lengthen the timeout of a request. */
const PATIENCE_MAX = 16;

/** Catch-up request that a peer has not answered yet. */
interface PendingRequest {
  readonly peer: ReplicaId;
  ticks: number;
}

/**
 * Fetches chosen values from peers, one page at a time. Chosen values never change, so all peers send the same ones.
 *
 * A peer that has truncated the requested values answers `needs-snapshot`. The host then fetches a snapshot, and the next request goes to
 * another peer.
 */
export class CatchUp {
  /** Highest instance that any peer has reported as chosen. */
  private highestChosen: Instance = 0;
  /** Peer that receives the next request for missing values. */
  private holder: ReplicaId | undefined;
  /** Peer that last reported `highestChosen`. If this replica is far behind, the peer may be missing from its member list. */
  private reporter: ReplicaId | undefined;
  private pending: PendingRequest | undefined;
  /** Factor of the timeout. It returns to 1 when this replica has caught up, or when a peer lacks the values. */
  private patience = 1;

  constructor(
    private readonly membership: Pick<Membership, 'current'>,
    private readonly limits: Pick<ReplicaLimits, 'retransmitTicks'>,
    private readonly outbox: Outbox,
  ) {}

  /** Remembers that a peer has all chosen values up to `through`, so that this replica can fetch them from that peer. */
  noteChosen(through: Instance, holder: ReplicaId): void {
    if (through >= this.highestChosen) this.reporter = holder;
    if (through <= this.highestChosen) return;
    this.highestChosen = through;
    if (holder !== this.membership.current.self) this.holder = holder;
  }

  isBehind(knownThrough: Instance): boolean {
    return knownThrough < this.highestChosen;
  }

  /** Requests missing values from a peer. Does nothing while an earlier request is pending. */
  request(knownThrough: Instance): void {
    if (!this.isBehind(knownThrough)) {
      this.pending = undefined;
      this.patience = 1;
      return;
    }
    const peer = this.holder ?? this.membership.current.others[0];
    if (this.pending !== undefined || peer === undefined) return;
    this.pending = { peer, ticks: 0 };
    this.outbox.sendNow(peer, { kind: 'catch-up', firstInstance: knownThrough + 1 });
  }

  /** Handles a page of chosen values from a peer. If the page has no new values, the next request is sent only after a timeout. */
  replied(from: ReplicaId, progress: boolean, theirs: Instance, knownThrough: Instance): void {
    if (!progress) return;
    this.pending = undefined;
    this.holder = theirs > knownThrough ? from : this.peerAfter(from);
  }

  /** Handles a page that has arrived twice. The timeout was too short, and would make the peers send every page several times. */
  repeated(): void {
    this.patience = Math.min(2 * this.patience, PATIENCE_MAX);
  }

  /** Handles the answer `needs-snapshot`. No page is on its way, so the next peer is asked after the usual timeout. */
  refused(): void {
    this.patience = 1;
  }

  /** Advances the pending request's timeout by one tick. Switches to another peer when it expires. */
  tick(): void {
    if (this.pending === undefined || ++this.pending.ticks < this.patience * this.limits.retransmitTicks) return;
    this.holder = this.peerAfter(this.pending.peer);
    this.pending = undefined;
  }

  /**
   * Returns the next peer to ask for chosen values, in round-robin order. The rotation covers the known members and the peer that reported
   * the highest chosen instance. That peer may be missing from this replica's member list, because the list can be out of date.
   */
  private peerAfter(peer: ReplicaId): ReplicaId | undefined {
    const { reporter } = this;
    const members = this.membership.current;
    const isUnlisted = reporter !== undefined && reporter !== members.self && !members.has(reporter);
    return isUnlisted && peer === members.others.at(-1) ? reporter : members.nextOther(peer);
  }
}
