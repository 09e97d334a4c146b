import { type Condition, EVERYTHING } from '../conditions/condition';
import { checkFieldName, conditionOf } from '../conditions/operators';
import type { Definition } from '../definition';
import { describe, naming, QueryError } from '../field-error';
import type { Layout } from '../layout';
import { isOrdering, orderedField, type SortField } from '../ordering';
import { isPlain } from '../record-json';

/** Checked arguments of `find`. */
export interface Query {
  readonly condition: Condition;
  /** Empty if any order will do. */
  readonly sort: readonly SortField[];
  /** Sort that the caller has given, if this call needs no order. Only advice uses it. */
  readonly unusedSort?: readonly SortField[] | undefined;
  /** Fields to return; undefined for all. */
  readonly select?: readonly string[] | undefined;
  /** Fields that the caller receives, if `select` has more for the sake of a relation. */
  readonly shown?: readonly string[] | undefined;
  /**
   * Paths that the call reads in each match. Present only if it needs neither the other fields, nor the version or the deadline, so that
   * the copies in an index can stand for the records.
   */
  readonly uses?: readonly string[] | undefined;
  /** Whether the query may examine and sort any number of records. */
  readonly scan: boolean;
  /** Name of the index to read, or `key`; undefined to let the planner choose. */
  readonly index?: string | undefined;
  /** Check that runs before each plan, and throws if a definition refuses the query. */
  readonly checkBy?: (definition: Definition) => void;
}

/** Query for all records, in the order of their keys. */
export const ALL_RECORDS: Query = { condition: EVERYTHING, sort: [], scan: true, index: 'key' };

export const SORT_FIELDS_MAX = 16;
export const LISTED_FIELDS_MAX = 256;
const FIND_OPTIONS = ['sort', 'select', 'scan', 'index'];

/** Checks and encodes the arguments of `find(condition, options)`. */
export function queryOf(layout: Layout, where: unknown, options: unknown = {}): Query {
  return naming(layout.name, () => {
    const condition = conditionOf(where);
    if (!isPlain(options)) throw new QueryError(`the options of find are ${describe(options)}: pass an object`);
    const { sort = {}, select, scan = false, index } = options;
    const other = Object.keys(options).find((name) => !FIND_OPTIONS.includes(name));
    if (other !== undefined) {
      const advice =
        'it takes sort, select, include, scan, index and unchecked; pass a limit or a cursor to the next call, as in page({ limit })';
      throw new QueryError(`find has no option ${JSON.stringify(other)}: ${advice}`);
    }
    if (typeof scan !== 'boolean') throw new QueryError(`scan is ${describe(scan)}: pass true or false`);
    if (index !== undefined && typeof index !== 'string')
      throw new QueryError(`index is ${describe(index)}: pass a name`);
    return { condition, sort: sortOf(sort), select: select === undefined ? undefined : selectOf(select), scan, index };
  });
}

/** Returns the query of a call that returns only the selected fields of its records, without their versions and deadlines. */
export function withoutVersions(query: Query): Query {
  return query.select === undefined ? query : { ...query, uses: query.select };
}

/** Checks an option that lists fields, and returns a copy. */
export function fieldsOf(given: unknown, option: string): string[] {
  if (!Array.isArray(given) || given.length > LISTED_FIELDS_MAX)
    throw new QueryError(`${option} takes an array of up to ${LISTED_FIELDS_MAX} field names`);
  for (const field of given) checkFieldName(field, option);
  return [...new Set(given as string[])];
}

function sortOf(given: unknown): SortField[] {
  const example = "as in { createdAt: 'desc' }";
  if (!isPlain(given) || Object.keys(given).length > SORT_FIELDS_MAX)
    throw new QueryError(`sort takes an object with up to ${SORT_FIELDS_MAX} fields, ${example}`);
  return Object.entries(given).map(([field, direction]) => {
    checkFieldName(field, 'sort');
    if (isOrdering(direction)) return orderedField(direction, field);
    if (direction === 'asc' || direction === 'desc') return { field, isDescending: direction === 'desc' };
    throw new QueryError(`sort needs 'asc' or 'desc' for the field ${JSON.stringify(field)}, ${example}`);
  });
}

function selectOf(given: unknown): string[] {
  const fields = fieldsOf(given, 'select');
  const nested = fields.find((field) => field.includes('.'));
  if (nested === undefined) return fields;
  throw new QueryError(`select names ${JSON.stringify(nested)}: it takes only fields at the top of a record`);
}
