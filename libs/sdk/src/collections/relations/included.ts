// A result with `include` must not be stored: it would hold copies of its related records, or lose the id that a relation has hidden.
// A mark inside the record would show in logs and comparisons, so the marks lie outside:
//   by identity   the record itself, and each related object or array. A spread copy of the record shares these.
//   by key        the latest results of a connection. This finds a copy that has only a count or null, or that went through JSON.
import { isDate } from 'node:util/types';
import type { Row } from '@synod/messages';
import {
  type Fields,
  isPlain,
  joinedRecord,
  type JoinedRow,
  type OpenCollection,
  packed,
  type Place,
  recordOf,
  type Selection,
} from '@synod/records';
import { childOf, isSame } from '../../schema/paths';
import { RecentTraces } from '../recent-traces';
import type { SelectedResults } from '../selected';

/** Values of the relations of each result, by name. */
const results = new WeakMap<object, Fields>();
/** Name of the relation that has given an object or an array. */
const related = new WeakMap<object, string>();

/** Number of characters by which a trace knows a minimum or a maximum. */
const TRACE_LENGTH_MAX = 64;

/** Remembers the results with relations that one connection has returned last. */
export class IncludedResults {
  /** Traces of the relations that differed from the stored values. */
  private readonly recent = new RecentTraces();

  constructor(private readonly selected: SelectedResults) {}

  /** Returns a record for the application, with its relations. */
  recordOf(selection: Selection, joined: JoinedRow): Fields {
    return joinedRecord(selection, joined, {
      onSelected: (row, record, select) => this.selected.note(row, record, select),
      onJoined: (row, record, hidden) => this.note(row, record, hidden),
    });
  }

  /**
   * Refuses a record that has the key of a recent result, and the value of one of its relations.
   * @param row row that the write replaces
   */
  refuseCopy(context: OpenCollection, record: unknown, place: Place, row: Row | undefined): void {
    if (this.recent.isEmpty || !isPlain(record)) return;
    const known = this.recent.of(packed(context.layout.keyAt(place)));
    if (known.length === 0) return;
    for (const [name, value] of Object.entries(record)) {
      const trace = traceOf(name, value);
      if (trace === undefined || !known.some((traces) => traces.has(trace))) continue;
      if (isSame(value, row && childOf(recordOf(row), name))) continue;
      throw refusal(
        context,
        name,
        'leave it out; to store this value on purpose, pass only the changed fields to update',
      );
    }
  }

  /** @param hidden stored value under the name of each relation */
  private note({ key }: Row, record: Fields, hidden: Fields): void {
    const values: Fields = {};
    const traces: string[] = [];
    for (const [name, stored] of Object.entries(hidden)) {
      const value = record[name];
      values[name] = value;
      if (typeof value === 'object' && value !== null) related.set(value, name);
      const trace = traceOf(name, value);
      if (trace !== undefined && trace !== traceOf(name, stored)) traces.push(trace);
    }
    results.set(record, values);
    this.recent.add(packed(key), traces);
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
    if (isRelated || (isResult && isIncluded(record, name)))
      throw refusal(context, name, 'pass only the changed fields to update, or read the record without include');
  }
}

/** Returns a text such as `3 replies` or `null author` for a value that a relation can give. An array of ids has none. */
function traceOf(name: string, value: unknown): string | undefined {
  if (value === null || typeof value === 'number') return `${value} ${name}`;
  if (isPlain(value)) return `record ${name}`;
  if (typeof value === 'string') return `text ${value.slice(0, TRACE_LENGTH_MAX)} ${name}`;
  if (typeof value === 'bigint' || typeof value === 'boolean') return `${typeof value} ${value} ${name}`;
  if (isDate(value)) return `date ${value.getTime()} ${name}`;
  if (!Array.isArray(value)) return undefined;
  if (value.length === 0) return `no ${name}`;
  return isPlain(value[0]) ? `records ${name}` : undefined;
}

function refusal({ layout }: OpenCollection, field: string, advice: string): Error {
  return layout.error(
    'invalid-argument',
    `the field ${JSON.stringify(field)} holds the result of a relation, which cannot be stored with the record: ${advice}`,
    { field },
  );
}
