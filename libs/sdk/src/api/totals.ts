import type { QueryValue } from './conditions';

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
