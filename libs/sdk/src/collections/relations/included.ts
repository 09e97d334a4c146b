// A result with `include` must not be stored: it would hold copies of its related records, or lose the id that a relation has hidden.
// A mark inside the record would show in logs and comparisons, so the marks lie outside:
//   by identity   the record itself, and each related object or array. A spread copy of the record shares these.
//   by key        the latest results of a connection. This finds a copy that has only a count or null, or that went through JSON.
import type { Row } from '@synod/messages';
import {
  type Fields,
  isPlain,
  joinedRecord,
  type JoinedRow,
  type OpenCollection,
  packed,
  PAGE_RECORDS,
  type Place,
  recordOf,
  type Selection,
} from '@synod/records';
import { childOf, isSame } from '../../schema/paths';

/** Values of the relations of each result, by name. */
const results = new WeakMap<object, Fields>();
/** Name of the relation that has given an object or an array. */
const related = new WeakMap<object, string>();

/** Remembers the results with relations that one connection has returned last. */
export class IncludedResults {
  /** For the key of each row, oldest first: texts such as `count replies`, for the values that differed from the stored ones. */
  private readonly traces = new Map<string, Set<string>>();

  /** Returns a record for the application, with its relations. */
  recordOf(selection: Selection, joined: JoinedRow): Fields {
    return joinedRecord(selection, joined, (row, record, hidden) => this.note(row, record, hidden));
  }

  /**
   * Refuses a record that has the key of a recent result, and a value like that of one of its relations.
   * @param row row that the write replaces
   */
  refuseCopy(context: OpenCollection, record: unknown, place: Place, row: Row | undefined): void {
    const traces = this.traces.size === 0 ? undefined : this.traces.get(packed(context.layout.keyAt(place)));
    if (traces === undefined || !isPlain(record)) return;
    for (const [name, value] of Object.entries(record)) {
      const isTraced =
        traces.has(`${formOf(value)} ${name}`) || (typeof value === 'number' && traces.has(`${value} ${name}`));
      if (isTraced && !isSame(value, row && childOf(recordOf(row), name))) throw refusal(context, name);
    }
  }

  /** @param hidden stored value under the name of each relation */
  private note({ key }: Row, record: Fields, hidden: Fields): void {
    const id = packed(key);
    const [values, traces] = [{} as Fields, this.traces.get(id) ?? new Set<string>()];
    for (const [name, stored] of Object.entries(hidden)) {
      const value = record[name];
      values[name] = value;
      if (typeof value === 'object' && value !== null) related.set(value, name);
      if (formOf(value) !== formOf(stored)) traces.add(`${formOf(value)} ${name}`);
      else if (typeof value === 'number' && value !== stored) traces.add(`${value} ${name}`);
    }
    results.set(record, values);
    this.traces.delete(id);
    this.traces.set(id, traces);
    if (this.traces.size > PAGE_RECORDS.max) this.traces.delete(this.traces.keys().next().value as string);
  }
}

/** Reports whether an object is a result of a query, and still has the value of a relation in a field. */
export function isIncluded(record: Fields, name: string): boolean {
  const values = results.get(record);
  return values !== undefined && Object.hasOwn(values, name) && values[name] === record[name];
}

/** Refuses a record, or the change of an update, that has the result of a relation. */
export function refuseIncluded(context: OpenCollection, record: unknown): void {
  if (!isPlain(record)) return;
  const isResult = results.has(record);
  for (const name in record) {
    const value = record[name];
    const isRelated = typeof value === 'object' && value !== null && related.get(value) === name;
    if (isRelated || (isResult && isIncluded(record, name))) throw refusal(context, name);
  }
}

/** Returns a word for a value that a relation can give. An array of ids has none. */
function formOf(value: unknown): string | undefined {
  if (value === null) return 'null';
  if (Array.isArray(value)) return value.length === 0 ? 'empty' : isPlain(value[0]) ? 'records' : undefined;
  return typeof value === 'number' ? 'count' : isPlain(value) ? 'record' : undefined;
}

function refusal({ layout }: OpenCollection, field: string): Error {
  const advice = 'pass only the changed fields to update, or read the record without include';
  return layout.error(
    'invalid-argument',
    `the field ${JSON.stringify(field)} holds the result of a relation, which cannot be stored with the record: ${advice}`,
    { field },
  );
}
