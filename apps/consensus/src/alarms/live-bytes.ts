import { type Cancel, type Store, SynodError, type Timers } from '@synod/runtime';
import { liveBytesOf } from '../state/key-space';
import type { KeySpaces } from '../state/key-spaces';

/** Amount that a count reads before it lets other work run, in bytes. */
const STEP_BYTES = 128 << 10;

/**
 * Size of the keys, their history and the leases. Unlike the size of the store's files, it falls as soon as a compaction removes a version,
 * and is the same on all members. It is counted once from a snapshot, in the background, and then follows the changes.
 */
export class LiveBytes {
  /** Whether `value` is complete. During a count, it is too low. */
  isCounted = false;
  private base = 0;
  private cancel: Cancel = () => undefined;

  constructor(
    private readonly keySpaces: KeySpaces,
    private readonly store: Store,
    private readonly timers: Timers,
  ) {}

  get value(): number {
    return Math.max(0, this.base + this.addedBytes);
  }

  /** Starts a count. Must be called at the start, and after a snapshot has replaced the state. */
  recount(): void {
    this.cancel();
    this.isCounted = false;
    this.base = -this.addedBytes;
    const snapshot = this.store.snapshot(undefined, 'maintenance');
    const records = this.keySpaces.clients.copy().records(snapshot, Buffer.alloc(0));
    let cancelStep: Cancel | undefined;
    this.cancel = () => {
      cancelStep?.();
      snapshot.release();
    };
    const step = (): void => {
      try {
        for (const end = this.base + STEP_BYTES; this.base < end;) {
          const record = records.next();
          if (record.done === true) return this.finish();
          this.base += liveBytesOf(record.value);
        }
        cancelStep = this.timers.after(0, step);
      } catch (error) {
        // The store has reported the damage itself. The member can go on with a count that is too low.
        if (!(error instanceof SynodError) || error.kind !== 'corrupt') throw error;
        this.finish();
      }
    };
    step();
  }

  stop(): void {
    this.cancel();
  }

  private get addedBytes(): number {
    return this.keySpaces.clients.addedBytes + this.keySpaces.cluster.addedBytes;
  }

  private finish(): void {
    this.isCounted = true;
    this.cancel();
  }
}
