import type { BuildProgress } from './bulk-work';
import type { FieldName } from './conditions';
import type { CallOptions } from './options';
import type { FieldOrder } from './orders';
import type { RuleDeclarations, RuleInfo } from './rules';

/**
 * Record of a collection without a schema. In every collection, values are JSON, `Date`, `bigint`, `Uint8Array` and `Buffer`, and a field that is
 * `undefined` counts as missing.
 *
 * Any other value, such as `NaN`, a `Map` or an instance of a class, fails the write with `invalid-argument` and the name of the field. So does an
 * array, a `Date` or a `Buffer` with fields of its own. Without such fields, a subclass of these counts as its base class.
 */
export type AnyRecord = Record<string, unknown>;

/**
 * Validator that implements Standard Schema, as those of zod, Valibot and ArkType do.
 *
 * The SDK asks the schema's library for a JSON Schema, which the cluster stores as the collection's shape. To answer, the library calls each function
 * that gives a default. The shape may allow more than the schema, and never less:
 * - zod 4, ArkType, and Valibot within `toStandardJsonSchema` give the names, types, listed values, bounds and patterns. ArkType restricts the names
 *   only with `'+': 'reject'` or `'delete'`. In a loose object, only the declared fields are checked.
 * - Only the type remains of a refinement, `multipleOf`, a format without a pattern, a check before `trim` or a similar step, and a pattern with
 *   flags, lookarounds or backreferences. The output of a transform and a custom type are not checked.
 * - `zod/mini`, zod 3, plain Valibot and a transform of the whole record give no shape.
 *
 * A shape beyond 16 KiB, 512 schemas or 32 levels loses its patterns, and then its deepest fields. If that is not enough, there is no shape. The work
 * of checking one record is limited too: the shape refuses a record with several thousand texts under a long pattern, such as that of a UUID.
 */
export interface RecordSchema<Input = unknown, Output = Input> {
  /** Properties that Standard Schema defines. */
  readonly '~standard': {
    /** Checks a value, and returns its output or its issues. */
    readonly validate: (value: unknown) => SchemaResult | Promise<SchemaResult>;
    /** Types for the compiler. */
    readonly types?:
      | {
          /** Record that a write takes. */
          readonly input: Input;
          /** Record as it is stored. */
          readonly output: Output;
        }
      | undefined;
  };
}

/** Answer of a `RecordSchema`: the value to store, or the reasons to refuse it. */
export interface SchemaResult {
  /** Output of the schema, if it accepts the value. */
  readonly value?: unknown;
  /** Reasons to refuse the value; undefined if the schema accepts it. */
  readonly issues?:
    | readonly {
        /** Description of the issue. */
        readonly message: string;
        /** Path of the field that has the issue. */
        readonly path?:
          | readonly (
              | PropertyKey
              | {
                  /** Name of a field, or position in an array. */
                  readonly key: PropertyKey;
                }
            )[]
          | undefined;
      }[]
    | undefined;
}

/** `where` of an index whose type names no record. It fits every collection, and is checked when the program runs. */
export type UncheckedCondition = any; // oxlint-disable-line typescript/no-explicit-any -- no other type is a condition of every record

/**
 * Index of a collection: the list of its fields, or an object with options. It sorts the records by these fields, and then by key in the direction of
 * the last field. It refuses a record with an object in one of its fields, and may cover only one array of a record.
 *
 * The path `'members.user'` gives an entry for each element of `members`. If an index names several fields of that array, a record gets an entry for
 * every combination of their values, up to 1,000. A unique index refuses a record in which two of these fields each have several values. To make such
 * a pair unique, store it as one field.
 *
 * The fields and the `where` of all indexes share the limit in "Work on one record" in docs/develop/queries.md. A field of `words` counts as eight
 * comparisons. A record beyond that limit cannot be written, and fails the build of an index. It can still be deleted or made smaller.
 */
export type IndexDeclaration<Field = string, Filter = UncheckedCondition> =
  | readonly (Field | FieldOrder<Field>)[]
  | {
      /** Fields or paths, in the order in which they sort. {@link asc} and {@link desc} give a field a direction and options. */
      readonly fields: readonly (Field | FieldOrder<Field>)[];
      /** Whether a duplicate fails with `already-exists`; `error.details.index` then names the index. An entry with a null field is never a duplicate. */
      readonly unique?: boolean;
      /**
       * Condition that a record must match to be in the index, or its JSON from `describe`. It may name any field. `unique` then holds among those
       * records, so a write that makes a record match can fail with `already-exists`.
       *
       * Use fixed values, because the cluster stores the condition: at the next start, `gte(new Date())` would differ from the stored one.
       */
      readonly where?: Filter | string | undefined;
      /**
       * Fields in which upper and lower case count as equal; true for all fields. It does not apply to `where`, and records keep their spelling. The
       * index serves comparisons with `ignoreCase`, and exact values too.
       *
       * Letters are compared in lower case, without a locale, and texts are not normalized. This covers the common letters of Latin, Greek, Cyrillic,
       * Armenian, Georgian, Cherokee, Glagolitic and Coptic. `É` equals `é`, but not `e`. `ß` differs from `ss`, and the Turkish `İ` and `ı` differ
       * from `i`.
       */
      readonly ignoreCase?: boolean | readonly Field[] | undefined;
      /** Fields that sort from the highest value down. `describe`, exports and gRPC use this form in place of `desc`. */
      readonly descending?: readonly Field[] | undefined;
      /** Fields in which null is the highest value. `describe`, exports and gRPC use this form in place of the option `nulls`. */
      readonly nullsHigh?: readonly Field[] | undefined;
      /**
       * Further fields that each entry carries, 1 to 16. A filter, a `select` or a report that needs no others reads no record, and gets the same
       * result. A query for other fields tests its filter on the entries, and reads only the records that pass.
       * - A field includes all that is nested in it, and a path such as `'lines.cents'` only that part. `select` needs the whole field.
       * - A record's carried fields may have 8 KiB as JSON, with the key and the indexed fields. An indexed array repeats them for each element, up
       *   to 256 KiB in all. A larger record is refused with `invalid-argument`, and fails the build of the index.
       * - The record is still read if it has an expiry, and by `entries()` and gRPC's `QueryRecords`, which return versions. A query in a transaction
       *   reads it too, unless it is a count or a total.
       */
      readonly stores?: readonly Field[] | undefined;
    }
  | {
      /** Fields whose words the index holds, for `hasWords`. */
      readonly words: readonly Field[];
      /** Fields before the words, such as a tenant. A search must have values for them. */
      readonly fields?: readonly Field[] | undefined;
      /** Never true: a word index cannot be unique. */
      readonly unique?: false;
      /** Never set: a word index carries no further fields. */
      readonly stores?: undefined;
      /** Condition that a record must match to be in the index, or its JSON from `describe`. */
      readonly where?: Filter | string | undefined;
      /** Those of `fields` in which upper and lower case count as equal; true for all. */
      readonly ignoreCase?: boolean | readonly Field[] | undefined;
    };

/** Indexes of a collection, by name. */
export type IndexDeclarations<Field = string, Filter = UncheckedCondition> = Readonly<
  Record<string, IndexDeclaration<Field, Filter>>
>;

/** Result of `derive`: some fields of a record. A field that is undefined is removed. */
export type DerivedFields<Input> = { readonly [F in keyof Input]?: Input[F] | undefined } & {
  /** Marker by which the compiler refuses a promise. */
  readonly then?: never;
};

/** Record of a collection with `derive`. Without a schema, the derived fields are the only ones with a type. */
export type DerivedRecord<T, Derived> = [Derived] extends [never] ? T : AnyRecord extends T ? T & Widened<Derived> : T;

/** Any object. As a bound, it makes the compiler infer `'open'` instead of `string`, so that a derived value fits a field of literals. */
export type LiteralHint =
  object | { readonly [field: string]: '' | 0 | true | LiteralHint } | readonly ('' | 0 | true | LiteralHint)[];

/** Type without literals, such as `string` for `'open'`. */
export type Widened<V> = V extends Date | Uint8Array
  ? V
  : V extends object
    ? { [F in keyof V]: Widened<V[F]> }
    : V extends string
      ? string
      : V extends number
        ? number
        : V extends boolean
          ? boolean
          : V;

/** Record that a write takes if `derive` returns `Derived`. The derived fields are optional. */
export type DerivedInput<Input, Derived> = Input extends unknown
  ? { [F in keyof Input as Exclude<F, FieldName<Derived>>]: Input[F] } & {
      [F in keyof Input as Extract<F, FieldName<Derived>>]?: Input[F];
    }
  : never;

/** Declaration of a collection. The cluster stores all but the code: of the schema it keeps the shape, and of `derive` that it exists. */
export interface CollectionDeclaration<
  T = AnyRecord,
  K = readonly string[],
  I = IndexDeclarations,
  Input = T,
> extends RuleDeclarations<T> {
  /**
   * Description of the stored record, which checks the whole record at each write of this handle. It may fill in defaults, trim texts and coerce
   * dates. It may run more than once, so it must have no side effects. A field that it computes only from stored fields is computed again at each
   * write, also at an increment.
   *
   * **Conversions.** If the output differs from the input, the schema runs once more on that output. If this run changes or refuses a field, the
   * write fails with `invalid-argument`. So a schema must not:
   * - convert a number or hash a text: do that before the call;
   * - accept a date only as text: use `z.coerce.date()`, which takes both forms;
   * - need an input that it does not store, or refuse its own default;
   * - read the clock or draw a random value at every run: use a default, or `derive`.
   *
   * The test compares values, so such a schema may pass at first and fail later. A conversion leaves the price 0 unchanged, and a clock that counts
   * seconds or days changes only later. Records that were stored with converted values can be read, but not updated through that schema. Write a
   * schema for them as they are stored; they need no migration.
   *
   * **Dropped values.** A write fails with `invalid-argument` and the reason `value-dropped` if the schema:
   * - strips a field that the write sets, at any depth;
   * - removes an element of an array that is no duplicate;
   * - turns a number, boolean or date of an update back into the stored one;
   * - coerces null to a date, which would give the year 1970.
   *
   * **Old values.** An update keeps the form of the values that it does not change, also after you add `trim`, `toLowerCase` or `z.coerce.date()`. If
   * another rule, such as `toUpperCase` or `catch`, changes an old value, the update fails with `invalid-argument`. Convert old values in a
   * migration. An update also fails if the schema sorts or filters an array whose elements have fields that it does not know; do that in the update's
   * function. A stored field stays even if a transform removes it.
   */
  readonly schema?: RecordSchema<Input, T>;
  /** Fields that identify a record, and by which the records sort. They cannot be null, and cannot change later. */
  readonly key: K;
  /** Indexes, by name. Leaving one out does not drop it. */
  readonly indexes?: I;
  /**
   * Returns the computed fields of a record. Runs before the schema at every write of this handle, and again after a concurrent write. If the schema
   * fills in a default, trims a text or coerces a date, both run once more on that result.
   * - A field that is returned as `undefined` is removed. A field that is left out stays as it is in `record`.
   * - A derived object is replaced as a whole, except for stored fields that the schema does not know. If the elements of a derived array have such
   *   fields, a write that changes the array fails. So derive each value into a field of its own.
   * - `derive` may compute the key of a new record. A `put` then calls it without `before`, and once more if a record has that key.
   *
   * The write fails with `invalid-argument` if `derive` throws a `TypeError`, returns a promise or no object, returns a field that the schema lacks,
   * or changes the key of a stored record. Other errors of `derive` are passed on. An increment must not name a derived field.
   *
   * If a write passes a new value for a field, and `derive` returns another, the write fails with the reason `value-dropped`. A stored value is not
   * new, so you can read a record, change it and `put` it back. You can also save it twice, or insert it under another key. `derive` then replaces
   * a value that it always computes anew, such as `updatedAt`. A value that it keeps from `before`, such as a random code, counts as new under
   * another key. Saving twice or under another key works with an object that the handle has returned, and with a spread copy that shares one of its
   * dates. From any other copy, such as one that went through JSON, leave the derived fields out.
   * @param record copy of the new record; in an update, the stored record with the changes. It is unchecked and lacks its defaults. Its derived
   * fields are as the caller has passed them: missing, old or new, whatever their types say.
   * @param before copy of the stored record that the write replaces, also in a `put`; undefined if it is missing or has expired
   * @example
   * ```ts
   * const tags = await synod.collection('tags', {
   *   schema: recordType<{ id: number; name: string; slug: string }>(),
   *   key: ['id'],
   *   derive: (tag) => ({ slug: tag.name.toLowerCase() }),
   * });
   * console.log((await tags.put({ id: 1, name: 'Tea' })).slug); // tea
   * ```
   */
  derive?(record: Input, before: T | undefined): DerivedFields<Input>;
}

/** Options of a call that builds indexes and rules. `timeoutMs` limits each batch, not the whole call. */
export interface BuildOptions extends CallOptions {
  /** Function to call after each batch, with the name of the index or rule, and the number of records so far. */
  readonly onProgress?: ((progress: BuildProgress) => void) | undefined;
}

/** Options of `Synod.collection` without a declaration. */
export interface OpenOptions extends CallOptions {
  /**
   * Whether the handle writes without the stored shape, and although it lacks the schema or `derive`. Its conditions may name any field. Checks and
   * references still hold. A deletion never needs it.
   */
  readonly raw?: boolean | undefined;
}

/** Options of `Synod.collection`. */
export interface CollectionOptions extends BuildOptions, OpenOptions {
  /**
   * Whether to return before new indexes and rules are built. A query of such an index fails with `failed-precondition` until
   * {@link Collection.ready} has resolved.
   */
  readonly background?: boolean | undefined;
}

/** Collection as the cluster stores it. */
export interface CollectionInfo extends RuleInfo {
  /** Name of the collection. */
  readonly name: string;
  /** Fields that identify a record. */
  readonly key: readonly string[];
  /** Indexes, also those that are being built. */
  readonly indexes: readonly {
    /** Name of the index. */
    readonly name: string;
    /** Fields by which the index sorts. */
    readonly fields: readonly string[];
    /** Whether the index refuses duplicates. */
    readonly unique: boolean;
    /** Condition of a partial index, as JSON. */
    readonly where?: string;
    /** Fields whose letter case the index ignores, if there are any. */
    readonly ignoreCase?: readonly string[];
    /** Fields that sort from the highest value down, if there are any. */
    readonly descending?: readonly string[];
    /** Fields in which null is the highest value, if there are any. */
    readonly nullsHigh?: readonly string[];
    /** Fields whose words a word index holds. */
    readonly words?: readonly string[];
    /** Further fields that each entry carries, if there are any. */
    readonly stores?: readonly string[];
    /** State of the index: `building` until it has the entries of all older records. */
    readonly state: 'building' | 'ready';
  }[];
  /** Present until `synod backup restore --collection` has finished. The collection cannot be opened until then. */
  readonly restoring?: true | undefined;
}
