/** Value that a key or an index can sort. */
export type Sortable = string | number | bigint | boolean | Date | Uint8Array;

/** Name of a field that an index can sort. Dots lead into nested objects, as in `address.city`. */
export type FieldPath<T, Depth extends unknown[] = []> = Depth['length'] extends 4
  ? never
  : {
      [F in keyof T & string]: unknown extends T[F]
        ? F | `${F}.${string}`
        : NonNullable<T[F]> extends Sortable | readonly (Sortable | null)[]
          ? F
          : NonNullable<T[F]> extends readonly unknown[]
            ? never
            : `${F}.${FieldPath<NonNullable<T[F]>, [...Depth, F]>}`;
    }[keyof T & string];

/** Value by which a query finds a field: an element if the field is an array, and null if it is missing or empty. */
export type FieldValue<T, Path> = unknown extends T
  ? Sortable | null
  : T extends null | undefined
    ? null
    : Path extends ''
      ? T extends readonly (infer Element)[]
        ? Element | null
        : T
      : Path extends keyof T
        ? FieldValue<T[Path], ''>
        : Path extends `${infer Head extends keyof T & string}.${infer Rest}`
          ? FieldValue<T[Head], Rest>
          : null;

/** Result of an operator such as `gte(1)`. `V` is the type of its operands. JSON cannot express it, so no request can contain one. */
export interface Operator<V> {
  readonly 'synod.operator': () => readonly [name: string, operands: readonly V[]];
}

/** Value that a field must have, or an operator. */
export type FieldCondition<V> = V | Operator<FieldCondition<V>>;

/** Object whose fields must all match, or a combination of such objects by `anyOf`, `allOf` and `not`. */
export type RecordCondition<T> =
  { readonly [F in FieldPath<T>]?: FieldCondition<FieldValue<T, F>> } | Operator<RecordCondition<T>>;

/** Options of a comparison of texts. */
export interface CaseOptions {
  /** Whether upper and lower case count as equal. */
  readonly ignoreCase?: boolean | undefined;
}
