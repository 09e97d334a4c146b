import { InstancePool } from './instance';

const pool = new InstancePool();

/** Merges runs of sorted blocks into one run. Each block is valid until the next is requested. */
export function* mergeRuns(runs: readonly Iterable<Uint8Array>[]): Generator<Buffer> {
  const kernel = pool.take();
  try {
    kernel.runs = runs.map((run) => run[Symbol.iterator]());
    kernel.call.startMerge(runs.length);
    while (kernel.call.mergeBlock()) yield kernel.read();
  } finally {
    kernel.runs = [];
    pool.giveBack(kernel);
  }
}
