import type { Row } from '@synod/messages';
import {
  allEnded,
  atRecord,
  type Change,
  changeOf,
  type Edit,
  isPlain,
  jsonOf,
  type Query,
  progressPlace,
  recordOf,
} from '@synod/records';
import { type Call, SynodError } from '@synod/runtime';
import type { BulkOptions, BulkProgress, UpdateManyOptions } from '../../api/collections';
import { bytesOf, checkInteger, checkText } from '../../arguments';
import type { Context } from '../context';
import { beginSteps } from '../options';
import { isSame } from '../../schema/paths';
import { refuseIncluded } from '../relations/included';
import { updatedDraft } from '../writes/draft';
import { checkErasesNothing } from '../writes/erasures';
import { type Decide, Decisions } from './decisions';
import { Sweep, type SweepTask } from './sweep';
import { refuseSelected } from '../writes/selected-writes';

interface BulkTask extends Pick<SweepTask, 'query' | 'visitsOnce' | 'fields' | 'prepare'> {
  readonly decide: (row: Row) => ReturnType<Edit['decide']>;
}

const OPTIONS = ['id', 'onProgress', 'all'];
const ID_BYTES_MAX = 200;
/** Time after which a batch commits the records that are ready. It is shorter than the time after which another process takes over. */
const BATCH_US = 500_000;

/** Returns the decision of `updateMany` about a record. It leaves out the records that would stay the same. */
export function bulkDecision(context: Context, { apply, isAllUndefined }: Change): Decide {
  const { layout } = context;
  if (isAllUndefined)
    throw layout.error(
      'invalid-argument',
      'all fields of the change are undefined: pass their values, or a function that returns the record without them',
    );
  return async (row) => {
    const argument = recordOf(row);
    const record = await apply(argument);
    if (record === undefined) {
      if (isSame(argument, recordOf(row))) return undefined;
      throw layout.error(
        'invalid-argument',
        'the function has changed its argument, but did not return it: return the new record',
      );
    }
    refuseIncluded(context, record);
    const draft = await updatedDraft(context, row, record);
    refuseSelected(context, 'function', record, row, draft);
    const stored = recordOf(row);
    checkErasesNothing(context, stored, record, draft);
    // A schema may change only the order of the fields.
    const isUnchanged = context.schema ? isSame(draft.record, stored) : draft.json === jsonOf(row);
    return isUnchanged ? undefined : { draft, expiry: { deadline: row.deadline } };
  };
}

export async function updateMany(
  context: Context,
  query: Query,
  given: unknown,
  options: UpdateManyOptions = {},
): Promise<BulkProgress> {
  const decide = bulkDecision(context, changeOf(context, given));
  const nextCall = beginSteps(context, options, [...OPTIONS, 'concurrency']);
  const { concurrency = Infinity } = options;
  if (concurrency !== Infinity) checkInteger(concurrency, 'concurrency', 1);
  const decisions = new Decisions(context, decide, concurrency);
  const task: BulkTask = {
    query,
    visitsOnce: true,
    fields: isPlain(given) ? Object.keys(given).sort() : undefined,
    async prepare(rows) {
      return rows[await decisions.prepare(rows, Math.min(BATCH_US, Math.ceil(nextCall().timeoutUs / 4)))];
    },
    decide: (row) => decisions.resultOf(row),
  };
  const work = (): Promise<BulkProgress> => editMany(context, task, nextCall, options).finally(() => decisions.stop());
  return typeof options.id === 'string' ? context.bulkIds.run(context, options.id, given, work) : work();
}

export function deleteMany(context: Context, query: Query, options: BulkOptions = {}): Promise<BulkProgress> {
  const task: BulkTask = { query, decide: () => ({ draft: undefined }) };
  return editMany(context, task, beginSteps(context, options, OPTIONS), options);
}

async function editMany(
  context: Context,
  task: BulkTask,
  nextCall: () => Call,
  options: BulkOptions,
): Promise<BulkProgress> {
  const { id, onProgress } = options;
  if (id === undefined && 'id' in options)
    throw context.layout.error(
      'invalid-argument',
      'the option id is undefined: pass a name, or leave it out to begin at the first record in each call',
    );
  if (id !== undefined) {
    checkText(id, 'id');
    bytesOf(id, 'id', ID_BYTES_MAX);
  }
  const visit: SweepTask['visit'] = async (tx, rows) => {
    const edits = rows.map(async (row) => {
      try {
        return await tx.edit({ place: context.layout.placeOf(row.key), decide: () => task.decide(row) });
      } catch (error) {
        throw atRecord(context, row, error);
      }
    });
    return (await allEnded(edits)).filter((replacement) => replacement !== undefined).length;
  };
  const progressAt = id === undefined ? undefined : progressPlace(id);
  let changed = 0;
  const report = (progress: BulkProgress): void => {
    ({ changed } = progress);
    onProgress?.(progress);
  };
  try {
    return await new Sweep(context, { ...task, visit, progressAt, onProgress: report }, nextCall).run();
  } catch (error) {
    if (!(error instanceof SynodError) || changed === 0) throw error;
    // Most kinds would invite a repeat, because they promise that nothing has happened.
    const kind = error.kind === 'invalid-argument' || error.kind === 'already-exists' ? error.kind : 'outcome-unknown';
    throw new SynodError(kind, `${error.message}; ${changed} records were changed before`, {
      ...error.details,
      cause: error,
    });
  }
}
