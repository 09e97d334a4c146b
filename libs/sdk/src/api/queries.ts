import type { FieldName, QueryPath, Sortable } from './conditions';
import type { FieldOrder, RelevanceOrder } from './orders';

/** Options of {@link Collection.find}. */
export interface FindOptions<T, I = Record<string, unknown>, Selected = never, Included = never> {
  /**
   * Fields by which the records sort. The key breaks ties. Without `sort`, the records come in the order of the index that is read. It may
   * also be `relevance`, and name the count or total of an included relation, or a field of an included `one`.
   */
  readonly sort?: SortOption<QueryPath<T> | NoInfer<IncludedPath<Included>>, QueryPath<T, string>> | undefined;
  /**
   * Top-level fields to return; by default all. The function of `updateMany` still gets whole records.
   *
   * The compiler refuses such a result in a `put`, and so does the call if a stored field would be lost. The call recognizes the result itself,
   * and each copy that shares an object or a date with it. It recognizes other copies, with the same key and just the selected fields, only among
   * the last 10,000 results of the connection. To remove fields on purpose, use the function of `update`.
   */
  readonly select?: readonly (Selected extends FieldName<T> ? Selected : FieldName<T>)[];
  /**
   * Whether the query may examine over 10,000 records that do not match, sort that many in memory, or form that many groups. It also holds for
   * the query's relations. Without it, such a call fails with `failed-precondition`; a bulk change does so before its first write. The count begins
   * anew for each page, but not during a loop. Records that a word index finds never count, nor does the sort of a page with a search.
   */
  readonly scan?: boolean | undefined;
  /**
   * Fields that the query may name although the schema lacks them or gives them another type, as in a migration. For calls without this option,
   * open the collection with {@link OpenOptions.raw}.
   */
  readonly unchecked?: readonly string[] | undefined;
  /** Index to read in place of the planner's choice. Without `sort`, the records come in its order. */
  readonly index?: (keyof I & string) | 'key' | undefined;
}

/**
 * Order of a query by the fields `Path`, or by the relevance of the fields `Text`. The key breaks ties, in the direction of the last field.
 *
 * - Types sort as null, boolean, number, bigint, date, text, bytes, and then objects.
 * - Text sorts by code point, and only by about its first 1,000 bytes.
 * - An array sorts by its lowest element, in both directions. If the condition confines the field to some values or to a range, the lowest
 *   element among those counts.
 * - If an index provides only the first fields of a sort, the records that are equal in these are sorted in memory.
 */
export type SortOption<Path extends string, Text> = {
  readonly [F in Path | '$relevance']?:
    'asc' | 'desc' | FieldOrder | ('$relevance' extends F ? RelevanceOrder<Text>['$relevance'] : never);
};

/** Path by which a sort names the result of one of the relations `Included`. */
export type IncludedPath<Included> = [Included] extends [never]
  ? never
  : {
      [Name in keyof Included & string]: NonNullable<Included[Name]> extends {
        readonly 'synod.relation': () => { readonly value?: infer Value };
      }
        ? unknown extends Value
          ? Name | `${Name}.${string}`
          : Value extends Sortable
            ? Name
            : `${Name}.${QueryPath<Value>}`
        : never;
    }[keyof Included & string];

/**
 * Record as a query with `select` returns it. Each member of a union keeps its own fields. The tag exists only for the compiler, which
 * then refuses the record and its copies in a `put`.
 */
export type SelectedRecord<T, Selected> = [Selected] extends [never]
  ? T
  : T extends unknown
    ? Pick<T, Selected & keyof T> &
        ([keyof T] extends [Selected] ? unknown : { readonly [Symbol.toStringTag]?: 'some fields of a record' })
    : never;

/**
 * Result of `explain`. Counts, totals and bulk changes are planned without the sort.
 *
 * Among the key and the ready indexes, the planner chooses by the first of these rules that makes a difference:
 *
 * 1. It is unique, and the condition has values for all its fields.
 * 2. It is a word index that serves a search in the condition.
 * 3. More of its leading fields have values, also from `oneOf`. A value in its `where` counts too, unless it is null.
 * 4. Its next field has bounds or `startsWith`.
 * 5. It provides more of the order.
 * 6. It is partial, or its next field has `not`.
 * 7. It needs no filter.
 * 8. Its stored fields answer the whole call, or else the filter within its ranges.
 * 9. It has fewer ranges; it is older.
 *
 * An index that ignores case serves comparisons with `ignoreCase`, exact values and `startsWith`, and only a sort that ignores case.
 */
export interface QueryPlan {
  /** Indexes that the query reads: one, or one for each branch of an `anyOf`. */
  readonly reads: readonly {
    /** Name of the index, or `key`. */
    readonly index: string;
    /** Values that are read of each leading field, such as `status = "new" or = "open"`. Empty if the whole index is read. */
    readonly ranges: readonly string[];
    /** Number of combinations of these values. */
    readonly rangeCount: number;
    /** Condition that is tested on each record afterwards, as JSON. */
    readonly filter: string | undefined;
    /** Present if the index has `stores` that spare records: all of them for `query`, and those that do not match for `filter`. */
    readonly covers?: 'query' | 'filter';
  }[];
  /** Fields of the order that no index provides. */
  readonly sortedInMemory: readonly string[];
  /**
   * Index with which the query would filter, sort or read less, if there is one. It is tried on the first and the last 100 records, and leaves
   * out the fields that no index can hold. If only another record does not fit, the build of the index names that record.
   *
   * If a `select` takes a small part of records of 1 KiB or more, the advice names an index with `stores`, except for a look-up by unique
   * values. To get that advice for a report, select the fields that it uses.
   */
  readonly advice: string | undefined;
  /** Plans of the relations, by their names. Absent without `include`. */
  readonly include?: Readonly<Record<string, RelationPlan>>;
  /** Plans of the relations in `has`, in the order of their writing. Absent without any. */
  readonly has?: readonly HasPlan[];
}

/** Plan by which a relation finds the records of one parent. A text such as `<posts.id>` stands for the parent's value. */
export interface RelationPlan extends QueryPlan {
  /** Function that has made the relation. */
  readonly kind: 'one' | 'many' | 'countOf' | 'sumOf' | 'minOf' | 'maxOf';
  /** Name of the related collection. */
  readonly collection: string;
}

/** Plan of a `has`. The plan of the side that follows has a text such as `<posts.id>` for a value of the side that leads. */
export interface HasPlan extends QueryPlan {
  /** Name of the related collection. */
  readonly collection: string;
  /** Side that is read first. */
  readonly lead: 'parent' | 'related';
}
