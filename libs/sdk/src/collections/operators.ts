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
 * Matches any of some values. An empty array matches nothing.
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
 * Matches texts with a beginning.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ title: startsWith('The ') }).toArray());
 * ```
 */
export const startsWith: (text: string, options?: CaseOptions) => Comparison<string> = operator('startsWith');

/**
 * Matches texts with an end. No index serves it.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ file: endsWith('.epub') }).toArray());
 * ```
 */
export const endsWith: (text: string, options?: CaseOptions) => Comparison<string> = operator('endsWith');

/**
 * Matches texts with a part. No character is a wildcard.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({ title: contains('sea', { ignoreCase: true }) }).toArray());
 * ```
 */
export const contains: (text: string, options?: CaseOptions) => Comparison<string> = operator('contains');

/**
 * Matches if all words of a text occur, in any order and letter case, with or without accents. The text has no operators, and one
 * without words matches nothing. With `fields`, it is a whole condition, and each word may occur in any of them.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'], indexes: { byText: { words: ['title', 'blurb'] } } });
 * console.log(await books.find({ title: hasWords('pride prej', { prefix: true }) }).toArray());
 * console.log(await books.find(hasWords('white whale', { fields: ['title', 'blurb'] })).toArray());
 * ```
 */
export const hasWords: {
  <const Field extends string>(
    text: string,
    options: WordOptions & { readonly fields: readonly Field[] },
  ): Operator<never, Field>;
  (text: string, options?: WordOptions): Comparison<string>;
} = operator('hasWords');

/**
 * Matches an array in which one object meets the whole condition.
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
 * Matches if at least one argument does.
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find(anyOf({ author: 'Austen' }, { year: lt(1800) })).toArray());
 * ```
 */
export const anyOf: <const V extends readonly unknown[]>(...parts: V) => Operator<V[number], OperandField<V[number]>> =
  operator('anyOf');

/**
 * Matches if every argument does.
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
