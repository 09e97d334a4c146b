// The form `find(index, values)`. It is a query that names its index, and whose condition that index answers without a filter.
import { boundTest, type Condition, conjunction, EVERYTHING, textTest, valuesTest } from '../conditions/condition';
import { ignoringCase } from '../conditions/condition-json';
import { isOperator } from '../conditions/operators';
import { EVERY_VALUE } from '../conditions/ranges';
import { type Definition, type Index, whereOf } from '../definition';
import { describe, FieldError, naming } from '../field-error';
import { indexPlace, type Layout, type Place, RECORDS } from '../layout';
import { type Fields, isPlain } from '../record-json';
import { HIGHEST, NULL } from '../tuple';
import type { NamedForm, Query } from './query';

/** Range of a query by name. Its cursors and the progress of its bulk changes are tied to this range. */
export interface NamedRange {
  readonly start: Place;
  readonly end: Place;
  /** Rows that the query would read without its bounds. A cursor is valid for all of them. */
  readonly scope: { readonly start: Place; readonly end: Place };
}

const BOUNDS = ['gt', 'gte', 'lt', 'lte', 'startsWith'] as const;

/** Checks and encodes the arguments of `find(index, values)`. */
export function namedQueryOf(
  layout: Layout,
  index: string,
  where: unknown = {},
): Query & { readonly named: NamedForm } {
  if (!isPlain(where)) throw layout.error('invalid-argument', `the condition is ${describe(where)}: pass an object`);
  const given = Object.entries(where);
  const fields = naming(layout.name, () => new Map(given.map(([field, value]) => [field, conditionOn(field, value)])));
  const fieldWith = (holds: (bounds: unknown[]) => boolean): string | undefined =>
    given.find(([, value]) => isPlain(value) && holds(Object.values(value)))?.[0];
  const named = {
    fields,
    emptyField: fieldWith((bounds) => bounds.length === 0),
    openField: fieldWith((bounds) => bounds.includes(undefined)),
  };
  return { condition: conjunction([...fields.values()]), sort: [], scan: true, index, named };
}

/**
 * Returns the meaning of a query by name under an index, which may be partial or ignore letter case.
 * @throws {SynodError} `invalid-argument` if the index cannot answer it
 */
export function resolveNamed(
  layout: Layout,
  { key }: Definition,
  index: Index | undefined,
  named: NamedForm,
): { readonly condition: Condition; readonly range: NamedRange } {
  const fields = index?.fields ?? key;
  const parts: Condition[] = [];
  let base = index === undefined ? RECORDS : indexPlace(index.id);
  let lowest = NULL;
  let bounds: readonly [Place, Place] | undefined;
  for (const field of fields) {
    const exact = named.fields.get(field);
    if (exact === undefined || bounds !== undefined) break;
    const part = 'field' in exact && index?.ignoreCase?.includes(field) === true ? ignoringCase(exact) : exact;
    const { start, end } = ('ranges' in part ? part.ranges[0] : undefined) ?? EVERY_VALUE;
    parts.push(part);
    if (part.kind === 'values') [base, lowest] = [base + start, ''];
    else bounds = part.kind === 'bounds' ? [part.lower.at, part.upper.at] : [start, end];
  }
  const used = fields.slice(0, parts.length);
  const unused = [...named.fields.keys()].find((field) => !used.includes(field));
  if (unused !== undefined) {
    const rule = `it takes values for its leading fields (${fields.join(', ')}), and a range for the next`;
    throw layout.error(
      'invalid-argument',
      `the index ${index?.name ?? 'key'} cannot select by ${JSON.stringify(unused)}: ${rule}`,
    );
  }
  const [from, to] = bounds ?? [lowest, HIGHEST];
  // A bound may be one byte longer than a key.
  for (const bound of [from, to]) layout.checkSize(base + bound.slice(1), 'the condition', used);
  return {
    condition: conjunction([...parts, whereOf(index)]),
    range: { start: base + from, end: base + to, scope: { start: base + lowest, end: base + HIGHEST } },
  };
}

function conditionOn(field: string, value: unknown): Condition {
  if (isOperator(value))
    throw new FieldError(field, 'has an operator: only find(condition), without an index, takes those');
  return isPlain(value) ? rangeOn(field, value) : valuesTest({ field, ignoreCase: false }, [value]);
}

function rangeOn(field: string, range: Fields): Condition {
  const unknown = Object.keys(range).find((name) => !BOUNDS.some((bound) => bound === name));
  if (unknown !== undefined)
    throw new FieldError(field, `has the bound ${JSON.stringify(unknown)}: use ${BOUNDS.join(', ')}`);
  const names = BOUNDS.filter((name) => range[name] !== undefined);
  if (names.length === 0) return EVERYTHING;
  if (names.includes('startsWith') && (names.length > 1 || typeof range['startsWith'] !== 'string'))
    throw new FieldError(field, 'needs a text in startsWith, and no other bound');
  if (new Set(names.map((name) => name[0])).size < names.length)
    throw new FieldError(field, 'has two bounds on the same side');
  const compared = { field, ignoreCase: false };
  return conjunction(
    names.map((name) =>
      name === 'startsWith' ? textTest(compared, name, range[name]) : boundTest(compared, name, range[name]),
    ),
  );
}
