import type { FieldElement, QueryValue, Sortable } from './conditions';

/**
 * Result of `hourOf`, `dayOf`, `weekOf`, `monthOf` or `yearOf`. JSON cannot express it, so no request can contain one.
 *
 * The field must hold Dates. Records without a value form the group null, and a text or a number fails the call. Unknown zones, and
 * abbreviations such as `CST`, are refused. Periods follow the zone's clocks, also before 1970.
 *
 * The rules of a zone come from the Node.js of the calling process. If a storage node has other rules for the dates in question, the caller
 * warns and reads the records itself. That is slower, so update Node.js on both sides when a country changes its clocks.
 */
export interface Period<Field> {
  readonly 'synod.period': () => {
    readonly unit: 'hour' | 'day' | 'week' | 'month' | 'year';
    readonly field: Field;
    readonly zone: string;
  };
}

/** Name of a field that can hold an array, such as `lines` or `parcels.items`. */
export type EachPath<T, Depth extends unknown[] = []> = Depth['length'] extends 4
  ? never
  : T extends Sortable | readonly unknown[] | null | undefined
    ? never
    : {
        [F in keyof T & string]: unknown extends FieldElement<T[F]>
          ? F | `${F}.${string}`
          : | ([Extract<T[F], readonly unknown[]>] extends [never] ? never : F)
            | `${F}.${EachPath<FieldElement<T[F]>, [...Depth, F]>}`;
      }[keyof T & string];

/** Names of the fields in the periods among `By`. */
export type PeriodField<By> = By extends Period<infer Field extends string> ? Field : never;

/** Options of `aggregate`. */
export interface AggregateOptions<By, Sum, Min, Max, Avg = never, Each = never, Distinct = never> {
  /**
   * Array whose elements count in place of their record. A path into the array then means the value of one element, and the other fields repeat
   * with each. `parcels.items` goes through both arrays. A record whose array is empty, null or missing does not count, and a single value
   * counts as one element.
   */
  readonly each?: Each | undefined;
  /** Fields or periods whose values form the groups; by default there is one group. A record with an array counts once for each different element. */
  readonly by?: readonly By[] | undefined;
  /**
   * Fields to add up. Numbers are added as exact decimals, and the sum is rounded once. A sum of bigints is a bigint. Any other value, or a mix
   * of numbers and bigints in one group, fails the call.
   */
  readonly sum?: readonly Sum[] | undefined;
  /** Fields to average. They take the same values as `sum`, but the result is always a number. */
  readonly avg?: readonly Avg[] | undefined;
  /** Fields whose lowest value is returned. */
  readonly min?: readonly Min[] | undefined;
  /** Fields whose highest value is returned. */
  readonly max?: readonly Max[] | undefined;
  /**
   * Fields whose different values are counted, exactly. Null is left out, each element of an array is a value, and an object fails the call. Values
   * are equal if `by` would put them into one group, so `1`, `1n` and `'1'` differ, and so do `'a'` and `'A'`.
   *
   * The caller holds the values of all groups, each with about 40 bytes beyond its size. The limit of 128 MiB has room for 2.7 million numbers
   * or 1.7 million UUIDs. Beyond it the call fails, also with `scan`.
   */
  readonly distinct?: readonly Distinct[] | undefined;
  /**
   * Order of the groups, such as `{ 'sum.hours': 'desc' }`. Null is the lowest value, and the groups' values break ties. The `sort` of `find`
   * has no effect on groups.
   */
  readonly sort?:
    | {
        readonly [
          Column in
            | 'count'
            | `group.${Extract<By, string> | PeriodField<By>}`
            | `sum.${Sum & string}`
            | `avg.${Avg & string}`
            | `min.${Min & string}`
            | `max.${Max & string}`
            | `distinct.${Distinct & string}`
        ]?: 'asc' | 'desc';
      }
    | undefined;
  /** Number of groups to return; by default all. */
  readonly limit?: number | undefined;
}

/** Totals of one group. Missing values and null are left out; without any value, a sum or a distinct count is 0, and the others are null. */
export type GroupTotals<
  T,
  By extends string,
  Sum extends string,
  Min extends string,
  Max extends string,
  Avg extends string = never,
  Dated extends string = never,
  Distinct extends string = never,
> = {
  /** Value of each field in `by`, and the text of each period. */
  readonly group: [Dated] extends [never]
    ? { [F in By]: QueryValue<T, F> }
    : { [F in By | Dated]: F extends Dated ? string | Extract<QueryValue<T, F>, null> : QueryValue<T, F> };
  /** Number of records in the group; with `each`, that of their elements. */
  readonly count: number;
} & ([Sum] extends [never]
  ? unknown
  : {
      /** Sum of each field in `sum`. */
      readonly sum: { [F in Sum]: bigint extends QueryValue<T, F> ? bigint | number : number };
    }) &
  ([Avg] extends [never]
    ? unknown
    : {
        /** Average of each field in `avg`. */
        readonly avg: { [F in Avg]: number | null };
      }) &
  ([Min] extends [never]
    ? unknown
    : {
        /** Lowest value of each field in `min`. */
        readonly min: { [F in Min]: QueryValue<T, F> | null };
      }) &
  ([Max] extends [never]
    ? unknown
    : {
        /** Highest value of each field in `max`. */
        readonly max: { [F in Max]: QueryValue<T, F> | null };
      }) &
  ([Distinct] extends [never]
    ? unknown
    : {
        /** Number of different values of each field in `distinct`. */
        readonly distinct: { [F in Distinct]: number };
      });
