import type { Row } from '@synod/messages';
import {
  allEnded,
  atRecord,
  type Change,
  changeOf,
  type Edit,
  type Fields,
  jsonOf,
  type Query,
  progressPlace,
  recordOf,
} from '@synod/records';
import { type Call, SynodError } from '@synod/runtime';
import type { BulkOptions, BulkProgress, UpdateManyOptions } from '../../api/collections';
import { bytesOf, checkInteger, checkText } from '../../arguments';
import { type Context, warnOnce } from '../context';
import { beginSteps } from '../options';
import { alterationsOf, isTidying } from '../../schema/alterations';
import { fieldText, isSame, leavesOf, valueAt } from '../../schema/paths';
import { updatedDraft } from '../writes/draft';
import { type Decide, Decisions } from './decisions';
import { Sweep, type SweepTask } from './sweep';

interface BulkTask extends Pick<SweepTask, 'query' | 'visitsOnce' | 'prepare' | 'isMistaken'> {
  readonly decide: (row: Row) => ReturnType<Edit['decide']>;
}

const OPTIONS = ['id', 'onProgress', 'all'];
const ID_BYTES_MAX = 200;
/** Time after which a batch commits the records that are ready. It is shorter than the time after which another process takes over. */
const BATCH_US = 500_000;

/** Change of `updateMany`. It leaves out the records that would stay the same. */
export class BulkChange {
  /** Probable reason why the change has had no effect on a record. */
  mistake: string | undefined;

  constructor(
    private readonly context: Context,
    private readonly change: Change,
  ) {
    if (change.isEmpty) this.mistake = 'all fields of the change are undefined';
  }

  readonly decide: Decide = async (row) => {
    const { context, change } = this;
    const argument = recordOf(row);
    const record = await change.apply(argument);
    if (record === undefined) {
      if (!isSame(argument, recordOf(row))) this.mistake ??= 'the function changed its argument, but did not return it';
      return undefined;
    }
    const draft = await updatedDraft(context, row, record);
    // A schema may change only the order of the fields.
    const isUnchanged = context.schema ? isSame(draft.record, recordOf(row)) : draft.json === jsonOf(row);
    // A field such as `updatedAt` changes at every write, and must not hide that the function has had no effect.
    const isInVain = context.derive !== undefined && areChangesLost(recordOf(row), record, draft.record);
    if (!isUnchanged && !isInVain) return { draft, expiry: { deadline: row.deadline } };
    this.mistake ??= context.derive
      ? undoneField(recordOf(row), record, draft.record)
      : strippedField(record, draft.record);
    return undefined;
  };
}

export async function updateMany(
  context: Context,
  query: Query,
  given: unknown,
  options: UpdateManyOptions = {},
): Promise<BulkProgress> {
  const change = new BulkChange(context, changeOf(context, given));
  const nextCall = beginSteps(context, options, [...OPTIONS, 'concurrency']);
  const { concurrency = Infinity } = options;
  if (concurrency !== Infinity) checkInteger(concurrency, 'concurrency', 1);
  const decisions = new Decisions(context, change.decide, concurrency);
  const task: BulkTask = {
    query,
    visitsOnce: true,
    async prepare(rows) {
      return rows[await decisions.prepare(rows, Math.min(BATCH_US, Math.ceil(nextCall().timeoutUs / 4)))];
    },
    decide: (row) => decisions.resultOf(row),
    isMistaken: () => change.mistake !== undefined,
  };
  const progress = await editMany(context, task, nextCall, options).finally(() => decisions.stop());
  const id = options.id === undefined ? '' : `; the id ${JSON.stringify(options.id)} is not used up`;
  if (change.mistake !== undefined && progress.changed === 0)
    warnOnce(context, `a bulk change has changed no record, because ${change.mistake}${id}`);
  return progress;
}

export function deleteMany(context: Context, query: Query, options: BulkOptions = {}): Promise<BulkProgress> {
  const task: BulkTask = { query, decide: () => ({ draft: undefined }) };
  return editMany(context, task, beginSteps(context, options, OPTIONS), options);
}

/** Reports whether a function has changed a record, and the result has the stored value in each of these places. */
function areChangesLost(stored: Fields, given: unknown, result: Fields): boolean {
  const changes = [...alterationsOf(given, stored), ...alterationsOf(stored, given)];
  return changes.length > 0 && changes.every(({ path }) => isSame(valueAt(result, path), valueAt(stored, path)));
}

function strippedField(given: unknown, stored: Fields): string | undefined {
  const paths = [...Object.keys(given as Fields).map((name) => [name]), ...leavesOf(given).map(([path]) => path)];
  const path = paths.find(
    (each) =>
      typeof each.at(-1) === 'string' && valueAt(given, each) !== undefined && valueAt(stored, each) === undefined,
  );
  return path && `the schema has no field ${JSON.stringify(path.join('.'))}`;
}

function undoneField(stored: Fields, given: unknown, result: Fields): string | undefined {
  const undone = alterationsOf(given, result).find(
    (alteration) => !isTidying(alteration) && !isSame(alteration.given, valueAt(stored, alteration.path)),
  );
  return undone && `derive or the schema undoes the change of ${fieldText(undone.field)}`;
}

async function editMany(
  context: Context,
  task: BulkTask,
  nextCall: () => Call,
  { id, onProgress }: BulkOptions,
): Promise<BulkProgress> {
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
