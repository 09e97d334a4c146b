import type { CaseOptions } from './conditions';

/** Options of `asc` and `desc`. */
export interface OrderOptions extends CaseOptions {
  /** Place of null and missing values. By default they are the lowest: first in `asc`, and last in `desc`. */
  readonly nulls?: 'first' | 'last' | undefined;
}

/** Result of `asc` or `desc`. `Field` is the name of a field in an index, and undefined in a sort. */
export interface FieldOrder<Field = undefined> {
  readonly 'synod.order': () => readonly [
    name: 'asc' | 'desc',
    operands: readonly unknown[],
    type?: { readonly field: Field },
  ];
}

/** Type of `asc` and `desc`. */
export interface OrderBuilder {
  /** Returns the order of a field in the declaration of an index. */
  <const Field extends string>(field: Field, options?: OrderOptions): FieldOrder<Field>;
  /** Returns an order for the option `sort`. */
  (options?: OrderOptions): FieldOrder;
}

/** Result of `relevance`. It is a whole sort, and spreads into one with further fields. `Field` names the fields that have weights. */
export type RelevanceOrder<Field = string> = Readonly<
  Record<
    '$relevance',
    { readonly 'synod.order': () => readonly [name: 'relevance', operands: readonly unknown[], field?: Field] }
  >
>;
