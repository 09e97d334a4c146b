import type { AllowedFolders } from '@synod/files';
import type { AttemptId, Counters } from '@synod/mapreduce';
import type { QueryPart } from '@synod/records';
import type { JobSettings } from '../settings/settings';
import type { LocalFile } from '../shuffle/shuffle-client';
import type { BadRecord, Failure } from './failure';

export type BuiltInName = 'wordcount' | 'index' | 'grep' | 'sort';

/** Program that an attempt runs: a built-in program, a user program or a query. */
export type ProgramOrder =
  | { readonly kind: 'built-in'; readonly name: BuiltInName }
  /** Path of the program bundle, which the worker has already fetched and checked. */
  | { readonly kind: 'user'; readonly path: string }
  /** Path of the query that the built-in pipeline runs. The file is only read as data. */
  | { readonly kind: 'query'; readonly path: string };

/** Part of an input file. A range of a CSV file starts at a row. A range of a gzip file is the whole file. */
export interface FileRange {
  readonly document: Uint8Array;
  readonly start: number;
  readonly end: number;
  /** Fingerprint of the file when the job was planned. If absent, the file is not checked for changes. */
  readonly stamp?: string;
}

/** Keys of one shard, from `start` (included) to `end` (excluded). An empty `end` means no upper limit. */
export interface ShardRange {
  readonly shard: number;
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

/** Records of a collection that match a condition. They take the place of a split's ranges. */
export interface QueryOrder extends QueryPart {
  readonly collection: string;
  readonly condition: string;
}

/** Input of a map attempt. */
export type SplitOrder =
  | { readonly kind: 'files'; readonly folder: Uint8Array; readonly ranges: readonly FileRange[] }
  /** Rows of the store at one timestamp. `bytes` is the estimated size of the keys and values, or 0 if the size is unknown. */
  | {
      readonly kind: 'store';
      readonly readTs: bigint;
      readonly ranges: readonly ShardRange[];
      readonly bytes: number;
      readonly query?: QueryOrder | undefined;
    };

/** Map outputs that a reducer must fetch from one worker. */
export interface SourceOrder {
  readonly address: string;
  readonly attempts: readonly AttemptId[];
  /** Proof for that worker that the reducer runs under the cluster's account. */
  readonly pass?: string | undefined;
  /** File location or bytes of each map output on the reducer's own worker. The reducer reads these outputs without a request. */
  readonly held?: readonly (LocalFile | Uint8Array | undefined)[];
}

/** Destination of a job's results. */
export type OutputOrder =
  { readonly kind: 'file'; readonly path: string } | { readonly kind: 'store'; readonly prefix: Uint8Array };

/** Destination of the pairs that reducers will fetch. */
export interface ShuffleOrder {
  readonly kind: 'shuffle';
  /** Number of hash partitions, or the boundaries between range partitions. */
  readonly partitions: number | readonly Uint8Array[];
  readonly runFile: string;
  /** Size below which the map output may be sent inside the attempt's report instead of being written to a run file. The default is 0. */
  readonly inlineBytes?: number;
}

interface AttemptOrder {
  readonly attempt: AttemptId;
  readonly program: ProgramOrder;
  readonly settings: JobSettings;
  /** Folders that hold the local input and output. Absent in a local run, and under a master of release 0.5.0. */
  readonly folders?: AllowedFolders | undefined;
  /** Path prefix of all temporary files. */
  readonly scratchPrefix: string;
  /** Ids of the records or keys that made earlier attempts crash or hang. The attempt skips them, and does not report them again. */
  readonly skip?: readonly string[] | undefined;
  /**
   * Path of a `PlaceFile`. Setting the path turns on careful mode: the attempt runs one record at a time, and first writes each record's
   * location to this file.
   */
  readonly placeFile?: string | undefined;
  /** Secret token of the job in a secure cluster. All attempts on one executor have the same token. */
  readonly token?: string | undefined;
  /** Key for the skipped records in the store, which other accounts can read. During an upgrade, it only opens records. */
  readonly recordKey?: { readonly text: string; readonly seals: boolean } | undefined;
}

export interface MapOrder extends AttemptOrder {
  readonly kind: 'map';
  readonly split: SplitOrder;
  /** Name of the input to which the split belongs; empty or absent unless the job has named inputs. `settings` are those of this input. */
  readonly source?: string | undefined;
  /** Timestamp of the job's snapshot, if the job has lookups. */
  readonly lookupTs?: bigint | undefined;
  /** Destination of the map task's pairs: the shuffle, or the job's output if the job has no reducer. */
  readonly output: ShuffleOrder | OutputOrder;
}

export interface ReduceOrder extends AttemptOrder {
  readonly kind: 'reduce';
  /** Partitions from `start` (included) to `end` (excluded). */
  readonly partitions: { readonly start: number; readonly end: number };
  readonly sources: readonly SourceOrder[];
  readonly output: OutputOrder;
}

/** Instruction from the worker to an executor. An executor handles one instruction at a time. */
export type Order = MapOrder | ReduceOrder;

/** Report of a successful attempt. */
export interface Finished {
  readonly kind: 'finished';
  readonly counters: Counters;
  /** Records and keys that the attempt skipped because user code threw. */
  readonly skipped: readonly BadRecord[];
  /** First few keys of the store that the task did not replace. The job lists them with the skipped records, but they are no errors. */
  readonly leftAlone?: readonly BadRecord[];
  /**
   * Output of a map task, for the reducers.
   * - `offsets`: start of each partition in the run file, followed by the end of the last partition.
   * - `digest`: hash for comparing the outputs of two attempts; empty if this output is not comparable.
   * - `inline`: base64 content of a small output that has no file.
   */
  readonly run?: { readonly offsets: readonly number[]; readonly digest: string; readonly inline?: string | undefined };
}

/** Message from an executor to its worker. The executor itself reads and writes all large data. */
export type ExecutorReport =
  | { readonly kind: 'ready' }
  /**
   * Progress report, which shows that the attempt is not stuck. `done` is the finished fraction of the work, from 0 to 1. It stays 0 if the
   * total is unknown.
   */
  | { readonly kind: 'progress'; readonly records: number; readonly done: number }
  | Finished
  | { readonly kind: 'failed'; readonly failure: Failure }
  | { readonly kind: 'fetch-failed'; readonly sources: readonly AttemptId[]; readonly reason: string };
