import { createHash } from 'node:crypto';
import type { storeV1 } from '@synod/messages';
import { type Fields, parseRecord, stringifyRecord } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { BulkOptions, BulkProgress, CollectionInfo, DryRun, StoredQuery } from '@synod/sdk';
import { invalid, PAGE_BYTES_MAX, required, type StreamCall, type StreamPlan } from './plan';
import { querying } from './queries';
import { checkParentRights, checkReferenceRights } from './reference-rights';
import type { CallRights } from './rights';

const ID_BYTES_MAX = 200;
/** Memory that a dry run keeps for each record whose entry in a unique index would change. */
const UNIQUE_ENTRY_BYTES = 256;

type BulkCall = StreamCall<storeV1.UpdateRecordsResponse>;

export function updateRecords(
  { query, fields: text, all, id, dryRun }: storeV1.UpdateRecordsRequest__Output,
  rights: CallRights,
): StreamPlan<storeV1.UpdateRecordsResponse> {
  const { collection: name, raw } = required(query, 'query');
  rights.checkCollection('write', name);
  const fields = parseRecord(text, 'fields');
  if (Object.keys(fields).length === 0) throw invalid('fields names no field to replace');
  const resuming = resumingBy(id, fields);
  return querying(query, rights, {}, async (found, call: BulkCall) => {
    checkNarrows(found, all);
    const collection = await call.collection(name, { raw });
    collection.guardDefinitions((definition) => checkParentRights(rights, definition));
    call.claimBulkChange();
    if (!dryRun) return change(call, rights, (options) => found.updateForOthers(fields, { ...options, ...resuming }));
    const recordBytes = UNIQUE_ENTRY_BYTES * uniqueIndexCount(await collection.describe(call.limits()), fields);
    const onProgress = (progress: BulkProgress): void => {
      call.keep(progress.changed * recordBytes);
      call.outbox.post({ progress: progressToWire(progress) });
    };
    const run = (await found.updateForOthers(fields, {
      ...call.stepLimits,
      ...resuming,
      dryRun,
      onProgress,
    })) as DryRun;
    call.outbox.post({ progress: { ...progressToWire(run), done: true }, dryRun: dryRunToWire(run) });
  });
}

export function deleteRecords(
  { query, all, id }: storeV1.DeleteRecordsRequest__Output,
  rights: CallRights,
): StreamPlan<storeV1.DeleteRecordsResponse> {
  const { collection: name } = required(query, 'query');
  rights.checkCollection('write', name);
  const resuming = resumingBy(id, null);
  return querying(query, rights, {}, async (found, call: BulkCall) => {
    checkNarrows(found, all);
    // This check makes a denial independent of the records. The one in each batch covers references that are declared later.
    await call.transaction((tx) => checkReferenceRights((key) => tx.buffered.get(key), rights, name, 'delete'));
    call.claimBulkChange();
    await change(call, rights, (options) =>
      found.deleteForOthers({ ...options, ...resuming }, (tx) =>
        checkReferenceRights(async (key) => (await tx.read([key]))[0]?.value, rights, name, 'delete'),
      ),
    );
  });
}

/** In proto3, a condition that the caller has forgotten arrives as an empty one. */
function checkNarrows(found: StoredQuery, all: boolean): void {
  if (!all && found.selectsAll()) throw invalid('the query selects all records; give it a condition, or set all');
}

/**
 * Returns the option `id` of the SDK. The stored progress does not have the values of an update, so the id includes them. Otherwise a
 * change with a reused id would be skipped, or would reach only the records that the first has left.
 * @param fields null for a deletion
 */
function resumingBy(id: string | undefined, fields: Fields | null): Pick<BulkOptions, 'id'> {
  if (id === undefined) return {};
  const bytes = Buffer.byteLength(id);
  if (bytes === 0 || bytes > ID_BYTES_MAX)
    throw invalid(`id has ${bytes} bytes: 1 to ${ID_BYTES_MAX}, or leave it out`);
  return { id: createHash('sha256').update(stringifyRecord({ id, fields })).digest('base64url') };
}

/** Runs a change, and posts its progress. It does not wait for the reader. */
async function change(
  { outbox, stepLimits }: BulkCall,
  rights: CallRights,
  run: (options: BulkOptions) => Promise<BulkProgress>,
): Promise<void> {
  let changed = 0;
  const onProgress = (progress: BulkProgress): void => {
    ({ changed } = progress);
    outbox.post({ progress: progressToWire(progress) });
  };
  rights.noteEffect('possible');
  try {
    outbox.post({ progress: { ...progressToWire(await run({ ...stepLimits, onProgress })), done: true } });
  } catch (error) {
    const { aborted, reason } = stepLimits.signal as { aborted: boolean; reason?: Error };
    if (!aborted) throw error;
    // A batch may have been on its way, so the reason's own kind would wrongly promise that nothing has happened.
    throw new SynodError(
      'outcome-unknown',
      `the change was cut off after at least ${changed} records: ${reason?.message}`,
    );
  }
}

/** Returns the number of unique indexes whose entries an update may change. */
function uniqueIndexCount({ indexes }: CollectionInfo, fields: Fields): number {
  const isChanged = (path: string): boolean => Object.hasOwn(fields, path.split('.')[0] as string);
  return indexes.filter((index) => index.unique && (index.where !== undefined || index.fields.some(isChanged))).length;
}

function progressToWire({ visited, changed, total, alreadyDone }: BulkProgress): storeV1.BulkProgress {
  return { visited, changed, ...(total !== undefined && { total }), alreadyDone: alreadyDone === true };
}

function dryRunToWire({ refused, refusals, samples }: DryRun): storeV1.DryRun {
  const fitting: storeV1.RecordChange[] = [];
  let bytes = 0;
  for (const sample of samples) {
    const [before, after] = [stringifyRecord(sample.before), stringifyRecord(sample.after)];
    bytes += Buffer.byteLength(before) + Buffer.byteLength(after);
    if (bytes <= PAGE_BYTES_MAX) fitting.push({ before, after });
  }
  const listed = refusals.map(({ key, reason }) => ({ key: stringifyRecord(key), reason }));
  return { refused, refusals: listed, samples: fitting };
}
