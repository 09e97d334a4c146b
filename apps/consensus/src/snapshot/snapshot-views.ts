import type { Scheduler, Store } from '@synod/runtime';
import type { AuthSpace } from '../state/auth/auth-space';
import { EtcdError } from '../state/errors';
import type { KeySpace } from '../state/key-space';
import { type SnapshotReader, StateSnapshot } from './state-snapshot';

/** Maximum number of open snapshots. While a snapshot is open, the store cannot remove the tables that it has merged. */
const VIEWS_MAX = 4;

/** Opens snapshots of this member's state. A snapshot stays consistent even if reading it takes many event-loop turns. */
export class SnapshotViews {
  private open_ = 0;

  constructor(
    private readonly store: Store,
    private readonly keySpace: KeySpace,
    private readonly authSpace: AuthSpace,
    private readonly scheduler: Pick<Scheduler, 'pause'>,
  ) {}

  /**
   * Opens a snapshot of the present state. The caller must release it.
   * @throws {EtcdError} `too-many-requests`
   */
  open(): StateSnapshot {
    if (this.open_ >= VIEWS_MAX) throw new EtcdError('too-many-requests');
    this.open_++;
    const reader = this.store.snapshot(undefined, 'maintenance');
    let isOpen = true;
    const release = (): void => {
      if (!isOpen) return;
      isOpen = false;
      this.open_--;
      reader.release();
    };
    const counted: SnapshotReader = { get: (key) => reader.get(key), range: (range) => reader.range(range), release };
    const { pause } = this.scheduler;
    // Copy the key prefix. If a snapshot from another member replaces the state, this reader must still find the old records under their old
    // prefix.
    return new StateSnapshot(this.keySpace.copy(), this.authSpace.copy(), counted, pause);
  }

  /** Opens a snapshot, calls `read` with it, and releases the snapshot afterwards. */
  async with<T>(read: (snapshot: StateSnapshot) => Promise<T>): Promise<T> {
    const snapshot = this.open();
    try {
      return await read(snapshot);
    } finally {
      snapshot.release();
    }
  }
}
