import { invariant } from '@synod/invariant';
import type { Acceptor } from './acceptor';
import { compareBallots, NO_BALLOT, type Ballot, type Instance, type ReplicaId } from './ballot';
import { deliveryOf } from './delivery';
import { isFenced } from './fencing';
import type { Membership } from './membership';
import type { ChosenEntry, Value } from './messages';
import type { ReplicaLimits } from './options';
import type { Outbox } from './outbox';
import type { ReplicaRecord } from './records';
import { sameValue, valueBytes } from './value';

type Learned = Extract<ReplicaRecord, { kind: 'learned' }>;
type TailLimits = Pick<ReplicaLimits, 'pageBytes' | 'tailInstances' | 'tailBytes'>;

/**
 * Learner of Multi-Paxos: finds out which values are chosen, and delivers them in order.
 * Source: Lamport, "Paxos Made Simple", §2.3, with the leader as the distinguished learner.
 * Differs from the paper: the leader announces only the number of the last chosen instance. Most replicas already have the values in their
 * own votes.
 *
 * The learner tracks four positions in the log, from the highest to the lowest:
 * - `announced.through`: last instance that a leader has announced as chosen.
 * - `knownThrough`: this replica knows all chosen values up to this instance.
 * - `chosenThrough`: last instance that this replica has delivered.
 * - `truncatedThrough`: last instance whose value was removed from memory. The store holds its effects durably.
 */
export class Learner {
  /** Chosen values in the untruncated log, by instance. Only one value is ever chosen per instance (invariant `one-command-per-instance`). */
  private readonly values = new Map<Instance, Value>();
  private announced: { readonly ballot: Ballot; readonly through: Instance } = { ballot: NO_BALLOT, through: 0 };
  private knownThrough_: Instance = 0;
  /**
   * Last delivered instance. Within one process lifetime, instances are delivered exactly once and in order (invariant
   * `chosen-once-in-order`).
   */
  private chosenThrough_: Instance = 0;
  /** Highest fencing ballot delivered so far. Commands with a lower fencing ballot are ignored (invariant `deposed-values-change-nothing`). */
  private term: Ballot = NO_BALLOT;
  /** Last instance truncated from the in-memory log (invariants `truncated-is-applied`, `truncated-is-never-empty`). */
  private truncatedThrough_: Instance = 0;
  /** Total size in bytes of the delivered values that are still in memory. */
  private tailBytes = 0;
  /** Last instance up to which all chosen values are known to be on this replica's disk. */
  private loggedThrough: Instance = 0;
  /** Instances that were recovered from the log as already chosen. */
  private readonly replayed = new Set<Instance>();

  constructor(
    private readonly self: ReplicaId,
    private readonly membership: Pick<Membership, 'delivered' | 'awaitsRebuild'>,
    private readonly acceptor: Pick<Acceptor, 'voteAt' | 'promised' | 'forget'>,
    private readonly limits: TailLimits,
    private readonly outbox: Outbox,
  ) {}

  get chosenThrough(): Instance {
    return this.chosenThrough_;
  }

  /** Truncation index. Instances up to it are chosen, but this replica no longer has their values in memory. */
  get truncatedThrough(): Instance {
    return this.truncatedThrough_;
  }

  /** Highest instance up to which this replica knows every chosen value. Some of these values may not be delivered yet. */
  get knownThrough(): Instance {
    return this.knownThrough_;
  }

  /** Records a leader's announcement that every instance up to `through` is chosen. */
  watermarkAnnounced(ballot: Ballot, through: Instance): void {
    const order = compareBallots(ballot, this.announced.ballot);
    if (order > 0 || (order === 0 && through > this.announced.through)) this.announced = { ballot, through };
  }

  /**
   * Stores chosen values received from a peer. Values after a gap in the log are ignored, and a later catch-up request fetches them again.
   * @param through last instance whose value may be learned
   * @returns true if any value was new
   */
  learn(entries: readonly ChosenEntry[], through: Instance): boolean {
    const before = this.knownThrough_;
    for (const { instance, value } of entries) {
      if (instance > through) break;
      this.checkAgreement(instance, value);
      if (instance !== this.knownThrough_ + 1) continue;
      this.apply({ kind: 'learned', instance, value });
      this.outbox.persist({ kind: 'learned', instance, value });
      this.knownThrough_ = instance;
    }
    if (this.knownThrough_ === before) return false;
    // This message from the replica to itself arrives only once the records of all known values are on disk.
    const { promised: ballot } = this.acceptor;
    this.outbox.send(this.self, { kind: 'chosen-reply', ballot, chosenThrough: this.knownThrough_ });
    return true;
  }

  /**
   * Marks the values up to instance `through` as durable. After a disk sync, the replica sends itself a `chosen-reply` message, which
   * triggers this call.
   */
  synced(through: Instance): void {
    this.loggedThrough = Math.max(this.loggedThrough, through);
  }

  /** Finds newly chosen values, and delivers those that are already on disk. */
  advance(): void {
    for (let next = this.knownThrough_ + 1; !this.membership.awaitsRebuild; next++) {
      const value = this.values.get(next) ?? this.announcedValue(next);
      if (value === undefined) break;
      this.values.set(next, value);
      this.knownThrough_ = next;
    }
    while (this.chosenThrough_ < this.knownThrough_ && !this.membership.awaitsRebuild) {
      const instance = this.chosenThrough_ + 1;
      const value = this.values.get(instance);
      invariant(value !== undefined, 'chosen-once-in-order', () => `${instance} has no value`);
      if (!this.isLogged(instance, value)) {
        if (this.acceptor.voteAt(instance)?.synced === false) this.outbox.reached('paxos.chosen-before-synced');
        return;
      }
      this.chosenThrough_ = instance;
      this.membership.delivered(instance, value);
      this.tailBytes += valueBytes(value);
      this.deliver(instance, value);
    }
  }

  /**
   * Removes old chosen values from memory, but keeps the most recent ones for lagging peers.
   * @param flushedThrough last instance whose effects are durable in the store
   */
  truncate(flushedThrough: Instance): void {
    const { through, tailBytes } = this.planTruncation(flushedThrough);
    this.tailBytes = tailBytes;
    if (through > this.truncatedThrough_) this.forget(through);
  }

  private planTruncation(flushedThrough: Instance): { readonly through: Instance; readonly tailBytes: number } {
    const { chosenThrough, limits } = this;
    let { tailBytes } = this;
    invariant(flushedThrough <= chosenThrough, 'truncated-is-applied', () => `${flushedThrough} over ${chosenThrough}`);
    let through = this.truncatedThrough_;
    while (
      through < flushedThrough &&
      (chosenThrough - through > limits.tailInstances || tailBytes > limits.tailBytes)
    ) {
      const value = this.values.get(++through);
      invariant(value !== undefined, 'chosen-once-in-order', () => `${through} has no value`);
      tailBytes -= valueBytes(value);
    }
    return { through, tailBytes };
  }

  /** Returns the last instance that `truncate` would remove now. */
  truncationPoint(flushedThrough: Instance): Instance {
    return this.planTruncation(flushedThrough).through;
  }

  /**
   * Advances the learner past an installed snapshot.
   * @param through last instance in the snapshot
   * @param term highest fencing ballot in the snapshot
   * @returns false if the learner has already delivered `through`
   */
  installed(through: Instance, term: Ballot): boolean {
    if (through <= this.chosenThrough_) return false;
    invariant(compareBallots(term, this.term) >= 0, 'deposed-values-change-nothing', () => `installed ${through}`);
    this.term = term;
    this.forget(through);
    this.tailBytes = 0;
    this.chosenThrough_ = through;
    this.knownThrough_ = Math.max(this.knownThrough_, through);
    this.loggedThrough = Math.max(this.loggedThrough, through);
    return true;
  }

  /**
   * Returns log records for the chosen values that this replica did not vote for. The host re-appends them before it truncates the log.
   * @param above exclusive lower bound on the instance
   */
  learnedAbove(above: Instance): Learned[] {
    const learned: Learned[] = [];
    for (const [instance, value] of this.values) {
      if (instance <= above) continue;
      const vote = this.acceptor.voteAt(instance);
      if (vote === undefined || !sameValue(vote.value, value)) learned.push({ kind: 'learned', instance, value });
    }
    return learned;
  }

  /**
   * Returns one page of chosen values, without gaps.
   * @param firstInstance first instance of the page; must be after `truncatedThrough`
   */
  page(firstInstance: Instance): ChosenEntry[] {
    const entries: ChosenEntry[] = [];
    let bytes = 0;
    for (let instance = firstInstance; instance <= this.chosenThrough_; instance++) {
      const value = this.values.get(instance);
      if (value === undefined) break;
      bytes += valueBytes(value);
      if (bytes > this.limits.pageBytes && entries.length > 0) break;
      entries.push({ instance, value });
    }
    return entries;
  }

  /** Restores a learned value from a record of this replica's log. */
  restore(record: Learned): void {
    this.apply(record);
    this.replayed.add(record.instance);
  }

  /** Deletes values up to instance `through`. */
  restoreTruncated(through: Instance): void {
    if (through > this.truncatedThrough_) this.forget(through);
  }

  /**
   * Finishes recovery after log replay. Reloads the values that the store has applied and that are still in the log.
   *
   * Each value comes from a `learned` record or from this replica's latest vote (invariant `applied-is-logged`). The latest vote is safe to
   * use: once a value is chosen, every higher ballot proposes the same value (P2c in Lamport, "Paxos Made Simple").
   * @param term fencing ballot saved in the store with `appliedThrough`
   */
  restored(appliedThrough: Instance, snapshotThrough: Instance, term: Ballot): void {
    this.term = term;
    this.restoreTruncated(snapshotThrough);
    invariant(
      this.truncatedThrough_ <= appliedThrough,
      'truncated-is-applied',
      () => `the log begins behind ${this.truncatedThrough_}, the store has applied ${appliedThrough}`,
    );
    for (let instance = this.truncatedThrough_ + 1; instance <= appliedThrough; instance++) {
      const value = this.values.get(instance) ?? this.acceptor.voteAt(instance)?.value;
      invariant(
        value !== undefined,
        'applied-is-logged',
        () => `the store applied ${instance}, the log does not hold it`,
      );
      this.values.set(instance, value);
      this.replayed.delete(instance);
      this.tailBytes += valueBytes(value);
    }
    this.chosenThrough_ = this.knownThrough_ = this.loggedThrough = appliedThrough;
  }

  /**
   * Returns the chosen value of an instance, or `undefined` if this replica does not know the value.
   *
   * A leader announces which instances are chosen, but does not send their values. The replica therefore takes the value from its own vote.
   * The vote must be in the announcing leader's ballot, because a vote in another ballot may hold a different value.
   */
  private announcedValue(instance: Instance): Value | undefined {
    if (instance > this.announced.through) return undefined;
    const vote = this.acceptor.voteAt(instance);
    if (vote === undefined) return undefined;
    if (compareBallots(vote.ballot, this.announced.ballot) === 0) return vote.value;
    this.outbox.reached('paxos.vote-not-of-announcer');
    return undefined;
  }

  private deliver(instance: Instance, value: Value): void {
    const delivery = deliveryOf({ instance, value }, this.term);
    if (delivery.commands.length === 0 && isFenced(value, this.term)) this.outbox.reached('paxos.value-fenced');
    this.term = delivery.term;
    this.outbox.chosen(delivery);
  }

  /** Reports whether the log on disk contains this value. Only then can the store apply the value (invariant `applied-is-logged`). */
  private isLogged(instance: Instance, value: Value): boolean {
    if (instance <= this.loggedThrough || this.replayed.has(instance)) return true;
    const vote = this.acceptor.voteAt(instance);
    return vote !== undefined && vote.synced && sameValue(vote.value, value);
  }

  private forget(through: Instance): void {
    for (const instance of this.values.keys()) if (instance <= through) this.values.delete(instance);
    for (const instance of this.replayed) if (instance <= through) this.replayed.delete(instance);
    this.acceptor.forget(through);
    this.truncatedThrough_ = through;
  }

  private checkAgreement(instance: Instance, value: Value): void {
    const known = this.values.get(instance);
    invariant(known === undefined || sameValue(known, value), 'one-command-per-instance', () => `instance ${instance}`);
  }

  private apply({ instance, value }: Learned): void {
    this.checkAgreement(instance, value);
    this.values.set(instance, value);
  }
}
