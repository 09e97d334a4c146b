import { BlockWriter, Groups, partitionCount, type Partitioning } from '@synod/kernel';
import { RunFile } from './run-file';
import { BATCH_BYTES, SpillingTable, type SpillOptions } from './spilling-table';

const TABLE_SEED = 1;

/** Function that replaces the values of the cursor's current key with fewer values. */
export type Combiner = (group: Groups, emit: (value: string | Uint8Array) => void) => void;

export interface CollectorOptions extends SpillOptions {
  readonly partitions: Partitioning;
  /** Combiner that runs once per key in each spill. Used only with the fold `list`, in which the table keeps all values. */
  readonly combine?: Combiner | undefined;
}

/** Description of a finished map output. */
export interface Collected {
  /** Offset of each partition in the run file, followed by the size of the file. */
  readonly offsets: readonly number[];
  /** Content of a small output, in base64. Such an output has no file. */
  readonly inline: string | undefined;
  /** Hash of the emitted pairs. It does not depend on their order, on spills or on the combiner. */
  readonly digest: string;
  /** Numbers of pairs before and after the values of each key are combined. */
  readonly emitted: number;
  readonly pairs: number;
  readonly spills: number;
}

/**
 * Collects the pairs of a map attempt, and writes them to a run file by partition.
 * Source: Dean & Ghemawat, OSDI 2004, §3.1 step 4, §4.3. As in the paper, only the reducer sorts the keys.
 */
export class Collector extends SpillingTable<CollectorOptions> {
  /** Offsets of the partitions in the spill file, for each spill. */
  private readonly spills: number[][] = [];
  private readonly combined = new BlockWriter();
  private combinedPairs = 0;

  constructor(options: CollectorOptions) {
    super(options, TABLE_SEED);
  }

  /** Writes the run file, unless the output is smaller than `inlineBytes` and fits into the write buffer. */
  finish(path: string, inlineBytes = 0): Collected {
    const { table, spills } = this;
    table.addBlock(this.pairs.take());
    const file = new RunFile(path);
    let offsets: number[];
    let inline: string | undefined;
    try {
      offsets = this.write(file, spills);
      if (file.size < inlineBytes) inline = file.unwritten?.toString('base64');
      if (inline === undefined) file.flush();
    } catch (error) {
      file.remove();
      throw error;
    }
    file.close();
    const pairs = this.options.combine === undefined ? table.drainedPairs : this.combinedPairs;
    return { offsets, inline, digest: table.digest.toString(16), emitted: table.pairs, pairs, spills: spills.length };
  }

  protected spill(): void {
    this.spills.push(this.write(this.spillFile, []));
  }

  /**
   * Writes the run file one partition at a time, taking the pairs from the given spills and from the in-memory table. Returns the offsets
   * of the partitions.
   */
  private write(file: RunFile, spills: readonly number[][]): number[] {
    const { partitions, combine, progress } = this.options;
    const append = (blocks: Iterable<Uint8Array>): void => {
      for (const block of blocks) {
        file.append(block);
        progress?.();
      }
    };
    const offsets = [file.size];
    const blocksOf = this.table.partitioned(partitions);
    for (let partition = 0; partition < partitionCount(partitions); partition++) {
      for (const spill of spills) append(this.spillFile.read({ start: spill[partition]!, end: spill[partition + 1]! }));
      append(combine === undefined ? blocksOf(partition) : this.combineAll(blocksOf(partition), combine));
      offsets.push(file.size);
    }
    return offsets;
  }

  private *combineAll(blocks: Iterable<Uint8Array>, combine: Combiner): Generator<Uint8Array> {
    const groups = new Groups(blocks, this.options.fold, this.options.progress);
    const emit = (value: string | Uint8Array): void => {
      this.combined.add(groups.key, value);
      this.combinedPairs++;
    };
    while (groups.nextKey()) {
      combine(groups, emit);
      if (this.combined.size >= BATCH_BYTES) yield this.combined.take();
    }
    yield this.combined.take();
  }
}
