import { readSplit } from '../input/split-input';
import { writeResults } from '../output/results';
import type { MapReduceProgram, Program } from '../programs/program';
import { Collector } from '../shuffle/collector';
import type { TaskContext } from './context';
import { badInput } from '../attempt/failure';
import type { Finished, MapOrder, ShuffleOrder } from '../attempt/orders';

/**
 * Runs one map attempt. The pairs go into a run file for the reducers, or directly into the results if the job has no reducer.
 * Source: Dean & Ghemawat, OSDI 2004, §3.1 steps 3 and 4, §4.3 (combiner).
 */
export async function runMap(order: MapOrder, context: TaskContext): Promise<Finished> {
  const { program, attempt, store, fileSystem } = context;
  const { output } = order;
  if (program.kind === 'map-reduce' && output.kind === 'shuffle') return collect(order, output, program, context);
  if (program.kind === 'map-reduce' || output.kind === 'shuffle') {
    throw badInput('settings.mapOnly must be true exactly if the program has no reducer');
  }
  await writeResults(order, output, context, async (results) => {
    const resumeAt = Number(results.resumeAfter ?? 0);
    const { separators, takesBlocks } = program;
    const demand = program.demand?.(attempt);
    const input = readSplit(order.split, { attempt, store, fileSystem, separators, demand, takesBlocks, resumeAt });
    await program.map(input, results, attempt);
    await attempt.endUserCode();
  });
  return attempt.finished();
}

async function collect(
  { split, scratchPrefix }: MapOrder,
  { partitions, runFile, inlineBytes }: ShuffleOrder,
  program: Program & MapReduceProgram,
  { attempt, store, fileSystem, memoryBytes }: TaskContext,
): Promise<Finished> {
  const { fold, separators, takesBlocks } = program;
  const demand = program.demand?.(attempt);
  const combine = program.combiner?.(attempt);
  const progress = (): void => attempt.progress.report();
  const collector = new Collector({ fold, partitions, combine, scratchPrefix, memoryBytes, progress });
  try {
    await program.map(
      readSplit(split, { attempt, store, fileSystem, separators, demand, takesBlocks, resumeAt: 0 }),
      collector,
      attempt,
    );
    const { offsets, inline, digest, emitted, pairs, spills } = collector.finish(runFile, inlineBytes);
    // The combiner has run once more.
    await attempt.endUserCode();
    const { counters } = attempt;
    counters['map-output-pairs'] = emitted;
    counters['map-written-pairs'] = pairs;
    counters['map-written-bytes'] = offsets.at(-1) ?? 0;
    counters.spills = spills;
    return { ...attempt.finished(), run: { offsets, inline, digest: attempt.comparable ? digest : '' } };
  } finally {
    collector.release();
  }
}
