import type { BulkOptions, BulkProgress, DryRunOptions, UpdateManyOptions } from './bulk-work';
import type { QueryPath } from './conditions';
import type { DryRun } from './dry-runs';
import type { CallOptions } from './options';
import type { QueryPlan } from './queries';
import type { AggregateOptions, EachPath, GroupTotals, Period, PeriodField } from './totals';

/** Record with its version and its expiry. */
export interface RecordEntry<T> {
  /** Fields of the record. */
  readonly record: T;
  /** Timestamp of the last write; 0 for a write that the reading transaction has made itself. */
  readonly version: bigint;
  /** Time at which the record expires; undefined for a permanent record. */
  readonly expiresAt: Date | undefined;
}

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
