import { Operator as Call, type OperatorName } from '@synod/records';
import type {
  CaseOptions,
  Comparison,
  ElementMatch,
  OperandField,
  Operator,
  Sortable,
  WordOptions,
} from '../api/conditions';

/**
 * Matches a value. Unlike the bare value, it can ignore letter case.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ title: equals('emma', { ignoreCase: true }) }).toArray());
 * ```
 */
export const equals: <const V extends Sortable | null>(value: V, options?: CaseOptions) => Operator<V> =
  operator('equals');

/**
 * Matches any of some values. An empty array matches nothing. An index is read in one range for each value, and a sort by a later field of the
 * index costs a seek in each range for every page. If several fields together would give over 10,000 ranges, the field that
 * exceeds this number is tested as a filter.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ language: oneOf(['en', 'fr']) }).toArray());
 * ```
 */
export const oneOf: <const V extends Sortable | null>(values: readonly V[], options?: CaseOptions) => Operator<V> =
  operator('oneOf');

/**
 * Matches greater values of the same type.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ pages: gt(500) }).toArray());
 * ```
 */
export const gt: <const V extends Sortable>(bound: V, options?: CaseOptions) => Comparison<V> = operator('gt');

/**
 * Matches greater or equal values of the same type.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ addedAt: gte(new Date('2030-01-01')) }).toArray());
 * ```
 */
export const gte: <const V extends Sortable>(bound: V, options?: CaseOptions) => Comparison<V> = operator('gte');

/**
 * Matches lower values of the same type, and so never null.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ dueAt: lt(new Date()) }).toArray());
 * ```
 */
export const lt: <const V extends Sortable>(bound: V, options?: CaseOptions) => Comparison<V> = operator('lt');

/**
 * Matches lower or equal values of the same type, and so never null.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ price: lte(20) }).toArray());
 * ```
 */
export const lte: <const V extends Sortable>(bound: V, options?: CaseOptions) => Comparison<V> = operator('lte');

/**
 * Matches the values from `low` to `high`, including both.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ year: between(1800, 1899) }).toArray());
 * ```
 */
export const between: <const V extends Sortable>(low: V, high: V, options?: CaseOptions) => Comparison<V> =
  operator('between');

/**
 * Matches texts that begin with `text`.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ title: startsWith('The ') }).toArray());
 * ```
 */
export const startsWith: (text: string, options?: CaseOptions) => Comparison<string> = operator('startsWith');

/**
 * Matches texts that end with `text`. No index serves it.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ file: endsWith('.epub') }).toArray());
 * ```
 */
export const endsWith: (text: string, options?: CaseOptions) => Comparison<string> = operator('endsWith');

/**
 * Matches texts that contain `text`. No character is a wildcard, and no index serves it.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ title: contains('sea', { ignoreCase: true }) }).toArray());
 * ```
 */
export const contains: (text: string, options?: CaseOptions) => Comparison<string> = operator('contains');

/**
 * Matches if all words of a text occur, in any order and letter case, with or without accents. The text has no operators. One without words
 * matches nothing, and is refused under `not`, where every record would match.
 *
 * The texts of an array count together, and other types have no words. The width of a character does not count, so `tea` finds `Ｔｅａ`. Indic
 * marks are letters, so `कम` does not find `काम`. Hiragana differs from katakana, and simplified from traditional Chinese.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'], indexes: { byText: { words: ['title', 'blurb'] } } });
 * console.log(await books.find({ title: hasWords('pride prej', { prefix: true }) }).toArray());
 * console.log(await books.find(hasWords('white whale', { fields: ['title', 'blurb'] })).toArray());
 * ```
 */
export const hasWords: {
  /** Returns a whole condition, in which each word may occur in any of `fields`. */
  <const Field extends string>(
    text: string,
    options: WordOptions & {
      /** Fields to search. */
      readonly fields: readonly Field[];
    },
  ): Operator<never, Field>;
  /** Returns a condition for one field, which is searched alone, whichever others the index has. */
  (text: string, options?: WordOptions): Comparison<string>;
} = operator('hasWords');

/**
 * Matches an array in which one object meets the whole condition, whose paths begin at the element. A single object counts as an array of one,
 * and other values never match. For "none", write `not(some(a))`, and for "every", `not(some(not(a)))`.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'], indexes: { byPerson: ['credits.name'] } });
 * console.log(await books.find({ credits: some({ name: 'Austen', role: 'author' }) }).toArray());
 * ```
 */
export const some: <const V extends object>(condition: V) => ElementMatch<V, OperandField<V>> = operator('some');

/**
 * Matches exactly the records that its argument does not match, including those that lack the field.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ borrower: not(null), language: not(oneOf(['en', 'fr'])) }).toArray());
 * ```
 */
export const not: <const V>(part: V) => Operator<V, OperandField<V>> = operator('not');

/**
 * Matches if at least one argument does; without arguments, it matches nothing.
 *
 * The planner reads an index for each branch, if the worst of them beats the best index for the whole condition. An `anyOf` inside a branch is
 * not divided again. The branches are merged in order only if each index provides the sort, with the same bounds on the sorted fields.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find(anyOf({ author: 'Austen' }, { year: lt(1800) })).toArray());
 * ```
 */
export const anyOf: <const V extends readonly unknown[]>(...parts: V) => Operator<V[number], OperandField<V[number]>> =
  operator('anyOf');

/**
 * Matches if every argument does. In an array, each argument may match a different element. Bounds are the exception:
 * `allOf(gte(1), lt(5))` is one range, in which a single element must lie.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ tags: allOf('novel', 'sea'), year: allOf(gte(1800), lt(1900)) }).toArray());
 * ```
 */
export const allOf: <const V extends readonly unknown[]>(...parts: V) => Operator<V[number], OperandField<V[number]>> =
  operator('allOf');

function operator(name: OperatorName): (...operands: readonly unknown[]) => never {
  return (...operands) => new Call(name, operands) as never;
}
