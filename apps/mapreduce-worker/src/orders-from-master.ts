import {
  type BuiltInName,
  type JobSettings,
  type OutputOrder,
  parseSettings,
  type ProgramOrder,
  type QueryOrder,
  settingsFor,
  type SplitOrder,
} from '@synod/engine';
import { type mapreduceV1, required } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { MapOutputs } from './map-outputs';
import type { TaskOrder } from './pool/assignment';

export type Task = mapreduceV1.RunMap__Output | mapreduceV1.RunReduce__Output;

/** Files on this worker that an attempt reads and writes. */
interface TaskFiles {
  /** User program or query. Undefined for a built-in program. */
  readonly bundle: string | undefined;
  readonly runFile: string;
  readonly outputs: MapOutputs;
}

const BUILT_IN_NAMES: Partial<Record<mapreduceV1.BuiltInProgram__Output, BuiltInName>> = {
  BUILT_IN_PROGRAM_WORDCOUNT: 'wordcount',
  BUILT_IN_PROGRAM_INDEX: 'index',
  BUILT_IN_PROGRAM_GREP: 'grep',
  BUILT_IN_PROGRAM_SORT: 'sort',
};

/** Converts a task from the master into the instruction (`TaskOrder`) that is sent to an executor. */
export function orderOf(task: Task, { bundle, runFile, outputs }: TaskFiles): TaskOrder {
  const program = required(task.program, 'program');
  const given = parseSettings(program.settings);
  const common = {
    attempt: task.attempt,
    program: programOrder(program, given, bundle),
    settings: given,
    folders: program.folders ?? undefined,
    skip: task.skip,
    token: program.token === '' ? undefined : program.token,
  };
  if ('sources' in task) {
    const partitions = { start: task.partition, end: task.partitionEnd };
    const sources = task.sources.map((source) => ({
      ...source,
      held: source.attempts.map((attempt) => outputs.locate(attempt, partitions)),
    }));
    return { ...common, kind: 'reduce', partitions, sources, output: resultsOrder(task, program) };
  }
  const partitions = task.boundaries.length > 0 ? task.boundaries : program.partitions;
  const shuffle = { kind: 'shuffle', partitions, runFile, inlineBytes: outputs.inlineBytes } as const;
  const output = partitions === 0 ? resultsOrder(task, program) : shuffle;
  const { source } = task;
  const settings = settingsFor(common.settings, source);
  const input = { source, settings, split: splitOrder(task, settings.condition) };
  return { ...common, ...input, kind: 'map', lookupTs: BigInt(task.lookupTs) || undefined, output };
}

function programOrder(
  { builtIn }: mapreduceV1.JobProgram__Output,
  { singleQuery }: JobSettings,
  bundle: string | undefined,
): ProgramOrder {
  if (bundle !== undefined) return { kind: singleQuery === undefined ? 'user' : 'query', path: bundle };
  const name = builtIn && BUILT_IN_NAMES[builtIn];
  if (name !== undefined) return { kind: 'built-in', name };
  throw new SynodError('unimplemented', "this worker does not know the program; upgrade it to the master's release");
}

function resultsOrder({ outputFile }: Task, { storeOutput }: mapreduceV1.JobProgram__Output): OutputOrder {
  return storeOutput ? { kind: 'store', ...storeOutput } : { kind: 'file', path: outputFile };
}

function splitOrder(task: mapreduceV1.RunMap__Output, condition: string | undefined): SplitOrder {
  const { store } = task;
  if (store) {
    const query = condition === undefined ? undefined : queryOrder(required(store.query, 'query'), condition);
    return { kind: 'store', ...store, readTs: BigInt(store.readTs), bytes: Number(store.bytes), query };
  }
  const { folder, ranges } = required(task.files, 'files');
  return {
    kind: 'files',
    folder,
    ranges: ranges.map((range) => ({ ...range, start: Number(range.start), end: Number(range.end) })),
  };
}

/** Converts the split of an input with a condition. */
export function queryOrder(query: mapreduceV1.QuerySplit__Output, condition: string): QueryOrder {
  return { ...query, condition, after: query.after.toString('latin1'), through: query.through.toString('latin1') };
}
