import type { ColumnType, ValueOf } from '../cells/column-types';
import type { Comparable } from '../values/compare';
import type { Decimal } from '../values/decimal';
import type { Time } from '../values/times';
import type { ParamDeclarations, Params, ParamValues } from './context';
import type { CollectionInput, CollectionOutput, JobLimits, Merging, ReadingOptions, Replacing } from './job';
import type { TableOutput } from './table';

/** Part of a key. A number, a bigint and a `Decimal` of the same value are equal, and so are a `Date` and its `Temporal.Instant`. */
export type KeyPart = string | number | bigint | Decimal | boolean | Time | Uint8Array | null;

/** Key by which rows are grouped, joined or sorted. An array is a tuple, and sorts by its first part, then by the second, and so on. */
export type RowKey = KeyPart | readonly KeyPart[];

/** Type to which a key of the other side of a join must belong. */
export type MatchingKey<K> =
  null | (K extends readonly unknown[] ? { readonly [At in keyof K]: Widened<K[At]> } : Widened<K>);

type Widened<K> = null | (K extends boolean ? boolean : Comparable<K>);

type Numeric = number | bigint | Decimal;

/** Makes the compiler take an array for a tuple. */
type KeyOrTuple = RowKey | readonly [KeyPart, ...KeyPart[]];

/** Rows at one point of a pipeline. The methods only describe work; the workers do it later. */
export interface Rows<T> {
  map<U>(convert: (row: T) => U): Rows<U>;
  filter<U extends T>(keeps: (row: T) => row is U): Rows<U>;
  /** Returns the rows for which the function gives a truthy value. `undefined` is an error: write `Boolean(row.coupon)` for an optional field. */
  filter(keeps: (row: T) => unknown): Rows<T>;
  /** Replaces each row with any number of rows. The function returns an array, or is a generator. */
  flatMap<U>(expand: (row: T) => Iterable<U> & object): Rows<U>;
  groupBy<K extends KeyOrTuple>(key: (row: T) => K): Groups<K, T>;
  /** Computes one row from all rows, even if there are none. */
  aggregate<A extends Aggregates>(choose: (aggregators: Aggregators<T, null>) => A): Rows<AggregateValues<A>>;
  /** Keeps the `count` rows with the smallest keys, in their order. Negate a number to get the largest. */
  top(count: number, by: (row: T) => RowKey): Rows<T>;
  /** Pairs each row with each row of `right` that has the same key. A key that is null, or has a part that is null, matches nothing. */
  join<R, K extends KeyOrTuple>(
    right: Rows<R>,
    leftKey: (row: T) => K,
    rightKey: (row: R) => MatchingKey<K>,
  ): Rows<[T, R]>;
  /** Joins as `join` does, and pairs each row that has no match with null. */
  leftJoin<R, K extends KeyOrTuple>(
    right: Rows<R>,
    leftKey: (row: T) => K,
    rightKey: (row: R) => MatchingKey<K>,
  ): Rows<[T, R | null]>;
  /** Adds the rows of others, and keeps duplicates. */
  union<U = T>(...others: readonly Rows<U>[]): Rows<T | U>;
  /** Keeps one of each set of equal rows. The order of an object's fields does not matter, and a null field equals a missing one. */
  distinct(): Rows<T>;
  /** Converts the named columns as `columns` of `read` does, and keeps the others. A query then knows their types, even without rows. */
  typed<Row, const C extends InputColumns>(this: Rows<Row>, types: C): Rows<Omit<Row, keyof C> & RowOf<C>>;
  write(output: PipelineOutput<T>): void;
}

/** Rows that are grouped by a key. The rows whose key is null form one group. */
export interface Groups<K, T> {
  /** Computes one row for each group, which has the group's key in the field `key`. */
  aggregate<A extends Aggregates & { readonly key?: never }>(
    choose: (aggregators: Aggregators<T>) => A,
  ): Rows<{ key: K } & AggregateValues<A>>;
  /** Keeps the `count` rows with the smallest keys of each group, in their order. Negate a number to get the largest. */
  top(count: number, by: (row: T) => RowKey): Rows<T>;
  /** Passes the rows of each group to a function, in the order of `by`. The rows are a stream, which can be read once. */
  sorted<U>(by: (row: T) => RowKey, process: (rows: Iterable<T>, key: K) => Iterable<U> & object): Rows<U>;
}

/** Description of one computed field. */
export interface Aggregate<V> {
  /** Type of the field, for the compiler. The property does not exist. */
  readonly 'synod.aggregate'?: V;
}

type Aggregates = Readonly<Record<string, Aggregate<unknown>>>;

type AggregateValues<A> = { -readonly [Name in keyof A]: A[Name] extends Aggregate<infer V> ? V : never };

/** Functions that describe the fields of `aggregate`. Each ignores the values that are null. `None` is the result for no rows. */
export interface Aggregators<T, None = never> {
  /** Counts the rows, or with `value` those whose value is not null. */
  readonly count: (value?: (row: T) => unknown) => Aggregate<number>;
  /** Adds the digits that the values print. A sum of decimals is exact, and one of numbers is rounded once. The sum of no values is the number 0. */
  readonly sum: <V extends Numeric | null>(
    value: (row: T) => V,
  ) => Aggregate<
    V extends bigint | Decimal ? (V extends bigint ? bigint : Decimal) | ([None] extends [never] ? never : 0) : number
  >;
  /** Gives the number that is nearest to the exact mean. */
  readonly avg: <V extends Numeric | null>(value: (row: T) => V) => Aggregate<number | (V & null) | None>;
  readonly min: <V extends KeyOrTuple>(value: (row: T) => V) => Aggregate<V | None>;
  readonly max: <V extends KeyOrTuple>(value: (row: T) => V) => Aggregate<V | None>;
}

/** Type to which a column of an input is converted. With a question mark, a cell without a value is null; otherwise it is a bad record. */
export type InputColumnType = ColumnType | `${ColumnType}?`;

/** Types of columns by their names. */
export type InputColumns = Readonly<Record<string, InputColumnType>>;

/** Row that has the given columns. */
export type RowOf<C> = {
  -readonly [Name in keyof C]: C[Name] extends `${infer Type}?` ? ValueOf<Type> | null : ValueOf<C[Name]>;
};

/** Files, folders or globs, with the options of a job's input. */
export type FilesInput = { readonly files: string | readonly string[] } & ReadingOptions;

/** Function that starts the rows of an input. Nothing checks the type `T` at run time. */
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
  <V = unknown>(input: { readonly store: string; readonly format?: 'text' }): Rows<{ key: string; value: V }>;
  <T = Record<string, unknown>>(input: FilesInput): Rows<T>;
  <T = Record<string, unknown>>(input: CollectionInput<T>): Rows<T>;
}

/**
 * Function that runs a query in DuckDB, in one task. Nothing checks the type `T` at run time.
 * @param tables rows by the name that the query uses for them
 * @param values values of the parameters, which the query writes as `$name`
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
      readonly columns?:
        | Readonly<Record<Field, InputColumnType>>
        | (readonly string[] extends Columns ? readonly Field[] : never)
        | (Columns & '*');
    }
  : never;

/** Place for rows: a folder, a declared collection, or a prefix in the store. `{time}` in a folder or a prefix stands for the pipeline's time. */
export type PipelineOutput<T = unknown> = Replacing &
  (
    | {
        readonly folder: string;
        readonly format?: 'jsonl';
        readonly gzip?: boolean;
        readonly partitionBy?: readonly string[];
      }
    | (T extends string ? { readonly folder: string; readonly format: 'text'; readonly gzip?: boolean } : never)
    | WithColumns<TableOutput, FieldOf<T>>
    | (Omit<CollectionOutput, 'fields'> & Merging)
    | ([T] extends [{ readonly key: string | number | bigint; readonly value: unknown }]
        ? { readonly store: string } & Merging
        : never)
  );

/** Argument of the function that describes a pipeline. */
export interface PipelineContext<P = Params> {
  readonly read: Read;
  readonly sql: Sql;
  /** Due time of the schedule that started the pipeline, or else the time of its submission. Use it instead of the clock. */
  readonly time: Date;
  readonly params: ParamValues<P>;
}

/** Choices that apply to each stage of a pipeline, as they do to a job. */
export interface PipelineOptions<P = Params> {
  /** Parameters, which the submitter may set. */
  readonly params?: ParamDeclarations<P>;
  /** Policy for a row on which a function fails. The default is `fail`. */
  readonly onError?: 'fail' | 'skip';
  /** Maximum number of rows that each stage may skip. The default is 100. */
  readonly maxSkipped?: number;
  /** Whether the functions always give the same result for the same row. The default is true. */
  readonly deterministic?: boolean;
  /** Whether a step may lead to no `write`, as when a parameter chooses among several. Such a step does not run. The default is false. */
  readonly allowUnusedSteps?: boolean;
  readonly limits?: JobLimits;
}

/** Result of `definePipeline`. */
export interface Pipeline<P = Params> extends PipelineOptions<P> {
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
