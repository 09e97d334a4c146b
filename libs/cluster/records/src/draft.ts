import type { OpenCollection } from './collection-reader';
import type { Declaration } from './definition';
import { naming } from './field-error';
import type { Layout, Place } from './layout';
import { type Fields, isPlain, parseStored, stringifyRecord } from './record-json';

/** Checked record, ready to be written. It shares nothing with the caller, who could otherwise change it before its entries are computed. */
export interface Draft {
  readonly place: Place;
  readonly json: string;
  readonly record: Fields;
}

/** Argument `change` of an update. */
export interface Change {
  readonly apply: (record: Fields) => unknown;
  /** Fields that the caller has set by name; undefined for a function. */
  readonly assigned: readonly string[] | undefined;
}

export function encodeDraft(layout: Layout, declared: Declaration, value: unknown): Draft {
  const json = naming(layout.name, () => stringifyRecord(value));
  const record = parseStored(json);
  return { place: layout.recordPlace(declared.key, record), json, record };
}

export function changeOf({ layout, declared }: OpenCollection, change: unknown): Change {
  if (typeof change === 'function') return { apply: change as Change['apply'], assigned: undefined };
  if (!isPlain(change))
    throw layout.error('invalid-argument', 'an update takes a function, or an object with the fields to replace');
  const operator = Object.keys(change).find((field) => /^\$|\./.test(field));
  if (operator !== undefined)
    throw layout.error(
      'invalid-argument',
      `an update has no operators and no paths such as ${JSON.stringify(operator)}; pass a function`,
    );
  const fields = Object.fromEntries(Object.entries(change).filter(([, value]) => value !== undefined));
  // An object with the key is a record that the caller has read, so its fields are not all new.
  const isRecord = declared.key.every((field) => Object.hasOwn(fields, field));
  return { apply: (record) => ({ ...record, ...fields }), assigned: isRecord ? undefined : Object.keys(fields) };
}
