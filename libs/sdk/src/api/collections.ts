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

/** Record of a collection without a schema. Values are JSON, `Date`, `bigint` and bytes. */
export type AnyRecord = Record<string, unknown>;

/** Validator that implements Standard Schema, as those of zod, Valibot and ArkType do. */
export interface RecordSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult | Promise<SchemaResult>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** Answer of a `RecordSchema`: the value to store, or the reasons to refuse it. */
export interface SchemaResult {
  readonly value?: unknown;
  readonly issues?:
    | readonly {
        readonly message: string;
        readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
      }[]
    | undefined;
}

/** `where` of an index whose type names no record. It fits every collection, and is checked when the program runs. */
export type UncheckedCondition = any; // oxlint-disable-line typescript/no-explicit-any -- no other type is a condition of every record

/** Fields of an index, in the order in which they sort. */
export type IndexDeclaration<Field = string, Filter = UncheckedCondition> =
  | readonly (Field | FieldOrder<Field>)[]
  | {
      readonly fields: readonly (Field | FieldOrder<Field>)[];
      readonly unique?: boolean;
      /** Condition that a record must match to be in the index, or its JSON from `describe`. `unique` then holds among those records. */
      readonly where?: Filter | string | undefined;
      /** Fields in which upper and lower case count as equal; true for all fields. */
      readonly ignoreCase?: boolean | readonly Field[] | undefined;
      /** Directions as `describe` returns them, in place of `asc` and `desc`. */
      readonly descending?: readonly Field[] | undefined;
      readonly nullsHigh?: readonly Field[] | undefined;
      /** Further fields that each entry carries. A filter, a `select` or a report that needs no others reads no record. */
      readonly stores?: readonly Field[] | undefined;
    }
  | {
      /** Fields whose words the index holds, for `hasWords`. */
      readonly words: readonly Field[];
      /** Fields before the words, such as a tenant. A search must have values for them. */
      readonly fields?: readonly Field[] | undefined;
      readonly unique?: false;
      readonly stores?: undefined;
      readonly where?: Filter | string | undefined;
      readonly ignoreCase?: boolean | readonly Field[] | undefined;
    };

/** Indexes of a collection, by name. */
export type IndexDeclarations<Field = string, Filter = UncheckedCondition> = Readonly<
  Record<string, IndexDeclaration<Field, Filter>>
>;

/** Result of `derive`: some fields of a record. A field that is undefined is removed. `then` rules out a promise. */
export type DerivedFields<Input> = { readonly [F in keyof Input]?: Input[F] | undefined } & { readonly then?: never };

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
   * Description of the stored record, which checks each record that this handle writes. It may fill in defaults, trim texts and coerce
   * dates. Convert other input before the call, and compute fields in `derive`. A write fails with `invalid-argument` if the schema
   * changes or refuses its own output, or strips a field that the write sets.
   */
  readonly schema?: RecordSchema<Input, T>;
  /** Fields that identify a record. They cannot change later. */
  readonly key: K;
  readonly indexes?: I;
  /**
   * Returns the computed fields of a record. Runs before the schema at every write of this handle, and again after a concurrent write. It
   * must be synchronous. A write fails with `invalid-argument` if it passes a new value for a field, and `derive` returns another.
   * @param record copy of the new record. No schema has checked it yet, and its derived fields are as the caller has passed them.
   * If the schema then fills in a default or trims a text, `derive` runs again with that record.
   * @param before copy of the stored record; undefined if there is none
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
  /** Whether the handle writes without the stored shape, and although it lacks the schema or `derive`. Checks and references still hold. */
  readonly raw?: boolean | undefined;
}

/** Options of `Synod.collection`. */
export interface CollectionOptions extends BuildOptions, OpenOptions {
  /** Whether to return before new indexes and rules are built. Until then, a query of such an index fails with `failed-precondition`. */
  readonly background?: boolean | undefined;
}

/** Collection as the cluster stores it. */
export interface CollectionInfo extends RuleInfo {
  readonly name: string;
  readonly key: readonly string[];
  readonly indexes: readonly {
    readonly name: string;
    readonly fields: readonly string[];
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
    readonly state: 'building' | 'ready';
  }[];
  /** Present until `synod backup restore --collection` has finished. The collection cannot be opened until then. */
  readonly restoring?: true | undefined;
}

/** Record with its version and its deadline. */
export interface RecordEntry<T> {
  readonly record: T;
  /** Timestamp of the last write; 0 for a write that the reading transaction has made itself. */
  readonly version: bigint;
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
  /** Maximum number of records; 100 by default, at most 10,000. */
  readonly limit?: number | undefined;
  /** Number of records to pass before the page; at most 10,000. Each costs a step in an index, so a cursor is faster. */
  readonly skip?: number | undefined;
  readonly reverse?: boolean | undefined;
  /** `cursor` of the previous page of the same query and direction; undefined, null or empty for the first page. */
  readonly after?: string | null | undefined;
  /** `previous` of the following page, in place of `after`. */
  readonly before?: string | null | undefined;
}

/** Records of one page, from one snapshot. */
export interface RecordPage<T> {
  readonly records: T[];
  /** Value of `after` for the next page; undefined after the last. It is safe in a URL, and contains the indexed fields, unencrypted. */
  readonly cursor: string | undefined;
  /** Value of `before` for the page before this one; absent on the first. */
  readonly previous?: string | undefined;
}

/** Records that match a condition, each once. A loop reads them from one snapshot. `Whole` is the record before `select`. */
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
  first(options?: Pick<RecordPageOptions, 'reverse'> & Options): Promise<T | undefined>;
  /** Counts at the storage nodes. The time grows with the result. Stops at `limit`. */
  count(options?: { readonly limit?: number | undefined } & Options): Promise<number>;
  /**
   * Returns the count, sums, averages, minima, maxima and distinct counts of each group. Without `sort`, the groups come in the order of their values.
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
   * Returns the plan of the query, and reads no record.
   * @example
   * ```ts
   * const books = await synod.collection('books', { key: ['id'] });
   * const { reads, advice } = await books.find({ author: 'Austen' }).explain();
   * console.log(reads, advice);
   * ```
   */
  explain(options?: Options): Promise<QueryPlan>;
  /** Yields the records with their versions and deadlines. */
  entries(options?: Pick<RecordPageOptions, 'reverse'> & Options): AsyncIterable<RecordEntry<T>>;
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
  readonly visited: number;
}

/** Progress of a change of many records. It includes earlier calls with the same `id`. */
export interface BulkProgress extends ProgressForecast {
  readonly visited: number;
  readonly changed: number;
  /** Mark of a call that has done nothing, because the work of its `id` had ended before. The counts are then those of that work. */
  readonly alreadyDone?: true;
}

/** Options of a change of many records. `timeoutMs` limits each batch, not the whole call. */
export interface BulkOptions extends CallOptions {
  /**
   * Name under which each batch stores the progress. A call with the same id, from any process, continues there, and does nothing once the
   * work is done. Without an id, each call begins at the first record. `undefined` is refused.
   */
  readonly id?: string;
  readonly onProgress?: ((progress: BulkProgress) => void) | undefined;
}

/** Options of `updateMany` and `migrate`. */
export interface UpdateManyOptions extends BulkOptions {
  /** Maximum number of calls of `change` that run at once; by default, and at most, those of a whole batch: 250. */
  readonly concurrency?: number | undefined;
  /** Whether to write nothing, and report what the call would change and refuse. */
  readonly dryRun?: boolean | undefined;
}

/** Options of a bulk change that only reports what it would do. With an `id`, it begins where that work has stopped. */
export interface DryRunOptions extends UpdateManyOptions {
  readonly dryRun: true;
}

/** Query outside a transaction. */
export interface Query<T, Input = T, Whole = T> extends RecordQuery<T, CallOptions, Whole> {
  /** Yields a page at once, and again whenever it has changed. A slow reader skips to the newest. The signal ends the loop without an error. */
  live(options?: RecordPageOptions & CallOptions): AsyncIterable<RecordPage<T>>;
  /**
   * Yields the number of records at once, and again whenever it has changed. Stops counting at `limit`. Ends as `live` does.
   * @example
   * for await (const count of issues.find({ status: 'open' }).liveCount({ limit: 100, signal }))
   *   console.log(count === 100 ? '99+' : count);
   */
  liveCount(options?: { readonly limit?: number | undefined } & CallOptions): AsyncIterable<number>;
  /** Reports what `updateMany` would change and refuse, and writes nothing. */
  updateMany(
    change: Partial<Input> | ((record: Whole) => Input | undefined | Promise<Input | undefined>),
    options: DryRunOptions,
  ): Promise<DryRun<Whole>>;
  /** Updates the records that match at the start, and still match at their turn. Each batch is atomic. */
  updateMany(
    change: Partial<Input> | ((record: Whole) => Input | undefined | Promise<Input | undefined>),
    options?: UpdateManyOptions,
  ): Promise<BulkProgress>;
  /** Deletes the records that match at the start, and still match at their turn. A query without a condition needs `all`. */
  deleteMany(options?: BulkOptions & { readonly all?: boolean | undefined }): Promise<BulkProgress>;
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
  deleteMany(options?: { readonly all?: boolean | undefined }): Promise<BulkProgress>;
}

/** Reads of a collection in a snapshot or transaction. `Writes` are the further calls of its queries. */
export interface RecordReads<T, K extends readonly string[], I, Options = unknown, Writes = unknown> {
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
  getEntry(key: KeyArgument<T, K>, options?: Options): Promise<RecordEntry<T> | undefined>;
  /** Returns the first record that matches, with its related records. The rules for the values are the same as without `include`. */
  findOne<Included extends Relations<T>>(
    values: UniqueValues<T, K, I> | QueryCondition<T>,
    options: Omit<Options, 'lock'> & { readonly include: Included },
  ): Promise<IncludingRecord<T, Included> | undefined>;
  /**
   * Returns the first record that matches. A condition without an operator must have the values of a unique index or of the key, so it may
   * come straight from a request.
   * @throws {SynodError} `invalid-argument` if a value is an object, an array or undefined, or null unless a unique index decides the result;
   * `failed-precondition` without such an index
   * @example
   * ```ts
   * const indexes = { byToken: { fields: ['token'], unique: true } } as const;
   * const sessions = await synod.collection('sessions', { key: ['id'], indexes });
   * console.log(await sessions.findOne({ token: 'secret' }));
   * console.log(await sessions.findOne(anyOf({ token: 'secret' }, { id: 7 })));
   * ```
   */
  findOne(values: UniqueValues<T, K, I> | QueryCondition<T>, options?: Omit<Options, 'lock'>): Promise<T | undefined>;
  /** Returns a query of the records that match a condition. Nothing is read yet. */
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
  readonly key: RecordKey<T, K>;
  readonly version: bigint;
} & ({ readonly type: 'put'; readonly record: T } | { readonly type: 'delete'; readonly record: undefined });

/** Running watch of a collection. Its batches follow the rules of `ChangeBatch`. */
export interface RecordWatch<T, K extends readonly string[]> extends AsyncIterable<{
  readonly changes: readonly RecordChange<T, K>[];
  readonly cursor: string;
  readonly timestamp: bigint;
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
  /** Receives every invalid record, in key order. The check waits for a returned promise. Needs a handle with a schema. */
  readonly onInvalid?: ((record: InvalidRecord<Key>) => unknown) | undefined;
  /** Whether to correct the values that an index with `stores` carries, where they differ from the record. */
  readonly repair?: boolean | undefined;
  /** Receives the number of checked records. After the last one, the check still passes through the indexes. */
  readonly onProgress?: ((progress: ProgressForecast & { readonly visited: number }) => void) | undefined;
}

/** Result of `Collection.check`. */
export interface CollectionCheck<Key = AnyRecord> {
  readonly records: number;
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

/** Typed records with indexes. Each call is strictly serializable. */
export interface Collection<
  T = AnyRecord,
  K extends readonly string[] = readonly string[],
  I = IndexDeclarations,
  Input = T,
>
  extends RecordReads<T, K, I, CallOptions>, RecordWrites<T, K, Input, CallOptions> {
  readonly name: string;
  /**
   * Returns a query of the records that match a condition. Nothing is read yet.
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
  /** Returns the collection's calls in a transaction. Await each of them, also the writes. */
  in(tx: Transaction): RecordReads<T, K, I, ReadOptions, QueryWrites<T, Input>> & RecordWrites<T, K, Input>;
  in(snapshot: Snapshot): RecordReads<T, K, I>;
  /**
   * Reports the committed changes of records, as `kv.watch` does for keys.
   * @param key values of leading key fields; by default all records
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
   * Rewrites all records in batches, while others go on writing.
   * @param change returns the new record, or undefined to leave it. It runs again after a concurrent write. `derive` runs for each
   * returned record, so `migrate((record) => record)` fills in a new derived field. A field that is undefined in the result is
   * refused if it has a stored value; to remove a field, take it out of the argument, as in `({ obsolete, ...rest }) => rest`.
   */
  migrate<Old = T>(
    change: (record: Old) => Input | undefined | Promise<Input | undefined>,
    options?: UpdateManyOptions,
  ): Promise<BulkProgress>;
  /** Waits until the declared indexes and rules are built, and builds them if no other process does. */
  ready(options?: BuildOptions): Promise<void>;
  describe(options?: CallOptions): Promise<CollectionInfo>;
  /** Compares the records with all indexes and rules, and with the schema of this handle, in one snapshot. */
  check(options?: CheckOptions<RecordKey<T, K>>): Promise<CollectionCheck<RecordKey<T, K>>>;
  /** Removes an index and its entries, and reports whether it existed. Only a declaration with a higher `version` brings it back. */
  dropIndex(name: string, options?: CallOptions): Promise<boolean>;
  /** Removes a check, and reports whether it existed. Only a declaration with a higher `version` brings it back. */
  dropCheck(name: string, options?: CallOptions): Promise<boolean>;
  /** Removes a reference, and reports whether it existed. Only a declaration with a higher `version` brings it back. */
  dropReference(name: string, options?: CallOptions): Promise<boolean>;
  /** Removes the collection with all its records, unless another collection refers to it. If the call fails, call it again. */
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
      readonly indexes?: IndexDeclarations<string, KnownFields<T, Given>>;
      readonly checks?: KnownChecks<T, Checked> | undefined;
      readonly derive: (record: Input, before: T | undefined) => Derived;
    },
    options?: CollectionOptions,
  ): Promise<Collection<DerivedRecord<T, Derived>, K, I, DerivedInput<Input, Derived>>>;
  /**
   * Opens a collection by its stored declaration. Its writes are checked by the stored shape.
   * @throws {SynodError} `not-found`
   */
  collection(name: string, declaration?: undefined, options?: OpenOptions): Promise<Collection>;
  /**
   * Declares a collection: creates it if it is missing, and builds the indexes and rules that it lacks. Drops nothing.
   *
   * With `collection<User>(…)`, the compiler checks records and conditions. To check keys and the names of indexes too, pass
   * `schema: recordType<User>()` instead.
   * @throws {SynodError} `failed-precondition` if the key, an index or a rule contradicts the stored one, or if stored records break a new
   * rule; `already-exists` if a new unique index meets duplicates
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
      readonly indexes?: IndexDeclarations<string, KnownFields<T, Given>>;
      readonly checks?: KnownChecks<T, Checked> | undefined;
    },
    options?: CollectionOptions,
  ): Promise<Collection<T, K, I, Input>>;
  /** Lists the collections that the user may read. */
  collections(options?: CallOptions): Promise<CollectionInfo[]>;
}
