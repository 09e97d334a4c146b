import { partitionPoint } from '@synod/runtime';

/** Number of items at which a chunk is split. */
const CHUNK_MAX = 1_024;

/** Set in the order of a comparison. It is kept in chunks, so that a change moves few items. An item's order must not change meanwhile. */
export class SortedList<T> {
  size = 0;
  /** No chunk is empty. */
  private readonly chunks: T[][] = [];

  constructor(private readonly precedes: (a: T, b: T) => boolean) {}

  get first(): T | undefined {
    return this.chunks[0]?.[0];
  }

  add(item: T): void {
    const { chunks } = this;
    const isBefore = (other: T): boolean => this.precedes(other, item);
    const at = Math.min(this.chunkAfter(isBefore), chunks.length - 1);
    const chunk = chunks[at];
    this.size++;
    if (chunk === undefined) {
      chunks.push([item]);
      return;
    }
    chunk.splice(partition(chunk, isBefore), 0, item);
    if (chunk.length >= CHUNK_MAX) chunks.splice(at + 1, 0, chunk.splice(CHUNK_MAX / 2));
  }

  /** Returns false if the list does not have the item. */
  delete(item: T): boolean {
    const isBefore = (other: T): boolean => this.precedes(other, item);
    const at = this.chunkAfter(isBefore);
    const chunk = this.chunks[at] ?? [];
    const index = partition(chunk, isBefore);
    if (chunk[index] !== item) return false;
    chunk.splice(index, 1);
    if (chunk.length === 0) this.chunks.splice(at, 1);
    this.size--;
    return true;
  }

  /** Returns the first item that fails a test. All items that pass must come first. */
  firstAfter(isBefore: (item: T) => boolean): T | undefined {
    const chunk = this.chunks[this.chunkAfter(isBefore)];
    return chunk?.[partition(chunk, isBefore)];
  }

  /** Returns the number of items from `firstAfter` on. */
  countAfter(isBefore: (item: T) => boolean): number {
    const rest = this.chunks.slice(this.chunkAfter(isBefore));
    return rest.reduce((sum, { length }) => sum + length, 0) - partition(rest[0] ?? [], isBefore);
  }

  find(matches: (item: T) => boolean): T | undefined {
    return this.chunks.find((chunk) => chunk.some(matches))?.find(matches);
  }

  findLast(matches: (item: T) => boolean): T | undefined {
    return this.chunks.findLast((chunk) => chunk.findLastIndex(matches) >= 0)?.findLast(matches);
  }

  *[Symbol.iterator](): Generator<T> {
    for (const chunk of this.chunks) yield* chunk;
  }

  private chunkAfter(isBefore: (item: T) => boolean): number {
    return partition(this.chunks, (chunk) => isBefore(chunk[chunk.length - 1] as T));
  }
}

/** Returns the index of the first item that fails the test, by binary search. */
function partition<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  return partitionPoint(items.length, (index) => isBefore(items[index] as T));
}
