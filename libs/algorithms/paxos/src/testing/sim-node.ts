import { NO_BALLOT, type Ballot, type Instance, type ReplicaId } from '../ballot';
import { changeIn, type Configuration } from '../configuration';
import type { Effects, Input } from '../effects';
import type { Envelope } from '../messages';
import type { ReplicaOptions } from '../options';
import type { ReplicaRecord } from '../records';
import type { Replica } from '../replica';
import type { SimRandom } from './random';

/** Pending disk write: one step's log records, and the messages to send once the records are durable. */
interface Unsynced {
  /** Whether this write replaces all earlier records of the log. */
  readonly cuts?: true;
  readonly records: readonly ReplicaRecord[];
  readonly send: readonly Envelope[];
}

/** State of a node's store after one transaction. */
interface Boundary {
  readonly applied: Instance;
  /** Last instance that the store received in a snapshot. */
  readonly snapshotThrough: Instance;
  readonly term: Ballot;
  /** Configuration after the last applied instance. `undefined` means the initial configuration. */
  readonly configuration: Configuration | undefined;
}

/** Environment of a simulated node: network, clock and safety checker. */
export interface NodeWorld {
  send(from: ReplicaId, envelope: Envelope): void;
  durable(node: ReplicaId, record: ReplicaRecord): void;
  effects(node: SimNode, effects: Effects): void;
  /** Returns the current time of a node's monotonic clock, in microseconds. */
  clockOf(node: ReplicaId): number;
}

/** Simulated node with a replica, a disk and a store. In a crash, the disk loses unsynced records, and the store may return to an earlier state. */
export class SimNode {
  replica: Replica | undefined;
  /** Configuration that this replica received when it joined the group. `undefined` for initial members. */
  private joined: Configuration | undefined;
  /** Whether this replica was removed from the group. It never starts again. */
  destroyed = false;
  log: ReplicaRecord[] = [];
  /** States of the simulated store since its last flush, oldest first. A crash may roll the store back to any of them. */
  private boundaries: Boundary[] = [{ applied: 0, snapshotThrough: 0, term: NO_BALLOT, configuration: undefined }];
  private unsynced: Unsynced[] = [];

  constructor(
    readonly options: ReplicaOptions,
    private readonly makeReplica: (options: ReplicaOptions) => Replica,
    private readonly world: NodeWorld,
  ) {
    if (options.members.includes(options.self)) this.start();
  }

  get id(): ReplicaId {
    return this.options.self;
  }

  get writing(): boolean {
    return this.unsynced.length > 0;
  }

  /** Whether this node belongs to the group, either as an initial member or because it has joined. */
  get exists(): boolean {
    return !this.destroyed && (this.options.members.includes(this.id) || this.joined !== undefined);
  }

  join(configuration: Configuration): void {
    this.joined = configuration;
    this.start();
  }

  destroy(): void {
    this.destroyed = true;
    this.replica = undefined;
    this.unsynced = [];
  }

  /** Last instance that the store has applied. */
  get applied(): Instance {
    return this.store.applied;
  }

  /** Fencing ballot saved in the store, as of the last applied instance. */
  get term(): Ballot {
    return this.store.term;
  }

  start(): void {
    const read = this.store.configuration;
    // According to the store, the group has removed this replica. A real host would delete such a replica instead of starting it.
    if (read?.members.every(({ replicaId }) => replicaId !== this.id) === true) {
      const joinedLater = this.joined !== undefined && read.version < this.joined.version;
      if (!joinedLater) return this.destroy();
    }
    const joining = this.joined !== undefined && (read?.version ?? -1) < this.joined.version;
    this.replica = this.makeReplica({ ...this.options, configuration: joining ? this.joined : read, joining });
    for (const record of this.log) this.replica.restore(record);
    this.replica.restored(this.applied, this.store.snapshotThrough, this.store.term);
  }

  step(input: Input): void {
    if (this.replica === undefined) return;
    if (this.replica.needsTime && input.kind !== 'time') {
      this.step({ kind: 'time', nowUs: this.world.clockOf(this.id) });
    }
    const effects = this.replica.step(input);
    for (const envelope of effects.sendNow) this.world.send(this.id, envelope);
    if (effects.persist.length + effects.send.length > 0) {
      this.unsynced.push({ records: effects.persist, send: effects.send });
    }
    for (const { instance, value, term } of effects.chosen) {
      const configuration = changeIn(value) ?? this.store.configuration;
      this.boundaries.push({ ...this.store, applied: instance, term, configuration });
    }
    this.world.effects(this, effects);
  }

  /**
   * Completes the oldest pending disk writes, and then sends the messages that waited for them.
   * @param steps number of writes to complete
   */
  sync(steps: number): void {
    for (const unsynced of this.unsynced.splice(0, steps)) {
      this.write(unsynced);
      for (const envelope of unsynced.send) this.world.send(this.id, envelope);
    }
  }

  flush(): void {
    this.boundaries = [this.store];
    this.step({ kind: 'truncate', flushedThrough: this.applied });
  }

  /** Truncates the log. The records that are still needed are copied first. */
  cutLog(): void {
    const through = this.boundaries[0]?.applied ?? 0;
    // A crash may undo a snapshot that the store has not flushed yet. Then only the old log contains the votes before the snapshot.
    if (this.replica === undefined || through === 0 || this.replica.truncatedThrough > through) return;
    const records = [...this.replica.hardState(through), ...this.replica.recordsAbove(through)];
    this.unsynced.push({ records, send: [], cuts: true });
  }

  /** Installs a snapshot of another node's state, with the given configuration. */
  install({ applied: through, term }: SimNode, configuration: Configuration): void {
    if (this.replica === undefined || through <= this.applied) return;
    this.boundaries.push({ applied: through, snapshotThrough: through, term, configuration });
    this.step({ kind: 'snapshot-installed', through, term, configuration });
  }

  /** Simulates a power failure. Some unsynced writes survive. All messages waiting for a sync are lost. */
  crash(random: SimRandom): void {
    this.replica = undefined;
    for (const unsynced of this.unsynced.slice(0, random.below(this.unsynced.length + 1))) this.write(unsynced);
    this.unsynced = [];
    // The operating system may have written newer states of the store to disk, even without a flush.
    this.boundaries = [random.pick(this.boundaries)];
  }

  private get store(): Boundary {
    return this.boundaries.at(-1) as Boundary;
  }

  private write({ records, cuts }: Unsynced): void {
    if (cuts === true) this.log = [];
    for (const record of records) {
      this.log.push(record);
      this.world.durable(this.id, record);
    }
  }
}
