import { deserialize, serialize } from 'node:v8';
import { RunFile } from '../shuffle/run-file';
import type { Encoded } from '../values/encoding';

/** Estimated memory of a pair on the heap, without the bytes of its key and value. */
export const PAIR_OVERHEAD_BYTES = 200;
/** Size at which the pairs in memory move to the file. */
const MEMORY_BYTES_MAX = 4 * 2 ** 20;

/** Pairs that wait in their order. Only the newest are in memory, and the others in a temporary file. */
export class PairSpool<Key extends Encoded, Value extends Encoded> {
  /** Estimated size of all pairs, in memory or not. */
  bytes = 0;
  private filedBytes = 0;
  private newest: [Key, Value][] = [];
  private file: RunFile | undefined;

  /** @param path returns the path of the file. Most spools never need one. */
  constructor(private readonly path: () => string) {}

  /** Appends a copy of a pair. */
  add(key: Key, value: Value): void {
    this.newest.push([copied(key), copied(value)]);
    this.bytes += lengthOf(key) + lengthOf(value) + PAIR_OVERHEAD_BYTES;
    if (this.bytes - this.filedBytes < MEMORY_BYTES_MAX) return;
    (this.file ??= new RunFile(this.path())).append(serialize(this.newest));
    this.newest = [];
    this.filedBytes = this.bytes;
  }

  /** Yields the pairs in groups. The bytes of a group are valid until the next group is requested. */
  *groups(): Generator<readonly (readonly [Key, Value])[]> {
    for (const block of this.file?.read({ start: 0, end: this.file.size }) ?? [])
      yield deserialize(block) as [Key, Value][];
    yield this.newest;
  }

  /** Drops all pairs, and removes the file. */
  clear(): void {
    this.file?.remove();
    this.file = undefined;
    this.newest = [];
    this.bytes = this.filedBytes = 0;
  }
}

function lengthOf(data: Encoded): number {
  return typeof data === 'string' || typeof data === 'object' ? data.length : 0;
}

function copied<T extends Encoded>(data: T): T {
  return typeof data === 'object' ? (Buffer.from(data) as Encoded as T) : data;
}
