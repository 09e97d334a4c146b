import type { FieldName, QueryPath, Sortable } from './conditions';
import type { FieldOrder, RelevanceOrder } from './orders';

/** Second argument of `find(condition)`. */
export interface FindOptions<T, I = Record<string, unknown>, Selected = never, Included = never> {
  /**
   * Fields by which the records sort. The key breaks ties. Without `sort`, the records come in the order of the index that is read. It may
   * also be `relevance`, and name the count or total of an included relation, or a field of an included `one`.
   */
  readonly sort?: SortOption<QueryPath<T> | NoInfer<IncludedPath<Included>>, QueryPath<T, string>> | undefined;
  /** Fields to return; by default all. */
  readonly select?: readonly (Selected extends FieldName<T> ? Selected : FieldName<T>)[];
  /** Whether the query may examine over 10,000 records that do not match, or sort that many in memory. */
  readonly scan?: boolean | undefined;
  /** Fields that the query may name although the schema lacks them or gives them another type, as in a migration. */
  readonly unchecked?: readonly string[] | undefined;
  /** Index to read in place of the planner's choice. */
  readonly index?: (keyof I & string) | 'key' | undefined;
}

/** Order of a query by the fields `Path`, or by the relevance of the fields `Text`. */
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

/** Result of `explain`. */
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
  /** Index with which the query would filter, sort or read less, if there is one. */
  readonly advice: string | undefined;
  /** Plans of the relations, by their names. Absent without `include`. */
  readonly include?: Readonly<Record<string, RelationPlan>>;
  /** Plans of the relations in `has`, in the order of their writing. Absent without any. */
  readonly has?: readonly HasPlan[];
}

/** Plan by which a relation finds the records of one parent. A text such as `<posts.id>` stands for the parent's value. */
export interface RelationPlan extends QueryPlan {
  readonly kind: 'one' | 'many' | 'countOf' | 'sumOf' | 'minOf' | 'maxOf';
  readonly collection: string;
}

/** Plan of a `has`. The plan of the side that follows has a text such as `<posts.id>` for a value of the side that leads. */
export interface HasPlan extends QueryPlan {
  readonly collection: string;
  /** Side that is read first. */
  readonly lead: 'parent' | 'related';
}
