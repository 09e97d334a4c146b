import { VALUE_BYTES_MAX } from '@synod/messages';
import type { OpenCollection } from './collection-reader';
import { hasNested } from './conditions/unclear-paths';
import type { Declaration } from './definition';
import { FieldError, naming } from './field-error';
import type { Layout, Place } from './layout';
import { encodeNewRecord, type Fields, isPlain } from './record-json';
import { refuseOperators } from './update-operators';

/** Checked record, ready to be written. It shares nothing with the caller, who could otherwise change it before its entries are computed. */
export interface Draft {
  readonly place: Place;
  readonly json: string;
  readonly record: Fields;
}

/** Argument `change` of an update. */
export interface Change {
  readonly apply: (record: Fields) => unknown;
  /** Whether the change is an object that has fields, all of which are undefined. */
  readonly isAllUndefined: boolean;
}

const OPERATOR_OR_PATH = /^\$|\./;

export function encodeDraft(layout: Layout, declared: Declaration, value: unknown): Draft {
  const { record, json } = naming(layout.name, () => encodeNewRecord(value));
  // An oversized record is refused before its entries are planned.
  if (json.length > VALUE_BYTES_MAX) layout.recordValue(json, []);
  return { place: layout.recordPlace(declared.key, record), json, record };
}

export function changeOf({ layout }: OpenCollection, change: unknown): Change {
  if (typeof change === 'function') return { apply: change as Change['apply'], isAllUndefined: false };
  if (!isPlain(change))
    throw layout.error('invalid-argument', 'an update takes a function, or an object with the fields to replace');
  const operator = Object.keys(change).find((field) => OPERATOR_OR_PATH.test(field));
  if (operator !== undefined)
    throw layout.error(
      'invalid-argument',
      `an update has no operators and no paths such as ${JSON.stringify(operator)}; pass a function`,
      { reason: 'update-operator', field: operator },
    );
  const fields = Object.fromEntries(Object.entries(change).filter(([, value]) => value !== undefined));
  const apply = (record: Fields): Fields => {
    refuseOperators(layout.name, record, fields, 'pass a function, or call increment');
    return { ...record, ...fields };
  };
  return { apply, isAllUndefined: Object.keys(fields).length === 0 && Object.keys(change).length > 0 };
}

/**
 * Returns a record with some of its fields replaced, for an upsert that takes fields.
 * @param stored undefined if the record is missing
 * @throws {FieldError} for a name with a dot or a leading dollar sign, unless it can only mean a field that the record has
 */
export function withFields(stored: Fields | undefined, fields: Fields): Fields {
  const isStored = (name: string): boolean =>
    stored !== undefined && Object.hasOwn(stored, name) && !hasNested(stored, name);
  const path = Object.keys(fields).find((name) => OPERATOR_OR_PATH.test(name) && !isStored(name));
  if (path === undefined) return { ...stored, ...fields };
  throw new FieldError(
    path,
    'looks like a path or an operator, which an upsert does not take: pass whole fields, or use put',
    'update-operator',
  );
}
