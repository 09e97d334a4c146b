import type { PointStore, Timers } from '@synod/runtime';
import type { GroupId } from '../api';
import { clearPrefix } from '../disk/clear-range';
import { removeGroupState, slotPrefix } from '../disk/group-states';
import { removeConfiguration } from '../disk/stored-configurations';

/** Deletes the data of removed replicas from the store. After a crash, the host starts these deletions again. */
export class Erasures {
  private readonly latest = new Map<GroupId, Promise<void>>();
  private stopped = false;

  constructor(
    private readonly store: PointStore,
    private readonly timers: Timers,
    private readonly storeFailed: (error: unknown) => void,
  ) {}

  /**
   * Deletes a group's data once its tombstone is durable. Deleting earlier is unsafe: after a crash, the replica could restart without its
   * data.
   */
  begin(group: GroupId, prefix: Buffer, tombstoneDurable: Promise<void>): void {
    this.latest.set(group, tombstoneDurable.then(() => this.erase(group, prefix)).catch(this.storeFailed));
  }

  /** Waits until the deletion of a group's data is durable, or until `stop` has interrupted the deletion. */
  async finished(group: GroupId): Promise<void> {
    await this.latest.get(group);
  }

  stop(): void {
    this.stopped = true;
  }

  private async erase(group: GroupId, prefix: Buffer): Promise<void> {
    const { store, timers } = this;
    for (const slot of [0, 1] as const) await clearPrefix(store, timers, slotPrefix(prefix, slot), () => !this.stopped);
    if (this.stopped) return;
    store.transaction((transaction) => {
      removeGroupState(transaction, group);
      removeConfiguration(transaction, group);
    });
    await store.flush();
  }
}
