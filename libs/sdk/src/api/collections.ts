import type { BulkProgress, DryRunOptions, ProgressForecast, UpdateManyOptions } from './bulk-work';
import type {
  CheckedCondition,
  FieldPath,
  FieldValue,
  KnownFields,
  QueryCondition,
  RecordCondition,
} from './conditions';
import type {
  AnyRecord,
  BuildOptions,
  CollectionDeclaration,
  CollectionInfo,
  CollectionOptions,
  DerivedFields,
  DerivedInput,
  DerivedRecord,
  IndexDeclarations,
  LiteralHint,
  OpenOptions,
} from './declarations';
import type { DryRun } from './dry-runs';
import type { CallOptions } from './options';
import type { FindOptions, SelectedRecord } from './queries';
import type { Query, QueryWrites, RecordEntry, RecordQuery } from './query-results';
import type { KeyArgument, RecordKey, RecordWrites } from './record-writes';
import type { IncludeOptions, IncludingRecord, Relations } from './relations';
import type { KnownChecks } from './rules';
import type { ReadOptions, Snapshot, Transaction } from './transactions';
import type { KeyWatchOptions } from './watches';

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
