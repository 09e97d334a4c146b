import { KeyPrefix } from '@synod/messages';
import { type Condition, type Fields, isOperator, queryOf, recordOf, RECORDS, restrictionOf } from '@synod/records';
import { UNLIMITED } from '@synod/runtime';
import type { RecordChange, RecordWatch } from '../api/collections';
import type { KeyChange } from '../api/watches';
import { checkFields } from '../arguments';
import { relay } from '../iteration';
import { watchOf } from '../store/watch';
import type { Context } from './context';
import { fitCondition, fitting } from './schema-fit';

/** Implements `Collection.watch`. */
export function watchRecords(
  context: Context,
  key: unknown = {},
  options: unknown = {},
): RecordWatch<Fields, string[]> {
  const { store, calls, pageRows, layout, declared } = context;
  checkFields(options, 'options', ['after', 'snapshot', 'progress', 'signal', 'timeoutMs']);
  const { condition } = queryOf(layout, key);
  const values = Object.values(key as Fields);
  if ([key, ...values].some(isOperator) || leadingValues(declared.key, condition).length < values.length)
    throw layout.error(
      'invalid-argument',
      `a watch takes values for leading fields of the key (${declared.key.join(', ')}), and then its options`,
    );
  // The keys of a collection have their namespace already.
  const stored = prefixOf(context, condition);
  const confirming = fitting([context], UNLIMITED, () => fitCondition(context, condition));
  const watch = watchOf(store.watches, calls, pageRows, KeyPrefix.STORED, stored, options);
  const changeOf = ({ keyBytes, bytes, version }: KeyChange): RecordChange<Fields, string[]> => {
    const change = { key: layout.keyFields(declared.key, layout.placeOf(keyBytes as Buffer)), version };
    if (bytes === undefined) return { type: 'delete', ...change, record: undefined };
    return { type: 'put', ...change, record: recordOf({ key: keyBytes as Buffer, value: bytes as Buffer }) };
  };
  const ready = confirming?.then(() => watch.ready) ?? watch.ready;
  confirming?.catch(() => watch[Symbol.asyncIterator]().return?.());
  // The iteration throws the same errors, so the application need not await both.
  ready.catch(() => undefined);
  return {
    ready,
    [Symbol.asyncIterator]: () =>
      relay(watch[Symbol.asyncIterator](), async function* () {
        if (confirming !== undefined) await confirming;
        for await (const batch of watch) yield { ...batch, changes: batch.changes.map(changeOf) };
      }),
  };
}

/** Returns the prefix of all records that can match a condition, judged by the leading fields of the key. */
export function prefixOf({ layout, declared: { key } }: Context, condition: Condition): Buffer {
  return layout.keyAt(layout.checkSize(RECORDS + leadingValues(key, condition).join(''), 'the key', key));
}

function leadingValues(fields: readonly string[], condition: Condition): string[] {
  const values: string[] = [];
  for (const field of fields) {
    const [range, other] = restrictionOf(condition, { field, ignoreCase: false })?.ranges ?? [];
    if (range?.isPoint !== true || other !== undefined) break;
    values.push(range.start);
  }
  return values;
}
