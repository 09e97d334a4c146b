import type { Row } from '@synod/messages';
import { checkCollection, recordOf } from '@synod/records';
import type { CheckOptions, CollectionCheck, InvalidRecord } from '../../api/collections';
import { checkFunction } from '../../arguments';
import { mismatchOf } from '../../schema/stored-record';
import { type Context, inSnapshot } from '../context';
import { beginSteps } from '../options';

/** Number of invalid records in a result. `onInvalid` gets them all. */
const INVALID_MAX = 100;

/** Compares the records of one snapshot with the indexes, and with the schema if the handle has one. */
export async function checkRecords(context: Context, options: CheckOptions = {}): Promise<CollectionCheck> {
  const { schema, layout, declared, pageRows } = context;
  const nextCall = beginSteps(context, options, ['onInvalid']);
  const { onInvalid } = options;
  if (onInvalid !== undefined) checkFunction(onInvalid, 'onInvalid');
  if (schema === undefined) {
    if (onInvalid !== undefined) throw layout.error('invalid-argument', 'onInvalid needs a handle with a schema');
    return inSnapshot(context, nextCall, (view) => checkCollection(context, view, pageRows));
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
  const found = await inSnapshot(context, nextCall, (view) => checkCollection(context, view, pageRows, examine));
  return { ...found, invalid, invalidCount };
}
