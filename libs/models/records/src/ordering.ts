// Directions as a program writes them: `desc({ nulls: 'first' })` in a sort, and `desc('at')` in an index.
import type { Direction } from './direction';
import { QueryError } from './field-error';
import { isPlain } from './record-json';
import type { Relevance } from './words/relevance';

export interface SortField extends Direction {
  readonly field: string;
  readonly isDescending: boolean;
  readonly ignoreCase?: boolean | undefined;
  /** Present if the value is the record's score. `field` is then only a name. */
  readonly relevance?: Relevance | undefined;
  /** Whether `field` leads into the result of a relation. */
  readonly isRelated?: boolean | undefined;
}

type OrderName = 'asc' | 'desc' | 'relevance';

/** Name under which `relevance` stands in a sort. */
export const RELEVANCE = '$relevance';
const CALL = 'synod.order';

/** Result of `asc`, `desc` or `relevance`. Like an operator, it holds a function, so no request's body can contain one. */
export class Ordering {
  readonly [CALL]: () => readonly [OrderName, readonly unknown[]];

  constructor(name: OrderName, operands: readonly unknown[]) {
    this[CALL] = () => [name, operands];
  }
}

export function isOrdering(value: unknown): value is Ordering {
  return typeof (value as Partial<Ordering> | undefined)?.[CALL] === 'function';
}

/** Returns the arguments of `relevance`; undefined for any other value. */
export function relevanceOperandsIn(value: unknown): readonly unknown[] | undefined {
  const [name, operands] = isOrdering(value) ? value[CALL]() : [];
  return name === 'relevance' ? operands : undefined;
}

/** Reports whether no field of the record, and so no index, holds the value by which an order sorts. */
export function isComputed({ relevance, isRelated }: SortField): boolean {
  return relevance !== undefined || isRelated === true;
}

/** Returns the paths of the record that some orders read. */
export function sortedPathsOf(orders: readonly SortField[]): string[] {
  return orders.flatMap(({ field, relevance, isRelated }) => {
    if (relevance !== undefined) return relevance.weights.map(([weighted]) => weighted);
    return isRelated === true ? [] : field;
  });
}

/**
 * Checks the arguments of `asc` or `desc`.
 * @param sorted field of a sort; undefined in an index, where the first argument names the field
 * @throws {QueryError}
 */
export function orderedField(ordering: Ordering, sorted?: string): SortField {
  const [name, operands] = ordering[CALL]();
  const [field, options = {}, ...rest] = sorted === undefined ? operands : [sorted, ...operands];
  if (name === 'relevance') throw new QueryError('relevance belongs in a sort');
  if (typeof field !== 'string' || !isPlain(options) || rest.length > 0)
    throw new QueryError(`write ${name}('field', options) in an index, and { field: ${name}(options) } in a sort`);
  const { ignoreCase = false, nulls, ...others } = options;
  const isPlace = nulls === undefined || nulls === 'first' || nulls === 'last';
  if (typeof ignoreCase !== 'boolean' || !isPlace || Object.keys(others).length > 0)
    throw new QueryError(
      `${name} has a wrong option for ${JSON.stringify(field)}: it takes ignoreCase: true, and nulls: 'first' or 'last'`,
    );
  const isDescending = name === 'desc';
  return { field, isDescending, ignoreCase, nullsHigh: nulls === (isDescending ? 'first' : 'last') };
}

/** Returns the place of nulls in an order; undefined if it is the default. */
export function nullsOf({ isDescending, nullsHigh }: Direction): 'first' | 'last' | undefined {
  if (nullsHigh !== true) return undefined;
  return isDescending === true ? 'first' : 'last';
}

/** Reports whether a direction alone describes an order. */
export function isPlainOrder({ ignoreCase, nullsHigh }: SortField): boolean {
  return ignoreCase !== true && nullsHigh !== true;
}

/** Returns the text after a field's name for people, such as ` desc in any case`. */
export function orderText(order: SortField): string {
  const nulls = nullsOf(order);
  return (
    (order.isDescending ? ' desc' : '') +
    (order.ignoreCase === true ? ' in any case' : '') +
    (nulls ? ` nulls ${nulls}` : '')
  );
}

/** Converts a sort into JSON for another process. */
export function encodeSort(sort: readonly SortField[]): Record<string, unknown> {
  return Object.fromEntries(
    sort.map((order): [string, unknown] => {
      const { relevance } = order;
      if (relevance) return [order.field, ['relevance', Object.fromEntries(relevance.weights), relevance.terms]];
      const name = order.isDescending ? 'desc' : 'asc';
      return [
        order.field,
        isPlainOrder(order) ? name : [name, { ignoreCase: order.ignoreCase, nulls: nullsOf(order) }],
      ];
    }),
  );
}

/** Converts the result of `encodeSort` into the option `sort`, which is still unchecked. */
export function decodeSort(json: unknown): unknown {
  if (!isPlain(json)) return json;
  const decoded = (order: unknown): unknown => {
    const [name, ...operands] = Array.isArray(order) ? (order as unknown[]) : [];
    return name === 'asc' || name === 'desc' || name === 'relevance' ? new Ordering(name, operands) : order;
  };
  return Object.fromEntries(Object.entries(json).map(([field, order]) => [field, decoded(order)]));
}
