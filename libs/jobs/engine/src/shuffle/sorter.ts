import { formatLines, Groups, type Layout, type Lines, mergeRuns } from '@synod/kernel';
import type { Extent } from './run-file';
import { SpillingTable, type SpillOptions } from './spilling-table';

/**
 * Hash seed of a sorter's table. Must differ from the seed that map tasks use. Otherwise, keys would arrive in the order of their hash
 * slots, which makes linear probing slow.
 */
const TABLE_SEED = 2;

/**
 * Sorts pairs by key and then by value, with limited memory (external merge sort). First groups the pairs by key in a hash table, so that
 * duplicate keys need no sorting.
 * Source: Dean & Ghemawat, OSDI 2004, §3.1 step 5.
 */
export class Sorter extends SpillingTable<SpillOptions> {
  /** Total size of the sorted blocks read so far. Combining the values of equal keys makes this smaller than the input. */
  sortedBytes = 0;
  private readonly runs: Extent[] = [];

  constructor(options: SpillOptions) {
    super(options, TABLE_SEED);
  }

  /** Ends the input, and returns a cursor over the keys. */
  groups(): Groups {
    return new Groups(this.sorted(), this.options.fold, this.options.progress);
  }

  /** Ends the input, and returns the text of an output file. */
  lines(layout: Layout): Iterable<Lines> {
    return formatLines(this.sorted(), layout);
  }

  protected spill(): void {
    const start = this.spillFile.size;
    for (const block of this.table.sorted()) this.spillFile.append(block);
    this.runs.push({ start, end: this.spillFile.size });
  }

  private *sorted(): Generator<Uint8Array> {
    this.table.addBlock(this.pairs.take());
    const inMemory = this.table.sorted();
    const spilled = this.runs.map((run) => this.spillFile.read(run));
    for (const block of spilled.length === 0 ? inMemory : mergeRuns([...spilled, inMemory])) {
      this.sortedBytes += block.length;
      this.options.progress?.();
      yield block;
    }
  }
}
