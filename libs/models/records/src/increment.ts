import { AMOUNTS_BYTES_MAX, type Row } from '@synod/messages';
import { checkFieldName } from './conditions/operators';
import { WorkLimit } from './conditions/record-work';
import { doubtAbout, DOUBTS, hasNested } from './conditions/unclear-paths';
import { describe, FieldError, naming, QueryError } from './field-error';
import type { Layout } from './layout';
import { type Fields, isPlain, stringifyRecord } from './record-json';
import type { Draft } from './draft';

/** Number to add to each field. Dots in a name lead into nested objects. */
export type Amounts = Readonly<Record<string, number | bigint>>;

export const FIELDS_MAX = 100;
/** Beyond this range, adding 1 may leave a number unchanged. */
const EXACT_RANGE = `±${Number.MAX_SAFE_INTEGER}`;
const IN_ARRAY = 'lies in an array, which an increment cannot enter: change the array with update';

/**
 * Checks and copies the amounts of an increment.
 * @throws {SynodError} `invalid-argument`
 */
export function amountsOf(given: unknown): Amounts {
  if (!isPlain(given)) throw new QueryError(`the amounts are ${describe(given)}: pass an object, such as { views: 1 }`);
  const entries = Object.entries(given);
  if (entries.length === 0 || entries.length > FIELDS_MAX)
    throw new QueryError(`the increment has ${entries.length} fields: it takes 1 to ${FIELDS_MAX}`);
  for (const [field, amount] of entries) {
    checkFieldName(field, 'the increment');
    if (field.split('.').includes('')) throw new FieldError(field, 'has an empty name before or after a dot');
    if (typeof amount !== 'bigint' && !isExact(amount))
      throw new FieldError(
        field,
        `has an amount that is ${describe(amount)}: pass a number within ${EXACT_RANGE}, or a bigint`,
      );
  }
  const amounts = Object.fromEntries(entries) as Amounts;
  if (Buffer.byteLength(stringifyRecord(amounts)) <= AMOUNTS_BYTES_MAX) return amounts;
  throw new QueryError(`the amounts have over ${AMOUNTS_BYTES_MAX} bytes`);
}

/** @throws {SynodError} `invalid-argument` if the increment would change a field of the key */
export function checkKeepsKey(layout: Layout, key: readonly string[], amounts: Amounts): void {
  if (key.some((field) => Object.hasOwn(amounts, field)))
    throw layout.error('invalid-argument', `an increment cannot change the key (${key.join(', ')})`);
}

/**
 * Returns the record of a row after an increment. A missing field counts as 0. The leader and the client both use this function.
 * @throws {SynodError} `failed-precondition` if a field is no number, would overflow, or can be read in two ways
 */
export function incremented(layout: Layout, { key }: Pick<Row, 'key'>, before: Fields, amounts: Amounts): Draft {
  const fields = Object.keys(amounts);
  if (fields.length > 1) naming(layout.name, () => new WorkLimit(fields, 'amounts').check(before));
  const copies = new Set<unknown>();
  let record = before;
  for (const [field, amount] of Object.entries(amounts)) {
    const refuse = (problem: string): never => {
      throw layout.error(
        'failed-precondition',
        `the field ${JSON.stringify(field)} ${problem}; the record is unchanged`,
        { reason: 'increment-failed', field },
      );
    };
    const isOwnName = Object.hasOwn(record, field);
    // Two equal values are one answer for a query, but an increment would change only one of them.
    const doubt = isOwnName && hasNested(record, field) ? DOUBTS.dotted : doubtAbout(record, field);
    if (doubt !== undefined) refuse(doubt === DOUBTS.dotted ? doubt : IN_ARRAY);
    record = sumAt(record, isOwnName ? [field] : field.split('.'), amount, refuse, copies) as Fields;
  }
  return { place: layout.placeOf(key), json: naming(layout.name, () => stringifyRecord(record)), record };
}

/**
 * Returns a copy of `value` with the amount added at the end of a path.
 * @param copies objects that this increment has copied already. It changes them in place, so that it copies a wide record only once.
 */
function sumAt(
  value: unknown,
  [step, ...rest]: readonly string[],
  amount: number | bigint,
  refuse: (problem: string) => never,
  copies: Set<unknown>,
): unknown {
  if (step !== undefined) {
    const parent = value === undefined ? {} : value;
    if (Array.isArray(parent)) return refuse(IN_ARRAY);
    if (!isPlain(parent)) return refuse('lies in a value that is no object');
    const sum = sumAt(Object.hasOwn(parent, step) ? parent[step] : undefined, rest, amount, refuse, copies);
    // An assignment to `__proto__` would set no field.
    if (copies.has(parent))
      return Object.defineProperty(parent, step, { value: sum, enumerable: true, writable: true, configurable: true });
    const copy = { ...parent, [step]: sum };
    copies.add(copy);
    return copy;
  }
  if (value === undefined) return amount;
  if (typeof value === 'bigint' && typeof amount === 'bigint') return value + amount;
  if (typeof value !== 'number' || typeof amount !== 'number')
    return refuse(
      `is ${typeof value === 'number' ? 'a number' : describe(value)}, and its amount is a ${typeof amount}`,
    );
  return isExact(value + amount) ? value + amount : refuse(`would exceed ${EXACT_RANGE}, which needs a bigint`);
}

function isExact(value: unknown): boolean {
  return typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER;
}
