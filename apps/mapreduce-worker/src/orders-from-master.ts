import path from 'node:path';
import { type mapreduceV1, required } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { type Order, parseSettings, type ProgramOrder, type SplitOrder } from '@synod/engine';

/**
 * Converts a map task from the master into an executor instruction.
 * @param bundle path of the user program; undefined for a built-in program
 * @param scratch folder for the attempt's temporary files
 */
export function mapOrder(task: mapreduceV1.RunMap__Output, bundle: string | undefined, scratch: string): Order {
  const program = required(task.program, 'program');
  return {
    kind: 'map',
    attempt: task.attempt,
    program: programOrder(program, bundle),
    settings: parseSettings(program.settings),
    scratchPrefix: path.join(scratch, 'map'),
    split: splitOrder(task),
    output: { kind: 'shuffle', partitions: program.partitions, runFile: path.join(scratch, 'output.run') },
  };
}

export function reduceOrder(task: mapreduceV1.RunReduce__Output, bundle: string | undefined, scratch: string): Order {
  return {
    kind: 'reduce',
    attempt: task.attempt,
    program: programOrder(required(task.program, 'program'), bundle),
    settings: parseSettings(required(task.program, 'program').settings),
    partitions: { start: task.partition, end: task.partition + 1 },
    sources: task.sources,
    scratchPrefix: path.join(scratch, 'reduce'),
    output: { kind: 'file', path: task.outputFile },
  };
}

function programOrder(program: mapreduceV1.JobProgram__Output, bundle: string | undefined): ProgramOrder {
  if (bundle !== undefined) return { kind: 'user', path: bundle };
  const builtIn = program.builtIn ?? 'BUILT_IN_PROGRAM_UNSPECIFIED';
  switch (builtIn) {
    case 'BUILT_IN_PROGRAM_WORDCOUNT':
      return { kind: 'built-in', name: 'wordcount' };
    case 'BUILT_IN_PROGRAM_INDEX':
      return { kind: 'built-in', name: 'index' };
    case 'BUILT_IN_PROGRAM_GREP':
    case 'BUILT_IN_PROGRAM_SORT':
    case 'BUILT_IN_PROGRAM_UNSPECIFIED':
      throw new SynodError(
        'unimplemented',
        'this worker does not know the program; it runs an older release than the master',
      );
  }
}

function splitOrder(task: mapreduceV1.RunMap__Output): SplitOrder {
  if (task.split === 'store') {
    const { readTs, start, end, keys } = required(task.store, 'store');
    return { kind: 'store', readTs: BigInt(readTs), start, end, keys };
  }
  const { folder, ranges } = required(task.files, 'files');
  return {
    kind: 'files',
    folder,
    ranges: ranges.map(({ document, start, end }) => ({ document, start: Number(start), end: Number(end) })),
  };
}
