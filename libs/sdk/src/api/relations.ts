import type { KnownFields, QueryCondition, QueryPath } from './conditions';
import type { FindOptions } from './queries';

/**
 * Result of `one`, `many`, `countOf` or a total. JSON cannot express it, so no request can contain one. `Value` is the type of the included field.
 * `ParentField` names the fields that the parent must have. Both collections must belong to one connection, whose user may read them.
 */
export interface Relation<Value = unknown, ParentField = string> {
  readonly 'synod.relation': () => { readonly value?: Value; readonly parentFields: readonly ParentField[] };
}

/** Relations of a record of the type `T`, by the field that gets each result. */
export type Relations<T> = Readonly<Record<string, Relation<unknown, QueryPath<T>>>>;

/** Option `include` of `find`, `one` and `many`. */
export interface IncludeOptions<Included> {
  /**
   * Related records to add to each record, from the same snapshot. At most 16 relations on 4 levels. `count`, `liveCount` and `aggregate`
   * return no records, and so read no `include`. A page or `toArray` may include 100,000 records and 64 MiB; a record that several parents
   * include counts for each. In `for await`, the limit holds for each parent alone.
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
/**
 * Record with the results of its relations. They hide stored fields of the same names.
 *
 * A write refuses such a record with `invalid-argument`, and also each copy that shares a related record with it, such as `{ ...found }`. It
 * recognizes other copies by their key, among the last 10,000 results of the connection. To store a related value on purpose, give it another
 * name. To store a count or null under the relation's name, pass only that field to `update`.
 */
export type IncludingRecord<T, Included> = [Included] extends [never]
  ? T
  : Included extends infer Given
    ? { [F in keyof T as Exclude<F, keyof Given>]: T[F] } & {
        -readonly [F in keyof Given]: NonNullable<Given[F]> extends Relation<infer Value, unknown> ? Value : never;
      }
    : never;

/** Collection as a relation takes it: the handle itself, also within a transaction. */
export interface RelatedCollection<T> {
  /** Name of the collection. */
  readonly name: string;
  /**
   * Reads a record. It is listed here so that the compiler can infer the type of the records.
   * @example
   * ```ts
   * console.log((await users.get({ id: 1 }))?.name); // Ada
   * ```
   */
  get(key: never): Promise<T | undefined>;
}

/**
 * Fields of a related record, each with the name of the parent's field that it must equal, as in `{ postId: 'id' }`. Neither side's `select`
 * needs to name them.
 *
 * - A parent's field that is null, missing, an empty array or an object matches nothing.
 * - Two paths into one array of the related record must match in the same element. Two paths into one array of the parent are refused.
 * - `7` does not match `'7'`. A join of two types is refused if both collections have shapes.
 */
export type RelationFields<T, On> = On & KnownFields<T, keyof On>;

/** Options of {@link many}, which apply to each parent. {@link one} takes all but `limit`. */
export interface RelationOptions<T, Selected = never, Included = never>
  extends FindOptions<T, Record<string, unknown>, Selected, Included>, IncludeOptions<Included> {
  /** Further condition for the related records. It filters the parents only within `has`. */
  readonly where?: QueryCondition<T>;
  /**
   * Shared key fields, such as a tenant, across whose values the relation may reach. If the keys of both collections begin with the same field,
   * a relation must join on it, name it in `where`, join on a unique index, or list it here. Otherwise it fails with `invalid-argument`.
   *
   * A second shared field, such as `project`, has this rule only if the relation joins on a key field after it, such as a `number` that counts
   * within a project.
   */
  readonly across?: readonly string[] | undefined;
  /** Maximum number of related records of each parent; by default all. */
  readonly limit?: number | undefined;
}

/** Options of `sumOf`, `minOf` and `maxOf`. */
export type TotalOptions<T> = Pick<RelationOptions<T>, 'where' | 'scan' | 'index' | 'unchecked' | 'across'>;

/** Options of `has`. */
export interface HasOptions {
  /**
   * Side to read first, in place of the planner's choice. {@link HasPlan.lead} shows that choice.
   *
   * - `parent` reads batches of the queried records, and then their related records. It suits a page, if many parents match.
   * - `related` reads all matching related records, and then their parents. It suits counts, and conditions that few parents meet. Without `sort`,
   *   the parents come in the order of their keys, and a page reads all matches, unless an index has just the joining fields. The related
   *   records cannot lead under `not` or `anyOf`, and within a `where` only through this option.
   *
   * By default, the related records lead if the relation has a `where`, and the joining fields narrow an index of the parents further than the
   * rest of the condition narrows any. The parents always lead if an index provides their sort. If the chosen side meets a limit, and an index
   * serves the other, the call begins again with the other. A transaction cannot do that, nor a loop after its first records, nor a later page
   * without `sort`.
   */
  readonly lead?: 'parent' | 'related' | undefined;
}
