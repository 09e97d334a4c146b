import { isDeepStrictEqual } from 'node:util';
import type { Row } from '@synod/messages';
import { type Fields, isPlain, naming, parseStored, type Place, recordOf, stringifyRecord } from '@synod/records';
import type { SchemaResult } from '../../api/collections';
import type { Context } from '../context';

/** Checked record, ready to be written. It shares nothing with the caller, who could otherwise change it before its entries are computed. */
export interface Draft {
  readonly place: Place;
  readonly json: string;
  readonly record: Fields;
}

const ISSUES_MAX = 5;

/**
 * Validates and encodes a record.
 * @param before row that an update replaces
 */
export async function draftOf({ layout, schema, declared }: Context, given: unknown, before?: Row): Promise<Draft> {
  const answer = schema?.['~standard'].validate(given) ?? { value: given };
  const { value, issues } = 'then' in answer ? await answer : answer;
  if (issues !== undefined)
    throw layout.error('invalid-argument', `the record fails its schema: ${textOf(issues)}`, { cause: issues });
  const whole = before === undefined || value === given ? value : withUnknownFields(value, given, recordOf(before));
  const json = naming(layout.name, () => stringifyRecord(whole));
  const record = parseStored(json);
  const place = layout.recordPlace(declared.key, record);
  if (before === undefined || place === layout.placeOf(before.key)) return { place, json, record };
  const advice = 'delete the record and insert a new one, in a transaction';
  throw layout.error('invalid-argument', `an update cannot change the key (${declared.key.join(', ')}); ${advice}`);
}

/** Converts the argument `change` of an update to a function. */
export function changeOf({ layout }: Context, change: unknown): (record: Fields) => unknown {
  if (typeof change === 'function') return change as (record: Fields) => unknown;
  if (!isPlain(change))
    throw layout.error('invalid-argument', 'an update takes a function, or an object with the fields to replace');
  const operator = Object.keys(change).find((field) => /^\$|\./.test(field));
  if (operator !== undefined)
    throw layout.error(
      'invalid-argument',
      `an update has no operators and no paths such as ${JSON.stringify(operator)}; pass a function`,
    );
  const fields = Object.fromEntries(Object.entries(change).filter(([, value]) => value !== undefined));
  return (record) => ({ ...record, ...fields });
}

/**
 * Restores the stored fields that an update has kept and the schema has stripped. During a deploy, a process with the older schema would
 * otherwise erase what the newer one writes.
 */
function withUnknownFields(validated: unknown, given: unknown, stored: unknown): unknown {
  if (Array.isArray(validated) && Array.isArray(given) && Array.isArray(stored) && validated.length === given.length)
    return validated.map((item, at) => withUnknownFields(item, given[at], stored[at]));
  if (!isPlain(validated) || !isPlain(given) || !isPlain(stored)) return validated;
  const known = Object.entries(validated).map(([name, item]) => [
    name,
    withUnknownFields(item, given[name], stored[name]),
  ]);
  const kept = Object.entries(stored).filter(
    ([name, item]) => !Object.hasOwn(validated, name) && isDeepStrictEqual(given[name], item),
  );
  return Object.fromEntries([...known, ...kept]);
}

function textOf(issues: NonNullable<SchemaResult['issues']>): string {
  const lines = issues.slice(0, ISSUES_MAX).map(({ message, path = [] }) => {
    const field = path.map((step) => String(typeof step === 'object' ? step.key : step)).join('.');
    return field === '' ? message : `${field}: ${message}`;
  });
  return lines.join('; ');
}
