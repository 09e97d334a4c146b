import { Ordering, RELEVANCE } from '@synod/records';
import type { OrderBuilder, RelevanceOrder } from '../api/orders';

/**
 * Sorts from the lowest value up. It takes options in a sort, and a field with options in an index. With `ignoreCase`, texts sort in lower
 * case, still by code point.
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
 * Sorts the best hit of `hasWords` first, and equal hits by their key from the highest down. If the condition searches for no word, it sorts
 * nothing. Each field adds its weight times the sum of these scores:
 *
 * - for each searched word that occurs n times: n / (n + 0.5 + √length / 8), with the field's length in words;
 * - for each two neighbours among the searched words: 0.5 / their shortest distance in the text. For the search `red car`, the distance is 1 in
 *   "red car", and 2 in "red old car". The opposite order adds one, so it is 2 in "car red".
 *
 * A word that only begins with the prefix counts half, and a Chinese character counts as a word. The first 256 different words count, except
 * those under `not`.
 * @param weights factor for each field; 1 for a searched field without one. A field that is not searched counts only if it has a weight.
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
