// Merges sorted runs with a binary heap (Knuth, TAOCP vol. 3, §5.4.1). Only one block of each run is in memory.
import { BLOCK_BYTES, BlockReader, writePair } from './block';
import { compare } from './bytes';
import { readRun } from './host';
import { allocate, input, output, Region, resetMemory } from './memory';

@unmanaged
class Run {
  index: u32;
  block!: Region;
  pair!: BlockReader;

  /** Moves to the next pair. Returns false at the end of the run. */
  advance(): bool {
    while (!this.pair.next()) {
      if (!readRun(this.index)) return false;
      this.block.assign(input.start, input.size);
      this.pair.open(this.block);
    }
    return true;
  }
}

/** Min-heap of the sorted runs that still have pairs, ordered by each run's current pair. */
let heap: usize = 0;
let runCount: u32 = 0;

export function startMerge(count: u32): void {
  resetMemory();
  heap = allocate(count * sizeof<usize>());
  runCount = 0;
  for (let index: u32 = 0; index < count; index++) {
    const run = changetype<Run>(allocate(offsetof<Run>()));
    run.index = index;
    run.block = Region.create();
    run.pair = BlockReader.create();
    if (run.advance()) place(runCount++, run);
  }
  for (let at = runCount / 2; at > 0; at--) sink(at - 1, runAt(at - 1));
}

/** Writes the next block to `output`. Returns false if no pair is left. */
export function mergeBlock(): bool {
  output.size = 0;
  while (runCount > 0 && output.size < BLOCK_BYTES) {
    const run = runAt(0);
    const pair = run.pair;
    writePair(pair.key, pair.keySize, pair.value, pair.valueSize, pair.repeats);
    sink(0, run.advance() ? run : runAt(--runCount));
  }
  return output.size > 0;
}

/** Sifts a run down the heap, starting at the vacant position `at`. */
function sink(at: u32, run: Run): void {
  for (let child: u32 = 2 * at + 1; child < runCount; child = 2 * at + 1) {
    if (child + 1 < runCount && precedes(runAt(child + 1).pair, runAt(child).pair)) child++;
    if (!precedes(runAt(child).pair, run.pair)) break;
    place(at, runAt(child));
    at = child;
  }
  place(at, run);
}

function precedes(a: BlockReader, b: BlockReader): bool {
  const order = compare(a.key, a.keySize, b.key, b.keySize);
  return (order != 0 ? order : compare(a.value, a.valueSize, b.value, b.valueSize)) < 0;
}

function runAt(at: u32): Run {
  return changetype<Run>(load<usize>(heap + at * sizeof<usize>()));
}

function place(at: u32, run: Run): void {
  store<usize>(heap + at * sizeof<usize>(), changetype<usize>(run));
}
