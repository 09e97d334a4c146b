import type { Decimal } from '../values/decimal';
import type { Time } from '../values/times';
import type { JobContext, JobStore, ParamDeclarations, Params } from './context';
import type { TableOutput } from './table';

/** Key of a pair. A number becomes its decimal text, and sorts as text: 10 comes before 9. */
export type Key = string | number | bigint | Uint8Array;

/**
 * Value of a pair: JSON data, Dates, bigints and bytes, as in a record. A reducer gets them back from `values.json()`.
 * `emit` refuses anything else, and a result that the output cannot hold.
 */
export type Value = string | number | bigint | boolean | object | null;

/** Emits a key-value pair. Bytes are copied immediately. */
export type Emit = (key: Key, value: Value) => void;

/**
 * Adds a whole number (1 by default) to a counter of the job. A task that runs twice counts only once, and skipped records do not count.
 */
export type Count = (name: string, amount?: number) => void;

/** Input of `map`: a line of a file, a CSV row, or a value in the store. It can be read until `map` ends. */
export interface JobRecord<Data = unknown> {
  /** Text of the record, without the line ending. */
  readonly value: string;
  /** Original bytes of the record. */
  readonly bytes: Uint8Array;
  /**
   * Parsed record: the fields of a CSV or Parquet row by column name, or else the text parsed as JSON. An integer beyond ±(2^53 - 1) is a
   * bigint. The type is not checked at run time.
   */
  readonly data: Data;
  /** Key in the store, or path of the file. For the input `logs/*.txt`, the path is relative to `logs/`. */
  readonly key: string;
  /** Synonym of `key`. */
  readonly document: string;
  /** Offset of the record's first byte in the file. Counts bytes of uncompressed UTF-8, or rows in a Parquet file. */
  readonly offset: number;
  /** Id that is unique in the input and equal in every attempt. Send the id to other services as an idempotency key. */
  readonly id: string;
  readonly emit: Emit;
  readonly count: Count;
}

/** Record with everything else that `map` can use. */
export interface MapCall<Data = unknown, P = Params, Source extends string = string>
  extends JobRecord<Data>, JobContext<P> {
  /** Name of the record's input; empty unless the job has named `inputs`. */
  readonly source: Source;
  /** Snapshot of the store, for a job with `lookups: true`. */
  readonly store: JobStore;
}

/** Input of `mapBatch`: whole records of one file with their line endings, or one value in the store. Parquet has no `bytes`. */
export interface JobBatch extends Pick<JobRecord, 'bytes' | 'key' | 'document' | 'offset' | 'emit' | 'count'> {
  /** Emits a pair whose key is the part of `bytes` from `start` up to `end`. Creates no string or array for the key. */
  readonly emitSlice: (start: number, end: number, value: Value) => void;
}

/**
 * Column of a batch in its compact form. The cell of a row is `values[codes === undefined ? row : codes[row]]`. From Parquet, numbers
 * without nulls are a typed array, and text may have a dictionary. Each call gets arrays of its own.
 */
export interface Vector<Cell = unknown> {
  /** Number of rows. */
  readonly length: number;
  readonly values: ArrayLike<Cell>;
  /** Index into `values` for each row, if `values` is a dictionary. A dictionary may have entries that no row uses, such as null. */
  readonly codes: Int32Array | undefined;
}

/** Emits one pair for each row of two columns of the same length. A single number is the value of every pair. */
export type EmitColumns = (keys: Vector | ArrayLike<Key>, values: Vector | ArrayLike<Value> | number) => void;

/** Batch with everything else that `mapBatch` can use. */
export type BatchCall<P = Params, Source extends string = string, Data = unknown> = JobBatch &
  JobContext<P> & {
    readonly source: Source;
    /** Rows of CSV or Parquet as one array for each column. The arrays have the same length, and the values are those of `data`. */
    readonly columns: unknown extends Data
      ? Readonly<Record<string, readonly unknown[]>>
      : { readonly [Name in keyof Data]: readonly Data[Name][] };
    /** The same columns as typed arrays and dictionary codes. */
    readonly vectors: unknown extends Data
      ? Readonly<Record<string, Vector>>
      : { readonly [Name in keyof Data]: Vector<Data[Name]> };
    readonly emitColumns: EmitColumns;
  };

/** Built-in reducer. `sum`, `min` and `max` need numbers. `distinct` yields the different values of a key as a JSON array of strings. */
export type ReducerName = 'sum' | 'count' | 'min' | 'max' | 'distinct';

/** Processes all values of one key. The values are sorted by their bytes, and can be read only once. */
export type Reduce = (key: string, values: Iterable<string>, emit: Emit, count: Count) => void;

/** Values of one key as text, sorted by their bytes: 10 comes before 9. They can be read only once, before the function returns. */
export interface Values extends Iterable<string> {
  /**
   * Yields the values as they were emitted, with their Dates, bigints and bytes. A string is parsed if it is the JSON of an object or
   * an array, and is refused otherwise.
   */
  json<T = unknown>(): Iterable<T>;
}

/** Reducer that also receives the job's parameters and side files. Its pairs with the same key stay in the order of their emission. */
export type ReduceWith<P> = (key: string, values: Values, emit: Emit, count: Count, context: JobContext<P>) => void;

/** Condenses some values of one key before `reduce`. A combiner may run any number of times, and must emit under the same key. */
export type Combine = (key: string, values: Iterable<string>, emit: Emit) => void;

/** Combiner that also receives the job's parameters and side files. */
export type CombineWith<P> = (key: string, values: Values, emit: Emit, context: JobContext<P>) => void;

/** Format of a file: lines of text, JSON lines, or CSV with a header row. */
export type Format = 'text' | 'jsonl' | 'csv';

/** Format of an input. `json` is one array of records, or a sequence of values. `tsv` is CSV with tabs. */
export type InputFormat = Format | 'json' | 'tsv' | 'parquet';

/** Options for reading an input. What is not set is detected from the start of each file, and an ambiguous file stops the job. */
export interface ReadingOptions {
  /** Format of the records. By default, a file's extension decides, and each value in the store is one record. */
  readonly format?: InputFormat;
  /** Encoding of files without a byte order mark, such as `gbk`, `windows-1252` or `utf-16le`. The default is UTF-8. */
  readonly encoding?: string;
  /** Policy for bytes that are invalid in the encoding. The default is `fail`. `replace` substitutes U+FFFD. */
  readonly invalidUtf8?: 'fail' | 'replace';
  /** Character between CSV fields. A comma, a semicolon, a tab and a bar are detected. */
  readonly delimiter?: string;
  /** Form of a quote inside a quoted CSV field: `""` or `\"`. With `none`, quotes are ordinary characters. */
  readonly quotes?: 'doubled' | 'backslash' | 'none';
  /** Whether to drop the spaces around CSV fields. */
  readonly trim?: boolean;
  /** Whether the first CSV row names the columns. Without a header, they are `column1` and so on, or have the names of a list. */
  readonly header?: boolean | readonly string[];
  /** Number of lines above the CSV header. */
  readonly skipLines?: number;
  /** Columns of a CSV or Parquet file that `data` has. The default is all. Name them for speed: the others are not read. */
  readonly columns?: readonly string[];
  /** Columns that only some files have. In the rows of the other files, they are null. */
  readonly optionalColumns?: readonly string[];
  /** Whether a folder such as `year=2026/` gives its files a column. The default is true. */
  readonly folderColumns?: boolean;
  /** Conditions on the columns that folders give. Folders that do not meet them are skipped. */
  readonly where?: Readonly<Record<string, FolderCondition>>;
}

/** Value with which the value of a folder is compared. Numbers, days and times are compared as such, so 3 matches `month=03`. */
export type FolderValue = string | number | bigint | Decimal | Time;

/** One value, a list of values, or a range with its ends included. */
export type FolderCondition =
  FolderValue | null | readonly (FolderValue | null)[] | { readonly min?: FolderValue; readonly max?: FolderValue };

/** Input of a job: files, folders or globs, a key prefix in the store, or a collection. Files with gzip or zstd are decompressed. */
export type JobInput<Data = unknown> =
  | (({ readonly files: string | readonly string[] } | { readonly store: string }) &
      ReadingOptions & { readonly collection?: undefined })
  | (CollectionInput<Data> & Omit<ReadingOptions, 'where'>);

/** Input from a collection. */
export interface CollectionInput<Data = unknown> {
  readonly collection: string;
  /** Condition as in `find`, with the operators of `synod/jobs`. It is evaluated once, when the job is submitted. */
  readonly where?: unknown extends Data ? object : OrOperator<InputFields<Data>>;
  /** Fields that `where` may name, or compare with any type, although the collection's shape excludes that. */
  readonly unchecked?: readonly string[];
}

/** Values by field. The compiler does not check a path with dots. */
type InputFields<Data> = Data extends unknown
  ? {
      readonly [Field in (keyof Data & string) | `${string}.${string}`]?: Field extends keyof Data
        ? OrOperator<Compared<Data[Field]> | null>
        : unknown;
    }
  : never;

type Compared<V> = V extends readonly (infer Element)[]
  ? Compared<Element>
  : V extends string
    ? string
    : V extends number
      ? number
      : V;

type OrOperator<V> =
  V | { readonly 'synod.operator': () => readonly [name: string, operands: readonly OrOperator<V>[], field?: unknown] };

/**
 * Output into a collection that the application has declared. Each emitted value is a record with its own key fields.
 * The emitted key is not stored. No schema checks the records.
 * @example
 * ```ts
 * export default defineJob<{ customer: string; cents: number }>({
 *   input: { collection: 'orders', where: { cents: gte(100) } },
 *   map: ({ data, emit }) => emit(data.customer, data.cents),
 *   reduce: 'sum',
 *   output: { collection: 'totals', fields: ['customer', 'cents'] },
 * });
 * ```
 */
export interface CollectionOutput {
  readonly collection: string;
  /** Fields in which a named reducer stores the key, which must be text, and its result. The default is `['key', 'value']`. */
  readonly fields?: readonly [key: string, result: string];
  /**
   * True to let a result lack fields of the record that it replaces, which erases them. Otherwise, such a result fails a job that also
   * reads the collection.
   */
  readonly dropFields?: boolean;
  /** True to write records that do not fit the collection's shape, or without its `derive`. Its checks and references still hold. */
  readonly raw?: boolean;
}

/** Choice for an output in the store. */
export interface Merging {
  /**
   * True to write into a prefix that has keys, or a collection that has records. A result then replaces what has its key, and the rest
   * stays. Otherwise the output must be empty, unless it is also an input. In either case, two results with one key fail the job.
   */
  readonly merge?: boolean;
}

/** Choice for an output that may exist already. */
export interface Replacing {
  /**
   * True to replace an earlier output. A folder changes in one step, and must hold nothing but an output of Synod. A prefix or a
   * collection keeps only the new results. An output cannot both merge and replace.
   */
  readonly replace?: boolean;
}

/** Output of a job: a folder, a prefix for the emitted keys in the store, or a collection. A string names a folder. */
export type JobOutput =
  | string
  | ({ readonly folder: string; readonly format?: Format; readonly gzip?: boolean } & Replacing)
  | (TableOutput & Replacing)
  | ({ readonly store: string } & Merging & Replacing)
  | (CollectionOutput & Merging & Replacing);

/** Limits for each task of a job. A worker applies its own limits where the job sets none. */
export interface JobLimits {
  /** Longest time that user code may spend on one record, or between two values of a key. */
  readonly recordSeconds?: number;
  /** Longest duration of a task. */
  readonly taskSeconds?: number;
  /** Size of the JavaScript heap. */
  readonly heapMb?: number;
  /** Total memory, including buffers. */
  readonly memoryMb?: number;
  /** Size of the temporary files. */
  readonly diskMb?: number;
  /** Size of the results, before compression. */
  readonly outputMb?: number;
}

/** Fields of a job definition other than `map` and `mapBatch`. */
export interface JobParts<P = Params, Data = unknown> {
  /** Default input. The submitter may name another input. */
  readonly input?: JobInput<Data>;
  /** Parameters, which the submitter may set. */
  readonly params?: ParamDeclarations<P>;
  /** Paths of small files by name. The files are read when the job is submitted, and travel with it. The submitter may name other paths. */
  readonly sideFiles?: Readonly<Record<string, string>>;
  /** Whether `map` reads the store. `map` must then be asynchronous, and `concurrency` is 256 by default. */
  readonly lookups?: boolean;
  readonly combine?: CombineWith<P>;
  /** Reducer. Without a reducer, the emitted pairs are the job's results, in input order. */
  readonly reduce?: ReducerName | ReduceWith<P>;
  /** Default output. The submitter may name another output. */
  readonly output?: JobOutput;
  /** Maximum number of unfinished calls of an asynchronous `map` in each task. The default is 1. */
  readonly concurrency?: number;
  /** Maximum number of calls of `map` per second, for the whole job. */
  readonly rate?: number;
  /** Policy for a record or key on which user code fails. The default is `fail`. */
  readonly onError?: 'fail' | 'skip';
  /** Maximum number of records and keys that may be skipped. The job fails if it exceeds this number. The default is 100. */
  readonly maxSkipped?: number;
  /**
   * Whether `map` always emits the same pairs for the same record. The default is true. If it is true and the job has a reducer, the job
   * fails when two attempts of a map task produce different output.
   */
  readonly deterministic?: boolean;
  readonly limits?: JobLimits;
}

/** Definition of a user's job. `Data` is the type of a parsed record, and `P` the type of the parameters. */
export type JobDefinition<Data = unknown, P = Params> = JobParts<P, Data> &
  (
    | { readonly map: (record: MapCall<Data, P>) => unknown; readonly mapBatch?: never }
    | { readonly mapBatch: (batch: BatchCall<P, string, Data>) => void; readonly map?: never }
  );

/** Record of a job with named inputs. A test of `source` narrows the type of `data`. */
export type SourceCall<Sources, P = Params> = {
  [Name in keyof Sources & string]: MapCall<Sources[Name], P, Name>;
}[keyof Sources & string];

/** Definition of a job with several inputs. `Sources` has the type of a parsed record for the name of each input. */
export type NamedInputsDefinition<Sources = Record<string, unknown>, P = Params> = Omit<JobParts<P>, 'input'> & {
  /** Inputs by name. The submitter may name another place for each. */
  readonly inputs: { readonly [Name in keyof Sources]: JobInput<Sources[Name]> };
} & (
    | { readonly map: (record: SourceCall<Sources, P>) => unknown; readonly mapBatch?: never }
    | { readonly mapBatch: (batch: BatchCall<P, keyof Sources & string>) => void; readonly map?: never }
  );

/** Job that is exported as a plain object, without `defineJob`. All its input is read as lines of text. */
export interface PlainJob {
  map(record: Pick<JobRecord, 'document' | 'offset' | 'bytes'> & { readonly line: string }, emit: Emit): void;
  readonly reduce: Reduce;
  readonly combine?: Combine;
}
