import type { Log, Probes, PointStore, Timers, Transport } from '@synod/runtime';
import type { GroupId } from '../api';
import { clearPrefix } from '../disk/clear-range';
import { otherSlot, writeGroupState } from '../disk/group-states';
import type { HostedGroup } from '../hosted-group';
import type { MoveOptions } from '../options';
import { SnapshotFetch } from './snapshot-fetch';
import type { SnapshotDescriptor } from './snapshot-messages';
import { writeConfiguration } from '../disk/stored-configurations';

/**
 * Maximum number of concurrent snapshot downloads. Learners and voters each have their own limit, so a learner's paused download never
 * delays a voter.
 */
const FETCHES_MAX = 2;
/**
 * Maximum number of rejected catch-up requests before a replica fetches a snapshot.
 * Some rejections are normal: the replica asks each member in turn, and perhaps only one of them has archived the missing log entries.
 */
const REFUSALS_MAX = { voter: 6, learner: 24 };

export interface SnapshotInstallEvents {
  /** Immediately processes all pending inputs of the replicas, and applies the chosen commands. */
  turn(): void;
  /** Records the bytes of a chunk, and waits until the disk has room for more. */
  awaitRoom(group: HostedGroup<unknown>, bytes: number): Promise<void>;
  installed(group: HostedGroup<unknown>): void;
  /** Called if writing to the store fails. */
  storeFailed(error: unknown): void;
}

/**
 * Installs snapshots for groups that are too far behind to catch up from the log.
 *
 * Each group has two storage slots, one active and one idle. The snapshot is written to the idle slot, and a final transaction swaps the
 * two. A crash therefore leaves either the old state or the new one. Invariant `snapshot-is-of-its-index`: that transaction also writes the
 * snapshot's index and configuration.
 */
export class SnapshotInstalls {
  /** Groups that are installing a snapshot. */
  private readonly active = new Map<HostedGroup<unknown>, SnapshotFetch | undefined>();
  /**
   * Number of catch-up requests that peers have rejected since the group last applied a log entry. Tracked only if peers
   * keep archives.
   */
  private readonly refusals = new WeakMap<HostedGroup<unknown>, { at: number; count: number }>();
  private readonly clearing = new Map<GroupId, Promise<void>>();
  private stopped = false;

  constructor(
    private readonly clusterId: string,
    private readonly ports: {
      readonly transport: Transport;
      readonly timers: Timers;
      readonly log: Log;
      readonly probes: Probes;
    },
    private readonly store: PointStore,
    private readonly events: SnapshotInstallEvents,
    private readonly moves: MoveOptions | undefined,
  ) {}

  /** Starts to fetch a snapshot for a group. Does nothing if the group is already installing one, unless that one has stalled. */
  begin(group: HostedGroup<unknown>, address: string): void {
    const { group: id } = group.bootstrap;
    // The whole group waits for an elected replica.
    this.active.get(group)?.yieldTo(address, group.replica.role === 'leader');
    if (this.active.has(group) || this.mayFindArchive(group)) return;
    group.awaitsArchive = this.moves !== undefined && group.isLearner;
    if ([...this.active.keys()].filter(({ isLearner }) => isLearner === group.isLearner).length >= FETCHES_MAX) return;
    this.active.set(group, undefined);
    this.ports.log.info('fetching a snapshot', { group: id, from: address });
    void Promise.all([this.clearIdleSlot(group), this.moves?.pace(id, 0)]).then(() => {
      if (!this.stopped && !group.isStopped) this.active.set(group, this.fetch(group, address));
    });
  }

  /** Cancels the snapshot download of a replica that has stopped. */
  cancel(group: HostedGroup<unknown>): void {
    this.active.get(group)?.stop();
    this.active.delete(group);
  }

  /** Clears the part of the store that will receive a group's next snapshot. */
  clearIdleSlot(group: HostedGroup<unknown>): Promise<void> {
    const { group: id } = group.bootstrap;
    const shouldContinue = (): boolean => !this.stopped && !group.isStopped;
    const cleared = (this.clearing.get(id) ?? Promise.resolve())
      .then(() => clearPrefix(this.store, this.ports.timers, group.idlePrefix, shouldContinue))
      .catch((error: unknown) => this.events.storeFailed(error));
    this.clearing.set(id, cleared);
    return cleared;
  }

  stop(): void {
    this.stopped = true;
    for (const fetch of this.active.values()) fetch?.stop();
  }

  /** Records that a member refused a catch-up request. Reports whether it is still worth asking other members for the missing log entries. */
  private mayFindArchive(group: HostedGroup<unknown>): boolean {
    // The whole group waits for an elected replica. Its search for an archive goes on beside the download.
    if (group.replica.role === 'leader') return false;
    const earlier = this.refusals.get(group);
    const at = group.state.appliedThrough;
    // No archive helps a new replica, or one whose state is wrong.
    if (earlier === undefined && (this.moves === undefined || at === 0 || group.awaitsRebuild)) return false;
    const count = earlier?.at === at ? earlier.count + 1 : 1;
    this.refusals.set(group, { at, count });
    return count <= (group.isLearner ? REFUSALS_MAX.learner : REFUSALS_MAX.voter);
  }

  private fetch(group: HostedGroup<unknown>, address: string): SnapshotFetch {
    const { group: id } = group.bootstrap;
    const { moves } = this;
    return new SnapshotFetch({
      ports: this.ports,
      store: this.store,
      address,
      request: { clusterId: this.clusterId, group: id, replicaId: group.self.replicaId },
      prefix: group.idlePrefix,
      isUseful: ({ appliedThrough }) => appliedThrough > group.state.appliedThrough,
      pace: async (bytes) => void (await Promise.all([moves?.pace(id, bytes), this.events.awaitRoom(group, bytes)])),
      bytesPerSecond: moves && (() => moves.bytesPerSecond(id)),
      complete: (snapshot) =>
        void this.install(group, snapshot).catch((error: unknown) => this.events.storeFailed(error)),
      failed: (reason) => {
        this.ports.log.warn('a snapshot could not be fetched', { group: id, from: address, reason });
        this.active.delete(group);
      },
      storeFailed: (error) => this.events.storeFailed(error),
    });
  }

  private async install(group: HostedGroup<unknown>, snapshot: SnapshotDescriptor): Promise<void> {
    const { appliedThrough, term, configuration } = snapshot;
    const { group: id } = group.bootstrap;
    await group.options.stateMachine.preload?.(group.idlePrefix, this.store);
    this.active.delete(group);
    this.events.turn(); // The pending inputs refer to the old state.
    if (this.stopped || group.isStopped) return;
    if (appliedThrough <= group.state.appliedThrough) {
      void this.clearIdleSlot(group);
      return;
    }
    const state = { appliedThrough, snapshotThrough: appliedThrough, slot: otherSlot(group.state.slot), term };
    this.store.transaction((transaction) => {
      writeGroupState(transaction, id, state);
      writeConfiguration(transaction, id, configuration);
    });
    if (this.moves !== undefined) this.refusals.set(group, { at: appliedThrough, count: 0 });
    group.install(state, configuration, this.store);
    this.events.turn();
    this.ports.log.info('installed a snapshot', { group: id, appliedThrough });
    this.ports.probes.sometimes('snapshot-installed');
    this.events.installed(group);
    void this.clearIdleSlot(group);
  }
}
