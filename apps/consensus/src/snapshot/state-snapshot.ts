import type { Entry, StoreSnapshot } from '@synod/runtime';
import type { AuthSpace } from '../state/auth/auth-space';
import type { KeySpace, Lease, Meta, Version } from '../state/key-space';

export type SnapshotReader = Pick<StoreSnapshot, 'get' | 'range' | 'release'>;

/** Maximum number of entries in a page. The limit is low, because reading a page blocks the event loop. */
const PAGE_ENTRIES = 500;
const PAGE_BYTES = 256 * 1024;

/** Point-in-time view of a member's state. Callers read it page by page to avoid blocking the event loop. */
export class StateSnapshot {
  readonly meta: Meta;

  constructor(
    readonly keySpace: KeySpace,
    readonly authSpace: AuthSpace,
    readonly reader: SnapshotReader,
    /** Waits for a later turn of the event loop, so that other work can run. */
    private readonly pause: () => Promise<void>,
  ) {
    this.meta = keySpace.meta(reader);
  }

  /** Yields all records of the state, in the order of their keys. */
  records(): AsyncGenerator<Entry[]> {
    return this.pages(this.keySpace.records(this.reader, START), ({ key, value }) => key.length + value.length);
  }

  /** Yields all stored versions of all keys, oldest first, from a revision on. */
  history(revision: bigint = 0n): AsyncGenerator<Version[]> {
    const everything = this.keySpace.versionsFrom(this.reader, { revision, sub: 0 });
    return this.pages(everything, ({ key, value }) => key.length + value.length);
  }

  /** Yields all leases, in the order of their ids. */
  leases(): AsyncGenerator<Lease[]> {
    return this.pages(this.keySpace.leases(this.reader), () => 0);
  }

  release(): void {
    this.reader.release();
  }

  private async *pages<T>(items: Iterable<T>, sizeOf: (item: T) => number): AsyncGenerator<T[]> {
    let page: T[] = [];
    let bytes = 0;
    for (const item of items) {
      page.push(item);
      bytes += sizeOf(item);
      if (page.length < PAGE_ENTRIES && bytes < PAGE_BYTES) continue;
      yield page;
      page = [];
      bytes = 0;
      await this.pause();
    }
    if (page.length > 0) yield page;
  }
}

const START = Buffer.alloc(0);
