import { compareBytes, type Entry, type KeyRange } from '@synod/runtime';
import type { BaseSnapshot, StoreBase } from '../lmdb-base';
import type { Memtable } from '../memtable';

/** In-memory fake of the backing store for memtable flushes. The test completes or fails each write manually. */
export class SlowBase implements StoreBase {
  readonly entries = new Map<string, Buffer>();
  /** Sizes of the writes so far, each as a number of memtables. */
  readonly writes: number[] = [];
  private held: { readonly finish: () => void; readonly fail: (error: Error) => void }[] = [];

  /**
   * Creates a test store whose writes can be delayed.
   * @param isHeld returns true if the next write must wait until the test calls `release`
   */
  constructor(private readonly isHeld: () => boolean) {}

  get(key: Uint8Array): Buffer | undefined {
    const value = this.entries.get(Buffer.from(key).toString('latin1'));
    return value === undefined ? undefined : Buffer.from(value);
  }

  range({ start, end, reverse }: KeyRange): Iterable<Entry> {
    const inside = [...this.entries]
      .map(([key, value]) => ({ key: Buffer.from(key, 'latin1'), value: Buffer.from(value) }))
      .filter(({ key }) => compareBytes(start, key) <= 0 && compareBytes(key, end) < 0)
      .sort((a, b) => compareBytes(a.key, b.key));
    return reverse === true ? inside.reverse() : inside;
  }

  snapshot(): BaseSnapshot {
    const copy = new SlowBase(() => false);
    for (const [key, value] of this.entries) copy.entries.set(key, value);
    return { get: (key) => copy.get(key), range: (range) => copy.range(range), close: () => undefined };
  }

  async write(tables: readonly Memtable[]): Promise<void> {
    this.writes.push(tables.length);
    if (this.isHeld()) await new Promise<void>((finish, fail) => this.held.push({ finish, fail }));
    for (const table of tables) {
      for (const change of table.latestChanges()) {
        const [key, value] = [change.keyText(), change.copyValue()];
        if (value === undefined) this.entries.delete(key);
        else this.entries.set(key, value);
      }
    }
  }

  /** Completes the oldest waiting write. Then waits until all promises that depend on it have settled. */
  async release(): Promise<void> {
    await settle();
    this.held.shift()?.finish();
    await settle();
  }

  async failWrite(error: Error): Promise<void> {
    await settle();
    this.held.shift()?.fail(error);
    await settle();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** Waits briefly, so that the callbacks of settled promises can run. */
export async function settle(): Promise<void> {
  for (let i = 0; i < 20; i += 1) await Promise.resolve();
}
