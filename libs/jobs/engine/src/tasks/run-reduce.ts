import { fetchOutputs, type ShuffleClient } from '../old-shuffle/fetch-outputs';
import { FetchedRuns } from '../old-shuffle/fetched-runs';
import type { ExecutorReport, Order } from './orders';
import { forEachGroup, type EmitPair, type PairCursor } from '../old-shuffle/pairs';
import { PartFile } from '../output/part-file';
import type { Program } from '../programs/program';
import { Sorter } from '../old-shuffle/sorter';

/** Memory for sorting the output of a reduce function. */
const SORT_BUFFER_BYTES = 32 * 1024 * 1024;
/** Number of keys that a reduce task processes between two progress reports. */
const PROGRESS_GROUPS = 1_000;

export interface ReduceContext {
  readonly program: Program;
  readonly shuffle: ShuffleClient;
  readonly progress: (records: number) => void;
  readonly pause: (ms: number) => Promise<void>;
}

/**
 * Runs one reduce attempt: fetches one partition of every map output, merges the pairs, calls the reduce function for each key, and writes
 * the output file.
 * Source: Dean & Ghemawat, OSDI 2004, §3.1 steps 5 and 6, §3.3 (only the master makes the output visible).
 */
export async function runReduce(order: Order & { kind: 'reduce' }, context: ReduceContext): Promise<ExecutorReport> {
  const { program, progress } = context;
  const runs = new FetchedRuns(order.scratchPrefix);
  try {
    const fetched = await fetchOutputs(order.partition, order.sources, { ...context, runs });
    const part = new PartFile(order.outputFile);
    let pairs = 0;
    const merged = runs.merged(() => {
      if (++pairs % PROGRESS_GROUPS === 0) progress(pairs);
    });
    const groups = program.keepsKeys
      ? reduceAll(program, merged, (key, value) => part.add(key, value))
      : reduceSorted(program, merged, order.scratchPrefix, (key, value) => part.add(key, value));
    part.finish();
    const counters = {
      'shuffle-bytes': fetched,
      'reduce-input-pairs': pairs,
      'reduce-groups': groups,
      'output-lines': part.lines,
      'output-bytes': part.bytes,
    };
    return { kind: 'reduce-finished', counters, bytes: part.bytes };
  } finally {
    runs.release();
  }
}

function reduceAll(program: Program, pairs: PairCursor, emit: EmitPair): number {
  return forEachGroup(pairs, (key, values) => program.reduce(key, values, emit));
}

/** Runs the reduce function and sorts its output by key. */
function reduceSorted(program: Program, pairs: PairCursor, scratchPrefix: string, emit: EmitPair): number {
  const sorter = new Sorter({
    partitions: 1,
    folding: 'all',
    combine: undefined,
    bufferBytes: SORT_BUFFER_BYTES,
    spillPrefix: `${scratchPrefix}.output`,
  });
  try {
    const groups = reduceAll(program, pairs, (key, value) => sorter.add(key, 0, key.length, value));
    const sorted = sorter.merged();
    while (sorted.advance()) {
      const { bytes, keyStart, keyEnd, valueStart, valueEnd } = sorted;
      emit(bytes.subarray(keyStart, keyEnd), bytes.subarray(valueStart, valueEnd));
    }
    return groups;
  } finally {
    sorter.release();
  }
}
