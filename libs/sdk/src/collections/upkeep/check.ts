import type { Row } from '@synod/messages';
import { ALL_RECORDS, checkCollection, type Index, type Place, planEntries, planOf, recordOf } from '@synod/records';
import type { Call } from '@synod/runtime';
import { type SnapshotView, TransactionRows } from '@synod/store-client';
import type { CheckOptions, CollectionCheck, InvalidRecord } from '../../api/collections';
import { checkFunction } from '../../arguments';
import { mismatchOf } from '../../schema/stored-record';
import { type Context, inSnapshot } from '../context';
import { beginSteps, flagOf } from '../options';
import { Forecast } from './sweep/forecast';

/** Number of invalid records in a result. `onInvalid` gets them all. */
const INVALID_MAX = 100;

/** Compares the records of one snapshot with the indexes, and with the schema if the handle has one. */
export async function checkRecords(context: Context, options: CheckOptions = {}): Promise<CollectionCheck> {
  const { schema, layout, declared } = context;
  const nextCall = beginSteps(context, options, ['onInvalid', 'onProgress', 'repair']);
  const { onInvalid } = options;
  if (onInvalid !== undefined) checkFunction(onInvalid, 'onInvalid');
  if (schema === undefined) {
    if (onInvalid !== undefined) throw layout.error('invalid-argument', 'onInvalid needs a handle with a schema');
    return inSnapshot(context, nextCall, (view) => checkView(context, view, options, nextCall));
  }

  const invalid: InvalidRecord[] = [];
  let invalidCount = 0;
  const examine = async (row: Row): Promise<void> => {
    options.signal?.throwIfAborted();
    const reason = await mismatchOf(schema, recordOf(row));
    if (reason === undefined) return;
    const record = { key: layout.keyFields(declared.key, layout.placeOf(row.key)), reason };
    invalidCount += 1;
    if (invalid.length < INVALID_MAX) invalid.push(record);
    await onInvalid?.(record);
  };
  const found = await inSnapshot(context, nextCall, (view) => checkView(context, view, options, nextCall, examine));
  return { ...found, invalid, invalidCount };
}

async function checkView(
  context: Context,
  view: SnapshotView,
  options: CheckOptions,
  nextCall: () => Call,
  examine?: (row: Row) => Promise<void>,
): Promise<CollectionCheck> {
  const { layout, reader, pageRows, waits } = context;
  const { onProgress } = options;
  const check = async (onRecords?: (count: number) => void): Promise<CollectionCheck> => {
    if (!flagOf(options, 'repair')) return checkCollection(context, view, pageRows, { examine, onRecords });
    let repaired = 0;
    const repair = async (index: Index, record: Place): Promise<void> => {
      await rewriteEntries(context, index, record, nextCall());
      repaired++;
    };
    const found = await checkCollection(context, view, pageRows, { examine, onRecords, repair });
    return { ...found, repaired };
  };
  if (onProgress === undefined) return check();
  const forecast = new Forecast(waits.clock);
  const onRecords = (visited: number): void => onProgress({ visited, ...forecast.at(visited) });
  const plan = planOf(layout, await reader.definition(view), ALL_RECORDS);
  return forecast.during({ view, layout }, plan, { visited: 0 }, () => check(onRecords));
}

/** Writes the entries of a record as it is now. The record or the index may have gone since the snapshot of the check. */
async function rewriteEntries(context: Context, { id }: Index, record: Place, call: Call): Promise<void> {
  const { store, layout, reader } = context;
  await store.transactions.run(
    async (buffered) => {
      const tx = new TransactionRows(context, buffered);
      const [definitionRow, row] = await tx.read([layout.prefix, layout.keyAt(record)]);
      const index = reader.definitionIn(definitionRow).indexes.find((each) => each.id === id);
      if (index !== undefined && row !== undefined) tx.write(await planEntries(context, tx, index, [row]));
    },
    { call },
  );
}
