import { compareBytes, type SampledEntry } from '@synod/runtime';
import { hashKey } from './bloom-filter';
import { MergingCursor } from './merging-cursor';
import { type Bounds, copyKey, HEADER_BYTES, NONE, noValue, recordEnd } from './record';
import type { Reader, Table } from './table';
import type { View } from './view';

/** Record on which points have fallen. */
interface Hit {
  readonly key: Buffer;
  readonly bytes: number;
  readonly points: number;
}

/**
 * Implements `PointSnapshot.sample`. Lays the records of all runs end to end, and puts one point into each stride. The tables' indexes
 * lead to the blocks with points, and no other block is read.
 * @param held returns the view, or throws if its files may be gone
 */
export function* sampleOf(held: () => View, bounds: Bounds, strideBytes: number): Generator<SampledEntry | undefined> {
  const { memtables, mark, runs } = held();
  const reader: Reader = { purpose: 'maintenance' };
  const points = new Points(strideBytes);
  const entryOf = ({ key, bytes, points: count }: Hit): SampledEntry | undefined => {
    const valueBytes = bytes - HEADER_BYTES - key.length;
    // A tombstone has the size of an empty value.
    if (valueBytes === 0 && held().get(key, reader) === undefined) return undefined;
    return { key, valueBytes, weight: (count * strideBytes) / bytes };
  };
  const marks = memtables.map((memtable, age) => (age === 0 ? mark : memtable.mark));
  const isReplaced = (key: Buffer, runAge: number): boolean => {
    const hash = hashKey(key, 0, key.length);
    return (
      memtables.some((memtable, age) => memtable.recordOf(key, hash, marks[age] as number) !== NONE) ||
      runs.slice(0, runAge).some((run) => run.tableWith(key)?.locate(key, hash, noValue(), reader) !== undefined)
    );
  };
  const inMemory = memtables.map((memtable, age) => memtable.cursor(bounds, marks[age] as number));
  for (const cursor = new MergingCursor(inMemory, bounds); cursor.at !== NONE; cursor.next()) {
    const hit = points.passRecord(cursor.bytes, cursor.at);
    if (hit === undefined) continue;
    yield entryOf(hit);
    held();
  }
  for (const [age, run] of runs.entries())
    for (const table of run.within(bounds).tables)
      for (const hit of hitsIn(table, bounds, points)) {
        const { key } = hit;
        const isInside = compareBytes(key, bounds.start) >= 0 && compareBytes(key, bounds.end) < 0;
        yield isInside && run.tableWith(key) === table && !isReplaced(key, age) ? entryOf(hit) : undefined;
        held();
      }
}

function* hitsIn(table: Table, bounds: Bounds, points: Points): Generator<Hit> {
  const { low, high } = table.blocksOf(bounds);
  for (let block = low; block < high; block++) {
    const size = table.startOf(block + 1) - table.startOf(block);
    if (!points.fallWithin(size)) {
      points.pass(size);
      continue;
    }
    const key = table.soleKeyOf(block);
    if (key !== undefined) {
      yield { key, bytes: size, points: points.pass(size) };
      continue;
    }
    const bytes = table.read({ low: block, high: block + 1 });
    for (let at = 0; at < size; at = recordEnd(bytes, at)) {
      const hit = points.passRecord(bytes, at);
      if (hit !== undefined) yield hit;
    }
  }
}

/**
 * Returns the position of a point within its stride, from 0 to 1, by the finalizer of MurmurHash3. Positions with any regular step, even
 * an irrational one, fall in with periodic records at some strides.
 */
function offsetOf(point: number): number {
  let hash = point + 1;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return ((hash ^ (hash >>> 16)) >>> 0) / 2 ** 32;
}

/** Points on a line of bytes, one in each stride. */
class Points {
  private passedBytes = 0;
  private passedCount = 0;

  constructor(private readonly strideBytes: number) {}

  /** Reports whether the next `bytes` have a point. */
  fallWithin(bytes: number): boolean {
    return (this.passedCount + offsetOf(this.passedCount)) * this.strideBytes < this.passedBytes + bytes;
  }

  /** Moves on by `bytes`, and returns the number of points in them. */
  pass(bytes: number): number {
    const before = this.passedCount;
    while (this.fallWithin(bytes)) this.passedCount++;
    this.passedBytes += bytes;
    return this.passedCount - before;
  }

  passRecord(block: Buffer, at: number): Hit | undefined {
    const bytes = recordEnd(block, at) - at;
    const points = this.pass(bytes);
    return points === 0 ? undefined : { key: copyKey(block, at), bytes, points };
  }
}
