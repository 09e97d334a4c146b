import type { Row } from '@synod/messages';
import { jsonOf, positionIn, progressPlace, recordOf } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { BulkOptions, BulkProgress } from '../../api/collections';
import { bytesOf, checkText } from '../../arguments';
import { type Context, hasKind } from '../context';
import { beginSteps } from '../options';
import { changeOf, draftOf } from '../writes/draft';
import { allEnded } from '../writes/transaction-rows';
import type { Replacement } from '../writes/write-plan';
import { Sweep, type SweepTask } from './sweep';

type Decide = (row: Row) => Promise<Replacement | undefined> | Replacement;

const ID_BYTES_MAX = 200;

export async function updateMany(
  context: Context,
  plan: SweepTask['plan'],
  given: unknown,
  options?: BulkOptions,
): Promise<BulkProgress> {
  const change = changeOf(context, given);
  const decide: Decide = async (row) => {
    const record = await change(recordOf(row));
    if (record === undefined) return undefined;
    const draft = await draftOf(context, record, row);
    return draft.json === jsonOf(row) ? undefined : { draft, expiry: { deadline: row.deadline } };
  };
  return editMany(context, { plan, visitsOnce: true }, decide, options);
}

export function deleteMany(context: Context, plan: SweepTask['plan'], options?: BulkOptions): Promise<BulkProgress> {
  return editMany(context, { plan }, () => ({ draft: undefined }), options);
}

/** Adds the key of a record to an error about its fields. */
export function atRecord({ layout, declared }: Context, row: Row, error: unknown): unknown {
  if (!hasKind(error, 'invalid-argument', 'already-exists')) return error;
  const key = layout.keyText(declared.key, layout.placeOf(row.key));
  return new SynodError(error.kind, `${error.message} (at the record ${key})`, error.details);
}

async function editMany(
  context: Context,
  task: Pick<SweepTask, 'plan' | 'visitsOnce'>,
  decide: Decide,
  options: BulkOptions = {},
): Promise<BulkProgress> {
  const { layout } = context;
  const nextCall = beginSteps(context, options, ['id', 'onProgress', 'all']);
  const { id, onProgress } = options;
  if (id !== undefined) {
    checkText(id, 'id');
    bytesOf(id, 'id', ID_BYTES_MAX);
  }
  const visit: SweepTask['visit'] = async (tx, rows, definition) => {
    const selection = task.plan(definition);
    const edits = rows.map(async (row) => {
      const place = layout.placeOf(row.key);
      if (selection.index && positionIn(layout, selection, place, recordOf(row)) === undefined) return undefined;
      try {
        return await tx.edit({ place, decide: () => decide(row) });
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
