import { Operator as Call, type OperatorName } from '@synod/records';
import type { CaseOptions, Operator, Sortable } from '../api/conditions';

/** Matches a value. Unlike the bare value, it can ignore letter case. */
export const equals: <const V extends Sortable | null>(value: V, options?: CaseOptions) => Operator<V> =
  operator('equals');

/** Matches any of some values. An empty array matches nothing. */
export const oneOf: <const V extends Sortable | null>(values: readonly V[], options?: CaseOptions) => Operator<V> =
  operator('oneOf');

/** Matches greater values of the same type. */
export const gt: <const V extends Sortable>(bound: V, options?: CaseOptions) => Operator<V> = operator('gt');

/** Matches greater or equal values of the same type. */
export const gte: <const V extends Sortable>(bound: V, options?: CaseOptions) => Operator<V> = operator('gte');

/** Matches lower values of the same type, and so never null. */
export const lt: <const V extends Sortable>(bound: V, options?: CaseOptions) => Operator<V> = operator('lt');

/** Matches lower or equal values of the same type, and so never null. */
export const lte: <const V extends Sortable>(bound: V, options?: CaseOptions) => Operator<V> = operator('lte');

/** Matches the values from `low` to `high`, including both. */
export const between: <const V extends Sortable>(low: V, high: V, options?: CaseOptions) => Operator<V> =
  operator('between');

/** Matches texts with a beginning. */
export const startsWith: (text: string, options?: CaseOptions) => Operator<string> = operator('startsWith');

/** Matches texts with a part. No character is a wildcard. */
export const contains: (text: string, options?: CaseOptions) => Operator<string> = operator('contains');

/** Matches exactly the records that its argument does not match, including those that lack the field. */
export const not: <const V>(part: V) => Operator<V> = operator('not');

/** Matches if at least one argument does. */
export const anyOf: <const V extends readonly unknown[]>(...parts: V) => Operator<V[number]> = operator('anyOf');

/** Matches if every argument does. */
export const allOf: <const V extends readonly unknown[]>(...parts: V) => Operator<V[number]> = operator('allOf');

function operator(name: OperatorName): (...operands: readonly unknown[]) => Operator<never> {
  return (...operands) => new Call(name, operands) as never;
}
