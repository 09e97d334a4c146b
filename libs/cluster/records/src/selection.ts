import type { Definition, Index } from './definition';
import { describe, FieldError, naming } from './field-error';
import { indexPlace, type Layout, type Place, RECORDS } from './layout';
import { type Fields, isPlain } from './record-json';
import { encodeElement, HIGHEST, NULL, type Packed } from './tuple';

/** Condition of a query, encoded. It does not depend on the order of an index's fields. */
export interface Filter {
  readonly equal: ReadonlyMap<string, Packed>;
  readonly ranges: ReadonlyMap<string, readonly [from: Packed, to: Packed]>;
  /** Field whose condition is `{}`, if there is one. */
  readonly emptyField: string | undefined;
  /** Field with a bound that is undefined, if there is one. */
  readonly openField: string | undefined;
}

/** Rows that a query reads. */
export interface Selection {
  /** Index whose entries the rows are; undefined if they are the records. */
  readonly index: Index | undefined;
  readonly start: Place;
  readonly end: Place;
  /** Whether the query has a value for each field, so that its records sort by their keys. */
  readonly isExact?: boolean;
  /** Whether only the row at `start` can match. */
  readonly isUnique?: boolean;
  /** Rows that the query would read without its range. A cursor is valid for all of them. */
  readonly scope?: { readonly start: Place; readonly end: Place };
}

export const ALL_RECORDS: Selection = { index: undefined, start: RECORDS + NULL, end: RECORDS + HIGHEST };

const BOUNDS = ['gt', 'gte', 'lt', 'lte', 'startsWith'];

/** Checks and encodes the second argument of `find`. */
export function filterOf(layout: Layout, where: unknown = {}): Filter {
  if (!isPlain(where)) throw layout.error('invalid-argument', `the condition is ${describe(where)}: pass an object`);
  const filter = { equal: new Map<string, Packed>(), ranges: new Map<string, [Packed, Packed]>() };
  naming(layout.name, () => {
    for (const [field, value] of Object.entries(where)) {
      // If this meant "any", a missing tenant would select the records of all tenants.
      if (value === undefined)
        throw new FieldError(field, 'is undefined: leave it out, or pass null to find missing values');
      if (isPlain(value)) filter.ranges.set(field, rangeOf(field, value));
      else filter.equal.set(field, encodeElement(value, field));
    }
  });
  const fieldWith = (holds: (bounds: unknown[]) => boolean): string | undefined =>
    [...filter.ranges.keys()].find((field) => holds(Object.values(where[field] as Fields)));
  return {
    ...filter,
    emptyField: fieldWith((bounds) => bounds.length === 0),
    openField: fieldWith((bounds) => bounds.includes(undefined)),
  };
}

/**
 * Returns the rows that answer a query.
 * @throws {SynodError} `not-found` without the index; `failed-precondition` while it is built; `invalid-argument` if it cannot answer
 */
export function select(layout: Layout, definition: Definition, name: string, filter: Filter): Selection {
  const index = name === 'key' ? undefined : readyIndex(layout, definition, name);
  const fields = index?.fields ?? definition.key;
  const elements = leadingElements(fields, filter);
  const range = filter.ranges.get(fields[elements.length] ?? '');
  const used = fields.slice(0, elements.length + (range === undefined ? 0 : 1));
  const unused = [...filter.equal.keys(), ...filter.ranges.keys()].find((field) => !used.includes(field));
  if (unused !== undefined) {
    const rule = `it takes values for its leading fields (${fields.join(', ')}), and a range for the next`;
    throw layout.error('invalid-argument', `the index ${name} cannot select by ${JSON.stringify(unused)}: ${rule}`);
  }
  const base = (index === undefined ? RECORDS : indexPlace(index.id)) + elements.join('');
  const lowest = elements.length === 0 ? NULL : '';
  const [from, to] = range ?? [lowest, HIGHEST];
  // A bound may be one byte longer than a key.
  for (const bound of [from, to]) layout.checkSize(base + bound.slice(1), 'the condition', used);
  const isExact = elements.length === fields.length;
  const isUnique = isExact && index?.unique !== false && !elements.includes(NULL);
  return {
    index,
    start: base + from,
    end: base + to,
    isExact,
    isUnique,
    scope: { start: base + lowest, end: base + HIGHEST },
  };
}

/** Returns the values that a filter gives for the first of `fields`, up to the first gap. */
export function leadingElements(fields: readonly string[], { equal }: Filter): Packed[] {
  const gap = fields.findIndex((field) => !equal.has(field));
  return (gap < 0 ? fields : fields.slice(0, gap)).map((field) => equal.get(field) as Packed);
}

/** Returns the place at which a selection lists a record; undefined if the record does not match. */
export function positionIn(
  layout: Layout,
  { index, start, end }: Selection,
  place: Place,
  record: Fields,
): Place | undefined {
  const places = index === undefined ? [place] : layout.entriesOf(index, place, record).map((entry) => entry.place);
  return places.find((each) => start <= each && each < end);
}

function readyIndex(layout: Layout, { indexes }: Definition, name: string): Index {
  const index = indexes.find((each) => each.name === name);
  if (index?.state === 'ready') return index;
  if (index !== undefined)
    throw layout.error('failed-precondition', `the index ${name} is being built; await ready() first`);
  const names = ['key', ...indexes.map((each) => each.name)].join(', ');
  throw layout.error('not-found', `there is no index ${JSON.stringify(name)}; its indexes are ${names}`);
}

function rangeOf(field: string, range: Fields): [Packed, Packed] {
  const unknown = Object.keys(range).find((name) => !BOUNDS.includes(name));
  if (unknown !== undefined)
    throw new FieldError(field, `has the bound ${JSON.stringify(unknown)}: use ${BOUNDS.join(', ')}`);
  const bounds = BOUNDS.map((name) => (range[name] === undefined ? undefined : encodeElement(range[name], field)));
  const [gt, gte, lt, lte, startsWith] = bounds;
  const [type, ...otherTypes] = bounds.flatMap((bound) => bound?.[0] ?? []);
  if (type === undefined) return [NULL, HIGHEST];
  if (type === NULL || otherTypes.some((other) => other !== type))
    throw new FieldError(field, 'needs bounds of one type, which is not null');
  if (startsWith !== undefined) {
    if (otherTypes.length > 0 || typeof range['startsWith'] !== 'string')
      throw new FieldError(field, 'needs a text in startsWith, and no other bound');
    const unterminated = startsWith.slice(0, -1);
    return [unterminated, unterminated + HIGHEST];
  }
  if ((gt && gte) ?? (lt && lte)) throw new FieldError(field, 'has two bounds on the same side');
  const nextType = String.fromCharCode(type.charCodeAt(0) + 1);
  return [gt === undefined ? (gte ?? type) : gt + HIGHEST, lte === undefined ? (lt ?? nextType) : lte + HIGHEST];
}

/** Returns the name of the unique index that has exactly the given fields, or `key`. */
export function uniqueIndexOf(layout: Layout, { key, indexes }: Definition, given: readonly string[]): string {
  const unique = [{ name: 'key', fields: key, state: 'ready' }, ...indexes.filter((index) => index.unique)];
  const fitting = unique.filter(
    ({ fields }) => fields.length === given.length && fields.every((field) => given.includes(field)),
  );
  const index = fitting.find(({ state }) => state === 'ready') ?? fitting[0];
  if (index !== undefined) return index.name;
  const known = unique.map(({ fields }) => `{ ${fields.join(', ')} }`).join(' or ');
  const problem = `no unique index has exactly the fields ${JSON.stringify(given)}`;
  throw layout.error('failed-precondition', `${problem}; findOne takes ${known}`);
}
