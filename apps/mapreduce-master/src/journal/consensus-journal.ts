import { type Coordination, jobKeys, prefixRange } from '@synod/metadata';
import { successor, SynodError } from '@synod/runtime';
import type { FencedWriter } from './fenced-writer';
import type { Journal } from './journal';

/** Maximum size of a value that a node may write in a secure cluster. */
const CHUNK_BYTES = 16 * 1024;
/**
 * Number of keys per read. In the worst case, every value is a full-size chunk, and the response reaches half of gRPC's message size limit.
 */
const PAGE_KEYS = 512;

/**
 * Journal in the coordination store. A large entry is written in chunks. The entry's header, under `<key>`, is written last, so the entry
 * appears atomically.
 *
 * | key | value |
 * | --- | --- |
 * | `<key>` | `=<text>` for a small entry, or `#<version>/<number of chunks>` |
 * | `<key>#<version>/<index>` | chunk |
 */
export class ConsensusJournal implements Journal {
  private largeEntries = 0;

  constructor(
    private readonly coordination: Coordination,
    private readonly writer: FencedWriter,
  ) {}

  async load(): Promise<ReadonlyMap<string, string>> {
    const stored = await this.readAll();
    const take = (key: string): Buffer => {
      const value = stored.get(key);
      if (value === undefined) throw new SynodError('corrupt', `the journal of jobs lacks the chunk ${key}`);
      stored.delete(key);
      return value;
    };
    const entries = new Map<string, string>();
    for (const key of [...stored.keys()].filter((each) => !each.includes('#'))) {
      const head = take(key).toString();
      entries.set(key, head.startsWith('=') ? head.slice(1) : Buffer.concat(chunkKeys(key, head).map(take)).toString());
    }
    // The remaining chunks belong to no head, for example because a leader stopped in the middle of an entry.
    for (const key of stored.keys()) this.writer.write({ kind: 'delete', key: storeKey(key) });
    return entries;
  }

  put(key: string, value: string): void {
    if (Buffer.byteLength(value) < CHUNK_BYTES) return this.store(key, Buffer.from(`=${value}`));
    const bytes = Buffer.from(value);
    const version = [this.writer.epoch, ++this.largeEntries].map((part) => String(part).padStart(10, '0')).join('.');
    const head = `#${version}/${Math.ceil(bytes.length / CHUNK_BYTES)}`;
    for (const [index, chunk] of chunkKeys(key, head).entries()) {
      this.store(chunk, bytes.subarray(index * CHUNK_BYTES, (index + 1) * CHUNK_BYTES));
    }
    this.store(key, Buffer.from(head));
    this.writer.write({ kind: 'delete', key: storeKey(`${key}#`), rangeEnd: storeKey(`${key}#${version}`) });
  }

  erase(prefix: string): void {
    this.writer.write({ kind: 'delete', ...prefixRange(storeKey(prefix)) });
  }

  flush(): Promise<void> {
    return this.writer.flush();
  }

  private store(key: string, value: Buffer): void {
    this.writer.write({ kind: 'put', key: storeKey(key), value });
  }

  /**
   * Reads all keys of the journal, page by page. The pages are consistent with each other, because no other master can write during this
   * epoch.
   */
  private async readAll(): Promise<Map<string, Buffer>> {
    const stored = new Map<string, Buffer>();
    const { key: first, rangeEnd } = prefixRange(jobKeys.journal);
    for (let from = first; ;) {
      const { entries } = await this.coordination.range(from, rangeEnd, PAGE_KEYS);
      for (const { key, value } of entries) stored.set(key.subarray(first.length).toString(), value);
      const last = entries[PAGE_KEYS - 1];
      if (last === undefined) return stored;
      from = successor(last.key);
    }
  }
}

function storeKey(key: string): Buffer {
  return Buffer.concat([jobKeys.journal, Buffer.from(key)]);
}

function chunkKeys(key: string, head: string): string[] {
  const [version, count] = head.split('/');
  return Array.from({ length: Number(count) }, (_, index) => `${key}${version}/${index}`);
}
