/** Value that a key or an index can sort. */
export type Sortable = string | number | bigint | boolean | Date | Uint8Array;

/** Name of a field at the top of a record. In a union of records, one member must have the field. */
export type FieldName<T> = T extends unknown ? keyof T & string : never;

/** Name of a field that an index can sort. Dots lead into nested objects and arrays of objects, as in `address.city`. */
export type FieldPath<T, Depth extends unknown[] = []> = Depth['length'] extends 4
  ? never
  : T extends Sortable
    ? never
    : {
        [F in keyof T & string]: unknown extends T[F]
          ? F | `${F}.${string}`
          : NonNullable<T[F]> extends Sortable | readonly (Sortable | null)[]
            ? F
            : NonNullable<T[F]> extends readonly (infer Element)[]
              ? `${F}.${FieldPath<Exclude<NonNullable<Element>, readonly unknown[]>, [...Depth, F]>}`
              : `${F}.${FieldPath<NonNullable<T[F]>, [...Depth, F]>}`;
      }[keyof T & string];

/**
 * Name of a field that can hold a `V`, also as an element. It may lead through arrays, as in `lines.price`.
 *
 * A path that can be read in two ways in a record fails with `invalid-argument`, or in an increment with `failed-precondition`:
 *
 * - `lines.0`, `lines[0]` or `lines.$`, if the array has an element at that position;
 * - `lines.length`, if no element has such a field; `{ lines: null }` finds empty arrays;
 * - `rows.n`, if `rows` is an array of arrays;
 * - `a.b`, if the record has both `'a.b': 1` and `a: { b: 2 }`;
 * - `hits.example.com`, if the record has `hits: { 'example.com': 1 }`.
 *
 * Whether a path is ambiguous depends on the record: `byYear.2024` works if `byYear` is an object, and `address.city` works for a top-level
 * field of that name. So the error comes when a call meets such a record:
 *
 * - A query fails only if it examines the record, and the rest of the condition does not decide whether it matches.
 * - A bulk change fails before its first write.
 * - An index on the path refuses a new record that it would hide from a query, and so does the build of that index. A record that is already
 *   stored can still be changed and deleted.
 */
export type QueryPath<T, V = Sortable, Depth extends unknown[] = []> = Depth['length'] extends 4
  ? never
  : T extends Sortable | readonly unknown[] | null | undefined
    ? never
    : {
        [F in keyof T & string]: unknown extends FieldElement<T[F]>
          ? F | `${F}.${string}`
          : | ([Extract<FieldElement<T[F]>, string extends F ? NonNullable<V> : V>] extends [never] ? never : F)
            | `${F}.${QueryPath<FieldElement<T[F]>, V, [...Depth, F]>}`;
      }[keyof T & string];

/** Element of an array, or a single value itself. A missing value and an empty array count as null. */
export type FieldElement<V> = V extends readonly (infer Element)[] ? Element | null : V extends undefined ? null : V;

/** Value by which a query finds a field: an element if the field is an array, and null if it is missing or empty. */
export type FieldValue<T, Path> = unknown extends T
  ? Sortable | null
  : T extends null | undefined
    ? null
    : Path extends ''
      ? FieldElement<T>
      : Path extends keyof T
        ? | FieldValue<T[Path], ''>
          | (string extends keyof T
              ? Path extends `${string}.${infer Rest}`
                ? FieldValue<T[Path], Rest>
                : null
              : never)
        : Path extends `${infer Head extends keyof T & string}.${infer Rest}`
          ? FieldValue<FieldElement<T[Head]>, Rest>
          : null;

/** Value of a field that a query can compare or total. A field of an unknown type may have any. */
export type QueryValue<T, Path> = string extends Path
  ? Sortable | null
  : unknown extends FieldValue<T, Path>
    ? Sortable | null
    : Extract<FieldValue<T, Path>, Sortable | null>;

/**
 * Result of `equals`, `oneOf`, `not`, `anyOf` or `allOf`. JSON cannot express it, so no request can contain one.
 * `V` is the type of the operands. `Field` repeats the names of their fields, so that the compiler finds a misspelt one.
 */
export interface Operator<V, Field = never> {
  readonly 'synod.operator': () => readonly [
    name: 'equals' | 'oneOf' | 'not' | 'anyOf' | 'allOf',
    operands: readonly V[],
    field?: Field,
  ];
}

/** Result of an operator such as `gte(1)`, whose operand need not be a value that the field can have. */
export interface Comparison<V> {
  readonly 'synod.operator': () => readonly [
    name: 'gt' | 'gte' | 'lt' | 'lte' | 'between' | 'startsWith' | 'endsWith' | 'contains',
    operands: readonly V[],
  ];
}

/** Result of `some`. `V` is its condition, and `Field` repeats the names in it. */
export interface ElementMatch<V, Field = never> {
  readonly 'synod.operator': () => readonly [name: 'some', operands: readonly V[], field?: Field];
}

/** Result of `has`. `Field` names the fields by which the record joins. */
export interface RelationMatch<Field> {
  readonly 'synod.operator': () => readonly [name: 'has', operands: readonly unknown[], field?: Field];
}

/** Objects in a field, which `some` can test. A field of an unknown type may have any. */
export type ObjectElement<T, Path> =
  Sortable extends QueryValue<T, Path> ? Record<string, unknown> : Exclude<FieldValue<T, Path>, Sortable | null>;

/** Names of the fields in an operand of `not`, `anyOf` or `allOf`. */
export type OperandField<V> = V extends Sortable | null | { readonly 'synod.operator': unknown }
  ? never
  : keyof V & string;

/** Type of the bounds for values of the type `V`, such as `string` for `'new' | 'open'`. */
export type BoundType<V, Type = Sortable> = Type extends unknown ? (V extends Type ? Type : never) : never;

/** Value that a field must have, or an operator. */
export type FieldCondition<V, Element = never> =
  | V
  | Comparison<BoundType<V>>
  | Operator<FieldCondition<V, Element>>
  | ([Element] extends [never] ? never : ElementMatch<RecordCondition<Element>, QueryPath<Element, Sortable | null>>);

/** Fields that must all match. A field with objects takes `some` or null. */
export type FieldConditions<T> = {
  readonly [F in QueryPath<T, Sortable | null>]?: FieldCondition<QueryValue<T, F>, ObjectElement<T, F>>;
};

/**
 * Object whose fields must all match, or a combination of such objects by `anyOf`, `allOf` and `not`. A field that is `undefined` is refused,
 * so write an optional filter as `...(owner !== undefined && { owner })`. The compiler notices a value that may be `undefined` only with
 * `exactOptionalPropertyTypes`.
 *
 * The collection's shape checks every condition, also in `if`, in the `where` of an index, and in a key that finds no record. The fields of
 * sorts, `select`, totals, relations and indexes must exist too. Null fits every field, so `{ added: null }` finds the records that are older
 * than a required field.
 *
 * A text that was cut within an emoji has half of a surrogate pair. Equality, order, groups and relations read each such half as U+FFFD, as
 * UTF-8 does. A key or an index refuses the text, and so do `contains`, `startsWith` and `endsWith` as their argument.
 */
export type RecordCondition<T> = FieldConditions<T> | Operator<RecordCondition<T>, QueryPath<T, Sortable | null>>;

/** Condition of `find` or of a relation, which may also ask for related records with `has`. */
export type QueryCondition<T> =
  FieldConditions<T> | RelationMatch<QueryPath<T>> | Operator<QueryCondition<T>, QueryPath<T, Sortable | null>>;

/**
 * `QueryCondition<T>` as a parameter, which also refuses a misspelt field in a spread. The compiler infers `Given` and `Call` from the
 * argument. An argument with a `Call` is an operator or a declared `RecordCondition`, and needs no further check.
 */
export type CheckedCondition<T, Given extends PropertyKey, Call> = Call extends () => unknown
  ? QueryCondition<T>
  : [UnknownField<T, Given>] extends [never]
    ? QueryCondition<T>
    : FieldConditions<T> & KnownFields<T, Given> & { readonly 'synod.operator'?: Call };

/** Object with the fields `Given`, in which a field that `T` lacks accepts no value. */
export type KnownFields<T, Given extends PropertyKey> = {
  readonly [F in Given]?: F extends UnknownField<T, F> ? NoSuchField<F> : unknown;
};

/** Names that are no fields of `T`. A computed name cannot be checked. */
export type UnknownField<T, Name> = Name extends QueryPath<T, Sortable | null> | 'synod.operator' | number
  ? never
  : string extends Name
    ? never
    : Name;

/** Type that no value has. Its name tells the mistake in the compiler's error. */
export interface NoSuchField<Name> {
  readonly 'synod.noSuchField': Name;
}

/** Options of a comparison of texts. */
export interface CaseOptions {
  /** Whether upper and lower case count as equal. */
  readonly ignoreCase?: boolean | undefined;
}

/** Options of `hasWords`. */
export interface WordOptions {
  /** Whether the last word may be unfinished, as while a person types. */
  readonly prefix?: boolean | undefined;
  /**
   * Whether a text in a script without spaces may consist of several words; true by default. The text then matches if it can be cut into pieces
   * whose pairs of neighbouring characters occur in the record. A piece may be a single Chinese character or Korean syllable, but not two in
   * a row: `红裙子` finds `红色裙子`, and `上海` does not find `海上`.
   *
   * With false, the text needs all its pairs, as it always does in the `where` of an index and in a check.
   */
  readonly gaps?: boolean | undefined;
}
