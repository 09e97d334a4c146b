import { hasQuorum, type Instance, isJoint, type Message, type Replica, type ReplicaId } from '@synod/paxos';

/**
 * Tracks which replicas would still know the current configuration after a crash.
 *
 * A chosen configuration protects a group only if a survivor knows that it is chosen. A replica that knows only the previous configuration
 * needs a quorum of that one, which may include a lost voter. A configuration is established once a quorum has flushed it to its store.
 * Every minority that fails then leaves one replica that knows it (invariant `reported-is-established`).
 *
 * The leader needs no extra message: a follower reports no progress past a change until it has flushed the change.
 */
export class ConfigurationDurability {
  private version: number;
  /** Instance at or after the change that made the current configuration. */
  private changedThrough: Instance;
  /** Last instance before the oldest change that the store has not flushed yet. Undefined if there is no such change. */
  private unflushedAfter: Instance | undefined;
  private establishedVersion = 0;
  private readonly waiters: ((established: boolean) => void)[] = [];

  constructor(
    private readonly self: ReplicaId,
    private readonly replica: Pick<Replica, 'configuration' | 'chosenThrough' | 'leads' | 'progressOf'>,
  ) {
    this.version = replica.configuration.version;
    this.changedThrough = replica.chosenThrough;
  }

  /** Whether the current configuration is known to be established. Only a leader finds out. A joint configuration is never established. */
  get isEstablished(): boolean {
    return this.establishedVersion === this.version;
  }

  /** Waits until the configuration is established. Resolves to false if this replica does not lead, or stops leading first. */
  established(): Promise<boolean> {
    if (this.isEstablished || !this.replica.leads) return Promise.resolve(this.isEstablished);
    return new Promise((resolve) => this.waiters.push(resolve));
  }

  /**
   * Updates the state after the replica has processed its inputs.
   * @param before last instance that the replica had delivered before these inputs
   */
  stepped(before: Instance): void {
    const { configuration, chosenThrough, leads } = this.replica;
    if (configuration.version !== this.version) {
      this.version = configuration.version;
      this.changedThrough = chosenThrough;
      // Writes wait for the end of a joint configuration, so that end must not wait for a flush.
      if (!isJoint(configuration)) this.unflushedAfter ??= before;
    }
    if (!this.isEstablished && leads && this.quorumHasFlushed()) this.establishedVersion = this.version;
    if (this.waiters.length > 0 && (this.isEstablished || !leads)) this.wakeWaiters();
  }

  /**
   * Records that the store is durable up to the instance `through`.
   * @returns true if this replica has held back its progress, and may now report it
   */
  flushed(through: Instance): boolean {
    if (this.unflushedAfter === undefined || through < this.changedThrough) return false;
    this.unflushedAfter = undefined;
    return true;
  }

  /** Returns a message for the leader without any progress that depends on an unflushed change. */
  withDurableProgress(message: Message): Message {
    const { unflushedAfter } = this;
    if (unflushedAfter === undefined || (message.kind !== 'accepted' && message.kind !== 'chosen-reply'))
      return message;
    return { ...message, chosenThrough: Math.min(message.chosenThrough, unflushedAfter) };
  }

  wakeWaiters(): void {
    for (const resolve of this.waiters.splice(0)) resolve(this.isEstablished);
  }

  private quorumHasFlushed(): boolean {
    const { configuration } = this.replica;
    const hasFlushed = (id: ReplicaId): boolean =>
      id === this.self ? this.unflushedAfter === undefined : (this.replica.progressOf(id) ?? 0) >= this.changedThrough;
    return !isJoint(configuration) && hasQuorum(configuration, ({ replicaId }) => hasFlushed(replicaId));
  }
}
