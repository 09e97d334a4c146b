import type { Log, Probes, PointStore, Timers, Transport } from '@synod/runtime';
import type { GroupId } from './api';
import { clearPrefix } from './clear-range';
import { otherSlot, writeGroupState } from './group-states';
import type { HostedGroup } from './hosted-group';
import { SnapshotFetch } from './snapshot-fetch';
import type { SnapshotDescriptor } from './snapshot-messages';
import { writeConfiguration } from './stored-configurations';

/** Maximum number of snapshots that a node fetches at the same time. Other groups must wait and try again later. */
const FETCHES_MAX = 2;

export interface SnapshotInstallEvents {
  /** Immediately processes all pending inputs of the replicas, and applies the chosen commands. */
  turn(): void;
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
  private readonly active = new Map<GroupId, SnapshotFetch | undefined>();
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
  ) {}

  /** Starts to fetch a snapshot for a group. Does nothing if the group is already installing one. */
  begin(group: HostedGroup<unknown>, address: string): void {
    const { group: id } = group.bootstrap;
    if (this.active.has(id) || this.active.size >= FETCHES_MAX) return;
    this.active.set(id, undefined);
    this.ports.log.info('fetching a snapshot', { group: id, from: address });
    void this.clearIdleSlot(group).then(() => {
      if (!this.stopped) this.active.set(id, this.fetch(group, address));
    });
  }

  /** Clears the part of the store that will receive a group's next snapshot. */
  clearIdleSlot(group: HostedGroup<unknown>): Promise<void> {
    const { group: id } = group.bootstrap;
    const shouldContinue = (): boolean => !this.stopped;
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

  private fetch(group: HostedGroup<unknown>, address: string): SnapshotFetch {
    const { group: id } = group.bootstrap;
    return new SnapshotFetch({
      ports: this.ports,
      store: this.store,
      address,
      request: { clusterId: this.clusterId, group: id, replicaId: group.self.replicaId },
      prefix: group.idlePrefix,
      isUseful: ({ appliedThrough }) => appliedThrough > group.state.appliedThrough,
      complete: (snapshot) =>
        void this.install(group, snapshot).catch((error: unknown) => this.events.storeFailed(error)),
      failed: (reason) => {
        this.ports.log.warn('a snapshot could not be fetched', { group: id, from: address, reason });
        this.active.delete(id);
      },
      storeFailed: (error) => this.events.storeFailed(error),
    });
  }

  private async install(group: HostedGroup<unknown>, snapshot: SnapshotDescriptor): Promise<void> {
    const { appliedThrough, term, configuration } = snapshot;
    const { group: id } = group.bootstrap;
    await group.options.stateMachine.preload?.(group.idlePrefix, this.store);
    this.active.delete(id);
    this.events.turn(); // The pending inputs refer to the old state.
    if (this.stopped) return;
    if (appliedThrough <= group.state.appliedThrough) return void this.clearIdleSlot(group);
    const state = { appliedThrough, snapshotThrough: appliedThrough, slot: otherSlot(group.state.slot), term };
    this.store.transaction((transaction) => {
      writeGroupState(transaction, id, state);
      writeConfiguration(transaction, id, configuration);
    });
    group.install(state, configuration, this.store);
    this.events.turn();
    this.ports.log.info('installed a snapshot', { group: id, appliedThrough });
    this.ports.probes.sometimes('snapshot-installed');
    this.events.installed(group);
    void this.clearIdleSlot(group);
  }
}
