import type { Row } from '@synod/messages';
import {
  ALL_RECORDS,
  allEnded,
  atRecord,
  type Change,
  changeOf,
  type Edit,
  isPlain,
  jsonOf,
  type Place,
  plannedWrite,
  type Query,
  progressPlace,
  recordOf,
  type Selection,
} from '@synod/records';
import { type Call, SynodError, waitFor } from '@synod/runtime';
import { BATCH, type TransactionRows } from '@synod/store-client';
import type { BulkOptions, BulkProgress, UpdateManyOptions } from '../../api/bulk-work';
import type { DryRun } from '../../api/dry-runs';
import { bytesOf, checkInteger, checkText } from '../../arguments';
import { type Context, inSnapshot } from '../context';
import { beginSteps, flagOf } from '../options';
import { isSame } from '../../schema/paths';
import { refuseIncluded } from '../relations/included';
import { openTargets, type Target } from '../relations/target';
import { argumentOf, updatedDraft } from '../writes/draft';
import { checkErasesNothing, checkLeavesNoDoubt } from '../writes/erasures';
import { type Decide, Decisions } from './decisions';
import { isRefusal, Rehearsal } from './dry-run';
import { checkStableDeletion, checkStableUpdate, selfRelationsOf } from './self-relations';
import { Sweep } from './sweep/sweep';
import type { Counts, RowFilter, SweepTask } from './sweep/task';
import { refuseSelected } from '../writes/selected-writes';

type BulkTask = Omit<SweepTask, 'progressAt' | 'isRefusal' | 'onCounts' | 'onProgress'>;

const OPTIONS = ['id', 'onProgress', 'all'];
const ID_BYTES_MAX = 200;
/** Time after which a batch commits the records that are ready. It is shorter than the time after which another process takes over. */
const BATCH_US = 500_000;

/** Returns the decision of `updateMany` about a record. It leaves out the records that would stay the same. */
export function bulkDecision(context: Context, query: Query, { apply, isAllUndefined }: Change): Decide {
  const { layout } = context;
  if (isAllUndefined)
    throw layout.error(
      'invalid-argument',
      'all fields of the change are undefined: pass their values, or a function that returns the record without them',
    );
  return async (row) => {
    const stored = recordOf(row);
    const argument = await argumentOf(context, row, stored);
    const record = await apply(argument);
    if (record === undefined) {
      if (isSame(argument, stored)) return undefined;
      throw layout.error(
        'invalid-argument',
        'the function has changed its argument, but did not return it: return the new record',
      );
    }
    refuseIncluded(context, record);
    const draft = await updatedDraft(context, row, record);
    refuseSelected(context, 'function', record, row, draft);
    checkErasesNothing(context, stored, record, draft);
    if (query === ALL_RECORDS && context.schema) await checkLeavesNoDoubt(context, row, record, draft);
    // A schema may change only the order of the fields.
    const isUnchanged = context.schema ? isSame(draft.record, stored) : draft.json === jsonOf(row);
    return isUnchanged ? undefined : { draft, expiry: { deadline: row.deadline }, stored };
  };
}

export async function updateMany(
  context: Context,
  selection: Selection<Target>,
  given: unknown,
  options: UpdateManyOptions = {},
): Promise<BulkProgress> {
  const { query } = selection;
  const decide = bulkDecision(context, query, changeOf(context, given));
  checkStableUpdate(context, query, given);
  const nextCall = beginSteps(context, options, [...OPTIONS, 'concurrency', 'dryRun']);
  const { concurrency = Infinity } = options;
  if (concurrency !== Infinity) checkInteger(concurrency, 'concurrency', 1);
  if (query.related !== undefined) await openTargets(context, selection, nextCall());
  const decisions = new Decisions(context, decide, Math.min(concurrency, BATCH.records));
  const task: BulkTask = {
    query,
    visitsOnce: true,
    fields: isPlain(given) ? Object.keys(given).sort() : undefined,
    async prepare(rows) {
      return rows[await decisions.prepare(rows, Math.min(BATCH_US, Math.ceil(nextCall().timeoutUs / 4)))];
    },
    forget: (rows) => decisions.forget(rows),
    plan(row) {
      const outcome = decisions.outcomeOf(row);
      if (typeof outcome === 'object') return plannedWrite(context, context.layout.placeOf(row.key), row, outcome);
      return outcome === 'unchanged' ? outcome : undefined;
    },
    visit: (tx, rows) => editEach(context, tx, rows, (row) => decisions.resultOf(row)),
  };
  if (flagOf(options, 'dryRun'))
    return dryRun(context, task, decisions, nextCall, options).finally(() => decisions.stop());
  const work = (): Promise<BulkProgress> => editMany(context, task, nextCall, options).finally(() => decisions.stop());
  return typeof options.id === 'string' ? context.bulkIds.run(context, options.id, given, work) : work();
}

/** @param guard runs first in each transaction, and so before any reference is applied. It may throw. */
export async function deleteMany(
  context: Context,
  selection: Selection<Target>,
  options: BulkOptions = {},
  guard?: (tx: Pick<TransactionRows, 'read'>) => Promise<void>,
): Promise<BulkProgress> {
  const { query } = selection;
  checkStableDeletion(context, query);
  const nextCall = beginSteps(context, options, OPTIONS);
  if (query.related !== undefined) await openTargets(context, selection, nextCall());
  const task: BulkTask = {
    query,
    // A conditional write cannot check that a range has no children.
    needsTransactions: ({ referrers }) => referrers !== undefined,
    plan: (row) => plannedWrite(context, context.layout.placeOf(row.key), row, { draft: undefined }),
    async visit(tx, rows, _definition, stillMatching) {
      await guard?.(tx);
      // A child must not match only because of this batch.
      return deleteBatch(context, tx, rows, selfRelationsOf(context, query).length === 0 ? stillMatching : undefined);
    },
  };
  return editMany(context, task, nextCall, options);
}

/**
 * Deletes records, and returns their number. In a collection that refers to itself, their matching children go with them, and count too.
 * So the result does not depend on where a batch ends.
 */
async function deleteBatch(
  { layout }: Context,
  tx: TransactionRows,
  rows: readonly Row[],
  stillMatching: RowFilter | undefined,
): Promise<number> {
  const places = new Set(rows.map(({ key }) => layout.placeOf(key)));
  const takesAlong = async (child: Row): Promise<boolean> => {
    const isMatch = (await stillMatching?.([child]))?.[0] !== undefined;
    if (isMatch) places.add(layout.placeOf(child.key));
    return isMatch;
  };
  const edits = [...places].map((place) => ({ place, decide: () => ({ draft: undefined }) }));
  await tx.editAll(edits, takesAlong);
  return places.size;
}

/** Returns the number of changed records. An error names its record. */
async function editEach(
  context: Context,
  tx: TransactionRows,
  rows: readonly Row[],
  decide: (row: Row) => ReturnType<Edit['decide']>,
): Promise<number> {
  const edits = rows.map(async (row) => {
    try {
      return await tx.edit({ place: context.layout.placeOf(row.key), decide: () => decide(row) });
    } catch (error) {
      throw atRecord(context, row, error);
    }
  });
  return (await allEnded(edits)).filter((replacement) => replacement !== undefined).length;
}

async function dryRun(
  context: Context,
  task: BulkTask,
  decisions: Decisions,
  nextCall: () => Call,
  options: BulkOptions,
): Promise<DryRun> {
  const { onProgress } = options;
  const sweep = new Sweep(context, { ...task, progressAt: progressAtOf(context, options), onProgress }, nextCall);
  return inSnapshot(context, nextCall, async (view) => {
    const rehearsal = new Rehearsal(context, view, (row) => decisions.resultOf(row));
    const isDone = await sweep.preview(view, async (listed) => {
      for (let rows = listed; rows.length > 0;) {
        const count = await waitFor(context.waits, nextCall(), decisions.prepare(rows, BATCH_US), 'the function');
        await rehearsal.visit(rows.slice(0, count));
        decisions.forget(rows.slice(0, count));
        rows = rows.slice(count);
        sweep.report(rehearsal.result);
      }
    });
    return { ...rehearsal.result, ...(isDone && { alreadyDone: true }) };
  });
}

/** Returns the row that stores the progress of the option `id`. */
function progressAtOf({ layout }: Context, options: BulkOptions): Place | undefined {
  const { id } = options;
  if (id === undefined && 'id' in options)
    throw layout.error(
      'invalid-argument',
      'the option id is undefined: pass a name, or leave it out to begin at the first record in each call',
    );
  if (id === undefined) return undefined;
  checkText(id, 'id');
  bytesOf(id, 'id', ID_BYTES_MAX);
  return progressPlace(id);
}

async function editMany(
  context: Context,
  task: BulkTask,
  nextCall: () => Call,
  options: BulkOptions,
): Promise<BulkProgress> {
  const progressAt = progressAtOf(context, options);
  let changed = 0;
  const onCounts = (counts: Counts): void => void ({ changed } = counts);
  const { onProgress } = options;
  try {
    return await new Sweep(context, { ...task, progressAt, isRefusal, onCounts, onProgress }, nextCall).run();
  } catch (error) {
    if (!(error instanceof SynodError) || changed === 0) throw error;
    // Most kinds would invite a repeat, because they promise that nothing has happened.
    const kind = isRefusal(error) ? error.kind : 'outcome-unknown';
    throw new SynodError(kind, `${error.message}; ${changed} records were changed before`, {
      ...error.details,
      cause: error,
    });
  }
}
