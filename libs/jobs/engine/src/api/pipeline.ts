import type { ColumnType, ValueOf } from '../cells/column-types';
import type { Comparable } from '../values/compare';
import type { Decimal } from '../values/decimal';
import type { Time } from '../values/times';
import type { ParamDeclarations, Params, ParamValues } from './context';
import type { CollectionInput, CollectionOutput, JobLimits, Merging, ReadingOptions, Replacing } from './job';
import type { TableOutput } from './table';

/** Part of a key. A number, a bigint and a `Decimal` of the same value are equal, and so are a `Date` and its `Temporal.Instant`. */
export type KeyPart = string | number | bigint | Decimal | boolean | Time | Uint8Array | null;

/**
 * Key by which rows are grouped, joined or sorted. An array is a tuple, and sorts by its first part, then by the second, and so on.
 *
 * Keys sort in ascending order, with null first, and text by code point. Rows with equal keys come in an order that is arbitrary, but the same
 * in every run. For a descending order, negate a number, a decimal (`negated()`) or a Date's `getTime()`. To put null after all numbers, return
 * `Infinity` in its place. `undefined` is an error.
 *
 * `min`, `max`, `top` and `sorted` refuse a column of a file that has no declared type, if all its texts look like numbers or all like times,
 * and their order as text may be wrong. Declare its type, or `'string'` to sort it as text.
 */
export type RowKey = KeyPart | readonly KeyPart[];

/** Type to which a key of the other side of a join must belong. */
export type MatchingKey<K> =
  null | (K extends readonly unknown[] ? { readonly [At in keyof K]: Widened<K[At]> } : Widened<K>);

type Widened<K> = null | (K extends boolean ? boolean : Comparable<K>);

type Numeric = number | bigint | Decimal;

/** Makes the compiler take an array for a tuple. */
type KeyOrTuple = RowKey | readonly [KeyPart, ...KeyPart[]];

/**
 * Rows at one point of a pipeline. The methods only describe work; the workers do it later. Each step returns new rows, and rows that several
 * steps take are computed once.
 *
 * Rows hold JSON values, bigints, bytes, Dates, decimals, and days and times of `Temporal`. Other values, such as `NaN` or a `Map`, fail at the
 * next grouping, join or output. A field that is `undefined` counts as missing.
 */
export interface Rows<T> {
  /**
   * Replaces each row with the result of a function.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const sales = read<{ cents: number }>({ collection: 'sales' });
   *   sales.map(({ cents }) => ({ dollars: cents / 100 })).write({ folder: 'out' });
   * });
   * console.log((await runLocal(pipeline, { sales: [{ cents: 250 }] })).outputs.out); // [ { dollars: 2.5 } ]
   * ```
   */
  map<U>(convert: (row: T) => U): Rows<U>;
  /**
   * Keeps the rows that pass a type guard, and narrows their type.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const sales = read<{ cents: number }>({ collection: 'sales' });
   *   sales.filter((sale) => sale.cents > 100).write({ folder: 'out' });
   * });
   * console.log((await runLocal(pipeline, { sales: [{ cents: 250 }, { cents: 50 }] })).outputs.out); // [ { cents: 250 } ]
   * ```
   */
  filter<U extends T>(keeps: (row: T) => row is U): Rows<U>;
  /** Returns the rows for which the function gives a truthy value. `undefined` is an error: write `Boolean(row.coupon)` for an optional field. */
  filter(keeps: (row: T) => unknown): Rows<T>;
  /**
   * Replaces each row with any number of rows. The function returns an array, or is a generator.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const posts = read<{ tags: string[] }>({ collection: 'posts' });
   *   posts.flatMap((post) => post.tags.map((tag) => ({ tag }))).write({ folder: 'out' });
   * });
   * console.log((await runLocal(pipeline, { posts: [{ tags: ['a', 'b'] }] })).outputs.out); // [ { tag: 'a' }, { tag: 'b' } ]
   * ```
   */
  flatMap<U>(expand: (row: T) => Iterable<U> & object): Rows<U>;
  /**
   * Groups the rows by a {@link RowKey}, for a step that works on each group.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const cities = read<{ city: string }>({ collection: 'sales' }).groupBy((sale) => sale.city);
   *   cities.aggregate(({ count }) => ({ n: count() })).write({ folder: 'out' });
   * });
   * console.log((await runLocal(pipeline, { sales: [{ city: 'Oslo' }, { city: 'Oslo' }] })).outputs.out); // [ { key: 'Oslo', n: 2 } ]
   * ```
   */
  groupBy<K extends KeyOrTuple>(key: (row: T) => K): Groups<K, T>;
  /**
   * Computes one row from all rows, even if there are none.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const sales = read<{ cents: number }>({ collection: 'sales' });
   *   sales.aggregate(({ sum }) => ({ total: sum((sale) => sale.cents) })).write({ folder: 'out' });
   * });
   * console.log((await runLocal(pipeline, { sales: [{ cents: 250 }, { cents: 50 }] })).outputs.out); // [ { total: 300 } ]
   * ```
   */
  aggregate<A extends Aggregates>(choose: (aggregators: Aggregators<T, null>) => A): Rows<AggregateValues<A>>;
  /**
   * Keeps the `count` rows with the smallest keys, in their order. Negate a number to get the largest.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const sales = read<{ cents: number }>({ collection: 'sales' });
   *   sales.top(1, (sale) => -sale.cents).write({ folder: 'out' });
   * });
   * console.log((await runLocal(pipeline, { sales: [{ cents: 50 }, { cents: 250 }] })).outputs.out); // [ { cents: 250 } ]
   * ```
   */
  top(count: number, by: (row: T) => RowKey): Rows<T>;
  /**
   * Pairs each row with each row of `right` that has the same key. A key that is null, or has a part that is null, matches nothing.
   * If the keys of the two sides have no type in common, as when text from CSV meets numbers, the pipeline fails instead of matching nothing.
   * One task joins all rows of a key, and holds those of `right`.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const people = read<{ id: number; name: string }>({ collection: 'people' });
   *   read<{ by: number; cents: number }>({ collection: 'sales' })
   *     .join(people, (sale) => sale.by, (person) => person.id)
   *     .map(([{ cents }, { name }]) => ({ name, cents }))
   *     .write({ folder: 'out' });
   * });
   * const { outputs } = await runLocal(pipeline, { people: [{ id: 9, name: 'Ada' }], sales: [{ by: 9, cents: 50 }] });
   * console.log(outputs.out); // [ { name: 'Ada', cents: 50 } ]
   * ```
   */
  join<R, K extends KeyOrTuple>(
    right: Rows<R>,
    leftKey: (row: T) => K,
    rightKey: (row: R) => MatchingKey<K>,
  ): Rows<[T, R]>;
  /**
   * Joins as `join` does, and pairs each row that has no match with null.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const people = read<{ id: number; name: string }>({ collection: 'people' });
   *   read<{ by: number }>({ collection: 'sales' })
   *     .leftJoin(people, (sale) => sale.by, (person) => person.id)
   *     .map(([, person]) => ({ name: person?.name ?? 'unknown' }))
   *     .write({ folder: 'out' });
   * });
   * const { outputs } = await runLocal(pipeline, { people: [{ id: 9, name: 'Ada' }], sales: [{ by: 7 }] });
   * console.log(outputs.out); // [ { name: 'unknown' } ]
   * ```
   */
  leftJoin<R, K extends KeyOrTuple>(
    right: Rows<R>,
    leftKey: (row: T) => K,
    rightKey: (row: R) => MatchingKey<K>,
  ): Rows<[T, R | null]>;
  /**
   * Adds the rows of others, and keeps duplicates.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   read({ collection: 'web' }).union(read({ collection: 'shop' })).write({ folder: 'out' });
   * });
   * console.log((await runLocal(pipeline, { web: [{ id: 1 }], shop: [{ id: 1 }] })).outputs.out); // [ { id: 1 }, { id: 1 } ]
   * ```
   */
  union<U = T>(...others: readonly Rows<U>[]): Rows<T | U>;
  /**
   * Keeps one of each set of equal rows. The order of an object's fields does not matter, and a null field equals a missing one.
   * Values are compared as keys are.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   read({ files: 'visits.jsonl' }).distinct().write({ folder: 'out' });
   * });
   * console.log((await runLocal(pipeline, { 'visits.jsonl': [{ id: 1 }, { id: 1 }] })).outputs.out); // [ { id: 1 } ]
   * ```
   */
  distinct(): Rows<T>;
  /**
   * Converts the named columns as `columns` of `read` does, and keeps the others. A query then knows their types, even without rows.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   read({ files: 'sales.csv' }).typed({ cents: 'integer' }).write({ folder: 'out' });
   * });
   * console.log((await runLocal(pipeline, { 'sales.csv': ['city,cents', 'Oslo,50'] })).outputs.out); // [ { city: 'Oslo', cents: 50 } ]
   * ```
   */
  typed<Row, const C extends InputColumns>(this: Rows<Row>, types: C): Rows<Omit<Row, keyof C> & RowOf<C>>;
  /**
   * Writes the rows to an output. The same rows may also go on to further steps.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   read({ collection: 'sales' }).write({ collection: 'archive', merge: true });
   * });
   * console.log((await runLocal(pipeline, { sales: [{ id: 1 }] })).outputs.archive); // [ { id: 1 } ]
   * ```
   */
  write(output: PipelineOutput<T>): void;
}

/** Rows that are grouped by a key. The rows whose key is null form one group. */
export interface Groups<K, T> {
  /**
   * Computes one row for each group, which has the group's key in the field `key`.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const cities = read<{ city: string; cents: number }>({ collection: 'sales' }).groupBy((sale) => sale.city);
   *   cities.aggregate(({ avg }) => ({ mean: avg((sale) => sale.cents) })).write({ folder: 'out' });
   * });
   * const sales = [{ city: 'Oslo', cents: 250 }, { city: 'Oslo', cents: 50 }];
   * console.log((await runLocal(pipeline, { sales })).outputs.out); // [ { key: 'Oslo', mean: 150 } ]
   * ```
   */
  aggregate<A extends Aggregates & { readonly key?: never }>(
    choose: (aggregators: Aggregators<T>) => A,
  ): Rows<
    {
      /** Key of the group. */
      key: K;
    } & AggregateValues<A>
  >;
  /**
   * Keeps the `count` rows with the smallest keys of each group, in their order. Negate a number to get the largest.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const cities = read<{ city: string; cents: number }>({ collection: 'sales' }).groupBy((sale) => sale.city);
   *   cities.top(1, (sale) => -sale.cents).write({ folder: 'out' });
   * });
   * const sales = [{ city: 'Oslo', cents: 250 }, { city: 'Oslo', cents: 50 }];
   * console.log((await runLocal(pipeline, { sales })).outputs.out); // [ { city: 'Oslo', cents: 250 } ]
   * ```
   */
  top(count: number, by: (row: T) => RowKey): Rows<T>;
  /**
   * Passes the rows of each group to a function, in the order of `by`. The rows are a stream, which can be read once.
   * So a group may have any size, unless you copy it with `[...rows]`. The function returns or yields the new rows.
   * @example
   * ```ts
   * const pipeline = definePipeline(({ read }) => {
   *   const visitors = read<{ user: string; at: number; page: string }>({ collection: 'clicks' }).groupBy((click) => click.user);
   *   visitors.sorted((click) => click.at, (rows, user) => [{ user, path: [...rows].map((row) => row.page).join() }]).write({ folder: 'out' });
   * });
   * const clicks = [{ user: 'ada', at: 2, page: 'cart' }, { user: 'ada', at: 1, page: 'home' }];
   * console.log((await runLocal(pipeline, { clicks })).outputs.out); // [ { user: 'ada', path: 'home,cart' } ]
   * ```
   */
  sorted<U>(by: (row: T) => RowKey, process: (rows: Iterable<T>, key: K) => Iterable<U> & object): Rows<U>;
}

/** Description of one computed field. */
export interface Aggregate<V> {
  /** Type of the field, for the compiler. The property does not exist. */
  readonly 'synod.aggregate'?: V;
}

type Aggregates = Readonly<Record<string, Aggregate<unknown>>>;

type AggregateValues<A> = { -readonly [Name in keyof A]: A[Name] extends Aggregate<infer V> ? V : never };

/** Functions that describe the fields of `aggregate`. Each ignores null, and refuses `undefined`. `None` is the result for no rows. */
export interface Aggregators<T, None = never> {
  /** Counts the rows, or with `value` those whose value is not null. */
  readonly count: (value?: (row: T) => unknown) => Aggregate<number>;
  /**
   * Adds numbers exactly, as the decimals that JavaScript prints for them, and rounds once. So three times 0.99 is 2.97. A sum of decimals is a
   * decimal. A sum of integers is a bigint if one of them is, or if it lies beyond ±(2^53 - 1). The sum of no values is the number 0, which
   * `Decimal.from` takes too.
   */
  readonly sum: <V extends Numeric | null>(
    value: (row: T) => V,
  ) => Aggregate<
    V extends bigint | Decimal ? (V extends bigint ? bigint : Decimal) | ([None] extends [never] ? never : 0) : number
  >;
  /** Gives the number that is nearest to the exact mean; null for no values. */
  readonly avg: <V extends Numeric | null>(value: (row: T) => V) => Aggregate<number | (V & null) | None>;
  /** Gives the first value in the order of {@link RowKey}; null for no values. */
  readonly min: <V extends KeyOrTuple>(value: (row: T) => V) => Aggregate<V | None>;
  /** Gives the last value in the order of {@link RowKey}; null for no values. */
  readonly max: <V extends KeyOrTuple>(value: (row: T) => V) => Aggregate<V | None>;
}

/**
 * Type to which a column of an input is converted. With a question mark, a cell without a value is null; otherwise it is a bad record.
 * In CSV, an empty cell without quotes is null, and `""` is empty text. A `string` without a question mark gives empty text for both.
 */
export type InputColumnType = ColumnType | `${ColumnType}?`;

/** Types of columns by their names. */
export type InputColumns = Readonly<Record<string, InputColumnType>>;

/** Row that has the given columns. */
export type RowOf<C> = {
  -readonly [Name in keyof C]: C[Name] extends `${infer Type}?` ? ValueOf<Type> | null : ValueOf<C[Name]>;
};

/** Files, folders or globs, with the options of a job's input. */
export type FilesInput = {
  /** Path, folder or glob, or a list of those, as in {@link JobInput}. */
  readonly files: string | readonly string[];
} & ReadingOptions;

/**
 * Function that starts the rows of an input. Nothing checks the type `T` at run time.
 *
 * No number of JSON is rounded. A column of a decimal type, `bigint` or `string` gets the digits of the file. Without a type, a number that a
 * double would change is a bad record; in a column of the type `json`, it is a {@link Decimal}. A double that is printed with 17
 * digits, such as `0.10000000000000001`, counts as that double.
 */
export interface Read {
  /** Reads the named columns of files, and converts each to its type. */
  <const C extends InputColumns>(input: Omit<FilesInput, 'columns'> & { readonly columns: C }): Rows<RowOf<C>>;
  /** Converts the columns that `types` names, and keeps the others as they are. */
  <const C extends InputColumns>(
    input: (FilesInput | CollectionInput) & { readonly types: C },
  ): Rows<Record<string, unknown> & RowOf<C>>;
  /** Reads each line of files as text. */
  (input: FilesInput & { readonly format: 'text' }): Rows<string>;
  /** Reads the keys with a prefix. Each value is parsed as JSON, or with the format `text` stays whole as text. */
  <V = unknown>(input: {
    readonly store: string;
    readonly format?: 'text';
  }): Rows<{
    /** Whole key, with the prefix. */
    key: string;
    /** Value of the key. */
    value: V;
  }>;
  /** Reads files with the types that they have. Cells of CSV are text, and each timestamp of Parquet with a zone is a `Temporal.Instant`. */
  <T = Record<string, unknown>>(input: FilesInput): Rows<T>;
  /** Reads the records of a collection, or those that match `where`. */
  <T = Record<string, unknown>>(input: CollectionInput<T>): Rows<T>;
}

/**
 * Function that runs a query in DuckDB, in one task. Nothing checks the type `T` at run time. If the result goes directly to a folder, the rows
 * keep the query's order, unless `onError` is `'skip'`.
 *
 * Tables:
 *
 * - `filter`, `top`, `distinct` and `union` keep declared types, schemas and the types of CSV cells, even if no row passes. After a `map`, the
 *   values decide.
 * - A row that is no object is the column `value`. A field that no row has is no column, unless it is declared.
 * - Cells of CSV such as `1.5e3` or `0.30000000000000004` make a `DOUBLE`. A cell such as `+4755`, `1E5` or `1,5` makes its column text. `""` is
 *   empty text in a column of text, and null in any other. Texts of JSON files become days and times as cells do, but never numbers.
 * - A column with nanoseconds has a type such as `TIMESTAMPTZ_NS`, which holds only the years 1678 to 2261. Parquet's `INT96` is one, except in
 *   files of Spark; for other years, declare it `'timestamp-micros'`.
 * - An undeclared decimal is a `DECIMAL(15, s)` if it fits, and has at most four digits after the point. DuckDB fails if a product of those needs
 *   more than 18 digits; declare or cast a wider type then.
 * - Files may widen a type, and add fields to a struct. A query cannot use a column that mixes other types, that a CSV or Parquet file with rows
 *   lacks without `optionalColumns`, or that has a decimal of more than 38 digits or half of a surrogate pair. Nor can it use JSON that Synod
 *   reads, if one field has both text and numbers that a double cannot hold.
 * - A folder of JSON lines that a pipeline has filled from CSV without declared types holds its numbers and times as text. A query that uses
 *   such a column fails until you declare its type.
 * - Synod reads a local Parquet file in place of DuckDB, which is slower, if DuckDB would misread it or if `columns` needs a conversion. Either
 *   way, the page checksums of the used columns are verified.
 * - DuckDB skips rows of Parquet by statistics only in files of DuckDB 1, Arrow 7, parquet-mr 1.10 (Spark), their later releases, and Synod.
 *
 * In a collection, `5` and `5n` are different keys. So before you write a column there, cast it to `BIGNUM` if it has integers both below and
 * beyond 2^53. Do the same if it has the name of a table's column with bigints below 2^53, which would come back as numbers.
 * @param tables rows by the name that the query uses for them
 * @param values values of the parameters, which the query writes as `$name`. They keep their types. A number with at most nine digits after
 * the point is an exact decimal, as a literal is; `$x::DOUBLE` makes it a double.
 */
export type Sql = <T = Record<string, unknown>>(
  tables: Readonly<Record<string, Pick<Rows<unknown>, 'map'>>>,
  query: string,
  values?: Readonly<Record<string, KeyPart>>,
) => Rows<T>;

type FieldOf<T> = unknown extends T ? string : T extends unknown ? keyof T & string : never;

/** Table whose columns are the given fields. It needs no `columns` if its rows come from a query, or from a `read` that has them. */
type WithColumns<Table, Field extends string> = Table extends { readonly columns: infer Columns }
  ? Omit<Table, 'columns'> & {
      /** Names of the columns, or their types by name. */
      readonly columns?:
        | Readonly<Record<Field, InputColumnType>>
        | (readonly string[] extends Columns ? readonly Field[] : never)
        | (Columns & '*');
    }
  : never;

/**
 * Place for rows: a folder, a declared collection, or a prefix in the store. `{time}` in a folder or a prefix stands for the pipeline's time.
 *
 * - A table needs no `columns` if its rows come from `sql` or from a `read` with `columns`, and pass only `filter`. After such a `read`, they may
 *   also pass `top`, `distinct` and `union`.
 * - After a grouping, each file is in the order of the keys. `--reducers 1` gives one file, as a `top` without groups always does.
 * - A collection stores a decimal as a number, an instant as a `Date`, a day as the `Date` of its midnight in UTC, and a time of day as text. A
 *   value that would lose a digit fails the write, and so does a local time. For a prefix, convert all these to text or numbers first.
 * - In a prefix or a collection, two rows with the same key fail the pipeline. Several outputs may share such a place only if it is new;
 *   otherwise, use `union`.
 * - A pipeline may write a collection that it reads. It then leaves alone the records that have changed since its snapshot.
 */
export type PipelineOutput<T = unknown> = Replacing &
  (
    | {
        /** Path of the folder, local or `s3://BUCKET/FOLDER`. */
        readonly folder: string;
        /** One JSON object on each line, which is the default. A time becomes ISO 8601 text. */
        readonly format?: 'jsonl';
        /** Whether to compress the files. */
        readonly gzip?: boolean;
        /** Columns whose values choose the folder of each row, as in {@link TableOutput}. */
        readonly partitionBy?: readonly string[];
      }
    | (T extends string
        ? {
            /** Path of the folder, local or `s3://BUCKET/FOLDER`. */
            readonly folder: string;
            /** One string on each line. */
            readonly format: 'text';
            /** Whether to compress the files. */
            readonly gzip?: boolean;
          }
        : never)
    | WithColumns<TableOutput, FieldOf<T>>
    | (Omit<CollectionOutput, 'fields'> & Merging)
    | ([T] extends [{ readonly key: string | number | bigint; readonly value: unknown }]
        ? {
            /** Prefix that is put before the `key` of each row. The row's `value` is stored there. */
            readonly store: string;
          } & Merging
        : never)
  );

/** Argument of the function that describes a pipeline. */
export interface PipelineContext<P = Params> {
  /** Function that starts the rows of an input. */
  readonly read: Read;
  /** Function that runs a query in SQL. */
  readonly sql: Sql;
  /** Due time of the schedule that started the pipeline, the submitter's `time`, or else the time of the submission. Use it instead of the clock. */
  readonly time: Date;
  /** Values of the pipeline's parameters. */
  readonly params: ParamValues<P>;
}

/** Choices that apply to each stage of a pipeline, as they do to a job. */
export interface PipelineOptions<P = Params> {
  /** Parameters, which the submitter may set. */
  readonly params?: ParamDeclarations<P>;
  /**
   * Policy for a row on which a function fails. The default is `fail`. `skip` drops the row that entered the stage, with all rows that the stage
   * has made of it, or the group in `sorted`. A bad record counts once, however many stages read it. With `skip`, a pipeline may need more stages.
   */
  readonly onError?: 'fail' | 'skip';
  /** Maximum number of rows that each stage may skip. The default is 100. */
  readonly maxSkipped?: number;
  /** Whether the functions always give the same result for the same row. The default is true. */
  readonly deterministic?: boolean;
  /** Whether a step may lead to no `write`, as when a parameter chooses among several. Such a step does not run. The default is false. */
  readonly allowUnusedSteps?: boolean;
  /** Limits for each task. */
  readonly limits?: JobLimits;
}

/** Result of `definePipeline`. */
export interface Pipeline<P = Params> extends PipelineOptions<P> {
  /** Function that describes the steps. */
  readonly build: (context: PipelineContext<P>) => void;
}

/**
 * Defines a pipeline. Make the result the default export of a file, and run the file with `synod mr run`.
 * @param build describes the steps. It runs at the submitter and in every task, and must describe the same steps each time.
 * @example
 * ```ts
 * export default definePipeline(({ read }) => {
 *   read<{ customer: string; cents: number }>({ collection: 'orders' })
 *     .groupBy((order) => order.customer)
 *     .aggregate(({ sum }) => ({ cents: sum((order) => order.cents) }))
 *     .write({ folder: 'totals' });
 * });
 * ```
 */
export function definePipeline(build: (context: PipelineContext) => void): Pipeline;
/** Defines a pipeline with parameters, limits or a policy for bad rows. */
export function definePipeline<P = Params>(
  options: PipelineOptions<P>,
  build: (context: PipelineContext<P>) => void,
): Pipeline<P>;
export function definePipeline(first: object, second?: object): object {
  return { ...(second && first), build: second ?? first, [Symbol.for('synod.pipeline')]: true };
}
