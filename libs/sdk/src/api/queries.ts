import type { FieldName, QueryPath, QueryValue } from './conditions';

/** Second argument of `find(condition)`. */
export interface FindOptions<T, I = Record<string, unknown>, Selected = never> {
  /** Fields by which the records sort. The key breaks ties. Without `sort`, the records come in the order of the index that is read. */
  readonly sort?: { readonly [F in QueryPath<T>]?: 'asc' | 'desc' } | undefined;
  /** Fields to return; by default all. */
  readonly select?: readonly (Selected extends FieldName<T> ? Selected : FieldName<T>)[] | undefined;
  /** Whether the query may examine over 10,000 records that do not match, or sort that many in memory. */
  readonly scan?: boolean | undefined;
  /** Index to read in place of the planner's choice. */
  readonly index?: (keyof I & string) | 'key' | undefined;
}

/** Record as a query with `select` returns it. Each member of a union keeps its own fields. */
export type SelectedRecord<T, Selected> = [Selected] extends [never]
  ? T
  : T extends unknown
    ? Pick<T, Selected & keyof T>
    : never;

/** Fields of `aggregate`. */
export interface AggregateOptions<By, Sum, Min, Max> {
  /** Fields whose values form the groups. A record with an array counts once for each different element. */
  readonly by?: readonly By[] | undefined;
  readonly sum?: readonly Sum[] | undefined;
  readonly min?: readonly Min[] | undefined;
  readonly max?: readonly Max[] | undefined;
}

/** Totals of one group. Missing values and null are left out; without any value, a sum is 0, and a minimum or maximum is null. */
export type GroupTotals<T, By extends string, Sum extends string, Min extends string, Max extends string> = {
  readonly group: { [F in By]: QueryValue<T, F> };
  readonly count: number;
} & ([Sum] extends [never]
  ? unknown
  : { readonly sum: { [F in Sum]: bigint extends QueryValue<T, F> ? bigint | number : number } }) &
  ([Min] extends [never] ? unknown : { readonly min: { [F in Min]: QueryValue<T, F> | null } }) &
  ([Max] extends [never] ? unknown : { readonly max: { [F in Max]: QueryValue<T, F> | null } });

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
  }[];
  /** Fields of the order that no index provides. */
  readonly sortedInMemory: readonly string[];
  /** Index with which the query would filter or sort less, if there is one. */
  readonly advice: string | undefined;
}
