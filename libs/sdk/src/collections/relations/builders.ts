import { Layout, RelationCall } from '@synod/records';
import type { SelectedRecord } from '../../api/queries';
import type {
  IncludingRecord,
  RelatedCollection,
  Relation,
  RelationFields,
  RelationOptions,
  Relations,
} from '../../api/relations';
import { invalid } from '../../arguments';
import { isTarget } from './target';

/**
 * Includes the related record, or null if there is none. A parent's field that is null or missing matches nothing. The joining fields and
 * the values in `where` must cover the key or a unique index. With `sort`, any fields will do, and the first match counts.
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
 * Includes an array of related records. If the parent's field is an array, each element names records.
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

function relation(kind: 'one' | 'many' | 'countOf'): (...args: unknown[]) => never {
  return (collection, on, options, ...surplus) => {
    if (!isTarget(collection))
      throw invalid(
        `${kind} takes a collection first: await it, and pass it without in(tx), because it joins the query's transaction`,
      );
    if (surplus.length > 0) throw invalid(`${kind}(collection, on, options) takes no argument 4`);
    return new RelationCall(kind, new Layout(collection.name), collection, on, options) as never;
  };
}
