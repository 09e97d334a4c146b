import type { FieldElement, QueryValue, Sortable } from './conditions';

/** Result of `hourOf`, `dayOf`, `weekOf`, `monthOf` or `yearOf`. JSON cannot express it, so no request can contain one. */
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
  /** Array whose elements count in place of their record. A path into the array then means the value of one element. */
  readonly each?: Each | undefined;
  /** Fields or periods whose values form the groups. A record with an array counts once for each different element. */
  readonly by?: readonly By[] | undefined;
  /** Fields to add up. Numbers are added as exact decimals, and the sum is rounded once. */
  readonly sum?: readonly Sum[] | undefined;
  readonly avg?: readonly Avg[] | undefined;
  readonly min?: readonly Min[] | undefined;
  readonly max?: readonly Max[] | undefined;
  /** Fields whose different values are counted, exactly. Null is left out. */
  readonly distinct?: readonly Distinct[] | undefined;
  /** Order of the groups, such as `{ 'sum.hours': 'desc' }`. The groups' values break ties. */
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
  readonly group: [Dated] extends [never]
    ? { [F in By]: QueryValue<T, F> }
    : { [F in By | Dated]: F extends Dated ? string | Extract<QueryValue<T, F>, null> : QueryValue<T, F> };
  readonly count: number;
} & ([Sum] extends [never]
  ? unknown
  : { readonly sum: { [F in Sum]: bigint extends QueryValue<T, F> ? bigint | number : number } }) &
  ([Avg] extends [never] ? unknown : { readonly avg: { [F in Avg]: number | null } }) &
  ([Min] extends [never] ? unknown : { readonly min: { [F in Min]: QueryValue<T, F> | null } }) &
  ([Max] extends [never] ? unknown : { readonly max: { [F in Max]: QueryValue<T, F> | null } }) &
  ([Distinct] extends [never] ? unknown : { readonly distinct: { [F in Distinct]: number } });
