import { Layout, Operator as Call, RelationCall } from '@synod/records';
import type { QueryPath, QueryValue, RelationMatch } from '../../api/conditions';
import type { SelectedRecord } from '../../api/queries';
import type {
  HasOptions,
  IncludingRecord,
  RelatedCollection,
  Relation,
  RelationFields,
  RelationOptions,
  Relations,
  TotalOptions,
} from '../../api/relations';
import { invalid } from '../../arguments';
import { isTarget } from './target';

/**
 * Includes the related record, or null if there is none. A parent's field that is null or missing matches nothing.
 *
 * The joining fields and the values in `where` must cover the key or a unique index, and for a partial index, `where` must repeat the
 * index's condition. Any other join fails with `failed-precondition`, and a parent with several joining values with `invalid-argument`. With
 * `sort`, the relation may join on any fields, and gives the first match.
 * @example
 * ```ts
 * const writers = await synod.collection('writers', { key: ['id'] });
 * const books = await synod.collection('books', { key: ['id'] });
 * const writer = one(writers, { id: 'writerId' }, { select: ['name'] });
 * for await (const book of books.find({}, { include: { writer } })) console.log(book.writer?.name);
 * ```
 */
export const one: <
  T,
  const On extends Readonly<Record<string, string>>,
  Selected extends string = never,
  Included extends Relations<T> = never,
>(
  collection: RelatedCollection<T>,
  on: RelationFields<T, On>,
  options?: Omit<RelationOptions<T, Selected, Included>, 'limit'>,
) => NoInfer<Relation<IncludingRecord<SelectedRecord<T, Selected>, Included> | null, On[keyof On]>> = relation('one');

/**
 * Includes an array of related records. If the parent's field is an array, each element names records, and each record comes once. Without
 * `sort`, the order is that of the index that is read.
 * @example
 * ```ts
 * const reviews = await synod.collection('reviews', { key: ['bookId', 'id'] });
 * const books = await synod.collection('books', { key: ['id'] });
 * const latest = many(reviews, { bookId: 'id' }, { where: { stars: gte(4) }, sort: { id: 'desc' }, limit: 2 });
 * console.log(await books.find({}, { include: { latest } }).page({ limit: 20 }));
 * ```
 */
export const many: <
  T,
  const On extends Readonly<Record<string, string>>,
  Selected extends string = never,
  Included extends Relations<T> = never,
>(
  collection: RelatedCollection<T>,
  on: RelationFields<T, On>,
  options?: RelationOptions<T, Selected, Included>,
) => NoInfer<Relation<IncludingRecord<SelectedRecord<T, Selected>, Included>[], On[keyof On]>> = relation('many');

/**
 * Includes the number of related records. The time grows with the number. Stops counting at `limit`.
 * @example
 * ```ts
 * const reviews = await synod.collection('reviews', { key: ['bookId', 'id'] });
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({}, { include: { reviews: countOf(reviews, { bookId: 'id' }) } }).toArray());
 * ```
 */
export const countOf: <T, const On extends Readonly<Record<string, string>>>(
  collection: RelatedCollection<T>,
  on: RelationFields<T, On>,
  options?: Pick<RelationOptions<T>, 'where' | 'limit' | 'scan' | 'index' | 'unchecked' | 'across'>,
) => Relation<number, On[keyof On]> = relation('countOf');

/**
 * Includes the sum of a field of the related records; 0 if there is none. Numbers are added exactly, as in `aggregate`.
 * @example
 * ```ts
 * const orders = await synod.collection('orders', { key: ['bookId', 'id'] });
 * const books = await synod.collection('books', { key: ['id'] });
 * const revenue = sumOf(orders, { bookId: 'id' }, 'cents');
 * console.log(await books.find({}, { include: { revenue }, sort: { revenue: 'desc' } }).page({ limit: 10 }));
 * ```
 */
export const sumOf: <T, const On extends Readonly<Record<string, string>>, Field extends QueryPath<T, number | bigint>>(
  collection: RelatedCollection<T>,
  on: RelationFields<T, On>,
  field: Field,
  options?: TotalOptions<T>,
) => NoInfer<Relation<bigint extends QueryValue<T, Field> ? bigint | number : number, On[keyof On]>> = relation(
  'sumOf',
  2,
);

/**
 * Includes the lowest value of a field of the related records; null if there is none.
 * @example
 * ```ts
 * const offers = await synod.collection('offers', { key: ['bookId', 'id'] });
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({}, { include: { from: minOf(offers, { bookId: 'id' }, 'cents') } }).toArray());
 * ```
 */
export const minOf: <T, const On extends Readonly<Record<string, string>>, Field extends QueryPath<T>>(
  collection: RelatedCollection<T>,
  on: RelationFields<T, On>,
  field: Field,
  options?: TotalOptions<T>,
) => NoInfer<Relation<QueryValue<T, Field> | null, On[keyof On]>> = relation('minOf', 2);

/**
 * Includes the highest value of a field of the related records; null if there is none.
 * @example
 * ```ts
 * const loans = await synod.collection('loans', { key: ['bookId', 'id'] });
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({}, { include: { lentAt: maxOf(loans, { bookId: 'id' }, 'at') } }).toArray());
 * ```
 */
export const maxOf: typeof minOf = relation('maxOf', 2);

/**
 * Matches the records for which `one` or `many` finds a record. It is a whole condition, and combines with `allOf`, `anyOf` and `not`. For
 * "every", write `not(has(…))` with the opposite `where`. It works in any query, and in the `where` of another relation. An index, a check, an
 * `if` and the input of a job refuse it.
 *
 * A bulk change tests `has` again in the transaction that changes a record. Outside a transaction, a bulk change is refused if it could change
 * what its own `has` finds, as when it deletes the records whose boss, in the same collection, is in some team.
 * @example
 * ```ts
 * const writers = await synod.collection('writers', { key: ['id'] });
 * const books = await synod.collection('books', { key: ['id'], indexes: { byWriter: ['writerId'] } });
 * const irish = one(writers, { id: 'writerId' }, { where: { country: 'IE' } });
 * console.log(await books.find(allOf({ inStock: true }, has(irish))).page({ limit: 20 }));
 * console.log(await writers.find(not(has(many(books, { writerId: 'id' })))).count());
 * ```
 */
export const has: <Field = never>(
  relation: Relation<object | null, Field>,
  options?: HasOptions,
) => RelationMatch<NoInfer<Field>> = (...operands: readonly unknown[]) => new Call('has', operands) as never;

/** @param operandCount number of arguments after the joining fields */
function relation(
  kind: ConstructorParameters<typeof RelationCall>[0],
  operandCount = 1,
): (...args: unknown[]) => never {
  return (collection, on, ...operands) => {
    if (!isTarget(collection))
      throw invalid(
        `${kind} takes a collection first: await it, and pass it without in(tx), because it joins the query's transaction`,
      );
    if (operands.length > operandCount)
      throw invalid(
        `${kind}(collection, on, ${operandCount > 1 ? 'field, ' : ''}options) takes no argument ${3 + operandCount}`,
      );
    return new RelationCall(kind, new Layout(collection.name), collection, on, ...operands) as never;
  };
}
