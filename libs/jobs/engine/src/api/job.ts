import type { Decimal } from '../values/decimal';
import type { Time } from '../values/times';
import type { JobContext, JobStore, ParamDeclarations, Params } from './context';
import type { TableOutput } from './table';

/** Key of a pair. A number becomes its decimal text, and sorts as text: 10 comes before 9. `NaN` is refused. */
export type Key = string | number | bigint | Uint8Array;

/**
 * Value of a pair: JSON data, Dates, bigints and bytes, as in a record. A field that is `undefined` counts as missing. A reducer gets the
 * values back from {@link Values.json}. On the way to a reducer, `emit` refuses what would not come back: an instance of a class, a `Set`, a
 * function, an invalid `Date`, a lone surrogate, `NaN` in an object, and `undefined` in an array.
 *
 * A result is refused if its output cannot hold it:
 *
 * | output | Dates, and bigints and bytes in an object | instance of a class |
 * | --- | --- | --- |
 * | a collection | kept | refused |
 * | the store | refused, except bigints beyond ±2^53 | refused |
 * | a file | ISO 8601 text, digits, and base64 or the JSON of a `Buffer` | its fields, or its `toJSON` |
 */
export type Value = string | number | bigint | boolean | object | null;

/**
 * Emits a key-value pair. Bytes are copied immediately. Only `emit` makes a result. If a function returns a value instead, and its whole task
 * emits nothing, the job fails.
 *
 * One call of `map` or `reduce` may emit any number of results, which are written after the call has succeeded. Up to 5,000 results and 4 MiB
 * enter the store in one transaction; for a collection, divide 5,000 by one more than the number of indexes. A larger call is written in parts.
 * If its task is interrupted between two parts, the call runs again. The job then fails unless the call emits the same keys in the same order,
 * so derive them from the input. The values must be the same too, unless the job sets `deterministic: false`.
 */
export type Emit = (key: Key, value: Value) => void;

/**
 * Adds a whole number (1 by default) to a counter of the job. A task that runs twice counts only once, and skipped records do not count.
 * A job may have 100 counters.
 */
export type Count = (name: string, amount?: number) => void;

/** Input of `map`: a line of a file, a CSV row, or a value in the store. It can be read until `map` ends. */
export interface JobRecord<Data = unknown> {
  /** Text of the record, without the line ending. */
  readonly value: string;
  /** Original bytes of the record. */
  readonly bytes: Uint8Array;
  /**
   * Parsed record: the fields of a CSV or Parquet row by column name, or else the text parsed as JSON. An integer beyond ±(2^53 - 1) in JSON or
   * Parquet is a bigint, and any other number of JSON is rounded to a double. The type is not checked at run time.
   */
  readonly data: Data;
  /**
   * Key in the store, or path of the file. For the input `logs/*.txt`, the path is relative to `logs/`. For a record of a collection, it is a
   * JSON array of the key values.
   */
  readonly key: string;
  /** Synonym of `key`. */
  readonly document: string;
  /** Offset of the record's first byte in the file. Counts bytes of uncompressed UTF-8, or rows in a Parquet file. */
  readonly offset: number;
  /** Id that is unique in the input and equal in every attempt. Send the id to other services as an idempotency key. */
  readonly id: string;
  /** Function that emits a pair. */
  readonly emit: Emit;
  /** Function that adds to a counter. */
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
  /** Cells of the rows, or their dictionary. */
  readonly values: ArrayLike<Cell>;
  /** Index into `values` for each row, if `values` is a dictionary. A dictionary may have entries that no row uses, such as null. */
  readonly codes: Int32Array | undefined;
}

/**
 * Emits one pair for each row of two columns of the same length. A single number is the value of every pair.
 *
 * With `sum`, `count`, `min` or `max`, it folds the rows of each dictionary code at once. So if a job has `mapBatch`, one of these reducers and
 * named `columns`, each task gets about 16 million rows or 256 MiB of local Parquet. If your function is slow, set a smaller `--split-size`.
 * @example
 * ```ts
 * const job = defineJob<{ city: string; cents: string }>({
 *   input: { files: 'orders.csv', columns: ['city', 'cents'] },
 *   mapBatch({ vectors, columns, emitColumns }) {
 *     emitColumns(vectors.city, columns.cents.map(Number));
 *   },
 *   reduce: 'sum',
 * });
 * console.log((await runLocal(job, ['city,cents', 'Oslo,250', 'Oslo,50'])).pairs); // [ [ 'Oslo', '300' ] ]
 * ```
 */
export type EmitColumns = (keys: Vector | ArrayLike<Key>, values: Vector | ArrayLike<Value> | number) => void;

/** Batch with everything else that `mapBatch` can use. */
export type BatchCall<P = Params, Source extends string = string, Data = unknown> = JobBatch &
  JobContext<P> & {
    /** Name of the batch's input; empty unless the job has named `inputs`. */
    readonly source: Source;
    /** Rows of CSV or Parquet as one array for each column. The arrays have the same length, and the values are those of `data`. */
    readonly columns: unknown extends Data
      ? Readonly<Record<string, readonly unknown[]>>
      : { readonly [Name in keyof Data]: readonly Data[Name][] };
    /** The same columns as typed arrays and dictionary codes. */
    readonly vectors: unknown extends Data
      ? Readonly<Record<string, Vector>>
      : { readonly [Name in keyof Data]: Vector<Data[Name]> };
    /** Function that emits a pair for each row of two columns. */
    readonly emitColumns: EmitColumns;
  };

/**
 * Built-in reducer. `count` yields the number of a key's pairs. `sum`, `min` and `max` need numbers, or bigints within ±2^80, and do not round a
 * result of integers. `distinct` yields the different values of a key as a JSON array of strings, and refuses values that have no text.
 */
export type ReducerName = 'sum' | 'count' | 'min' | 'max' | 'distinct';

/** Processes all values of one key. The values are sorted by their bytes, and can be read only once. */
export type Reduce = (key: string, values: Iterable<string>, emit: Emit, count: Count) => void;

/**
 * Values of one key as text, sorted by their bytes: 10 comes before 9. They can be read only once, before the function returns.
 * For a second loop, `length` or an index, copy them with `[...values]`; only such a copy must fit into the heap.
 *
 * A loop gives a string as it is, a bigint or bytes of UTF-8 as their text, and other JSON data as its JSON. It fails at a `Date`, at other
 * bytes, and at an object or array that holds a Date, bytes or a bigint within ±2^53.
 */
export interface Values extends Iterable<string> {
  /**
   * Yields the values as they were emitted, with their Dates, bigints and bytes. A string is parsed if it is the JSON of an object or
   * an array, and is refused otherwise. Use this method instead of `JSON.parse`, which would round large integers.
   * @example
   * ```ts
   * const job = defineJob({
   *   map: ({ value, emit }) => emit('longest', value.length),
   *   reduce: (key, values, emit) => emit(key, Math.max(...values.json<number>())),
   * });
   * console.log((await runLocal(job, ['a', 'three'])).pairs); // [ [ 'longest', '5' ] ]
   * ```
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

/**
 * Format of an input. `json` is one array of records, or a sequence of values. `tsv` is CSV with tabs.
 *
 * Parquet, gzip and zstd are known by their first bytes. Other binary formats, such as ZIP, Excel workbooks, tar and xz, fail the job, unless
 * `encoding` is `utf-8`. zstd may use no dictionary and no window above 128 MiB. Lines end with LF or CRLF, or with CR in a file without LF.
 * A record must be smaller than 128 MiB. Built-in programs read everything as text.
 *
 * In CSV:
 *
 * - Quoted fields may contain newlines. Broken quotes that run into the next lines fail the job, even with `onError: 'skip'`.
 * - A row of another width, or a second header, is a bad record.
 * - A job ignores a row of only delimiters and spaces. In pipelines and SQL it is a row of nulls, if it has the table's width and
 *   every declared type allows null with `?`. So an empty line is a null in a table of one column.
 * - Names lose the spaces around them, and a repeated name stops the job. An unnamed column is in `data` only where it has a value: the first
 *   as `''`, the others by position, such as `column4`.
 *
 * In Parquet:
 *
 * - The codecs are Snappy, gzip, zstd, Brotli and LZ4. Page checksums are verified if the file has them. An encrypted file or column is
 *   refused.
 * - A row group may have any size. A task holds one page and the dictionary of each column that it reads, and fails beyond 512 MiB.
 * - The older lists and maps of Avro, Thrift and Hive are read too. The keys of a map become text; keys such as records are refused.
 * - A record's `value` is the row as JSON.
 */
export type InputFormat = Format | 'json' | 'tsv' | 'parquet';

/** Options for reading an input. What is not set is detected from the start of each file, and an ambiguous file stops the job. */
export interface ReadingOptions {
  /** Format of the records. By default, a file's extension decides, and each value in the store is one record. */
  readonly format?: InputFormat;
  /**
   * Encoding of files without a byte order mark, such as `gbk`, `windows-1252` or `utf-16le`. The default is UTF-8.
   * Any name that `TextDecoder` knows is allowed. For another encoding, a record's `bytes` and `offset` refer to its text in UTF-8.
   */
  readonly encoding?: string;
  /**
   * Policy for bytes that are invalid in the encoding. With `fail`, the default, `value` and `data` throw. `replace` substitutes U+FFFD.
   * A record's `bytes` passes any bytes through.
   */
  readonly invalidUtf8?: 'fail' | 'replace';
  /** ASCII character between CSV fields. A comma, a semicolon, a tab and a bar are detected, and so is Excel's first line `sep=;`. */
  readonly delimiter?: string;
  /** Form of a quote inside a quoted CSV field: `""` or `\"`. With `none`, quotes are ordinary characters. */
  readonly quotes?: 'doubled' | 'backslash' | 'none';
  /** Whether to drop the spaces around CSV fields. By default, they are dropped if they follow every delimiter, in the header too. */
  readonly trim?: boolean;
  /**
   * Whether the first CSV row names the columns. Without a header, they are `column1` and so on, or have the names of a list.
   * By default, the job stops if the first row could be data: it has a number or a date that is no usual name of a column, or a word that
   * recurs below. Any other first row is the header.
   */
  readonly header?: boolean | readonly string[];
  /**
   * Number of lines above the CSV header. By default, blank lines and titles are skipped if the next row clearly names the columns. The
   * counter `skipped-title-lines` and the job's log show them. If rows with values stand above the header, the job stops.
   */
  readonly skipLines?: number;
  /** Columns of a CSV or Parquet file that `data` has. The default is all. Name them for speed: the others are not read. */
  readonly columns?: readonly string[];
  /**
   * Columns that only some files or JSON records have. In the other rows, they are null. Without this option, each file of CSV or Parquet must
   * have each of `columns`. In a pipeline, some record of JSON must have it too, even if its type has `?`.
   */
  readonly optionalColumns?: readonly string[];
  /**
   * Whether a folder such as `year=2026/` gives its files a column. The default is true.
   * The value is text without percent escapes, or null for `__HIVE_DEFAULT_PARTITION__`. A column of the file itself wins.
   */
  readonly folderColumns?: boolean;
  /**
   * Conditions on the columns that folders give. Folders that do not meet them are skipped.
   * A file outside any folder of such a column stops the job.
   */
  readonly where?: Readonly<Record<string, FolderCondition>>;
}

/**
 * Value with which the value of a folder is compared. Numbers, days and times are compared as such, so 3 matches `month=03`.
 * A day or a time may also be ISO 8601 text. A day equals its midnight, in UTC for an instant. A day against any other time stops the job, and
 * so does a time with a zone against one without.
 */
export type FolderValue = string | number | bigint | Decimal | Time;

/** One value, a list of values, or a range with its ends included. */
export type FolderCondition =
  | FolderValue
  | null
  | readonly (FolderValue | null)[]
  | {
      /** Smallest value that matches. */
      readonly min?: FolderValue;
      /** Largest value that matches. */
      readonly max?: FolderValue;
    };

/** Input of a job: files, folders or globs, a key prefix in the store, or a collection. Files with gzip or zstd are decompressed. */
export type JobInput<Data = unknown> =
  | ((
      | {
          /**
           * Path, folder or glob, or a list of those. Each entry must match a file, and so must each choice in braces. A path that exists is taken
           * literally, so `orders [2026].csv` needs no escapes. Folders and wildcards leave out hidden files, and byproducts such as `_SUCCESS`,
           * `*.crc` and `notes.txt~`, unless the pattern names them. An empty folder has no records, but one with only hidden files is refused.
           *
           * A Delta, Iceberg or Hudi table is refused, and so is one of its partitions if the job may see the table's folder. A single file of such
           * a table is read as it is.
           *
           * Before the job runs, the master checks every file that it splits, and up to 256 others. A task checks the rest when it opens them.
           */
          readonly files: string | readonly string[];
        }
      | {
          /** Prefix of the keys to read; empty for the whole store. Each value is a record. Records arrive shard by shard, not in key order. */
          readonly store: string;
        }
    ) &
      ReadingOptions & { readonly collection?: undefined })
  | (CollectionInput<Data> & Omit<ReadingOptions, 'where'>);

/**
 * Input from a collection. The job reads the ranges of a fitting index, or else scans, and needs no `scan: true`.
 * Records arrive in no promised order. In `map`, `data` is the record, and `key` is a JSON array of its key values, such as `["web",7]`.
 */
export interface CollectionInput<Data = unknown> {
  /** Name of the collection. */
  readonly collection: string;
  /**
   * Condition as in `find`, with the operators of `synod/jobs`. It is evaluated and checked against the collection's shape once, when the job
   * is submitted. If the submitter adds a condition, or names another collection, a record must match this one too.
   */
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
 * Output into a collection that the application has declared. Each emitted value is a record with its own key fields. The emitted key is not
 * stored. The submitter needs permission to read and write the collection. Built-in programs cannot write one.
 *
 * - A result is a bad record if it is no object, lacks a key field, is too large, is unfit for an index, or breaks a check. A result that does
 *   not fit the shape is a bad record in an empty collection, and otherwise fails the job.
 * - The job fails, even with `onError: 'skip'`, if the collection is missing or dropped, if two results have one key, if another record has a
 *   result's unique value, or if a result refers to a missing parent.
 * - Without `raw`, the job is refused if the collection has `derive`, or a schema without a shape.
 *
 * Tasks commit in no promised order, and unique values are checked record by record. So two records cannot swap their unique values, and
 * parents need an earlier job, also within one collection. A repeated or late attempt never undoes a later write of the application.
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
  /** Name of the collection. */
  readonly collection: string;
  /** Fields in which a named reducer stores the key, which must be text, and its result. The default is `['key', 'value']`. */
  readonly fields?: readonly [key: string, result: string];
  /**
   * True to let a result lack fields of the record that it replaces, which erases them. Otherwise, such a result fails a job that also
   * reads the collection, unless the field is null.
   */
  readonly dropFields?: boolean;
  /** True to write records that do not fit the collection's shape, or without its `derive`. Its checks and references still hold. */
  readonly raw?: boolean;
}

/**
 * Choice for an output in the store. A job's own choice applies only to its own output, and the submitter's choice wins over it.
 *
 * A job that does not merge is the only writer of its new output, and its submitter needs permission to read there. Other jobs are refused
 * until it ends. If a result meets a key that an application has created meanwhile, the job fails.
 */
export interface Merging {
  /**
   * True to write into a prefix that has keys, or a collection that has records. A result then replaces what has its key, as `put` does: the old
   * fields and expiry are lost. The rest stays. Without this option, the output must be empty, unless it is also an input. In either case, two
   * results with one key fail the job, perhaps only after its last task.
   */
  readonly merge?: boolean;
}

/** Choice for an output that may exist already. */
export interface Replacing {
  /**
   * True to replace an earlier output. The job is then its only writer. The output cannot also merge, overlap an input, or hold an input file.
   *
   * A folder changes in one step, and must hold nothing but an output of Synod. On a disk, this needs a file system that can exchange two
   * folders, which NFS cannot.
   *
   * A prefix or a collection first gets the results. The master then deletes all other rows, and it is too late to cancel. The submitter
   * needs permission to read and write the whole output. In a collection:
   *
   * - A record that is written again keeps its children. A deleted one applies `onDelete`. The job fails if a reference forbids a deletion, or
   *   if a deletion would change an input or delete a result. Some old records then stay.
   * - If a result needs a unique value that an old record has, that record is deleted at once, and is missing until the job writes it again. In
   *   a collection that is the parent of a reference, such a result fails the job.
   */
  readonly replace?: boolean;
}

/** Output of a job: a folder, a prefix for the emitted keys in the store, or a collection. A string names a folder. */
export type JobOutput =
  | string
  | ({
      /**
       * Path of the folder, local or `s3://BUCKET/FOLDER`.
       * A job that reads it gets `{ key, value }` as `data`; from text and CSV, the value is a string.
       */
      readonly folder: string;
      /**
       * Form of the pairs; `text` by default. Text refuses a newline in a pair, a tab in a key, a CR at the end and a byte order mark at the
       * start. `jsonl` keeps them.
       */
      readonly format?: Format;
      /** Whether to compress the files. */
      readonly gzip?: boolean;
    } & Replacing)
  | (TableOutput & Replacing)
  | ({
      /** Prefix that is put before each emitted key. Results reach the store about once a second. */
      readonly store: string;
    } & Merging &
      Replacing)
  | (CollectionOutput & Merging & Replacing);

/**
 * Limits for each task of a job. A worker applies its own limits where the job sets none.
 * On a small machine, the defaults of `heapMb` and `memoryMb` are lower. A worker runs only as many tasks at once as fit into its memory, and a
 * task that uses more than the worker has fails, whatever its limit.
 */
export interface JobLimits {
  /** Longest time that user code may spend on one record, or between two values of a key. The default is 60. */
  readonly recordSeconds?: number;
  /** Longest duration of a task. By default, there is no limit. */
  readonly taskSeconds?: number;
  /** Size of the JavaScript heap, in MiB. The default is 512. */
  readonly heapMb?: number;
  /** Memory of the whole process, including buffers, in MiB. The default is `heapMb` + 1,536. */
  readonly memoryMb?: number;
  /** Size of the temporary files, with those in `os.tmpdir()`, in MiB. The default is 65,536. */
  readonly diskMb?: number;
  /** Size of the results before compression, in MiB. By default, there is no limit. */
  readonly outputMb?: number;
}

/** Fields of a job definition other than `map` and `mapBatch`. */
export interface JobParts<P = Params, Data = unknown> {
  /** Default input. The submitter may name another input. */
  readonly input?: JobInput<Data>;
  /** Parameters, which the submitter may set. */
  readonly params?: ParamDeclarations<P>;
  /**
   * Paths of small files by name, relative to the current folder: at most 4 MiB in all. The files are read when the job is submitted, and travel
   * with it. The submitter may name other paths.
   */
  readonly sideFiles?: Readonly<Record<string, string>>;
  /** Whether `map` reads the store. `map` must then be asynchronous, and `concurrency` is 256 by default. */
  readonly lookups?: boolean;
  /** Function that condenses values before they cross the network. */
  readonly combine?: CombineWith<P>;
  /** Reducer. Without a reducer, the emitted pairs are the job's results, in input order. */
  readonly reduce?: ReducerName | ReduceWith<P>;
  /** Default output. The submitter may name another output. */
  readonly output?: JobOutput;
  /** Maximum number of unfinished calls of an asynchronous `map` in each task. The default is 1. */
  readonly concurrency?: number;
  /**
   * Maximum number of calls of `map` per second, for the whole job. The job then runs one task at a time, so `concurrency` must be at least
   * the rate times the seconds of a call.
   */
  readonly rate?: number;
  /**
   * Policy for a record or key on which user code fails. The default is `fail`. `skip` drops the record with its pairs and counts, or the key in
   * `reduce`. If the job has more than one record or key, and all of them are skipped, it still fails.
   *
   * Some failures cannot be skipped: an error in `combine`, an uncaught exception, an unhandled rejection, and exceeding `taskSeconds` or `diskMb`.
   * Exceeding `memoryMb` names a record only if its call still runs.
   */
  readonly onError?: 'fail' | 'skip';
  /** Maximum number of records and keys that may be skipped before the job fails. The default is 100, and the maximum 1,000. */
  readonly maxSkipped?: number;
  /**
   * Whether `map` always emits the same pairs for the same record. The default is true. If it is true and the job has a reducer, the job
   * fails when two attempts of a map task produce different output.
   */
  readonly deterministic?: boolean;
  /** Limits for each task. */
  readonly limits?: JobLimits;
}

/** Definition of a user's job. `Data` is the type of a parsed record, and `P` the type of the parameters. */
export type JobDefinition<Data = unknown, P = Params> = JobParts<P, Data> &
  (
    | {
        /**
         * Function that is called for each record. If it returns a promise, it must have the keyword `async`. After a crash, a task that writes
         * into the store continues at its last result, and one that writes a file starts over.
         *
         * Work that is not awaited fails the job. After its last record, a task waits for the timers, requests and promises that could still
         * emit: for `recordSeconds`, or for 1 s if the function is synchronous. An idle connection does no harm. Clear the timer of a
         * `Promise.race`, so that the task need not wait for it. Timers, child processes and temporary files end with the job.
         */
        readonly map: (record: MapCall<Data, P>) => unknown;
        readonly mapBatch?: never;
      }
    | {
        /** Function that is called for many records at once, instead of `map`. The counter `map-input-batches` has the number of successful calls. */
        readonly mapBatch: (batch: BatchCall<P, string, Data>) => void;
        readonly map?: never;
      }
  );

/** Record of a job with named inputs. A test of `source` narrows the type of `data`. */
export type SourceCall<Sources, P = Params> = {
  [Name in keyof Sources & string]: MapCall<Sources[Name], P, Name>;
}[keyof Sources & string];

/** Definition of a job with several inputs. `Sources` has the type of a parsed record for the name of each input. */
export type NamedInputsDefinition<Sources = Record<string, unknown>, P = Params> = Omit<JobParts<P>, 'input'> & {
  /** Up to 32 inputs by name, each with its own format. Those in the store share one snapshot. The submitter may name another place for each. */
  readonly inputs: { readonly [Name in keyof Sources]: JobInput<Sources[Name]> };
} & (
    | {
        /** Function that is called for each record of each input, as in {@link JobDefinition}. */
        readonly map: (record: SourceCall<Sources, P>) => unknown;
        readonly mapBatch?: never;
      }
    | {
        /** Function that is called for many records of one input at once, instead of `map`. */
        readonly mapBatch: (batch: BatchCall<P, keyof Sources & string>) => void;
        readonly map?: never;
      }
  );

/** Job that is exported as a plain object, without `defineJob`. All its input is read as lines of text. */
export interface PlainJob {
  /**
   * Emits the pairs of one line, whose text is `record.line`.
   * @example
   * ```ts
   * const job: PlainJob = {
   *   map: ({ line }, emit) => emit(line, 1),
   *   reduce: (key, values, emit) => emit(key, [...values].length),
   * };
   * console.log((await runLocal(job, ['a', 'a'])).pairs); // [ [ 'a', '2' ] ]
   * ```
   */
  map(record: Pick<JobRecord, 'document' | 'offset' | 'bytes'> & { readonly line: string }, emit: Emit): void;
  /** Function that processes all values of one key. */
  readonly reduce: Reduce;
  /** Function that condenses values before they cross the network. */
  readonly combine?: Combine;
}
