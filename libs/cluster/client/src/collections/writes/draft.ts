import type { Row } from '@synod/messages';
import {
  FieldError,
  type Fields,
  isPlain,
  naming,
  parseStored,
  type Place,
  recordOf,
  stringifyRecord,
} from '@synod/records';
import { type Context, warnOnce } from '../context';
import { validateUpdate } from '../schema/update';
import { issuesText, type Trial } from '../schema/validation';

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

/** Validates and encodes a new record. */
export async function draftOf(context: Context, given: unknown): Promise<Draft> {
  const answer = context.schema?.['~standard'].validate(given) ?? { value: given };
  return encoded(context, 'then' in answer ? await answer : answer);
}

/** Validates and encodes the record that a change has made of a row. */
export async function updatedDraft(context: Context, row: Row, given: unknown, { assigned }: Change): Promise<Draft> {
  const { layout, schema, declared } = context;
  let result: Trial = { value: given };
  try {
    const warn = (text: string): void => warnOnce(context, text);
    if (schema !== undefined)
      result = await validateUpdate(schema, {
        stored: recordOf(row),
        given,
        assigned,
        clock: context.waits.clock,
        warn,
      });
  } catch (error) {
    throw error instanceof FieldError ? layout.error(error.kind, error.message) : error;
  }
  const draft = encoded(context, result);
  if (draft.place === layout.placeOf(row.key)) return draft;
  const advice = 'delete the record and insert a new one, in a transaction';
  throw layout.error('invalid-argument', `an update cannot change the key (${declared.key.join(', ')}); ${advice}`);
}

export function changeOf({ layout, declared }: Context, change: unknown): Change {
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

function encoded({ layout, declared }: Context, { value, issues, advice, thrown }: Trial): Draft {
  if (thrown !== undefined) throw thrown.error;
  if (issues !== undefined)
    throw layout.error(
      'invalid-argument',
      `the record fails its schema: ${issuesText(issues)}${advice ? `; ${advice}` : ''}`,
      { cause: issues },
    );
  const json = naming(layout.name, () => stringifyRecord(value));
  const record = parseStored(json);
  return { place: layout.recordPlace(declared.key, record), json, record };
}
