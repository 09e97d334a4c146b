import { Ordering } from '@synod/records';
import type { OrderBuilder } from '../api/orders';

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
