import { setTimeout as pause } from 'node:timers/promises';
import { writeResults } from '../output/results';
import { fetchOutputs } from './fetch-outputs';
import { Sorter } from '../shuffle/sorter';
import type { TaskContext } from './context';
import { badInput } from '../attempt/failure';
import type { Finished, ReduceOrder } from '../attempt/orders';

/**
 * Runs one reduce attempt: fetches some partitions of every map output, sorts the pairs, and reduces each key.
 * Source: Dean & Ghemawat, OSDI 2004, §3.1 steps 5 and 6.
 */
export async function runReduce(order: ReduceOrder, context: TaskContext): Promise<Finished> {
  const { program, attempt, shuffle, memoryBytes } = context;
  const { partitions, sources, scratchPrefix } = order;
  if (program.kind === 'map-only') throw badInput('the program has no reducer; set settings.mapOnly');
  await writeResults(order, order.output, context, async (results) => {
    // The download is the first half of the progress, and reading the sorted pairs is the second half.
    attempt.progress.total = 2;
    let fetchedBytes = 0;
    const progress = (share: number): void => attempt.progress.report(share);
    const sorting = (): void =>
      attempt.progress.report(fetchedBytes > 0 ? 1 + sorter.sortedBytes / fetchedBytes : undefined);
    const sorter = new Sorter({ fold: program.fold, scratchPrefix, memoryBytes, progress: sorting });
    try {
      fetchedBytes = await fetchOutputs(partitions, sources, { sorter, shuffle, progress, pause });
      attempt.counters['shuffle-bytes'] = fetchedBytes;
      await program.reduce(sorter, results, attempt);
      await attempt.endUserCode();
    } finally {
      sorter.release();
    }
  });
  return attempt.finished();
}
