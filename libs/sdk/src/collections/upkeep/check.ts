import type { Row } from '@synod/messages';
import { ALL_RECORDS, checkCollection, planOf, recordOf } from '@synod/records';
import type { SnapshotView } from '@synod/store-client';
import type { CheckOptions, CollectionCheck, InvalidRecord } from '../../api/collections';
import { checkFunction } from '../../arguments';
import { mismatchOf } from '../../schema/stored-record';
import { type Context, inSnapshot } from '../context';
import { beginSteps } from '../options';
import { Forecast } from './sweep/forecast';

/** Number of invalid records in a result. `onInvalid` gets them all. */
const INVALID_MAX = 100;

/** Compares the records of one snapshot with the indexes, and with the schema if the handle has one. */
export async function checkRecords(context: Context, options: CheckOptions = {}): Promise<CollectionCheck> {
  const { schema, layout, declared } = context;
  const nextCall = beginSteps(context, options, ['onInvalid', 'onProgress']);
  const { onInvalid, onProgress } = options;
  if (onInvalid !== undefined) checkFunction(onInvalid, 'onInvalid');
  if (schema === undefined) {
    if (onInvalid !== undefined) throw layout.error('invalid-argument', 'onInvalid needs a handle with a schema');
    return inSnapshot(context, nextCall, (view) => checkView(context, view, onProgress));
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
  const found = await inSnapshot(context, nextCall, (view) => checkView(context, view, onProgress, examine));
  return { ...found, invalid, invalidCount };
}

async function checkView(
  context: Context,
  view: SnapshotView,
  onProgress: CheckOptions['onProgress'],
  examine?: (row: Row) => Promise<void>,
): Promise<CollectionCheck> {
  const { layout, reader, pageRows, waits } = context;
  if (onProgress === undefined) return checkCollection(context, view, pageRows, { examine });
  const forecast = new Forecast(waits.clock);
  const onRecords = (visited: number): void => onProgress({ visited, ...forecast.at(visited) });
  const plan = planOf(layout, await reader.definition(view), ALL_RECORDS);
  return forecast.during({ view, layout }, plan, { visited: 0 }, () =>
    checkCollection(context, view, pageRows, { examine, onRecords }),
  );
}
