import type { KnownFields, QueryCondition, QueryPath } from './conditions';
import type { FindOptions } from './queries';

/**
 * Result of `one`, `many`, `countOf` or a total. JSON cannot express it, so no request can contain one. `Value` is the type of the included field.
 * `ParentField` names the fields that the parent must have.
 */
export interface Relation<Value = unknown, ParentField = string> {
  readonly 'synod.relation': () => { readonly value?: Value; readonly parentFields: readonly ParentField[] };
}

/** Relations of a record of the type `T`, by the field that gets each result. */
export type Relations<T> = Readonly<Record<string, Relation<unknown, QueryPath<T>>>>;

/** Option `include` of `find`, `one` and `many`. */
export interface IncludeOptions<Included> {
  /**
   * Related records to add to each record, from the same snapshot. At most 16 relations on 4 levels.
   * @example
   * ```ts
   * const writers = await synod.collection('writers', { key: ['id'] });
   * const books = await synod.collection('books', { key: ['id'] });
   * console.log(await books.find({}, { include: { writer: one(writers, { id: 'writerId' }) } }).first());
   * ```
   */
  readonly include?: Included | undefined;
}

// `infer` keeps the compiler from guessing the relations from the type that a caller expects.
/** Record with the results of its relations. They hide stored fields of the same names. A write refuses such a record. */
export type IncludingRecord<T, Included> = [Included] extends [never]
  ? T
  : Included extends infer Given
    ? { [F in keyof T as Exclude<F, keyof Given>]: T[F] } & {
        -readonly [F in keyof Given]: NonNullable<Given[F]> extends Relation<infer Value, unknown> ? Value : never;
      }
    : never;

/** Collection as a relation takes it: the handle itself, also within a transaction. */
export interface RelatedCollection<T> {
  readonly name: string;
  get(key: never): Promise<T | undefined>;
}

/** Fields of a related record, each with the name of the parent's field that it must equal, as in `{ postId: 'id' }`. */
export type RelationFields<T, On> = On & KnownFields<T, keyof On>;

/** Options of `many`. `one` and `countOf` have those that make sense for them. */
export interface RelationOptions<T, Selected = never, Included = never>
  extends FindOptions<T, Record<string, unknown>, Selected, Included>, IncludeOptions<Included> {
  /** Further condition for the related records. It filters the parents only within `has`. */
  readonly where?: QueryCondition<T>;
  /** Fields that lead the keys of both collections, such as a tenant, and on which the relation does not join, on purpose. */
  readonly across?: readonly string[] | undefined;
  /** Maximum number of related records of each parent; by default all. */
  readonly limit?: number | undefined;
}

/** Options of `sumOf`, `minOf` and `maxOf`. */
export type TotalOptions<T> = Pick<RelationOptions<T>, 'where' | 'scan' | 'index' | 'unchecked' | 'across'>;

/** Options of `has`. */
export interface HasOptions {
  /** Side to read first, in place of the planner's choice: the queried records, or the related ones. */
  readonly lead?: 'parent' | 'related' | undefined;
}
