import type {
  CheckedCondition,
  FieldName,
  FieldPath,
  FieldValue,
  KnownFields,
  QueryCondition,
  QueryPath,
  RecordCondition,
} from './conditions';
import type { DryRun } from './dry-runs';
import type { FieldOrder } from './orders';
import type { FindOptions, QueryPlan, SelectedRecord } from './queries';
import type { CallOptions } from './options';
import type { KeyArgument, RecordKey, RecordWrites } from './record-writes';
import type { AggregateOptions, EachPath, GroupTotals, Period, PeriodField } from './totals';
import type { IncludeOptions, IncludingRecord, Relations } from './relations';
import type { KnownChecks, RuleDeclarations, RuleInfo } from './rules';
import type { ReadOptions, Snapshot, Transaction } from './transactions';
import type { KeyWatchOptions } from './watches';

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

/** Record with its version and its expiry. */
export interface RecordEntry<T> {
  /** Fields of the record. */
  readonly record: T;
  /** Timestamp of the last write; 0 for a write that the reading transaction has made itself. */
  readonly version: bigint;
  /** Time at which the record expires; undefined for a permanent record. */
  readonly expiresAt: Date | undefined;
}

/** Values for all fields of the key, or of one unique index. */
export type UniqueValues<T, K extends readonly string[], I> =
  | RecordKey<T, K>
  | {
      [Name in keyof I]: I[Name] extends {
        readonly fields: readonly (infer Field extends string)[];
        readonly unique: boolean;
      }
        ? { readonly [F in Field]: NonNullable<FieldValue<T, F>> }
        : never;
    }[keyof I];

/** Options that select a page of a query. */
export interface RecordPageOptions {
  /** Maximum number of records; 100 by default, at most 10,000. A page also ends at about 16 MiB. */
  readonly limit?: number | undefined;
  /**
   * Number of records to pass before the page; at most 10,000. Unlike a cursor, a skip repeats or misses a record if others are added or deleted
   * between two pages.
   *
   * It costs about as much as a count. The skipped records are read too if a filter, a sort in memory or a sort by a nested field needs them, and in
   * a transaction. They are also read if the node cannot rule out that one has expired: while a deletion is late, or if a split has moved records to
   * another shard than the index.
   */
  readonly skip?: number | undefined;
  /** Whether to begin with the last record, and go backwards. */
  readonly reverse?: boolean | undefined;
  /**
   * `cursor` of the previous page; undefined, null or empty for the first page.
   *
   * A cursor works in any process, does not expire, and outlives a new index. It belongs to one condition, order and direction; only bounds may move,
   * as with `gte(new Date())`. Without `sort`, it stops working when its index is dropped. A collection that is dropped and created again refuses the
   * earlier cursors.
   */
  readonly after?: string | null | undefined;
  /** `previous` of the following page, in place of `after`. */
  readonly before?: string | null | undefined;
}

/** Records of one page, from one snapshot. */
export interface RecordPage<T> {
  /** Records in the order of the query. */
  readonly records: T[];
  /**
   * Value of `after` for the next page; undefined after the last. It is safe in a URL and in a browser: it is encrypted with a secret of the
   * collection, which backups keep, and shows no field, key or condition.
   */
  readonly cursor: string | undefined;
  /** Value of `before` for the page before this one; absent on the first. */
  readonly previous?: string | undefined;
}

/**
 * Records that match a condition, each once. Each call, and a whole `for await` loop, reads one snapshot. `Whole` is the record before `select`.
 *
 * Without the option `scan` of `find`, a call fails with `failed-precondition` if it examines over 10,000 records that do not match, or sorts over
 * 10,000 in memory. It warns once from 1,000 on. The count begins anew for each page, but not during a loop.
 */
export interface RecordQuery<T, Options = unknown, Whole = T> extends AsyncIterable<T> {
  /**
   * Returns one page, with the cursors of its neighbours.
   * @example
   * ```ts
   * const books = await synod.collection('books', { key: ['id'] });
   * const query = books.find({ author: 'Austen' }, { sort: { year: 'asc' } });
   * const first = await query.page({ limit: 20 });
   * const second = await query.page({ limit: 20, after: first.cursor });
   * console.log(await query.page({ limit: 20, before: second.previous }));
   * ```
   */
  page(options?: RecordPageOptions & Options): Promise<RecordPage<T>>;
  /**
   * Returns the first record, or with `reverse` the last; undefined if none matches.
   * @example
   * ```ts
   * const newest = await issues.find({ status: 'open' }, { sort: { createdAt: 'desc' } }).first();
   * console.log(newest?.title); // Dark theme
   * ```
   */
  first(options?: Pick<RecordPageOptions, 'reverse'> & Options): Promise<T | undefined>;
  /**
   * Counts the records at the storage nodes. The time grows with the result, so pass `limit` if "1,000+" is enough. Without a filter, it reads only
   * the index, and then includes expired records until they are deleted.
   * @example
   * ```ts
   * console.log(await issues.find({ status: 'open' }).count()); // 2
   * ```
   */
  count(
    options?: {
      /** Number at which counting stops; no limit by default. */
      readonly limit?: number | undefined;
    } & Options,
  ): Promise<number>;
  /**
   * Returns the count, sums, averages, minima, maxima and distinct counts of each group. Without `by`, there is exactly one group, even if no record
   * matches. Without `sort`, the groups come in the order of their values. More than 10,000 groups need the option `scan` of `find`.
   * @example
   * ```ts
   * const books = await synod.collection('books', { key: ['id'] });
   * const totals = await books.find({ year: gte(1800) }).aggregate({ by: ['author'], sum: ['pages'], max: ['year'] });
   * for (const { group, count, sum, max } of totals) console.log(group.author, count, sum.pages, max.year);
   * console.log(await books.find({}).aggregate({ each: 'loans', by: ['loans.reader'], sort: { count: 'desc' }, limit: 3 }));
   * console.log(await books.find({}).aggregate({ by: ['year'], distinct: ['author'] }));
   * ```
   */
  aggregate<
    By extends QueryPath<Whole> = never,
    Sum extends QueryPath<Whole, number | bigint> = never,
    Min extends QueryPath<Whole> = never,
    Max extends QueryPath<Whole> = never,
    Avg extends QueryPath<Whole, number | bigint> = never,
    Each extends EachPath<Whole> = never,
    Distinct extends QueryPath<Whole> = never,
  >(
    options?: AggregateOptions<By, Sum, Min, Max, Avg, Each, Distinct> & Options,
  ): Promise<GroupTotals<Whole, By, Sum, Min, Max, Avg, never, Distinct>[]>;
  /** Returns totals whose groups include a period, such as `dayOf`. */
  aggregate<
    By extends QueryPath<Whole> | Period<QueryPath<Whole, Date>> = never,
    Sum extends QueryPath<Whole, number | bigint> = never,
    Min extends QueryPath<Whole> = never,
    Max extends QueryPath<Whole> = never,
    Avg extends QueryPath<Whole, number | bigint> = never,
    Each extends EachPath<Whole> = never,
    Distinct extends QueryPath<Whole> = never,
  >(
    options?: AggregateOptions<By, Sum, Min, Max, Avg, Each, Distinct> & Options,
  ): Promise<GroupTotals<Whole, Extract<By, string>, Sum, Min, Max, Avg, PeriodField<By>, Distinct>[]>;
  /**
   * Returns the plan of the query: the indexes that it reads, its filters, and advice if another index would help. Counts, totals and bulk changes
   * are planned without the sort.
   * @example
   * ```ts
   * const books = await synod.collection('books', { key: ['id'] });
   * const { reads, advice } = await books.find({ author: 'Austen' }).explain();
   * console.log(reads, advice);
   * ```
   */
  explain(options?: Options): Promise<QueryPlan>;
  /**
   * Yields the records with their versions and expiries.
   * @example
   * ```ts
   * for await (const { record, version } of issues.find({ status: 'open' }).entries()) console.log(record.id, version);
   * ```
   */
  entries(options?: Pick<RecordPageOptions, 'reverse'> & Options): AsyncIterable<RecordEntry<T>>;
  /**
   * Returns all records in one array. For a result that may not fit into memory, use `for await` or {@link RecordQuery.page}.
   * @example
   * ```ts
   * const bugs = await issues.find({ labels: 'bug' }, { sort: { id: 'asc' } }).toArray();
   * console.log(bugs.map(({ id }) => id)); // [ 1, 3 ]
   * ```
   */
  toArray(options?: Pick<RecordPageOptions, 'reverse'> & Options): Promise<T[]>;
}

/** Fields of a report to `onProgress` that look ahead. A result has none of them. */
export interface ProgressForecast {
  /** Number of records to visit in all. Absent while they are being counted, and for a query that filters with `scan`. */
  readonly total?: number;
  /** Estimate of the time that is left, by the speed so far. Absent without `total`, and in the first report of unfinished work. */
  readonly remainingMs?: number;
}

/** Progress of the build of an index or a rule. A reference passes through the records up to four times, and counts anew each time. */
export interface BuildProgress extends ProgressForecast {
  /** Name of the index or rule. */
  readonly index: string;
  /** Number of records visited so far. */
  readonly visited: number;
}

/** Progress of a change of many records. It includes earlier calls with the same `id`. */
export interface BulkProgress extends ProgressForecast {
  /** Number of records visited so far. */
  readonly visited: number;
  /** Number of records written or deleted so far. */
  readonly changed: number;
  /** Mark of a call that has done nothing, because the work of its `id` had ended before. The counts are then those of that work. */
  readonly alreadyDone?: true;
}

/**
 * Options of a change of many records. `timeoutMs` limits each batch, not the whole call.
 *
 * The call lists the records at its start, and changes them in atomic batches of up to 250. A batch commits only if its records are as it has read
 * them, and otherwise reads them again. If a schema, a rule or a unique index refuses a record, the work ends just before it, with that error.
 * Earlier batches stay, so an outage after the first change is reported as `outcome-unknown`.
 */
export interface BulkOptions extends CallOptions {
  /**
   * Name under which each batch stores the progress. A call with the same id, from any process, continues there, and does nothing once the work is
   * done. Without an id, each call begins at the first record. `undefined` is refused.
   *
   * An id belongs to one change. A call fails if its id has served another query, or has set other fields. It also fails if the connection has used
   * the id for other values, or the handle for another function. So pass the same function to repeat a call. After a call has failed, a corrected one
   * may use its id.
   *
   * Continuing always works for `migrate`, for a query by key, and for a query with a value for each field of its index. An `updateMany` over a range
   * of an index continues on the snapshot of its start, so that it changes no record twice. After a restore, or a pause beyond the retention time,
   * that snapshot is gone, and the call fails with `expired`.
   */
  readonly id?: string;
  /** Function to call after each batch. */
  readonly onProgress?: ((progress: BulkProgress) => void) | undefined;
}

/** Options of `updateMany` and `migrate`. */
export interface UpdateManyOptions extends BulkOptions {
  /**
   * Maximum number of calls of `change` that run at once; by default, and at most, those of a whole batch: 250. Lower it if `change` asks another
   * service. If `change` is slow, a batch commits the records that are ready after half a second.
   */
  readonly concurrency?: number | undefined;
  /** Whether to write nothing, and report what the call would change and refuse. */
  readonly dryRun?: boolean | undefined;
}

/** Options of a bulk change that only reports what it would do. With an `id`, it begins where that work has stopped. */
export interface DryRunOptions extends UpdateManyOptions {
  /**
   * Request to write nothing, not even the progress of an `id`. The run calls `change` as the real call does, and tests the schema, the rules and the
   * unique indexes on one snapshot.
   */
  readonly dryRun: true;
}

/** Query outside a transaction. */
export interface Query<T, Input = T, Whole = T> extends RecordQuery<T, CallOptions, Whole> {
  /**
   * Yields a page at once, and again whenever it has changed. Each page is the result at one moment, and never older than the previous one. The first
   * includes every write that finished before the loop began. A slow loop skips to the newest page. When an index is added or dropped, the query is
   * planned again; without `sort`, its order may then change.
   *
   * The loop ends without an error at `break`, its `signal` or `close()`. Until then the process receives changes, even if the loop asks for no
   * value. It goes on through outages of any length, unless you pass `timeoutMs`. Without that option, only the waits for the first page have a
   * limit, 30 s.
   * @throws {SynodError} `unavailable` after a longer wait; `not-found` if the collection or its namespace is dropped, also if the name is used
   * again; the error of `page` if a change of indexes makes the query fail
   * @example
   * ```ts
   * for await (const { records } of issues.find({ status: 'open' }).live({ limit: 20 })) {
   *   console.log(records.map(({ title }) => title));
   *   break;
   * }
   * ```
   */
  live(options?: RecordPageOptions & CallOptions): AsyncIterable<RecordPage<T>>;
  /**
   * Yields the number of records at once, and again whenever it has changed. Follows the rules of {@link Query.live}.
   * @example
   * ```ts
   * for await (const count of issues.find({ status: 'open' }).liveCount({ limit: 100 })) {
   *   console.log(count === 100 ? '99+' : count);
   *   break;
   * }
   * ```
   */
  liveCount(
    options?: {
      /** Number at which counting stops; no limit by default. */
      readonly limit?: number | undefined;
    } & CallOptions,
  ): AsyncIterable<number>;
  /**
   * Reports what `updateMany` would change and refuse, and writes nothing.
   * @example
   * ```ts
   * const open = issues.find({ status: 'open' });
   * console.log((await open.updateMany({ status: 'closed' }, { dryRun: true })).changed); // 2
   * await open.updateMany({ status: 'closed' });
   * console.log(await open.count()); // 0
   * ```
   */
  updateMany(
    change: Partial<Input> | ((record: Whole) => Input | undefined | Promise<Input | undefined>),
    options: DryRunOptions,
  ): Promise<DryRun<Whole>>;
  /**
   * Updates the records that match at the start, and still match at their turn, in batches; see {@link BulkOptions}. A missing index or an ambiguous
   * path fails the call before its first write. The query takes no `include`.
   * @param change fields to set, of which one at least is not undefined; or a function as for {@link Collection.migrate}, which gets whole records
   * even with `select`
   */
  updateMany(
    change: Partial<Input> | ((record: Whole) => Input | undefined | Promise<Input | undefined>),
    options?: UpdateManyOptions,
  ): Promise<BulkProgress>;
  /**
   * Deletes the records that match at the start, and still match at their turn, in batches; see {@link BulkOptions}. It also works on a full disk. It
   * needs `all: true` for `{}`, and for a condition that is only an empty text in `startsWith`, `endsWith` or `contains`.
   *
   * In a collection that refers to itself, a record is deleted together with its descendants that match, unless the reference has `setNull`. These
   * must fit into one transaction. The result counts the matches, and not the other records that a cascade deletes.
   * @example
   * ```ts
   * console.log((await issues.find({ status: 'closed' }).deleteMany()).changed); // 1
   * ```
   */
  deleteMany(
    options?: BulkOptions & {
      /** Whether the condition may select all records. */
      readonly all?: boolean | undefined;
    },
  ): Promise<BulkProgress>;
}

/** Changes of all records of a query in a transaction. It has room for 10,000 records, and for 8 MiB with their index entries. */
export interface QueryWrites<T, Input = T> {
  /**
   * Updates all matches, or none if the call fails.
   * @param change fields to set, or a synchronous function that returns the new record, or undefined to leave it
   * @example
   * ```ts
   * const books = await synod.collection('books', { key: ['id'] });
   * await synod.transaction((tx) => books.in(tx).find({ writerId: 7 }).updateMany({ writerId: null }));
   * ```
   */
  updateMany(change: Partial<Input> | ((record: T) => Input | undefined)): Promise<BulkProgress>;
  /**
   * Deletes all matches, or none if the call fails. A query without a condition needs `all`.
   * @example
   * ```ts
   * const books = await synod.collection('books', { key: ['id'] });
   * const reviews = await synod.collection('reviews', { key: ['bookId', 'id'] });
   * await synod.transaction(async (tx) => {
   *   await reviews.in(tx).find({ bookId: 7 }).deleteMany();
   *   await books.in(tx).delete({ id: 7 });
   * });
   * ```
   */
  deleteMany(options?: {
    /** Whether the condition may select all records. */
    readonly all?: boolean | undefined;
  }): Promise<BulkProgress>;
}

/** Reads of a collection in a snapshot or transaction. `Writes` are the further calls of its queries. */
export interface RecordReads<T, K extends readonly string[], I, Options = unknown, Writes = unknown> {
  /**
   * Returns the record with a key; undefined if it is missing, or does not match the further fields of `key`.
   * @example
   * ```ts
   * console.log((await users.get({ id: 1 }))?.name); // Ada
   * console.log(await issues.get({ id: 1, authorId: 2 })); // undefined
   * ```
   */
  get(key: KeyArgument<T, K>, options?: Options): Promise<T | undefined>;
  /**
   * Returns up to 10,000 records from one snapshot, in the order of the keys, with undefined for each missing one.
   * @example
   * ```ts
   * const users = await synod.collection('users', { key: ['id'] });
   * const [author, reviewer] = await users.getMany([{ id: 1 }, { id: 2 }]);
   * console.log(author, reviewer);
   * ```
   */
  getMany(keys: readonly KeyArgument<T, K>[], options?: Options): Promise<(T | undefined)[]>;
  /**
   * Returns a record with its version and its expiry; undefined if it is missing.
   * @example
   * ```ts
   * const entry = await users.getEntry({ id: 1 });
   * if (entry) await users.put({ ...entry.record, name: 'Ada L.' }, { ifVersion: entry.version });
   * ```
   */
  getEntry(key: KeyArgument<T, K>, options?: Options): Promise<RecordEntry<T> | undefined>;
  /**
   * Returns the first record that matches, with its related records. The rules for the values are the same as without `include`.
   * @example
   * ```ts
   * const issue = await issues.findOne({ id: 2 }, { include: { author: one(users, { id: 'authorId' }) } });
   * console.log(issue?.author?.name); // Bob
   * ```
   */
  findOne<Included extends Relations<T>>(
    values: UniqueValues<T, K, I> | QueryCondition<T>,
    options: Omit<Options, 'lock'> & {
      /** Relations to add to the record, by the names of their fields. */
      readonly include: Included;
    },
  ): Promise<IncludingRecord<T, Included> | undefined>;
  /**
   * Returns the first record that matches; undefined if there is none. It is stricter than `find`, so its values may come straight from a request:
   * - A condition with only values, plain or in `equals`, must cover all fields of the key or of a unique index.
   * - A condition with another operator needs no such index.
   * - Null is refused, unless the `where` of the index that is read asks for it, as in `findOne({ mail, deletedAt: null })`.
   * @throws {SynodError} `invalid-argument` if a value is an object, an array, undefined or such a null; `failed-precondition` without the unique
   * index
   * @example
   * ```ts
   * const indexes = { byToken: { fields: ['token'], unique: true } } as const;
   * const sessions = await synod.collection('sessions', { key: ['id'], indexes });
   * console.log(await sessions.findOne({ token: 'secret' }));
   * console.log(await sessions.findOne(anyOf({ token: 'secret' }, { id: 7 })));
   * ```
   */
  findOne(values: UniqueValues<T, K, I> | QueryCondition<T>, options?: Omit<Options, 'lock'>): Promise<T | undefined>;
  /**
   * Returns a query of the records that match a condition. Nothing is read yet.
   *
   * In a transaction, the query runs in your process, and sees the transaction's writes. A concurrent insert into the ranges that it has read is a
   * conflict, and so is a change of any record that it has examined. These records count towards the limits of the transaction, so run large totals
   * in a snapshot.
   * @example
   * ```ts
   * const count = await synod.snapshot((snapshot) => issues.in(snapshot).find({ authorId: 1 }).count());
   * console.log(count); // 2
   * ```
   */
  find<
    Selected extends string = never,
    Given extends PropertyKey = never,
    Call = unknown,
    Included extends Relations<T> = never,
  >(
    condition: CheckedCondition<T, Given, Call>,
    options?: FindOptions<T, I, Selected, Included> & IncludeOptions<Included>,
  ): RecordQuery<IncludingRecord<SelectedRecord<T, Selected>, Included>, unknown, T> & Writes;
}

/** Committed write of one record. A record that expires is reported as deleted. */
export type RecordChange<T, K extends readonly string[]> = {
  /** Key fields of the record. */
  readonly key: RecordKey<T, K>;
  /** Timestamp of the commit. */
  readonly version: bigint;
} & (
  | {
      /** Mark of a record that was added or changed. */
      readonly type: 'put';
      /** Record as it was stored. */
      readonly record: T;
    }
  | {
      /** Mark of a record that was deleted or has expired. */
      readonly type: 'delete';
      /** Always undefined. */
      readonly record: undefined;
    }
);

/** Running watch of a collection. Its batches follow the rules of `ChangeBatch`. */
export interface RecordWatch<T, K extends readonly string[]> extends AsyncIterable<{
  /** Changes in the order of their commits. */
  readonly changes: readonly RecordChange<T, K>[];
  /** Position after this batch, for the option `after`. */
  readonly cursor: string;
  /** Timestamp up to which all commits are reported. */
  readonly timestamp: bigint;
  /** Whether more pages follow, of the snapshot or of the deletions of a drop. */
  readonly partial: boolean;
}> {
  /** Promise that resolves when the watch has begun. */
  readonly ready: Promise<void>;
}

/** Stored record that the schema refuses, or would change. */
export interface InvalidRecord<Key = AnyRecord> {
  /** Key fields as they are stored. */
  readonly key: Key;
  /** Text for a person that names up to five fields, and what is wrong with each. */
  readonly reason: string;
}

/** Options of `Collection.check`. */
export interface CheckOptions<Key = AnyRecord> extends CallOptions {
  /** Function that receives every invalid record, in key order. The check waits for a returned promise. Needs a handle with a schema. */
  readonly onInvalid?: ((record: InvalidRecord<Key>) => unknown) | undefined;
  /** Whether to correct the values that an index with `stores` carries, where they differ from the record. */
  readonly repair?: boolean | undefined;
  /** Function that receives the number of checked records. After the last one, the check still passes through the indexes. */
  readonly onProgress?:
    | ((
        progress: ProgressForecast & {
          /** Number of records checked so far. */
          readonly visited: number;
        },
      ) => void)
    | undefined;
}

/** Result of `Collection.check`. */
export interface CollectionCheck<Key = AnyRecord> {
  /** Number of records. */
  readonly records: number;
  /** Number of index entries. */
  readonly entries: number;
  /** First 100 differences between the records and their indexes, checks and references. */
  readonly problems: readonly string[];
  /** First 100 records that do not fit the schema. Absent if the handle has no schema. */
  readonly invalid?: readonly InvalidRecord<Key>[];
  /** Number of all records that do not fit the schema. Absent if the handle has no schema. */
  readonly invalidCount?: number;
  /** Number of corrections, one for each record and index. Absent without `repair`. */
  readonly repaired?: number;
}

/**
 * Typed records with indexes. Each call is strictly serializable.
 *
 * A handle outlives a drop of its collection. It serves a new collection of that name if the key is the same, and otherwise fails with
 * `failed-precondition`. To notice this, a call that misses its record also reads the declaration, which takes one more round trip.
 */
export interface Collection<
  T = AnyRecord,
  K extends readonly string[] = readonly string[],
  I = IndexDeclarations,
  Input = T,
>
  extends RecordReads<T, K, I, CallOptions>, RecordWrites<T, K, Input, CallOptions> {
  /** Name of the collection. */
  readonly name: string;
  /**
   * Returns a query of the records that match a condition. Nothing is read yet. All fields of the condition must match, and `{}` matches every
   * record.
   * @throws {SynodError} `invalid-argument` for a plain object, an array or undefined in place of a value, and for a field or a type that the schema
   * or the stored shape excludes
   * @example
   * ```ts
   * const books = await synod.collection('books', { key: ['id'] });
   * const query = books.find({ author: 'Austen', year: gte(1813) }, { sort: { year: 'desc' }, select: ['title'] });
   * console.log(await query.toArray());
   * ```
   */
  find<
    Selected extends string = never,
    Given extends PropertyKey = never,
    Call = unknown,
    Included extends Relations<T> = never,
  >(
    condition: CheckedCondition<T, Given, Call>,
    options?: FindOptions<T, I, Selected, Included> & IncludeOptions<Included>,
  ): Query<IncludingRecord<SelectedRecord<T, Selected>, Included>, Input, T>;
  /**
   * Returns the collection's calls in a transaction. Await each of them, also the writes.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => {
   *   await issues.in(tx).update({ id: 1 }, { status: 'closed' });
   *   tx.enqueue('mail', { issue: 1 });
   * });
   * ```
   */
  in(tx: Transaction): RecordReads<T, K, I, ReadOptions, QueryWrites<T, Input>> & RecordWrites<T, K, Input>;
  /** Returns the collection's reads in a snapshot. */
  in(snapshot: Snapshot): RecordReads<T, K, I>;
  /**
   * Reports the committed changes of records, as {@link KeyValues.watch} does for keys.
   * @param key values of leading key fields; any other field is refused. By default, and with `{}`, all records are watched.
   * @example
   * ```ts
   * const watch = issues.watch();
   * await watch.ready;
   * await issues.delete({ id: 3 });
   * for await (const { changes } of watch) {
   *   for (const { type, key } of changes) console.log(type, key.id);
   *   break;
   * }
   * ```
   */
  watch(key?: Partial<RecordKey<T, K>>, options?: Omit<KeyWatchOptions, 'keysOnly'>): RecordWatch<T, K>;
  /**
   * Reports what a migration would change and refuse, and writes nothing.
   * @example
   * ```ts
   * const books = await synod.collection('books', { key: ['id'] });
   * const { changed, samples, refusals } = await books.migrate((book) => ({ copies: 1, ...book }), { dryRun: true });
   * console.log(changed, samples, refusals);
   * ```
   */
  migrate<Old = T>(
    change: (record: Old) => Input | undefined | Promise<Input | undefined>,
    options: DryRunOptions,
  ): Promise<DryRun<Old, T>>;
  /**
   * Rewrites all records in batches, while others go on writing; see {@link BulkOptions}. `derive` runs for each returned record, so
   * `migrate((record) => record)` fills in a new derived field.
   *
   * To remove a field, take it out of the argument, as in `({ obsolete, ...rest }) => rest`. The call fails if a result has `undefined` in place of a
   * stored value, or is built anew without a stored field that the schema does not know. So let a rename skip the records that have the new form:
   * `({ owner, ...rest }) => (owner === undefined ? undefined : { ...rest, assignee: owner })`.
   * @param change returns the new record, or undefined to leave it. It may be asynchronous, and may run more than once: a result is discarded if
   * another writer has changed the record. It must not write the record itself. If it changes its argument, it must return it.
   */
  migrate<Old = T>(
    change: (record: Old) => Input | undefined | Promise<Input | undefined>,
    options?: UpdateManyOptions,
  ): Promise<BulkProgress>;
  /**
   * Waits until the declared indexes and rules are built, and builds them if no other process does.
   * @example
   * ```ts
   * const books = await synod.collection('books', { key: ['id'], indexes: { byYear: ['year'] } }, { background: true });
   * await books.ready();
   * ```
   */
  ready(options?: BuildOptions): Promise<void>;
  /**
   * Returns the declaration as the cluster stores it, with the state of each index and rule.
   * @example
   * ```ts
   * console.log((await issues.describe()).key); // [ 'id' ]
   * ```
   */
  describe(options?: CallOptions): Promise<CollectionInfo>;
  /**
   * Compares the records with all indexes and ready rules, and with the schema of this handle. Reads the whole collection in one snapshot.
   *
   * A record is invalid if the schema refuses it, throws, changes a value or fills in a default. It is not invalid if the schema only leaves out a
   * field. The check does not run `derive`, so it finds a required derived field that is missing, but not an outdated one.
   * @example
   * ```ts
   * import { z } from 'zod';
   *
   * const Visit = z.object({ id: z.string(), at: z.coerce.date<Date>() });
   * const visits = await synod.collection('visits', { schema: Visit, key: ['id'] });
   * const raw = await synod.collection('visits', undefined, { raw: true });
   * await raw.put({ id: 'ada', at: '2030-01-31' });
   *
   * const { invalid = [] } = await visits.check();
   * console.log(invalid[0]?.key.id, invalid[0]?.reason); // ada at: is stored as text, but the schema makes it a date
   *
   * await visits.check({ onInvalid: ({ key }) => visits.update(key, (visit) => ({ ...visit, at: new Date(visit.at) })) });
   * console.log((await visits.check()).invalidCount); // 0
   * ```
   */
  check(options?: CheckOptions<RecordKey<T, K>>): Promise<CollectionCheck<RecordKey<T, K>>>;
  /**
   * Removes an index and its entries, and reports whether it existed. Only a declaration with a higher `version` brings it back. It also works on a
   * full disk.
   * @example
   * ```ts
   * console.log(await issues.dropIndex('byAuthor')); // true
   * ```
   */
  dropIndex(name: string, options?: CallOptions): Promise<boolean>;
  /**
   * Removes a check, and reports whether it existed. Only a declaration with a higher `version` brings it back.
   * @example
   * ```ts
   * const stock = await synod.collection('stock', { key: ['id'], checks: { inStock: { left: gte(0) } } });
   * console.log(await stock.dropCheck('inStock')); // true
   * ```
   */
  dropCheck(name: string, options?: CallOptions): Promise<boolean>;
  /**
   * Removes a reference, and reports whether it existed. Only a declaration with a higher `version` brings it back.
   * @example
   * ```ts
   * const posts = await synod.collection('posts', { key: ['id'], references: { author: ref(users, { id: 'authorId' }) } });
   * console.log(await posts.dropReference('author')); // true
   * ```
   */
  dropReference(name: string, options?: CallOptions): Promise<boolean>;
  /**
   * Removes the collection with all its records, unless another collection refers to it. If the call fails, call it again.
   *
   * A drop takes the same time at any size, and also works on a full disk. The name is free when the call returns, and the disk space returns after
   * the retention time. A bulk change or a build that is under way fails, and never goes on in a new collection of that name. Until an upgrade is
   * finalized, a drop deletes row by row.
   * @example
   * ```ts
   * await issues.drop();
   * console.log((await synod.collections()).map(({ name }) => name)); // [ 'users' ]
   * ```
   */
  drop(options?: CallOptions): Promise<void>;
}

/** Calls of `Synod` that open collections. */
export interface Collections {
  // This overload comes first, because the compiler fixes the result of `derive` at its first try. It does not begin with `T`, so that
  // `collection<User>(…)`, after which the compiler infers nothing, passes it by. A declaration of the type `any` leaves `Derived` at `never`.
  /**
   * Declares a collection with derived fields, which a write need not pass. With a schema, they must be fields of the schema.
   * @throws {SynodError} as a declaration without `derive` does
   * @example
   * ```ts
   * const memos = await synod.collection('memos', {
   *   key: ['id'],
   *   indexes: { byChange: ['updatedAt'] },
   *   derive: () => ({ updatedAt: new Date() }),
   * });
   * const { updatedAt } = await memos.put({ id: 1, text: 'Buy tea' });
   * console.log(updatedAt.toISOString());
   * ```
   */
  collection<
    const K extends readonly (keyof T & string)[],
    Derived extends DerivedFields<AnyRecord extends T ? unknown : Input> & LiteralHint = never,
    T = AnyRecord,
    const I extends IndexDeclarations<FieldPath<T>, RecordCondition<T>> = number extends K['length']
      ? IndexDeclarations<FieldPath<T>, RecordCondition<T>>
      : Record<never, never>,
    Input = T,
    Given extends PropertyKey = never,
    Checked extends PropertyKey = never,
  >(
    name: string,
    declaration: Omit<CollectionDeclaration<T, K, I, Input>, 'derive'> & {
      /** Indexes, by name. */
      readonly indexes?: IndexDeclarations<string, KnownFields<T, Given>>;
      /** Conditions that every record must meet, by name. */
      readonly checks?: KnownChecks<T, Checked> | undefined;
      /** Returns the computed fields of a record; see {@link CollectionDeclaration.derive}. */
      readonly derive: (record: Input, before: T | undefined) => Derived;
    },
    options?: CollectionOptions,
  ): Promise<Collection<DerivedRecord<T, Derived>, K, I, DerivedInput<Input, Derived>>>;
  /**
   * Opens a collection by its stored declaration. Its writes and conditions are checked by the stored shape. If the collection has `derive`, or a
   * schema that gives no shape, writes fail with the reason `needs-raw` unless you pass `raw`.
   * @throws {SynodError} `not-found`
   */
  collection(name: string, declaration?: undefined, options?: OpenOptions): Promise<Collection>;
  /**
   * Declares a collection: creates it if it is missing, and builds the indexes and rules that it lacks. Drops nothing. If the process dies during a
   * build, or the store is full, the next process that declares the index or rule continues.
   *
   * Others go on writing during a build, and can notice it in three ways:
   * - A write that is under way when the stored declaration changes may run again. That happens twice for a new index, and once for a dropped one.
   *   Writes and these changes take turns, so neither starves the other.
   * - Records with an expiry get a new version.
   * - While a unique index is built, a write of an existing duplicate may fail. This concerns records with an expiry, and writes that change the
   *   indexed array or a stored field.
   *
   * With `collection<User>(…)`, the compiler checks records and conditions. To check keys, the names of indexes and derived fields too, pass
   * `schema: recordType<User>()` instead.
   * @throws {SynodError} `failed-precondition` if the key, an index or a rule contradicts the stored one, or if stored records break a new rule;
   * `already-exists` if a new unique index meets duplicates. A failed build names the keys, and removes its index or rule. The other parts of the
   * declaration stay, also its version and shape.
   * @example
   * ```ts
   * const users = await synod.collection('users', { key: ['id'], indexes: { byCity: ['city'] } });
   * await users.put({ id: 1, name: 'Ada', city: 'London' });
   * console.log(await users.find({ city: 'London' }).toArray());
   * ```
   */
  collection<
    T = AnyRecord,
    const K extends readonly (keyof T & string)[] = readonly (keyof T & string)[],
    const I extends IndexDeclarations<FieldPath<T>, RecordCondition<T>> = number extends K['length']
      ? IndexDeclarations<FieldPath<T>, RecordCondition<T>>
      : Record<never, never>,
    Input = T,
    Given extends PropertyKey = never,
    Checked extends PropertyKey = never,
  >(
    name: string,
    declaration: CollectionDeclaration<T, K, I, Input> & {
      /** Indexes, by name. */
      readonly indexes?: IndexDeclarations<string, KnownFields<T, Given>>;
      /** Conditions that every record must meet, by name. */
      readonly checks?: KnownChecks<T, Checked> | undefined;
    },
    options?: CollectionOptions,
  ): Promise<Collection<T, K, I, Input>>;
  /**
   * Lists the collections that the user may read.
   * @throws {SynodError} `permission-denied` if the user has no permission for any collection
   * @example
   * ```ts
   * for (const { name, key } of await synod.collections()) console.log(name, key);
   * ```
   */
  collections(options?: CallOptions): Promise<CollectionInfo[]>;
}
