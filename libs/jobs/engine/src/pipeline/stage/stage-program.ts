import { LINE_SEPARATORS } from '@synod/mapreduce';
import type { JobRecord } from '../../api/job';
import type { Attempt } from '../../attempt/attempt';
import { badInput } from '../../attempt/failure';
import type { Input } from '../../input/block';
import type { Demand } from '../../input/projection';
import type { Results } from '../../output/results';
import type { Program } from '../../programs/program';
import type { JobSettings } from '../../settings/settings';
import type { StageSettings, StepId } from '../../settings/stages';
import { findDuckDb } from '../../sql/duckdb';
import { ShuffleOutbox } from '../../user/outboxes';
import { Stage } from '../../user/stage';
import { describeThrown } from '../../values/errors';
import { NOTES_KEY, passingNotes } from '../notes/note-transport';
import { needsOrderCheck, readsNotes } from '../notes/origins';
import { StageNotes } from '../notes/stage-notes';
import { OrderCheck } from '../notes/text-order';
import { checkedPipeline, stepsOf } from '../plan/definition';
import {
  graphHash,
  type ReadStep,
  type RowStep,
  type ShuffleStep,
  type Step,
  stepError,
  type WriteStep,
} from '../plan/steps';
import { decodeRow } from '../rows/row-json';
import { fused } from '../rows/row-steps';
import { baseOf, typedRows } from '../rows/typed-columns';
import { aggregateShuffle } from '../shuffles/aggregate';
import { distinctShuffle } from '../shuffles/distinct';
import { joinShuffle } from '../shuffles/join';
import { type QueryNotes, queryShuffle } from '../shuffles/query';
import { NO_SUBJECT, type Reduction, type Shuffle } from '../shuffles/shuffle';
import { sortedShuffle } from '../shuffles/sorted';
import { topShuffle } from '../shuffles/top';
import { mapRows, type RowFlow } from './map-rows';
import { announceTo, carriesColumns, inheritedColumns } from './query-columns';
import { checkedOutput, finalOutput, type RowOutput, scratchOutput } from './row-output';
import { rowParser } from './row-parser';

/** Places that `runLocal` replaces with scratch data. */
export interface StandIns {
  /** Steps that read scratch data instead of their input. */
  readonly reads: ReadonlySet<StepId>;
  readonly output: 'own' | 'scratch';
}

const NO_STAND_INS: StandIns = { reads: new Set(), output: 'own' };

/**
 * Returns the program for one stage of a pipeline.
 * @param exported default export of the pipeline's file
 * @throws {AttemptError} if `build` fails, or describes other steps than it did at the submitter
 */
export function pipelineProgram(exported: unknown, { stage, params = {} }: JobSettings): Program {
  if (stage === undefined) throw badInput('the program is a pipeline, but was submitted without stages');
  let steps: readonly Step[];
  try {
    steps = stepsOf(checkedPipeline(exported), params, stage.timeMs);
  } catch (error) {
    const { text, source } = describeThrown(error);
    throw badInput(`the pipeline cannot be built on a worker: ${text}${source === undefined ? '' : ` (${source})`}`);
  }
  if (graphHash(steps) !== stage.graph)
    throw badInput(
      'the pipeline has other steps or conditions on a worker than at its submission; compute them from params and time, not from the clock or the machine',
    );
  return stageProgram(steps, stage, NO_STAND_INS);
}

/** Returns the program that runs the steps of one stage. */
export function stageProgram(steps: readonly Step[], stage: StageSettings, standIns: StandIns): Program {
  // Without DuckDB, the pipeline fails in its first task, and not after the stages before its query.
  if (steps.some(({ kind }) => kind === 'sql')) findDuckDb();
  const rowSteps = (ids: readonly StepId[]): RowStep[] => ids.map((id) => steps[id] as RowStep);
  const stageNotes = new StageNotes(steps, stage);
  const feedOf = (given: Input, attempt: Attempt) => {
    const { read: id, steps: ids, side } = stage.feeds[attempt.source]!;
    const read = id === undefined ? undefined : (steps[id] as ReadStep);
    const isScratch = id === undefined || standIns.reads.has(id);
    const rowOf = readerOf(read, isScratch, attempt);
    const noted = stageNotes.inputOf({ input: given, rowOf }, isScratch ? 'scratch' : 'read', attempt);
    const flow: Omit<RowFlow, 'senderTo'> = { rowOf: noted.rowOf, steps: rowSteps(ids) };
    return { flow, noted, side, plainRead: isScratch || ids.length > 0 ? undefined : read };
  };
  const demand = ({ source }: Attempt): Demand => {
    const { read } = stage.feeds[source]!;
    const step = read === undefined ? undefined : (steps[read] as ReadStep);
    const required = Object.entries(step?.types ?? step?.someTypes ?? {}).filter(([, type]) => !type.endsWith('?'));
    return {
      declared: new Map(Object.entries(step?.types ?? {}).map(([name, type]) => [name, baseOf(type)])),
      required: new Set(required.map(([name]) => name)),
    };
  };
  const write = stage.write === undefined ? undefined : (steps[stage.write] as WriteStep);
  const announces = carriesColumns(steps, stage);
  const outputTo = (results: Results): RowOutput => {
    if (write === undefined) return scratchOutput(results);
    return (standIns.output === 'own' ? finalOutput : checkedOutput)(write, results);
  };

  if (stage.shuffle === undefined) {
    return {
      kind: 'map-only',
      demand,
      separators: LINE_SEPARATORS,
      async map(input, results, attempt) {
        if (announces) announceTo(results, write, await inheritedColumns(attempt));
        const output = outputTo(results);
        // The outbox can take a row back, so a row is sent when it is prepared.
        const senderTo: RowFlow['senderTo'] = (emit) => ({ prepare: (row) => output.send(row, emit), add() {} });
        const { flow, noted } = feedOf(input, attempt);
        await mapRows({ ...flow, senderTo }, { input: noted.input, results, stage: new Stage(attempt, output.outbox) });
        output.finish();
        for (const note of await noted.notes()) stageNotes.writerTo(results)(note);
      },
    };
  }
  const step = steps[stage.shuffle] as ShuffleStep;
  return {
    kind: 'map-reduce',
    demand,
    separators: LINE_SEPARATORS,
    fold: 'list',
    async map(input, collector, attempt) {
      const { flow, noted, side, plainRead } = feedOf(input, attempt);
      const shuffle = checkedShuffle(step, steps, noted);
      const calls = new Stage(attempt, new ShuffleOutbox(collector, 'list'));
      let pairs = plainRead && (await shuffle.splitPairs?.(side, plainRead, attempt));
      if (pairs === undefined) {
        const senderTo: RowFlow['senderTo'] = (emit) => shuffle.sender(side, emit);
        await mapRows({ ...flow, senderTo }, { input: noted.input, stage: calls });
        pairs = (await noted.notes()).map((note) => [NOTES_KEY, note]);
      }
      calls.settle(calls.call(NO_SUBJECT, (_, { emit }) => pairs.forEach(([key, value]) => emit(key, value))));
    },
    async reduce(sorter, results, attempt) {
      let output = outputTo(results);
      let produce = producer(rowSteps(stage.steps), output, attempt);
      const announce: Reduction['announce'] = (columns) => {
        if (!announces) return;
        announceTo(results, write, columns);
        // No row has come yet, so an output that knows the columns can take over.
        output = outputTo(results);
        produce = producer(rowSteps(stage.steps), output, attempt);
      };
      const groups = sorter.groups();
      const reduction: Reduction = {
        groups,
        attempt,
        produce: (subject, work) => produce(subject, work),
        announce,
      };
      const writeNote = stageNotes.writerTo(results);
      await checkedShuffle(step, steps, { writeNote }).reduce(
        readsNotes(step) ? reduction : passingNotes(reduction, (notes) => notes.forEach((note) => writeNote(note))),
      );
      output.finish();
      attempt.counters['reduce-groups'] = groups.keys;
      attempt.counters['reduce-input-pairs'] = groups.pairs;
    },
  };
}

function checkedShuffle(step: ShuffleStep, steps: readonly Step[], notes: QueryNotes): Shuffle {
  const plain = (own: ShuffleStep): Shuffle => shuffleOf(own, steps, notes);
  return needsOrderCheck(step) ? new OrderCheck(step, plain, notes.writeNote) : plain(step);
}

function shuffleOf(step: ShuffleStep, steps: readonly Step[], notes: QueryNotes): Shuffle {
  switch (step.kind) {
    case 'aggregate':
      return aggregateShuffle(step);
    case 'top':
      return topShuffle(step);
    case 'sorted':
      return sortedShuffle(step);
    case 'distinct':
      return distinctShuffle(step);
    case 'join':
    case 'leftJoin':
      return joinShuffle(step);
    case 'sql':
      return queryShuffle(step, steps, notes);
  }
}

/** Returns the function that makes a row of a record. */
function readerOf(read: ReadStep | undefined, isScratch: boolean, attempt: Attempt): RowFlow['rowOf'] {
  const parse = rowParser(read, attempt);
  const readers: Record<ReadStep['row'], RowFlow['rowOf']> = {
    data: parse,
    line: ({ value }) => value,
    entry: (record) => ({ key: record.key, value: parse(record) }),
    'text entry': ({ key, value }) => ({ key, value }),
  };
  const plain = isScratch ? ({ value }: JobRecord): unknown => decodeRow(value) : readers[read!.row];
  if (read?.types === undefined) return plain;
  const typed = typedRows(read.types);
  return (record) => {
    const untyped = plain(record);
    try {
      return typed(untyped);
    } catch (error) {
      throw stepError(read, (error as Error).message);
    }
  };
}

function producer(steps: readonly RowStep[], output: RowOutput, attempt: Attempt): Reduction['produce'] {
  const calls = new Stage(attempt, output.outbox);
  let emit: Parameters<RowOutput['send']>[1];
  const take = fused(steps, (row) => output.send(row, emit));
  return (subject, work) => {
    if (!calls.admits(subject)) return;
    const call = calls.call(subject, (_, own) => {
      ({ emit } = own);
      work(take);
    });
    calls.settle(call);
  };
}
