import { Ordering, RELEVANCE } from '@synod/records';
import type { OrderBuilder, RelevanceOrder } from '../api/orders';

/**
 * Sorts from the lowest value up. It takes options in a sort, and a field with options in an index.
 * @example
 * ```ts
 * const order = { ignoreCase: true, nulls: 'last' } as const;
 * const books = await synod.collection('books', { key: ['id'], indexes: { bySeries: [asc('series', order)] } });
 * console.log(await books.find({}, { sort: { series: asc(order) } }).toArray());
 * ```
 */
export const asc: OrderBuilder = (...operands: readonly unknown[]) => new Ordering('asc', operands) as never;

/**
 * Sorts from the highest value down. An index needs it only for a sort with mixed directions.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'], indexes: { byShelf: ['author', desc('year')] } });
 * console.log(await books.find({}, { sort: { author: 'asc', year: 'desc' } }).toArray());
 * ```
 */
export const desc: OrderBuilder = (...operands: readonly unknown[]) => new Ordering('desc', operands) as never;

/**
 * Sorts the best hit of `hasWords` first. The score follows from the record alone: how often and how close the words occur in each field, and
 * the field's length.
 * @param weights factor for each field; 1 for a searched field without one
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'], indexes: { byText: { words: ['title', 'blurb'] } } });
 * const words = hasWords('white wha', { fields: ['title', 'blurb'], prefix: true });
 * console.log(await books.find(words, { sort: relevance({ title: 3 }) }).page({ limit: 10 }));
 * console.log(await books.find(words, { sort: { inStock: 'desc', ...relevance() } }).first());
 * ```
 */
export function relevance<Field extends string = never>(
  weights: Readonly<Record<Field, number>> = {} as never,
): RelevanceOrder<NoInfer<Field>> {
  return { [RELEVANCE]: new Ordering('relevance', [weights]) as never };
}
