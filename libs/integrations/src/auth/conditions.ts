import {
  allOf,
  anyOf,
  type AnyRecord,
  contains,
  endsWith,
  equals,
  gt,
  gte,
  lt,
  lte,
  not,
  oneOf,
  type RecordCondition,
  type Sortable,
  startsWith,
} from 'synod';
import { invalid } from '../arguments';
import type { Table } from './tables';

/** Comparison in a `where` of Better Auth, with the stored name of its field. */
export interface Clause {
  readonly field: string;
  readonly value: unknown;
  readonly operator?: string;
  readonly connector?: 'AND' | 'OR';
  readonly mode?: 'sensitive' | 'insensitive';
}

export type Condition = RecordCondition<AnyRecord>;

/** Rows that a change concerns. */
export interface Selection {
  readonly condition: Condition;
  /** Id of the only row that can match, if the condition names one. */
  readonly id?: string | number | undefined;
}

/** Length up to which a text is certainly a valid key. */
const ID_LENGTH_MAX = 200;
const BOUNDS = { gt, gte, lt, lte } as const;
const TEXTS = { contains, starts_with: startsWith, ends_with: endsWith } as const;

/** Converts a `where`. As in Better Auth's adapters for SQL, all `AND` clauses must hold, and one of the `OR` clauses. */
export function conditionOf(table: Table, where: readonly Clause[] = []): Condition {
  const [all, any]: [unknown[], unknown[]] = [[], []];
  for (const clause of where) (clause.connector === 'OR' ? any : all).push({ [clause.field]: testOf(table, clause) });
  return allOf(...all, ...(any.length > 0 ? [anyOf(...any)] : [])) as Condition;
}

export function selectionOf(table: Table, where: readonly Clause[] = []): Selection {
  const { value } =
    where.find(
      ({ field, operator = 'eq', connector, mode }) =>
        field === 'id' && operator === 'eq' && connector !== 'OR' && mode !== 'insensitive',
    ) ?? {};
  const isKey = typeof value === 'string' ? value.length <= ID_LENGTH_MAX : Number.isFinite(value);
  return { condition: conditionOf(table, where), id: isKey ? (value as string | number) : undefined };
}

/** The SDK checks the value. It refuses `undefined` and objects, so a value from a request cannot widen the condition. */
function testOf({ dates }: Table, { field, value: given, operator = 'eq', mode }: Clause): unknown {
  const options = { ignoreCase: mode === 'insensitive' };
  const typed = (each: unknown): unknown => (dates.has(field) && typeof each === 'string' ? new Date(each) : each);
  const value = typed(given) as Sortable;
  const among = (values: unknown): unknown =>
    oneOf((Array.isArray(values) ? values.map(typed).filter(isComparable) : values) as Sortable[], options);
  switch (operator) {
    case 'eq':
      return isComparable(value) ? equals(value, options) : oneOf([]);
    case 'ne':
      return not(isComparable(value) ? equals(value, options) : oneOf([]));
    case 'in':
      return among(given);
    case 'not_in':
      return not(among(given));
    case 'gt':
    case 'gte':
    case 'lt':
    case 'lte':
      return given !== null && isComparable(value) ? BOUNDS[operator](value) : oneOf([]);
    case 'contains':
    case 'starts_with':
    case 'ends_with':
      return TEXTS[operator](given as string, options);
    default:
      throw invalid(`the operator ${JSON.stringify(operator)} is not supported`);
  }
}

/** With serial ids, Better Auth turns an id such as `abc` into NaN. No row has that value, nor an invalid date. */
function isComparable(value: unknown): boolean {
  return !Number.isNaN(value instanceof Date ? value.getTime() : value);
}
