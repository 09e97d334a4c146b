import type { Timestamp } from '@synod/two-phase-commit';
import type { VersionedValue } from './versioned-value';

interface Entry {
  /** Value as a Latin-1 string. The cache avoids Buffers: they are mutable, and a small slice can keep a whole network message in memory. */
  readonly text: string | undefined;
  readonly version: Timestamp;
  readonly deadline: VersionedValue['deadline'];
  /**
   * Time on the client's clock at which the value was known to be current. The value reflects every write that finished before this time.
   */
  readonly currentAtUs: number;
  readonly bytes: number;
}

export interface CacheMetrics {
  readonly hits: number;
  readonly misses: number;
  readonly hitRate: number;
  readonly bytes: number;
}

/** Estimated memory for an entry apart from its key and value, in bytes. */
const ENTRY_BYTES = 192;

/** Cache of values with a size limit in bytes. Evicts in order of fetch time (FIFO), not by last use. Refreshing a value counts as a fetch. */
export class ValueCache {
  /** Entries by key, in the order of fetching. */
  private readonly entries = new Map<string, Entry>();
  private bytes = 0;
  private hits = 0;
  private misses = 0;

  constructor(private readonly bytesMax: number) {}

  /** Returns a key's cached value, but only if the value is known to have been up to date at time `sinceUs` or later. */
  get(key: Buffer, sinceUs: number): VersionedValue | undefined {
    const entry = this.entries.get(key.toString('latin1'));
    if (entry === undefined || entry.currentAtUs < sinceUs) {
      this.misses++;
      return undefined;
    }
    this.hits++;
    const { text, version, deadline } = entry;
    return { value: text === undefined ? undefined : Buffer.from(text, 'latin1'), version, deadline };
  }

  /** Stores a value, unless the value is too large or the cache has a fresher one. */
  put(key: Buffer, { value, version, deadline }: VersionedValue, currentAtUs: number): void {
    const bytes = ENTRY_BYTES + key.length + (value?.length ?? 0);
    if (bytes > this.bytesMax) return;
    const name = key.toString('latin1');
    if ((this.entries.get(name)?.currentAtUs ?? -Infinity) >= currentAtUs) return;
    this.remove(name);
    if (this.bytes + bytes > this.bytesMax) this.makeRoom(bytes);
    this.entries.set(name, { text: value?.toString('latin1'), version, deadline, currentAtUs, bytes });
    this.bytes += bytes;
  }

  metrics(): CacheMetrics {
    const { hits, misses, bytes } = this;
    return { hits, misses, hitRate: hits === 0 ? 0 : hits / (hits + misses), bytes };
  }

  /**
   * Evicts entries until the cache has room for `bytes` more bytes, plus 1 % of its capacity. The extra room lets this slow method run less
   * often. The method is slow because a new Map iterator must first skip all deleted entries.
   */
  private makeRoom(bytes: number): void {
    for (const name of this.entries.keys()) {
      this.remove(name);
      if (this.bytes + bytes <= 0.99 * this.bytesMax) return;
    }
  }

  private remove(name: string): void {
    this.bytes -= this.entries.get(name)?.bytes ?? 0;
    this.entries.delete(name);
  }
}
