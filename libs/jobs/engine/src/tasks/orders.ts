import type { AttemptId } from '@synod/mapreduce';

/** Program that an attempt runs: a built-in program or a user program. */
export type ProgramOrder =
  | { readonly kind: 'built-in'; readonly name: 'wordcount' | 'index' }
  /** Path of the program bundle, which the worker has already fetched and checked. */
  | { readonly kind: 'user'; readonly path: string };

/** Input of a map attempt. */
export type SplitOrder =
  | {
      readonly kind: 'files';
      readonly folder: Uint8Array;
      readonly ranges: readonly { readonly document: Uint8Array; readonly start: number; readonly end: number }[];
    }
  /** Range of keys in the store, from `start` (included) to `end` (excluded), at one timestamp. An empty `end` means no upper limit. */
  | {
      readonly kind: 'store';
      readonly readTs: bigint;
      readonly start: Uint8Array;
      readonly end: Uint8Array;
      /** Keys of the input split, listed only for small splits. If the list is empty, the executor scans the split's key range. */
      readonly keys: readonly Uint8Array[];
    };

/** Map outputs that a reducer must fetch from one worker. */
export interface SourceOrder {
  readonly address: string;
  readonly attempts: readonly AttemptId[];
}

/** Instruction from the worker to an executor. An executor handles one instruction at a time. */
export type Order = TaskOrder & {
  /** Secret of the job in a secure cluster. All orders for one executor have the same token. */
  readonly token?: string | undefined;
};

type TaskOrder =
  | {
      readonly kind: 'map';
      readonly attempt: AttemptId;
      readonly program: ProgramOrder;
      readonly partitions: number;
      readonly split: SplitOrder;
      /** Path of the map output file. Also used as the prefix for temporary files. */
      readonly runFile: string;
    }
  | {
      readonly kind: 'reduce';
      readonly attempt: AttemptId;
      readonly program: ProgramOrder;
      readonly partition: number;
      readonly sources: readonly SourceOrder[];
      /** Path prefix of all temporary files. */
      readonly scratchPrefix: string;
      readonly outputFile: string;
    };

/** Message from an executor to its worker. It carries no task data, because the executor reads and writes the files itself. */
export type ExecutorReport =
  | { readonly kind: 'ready' }
  /** Progress of the attempt. `records` counts bytes while a reducer fetches map outputs, and key-value pairs at all other times. */
  | { readonly kind: 'progress'; readonly records: number }
  | {
      readonly kind: 'map-finished';
      readonly counters: Readonly<Record<string, number>>;
      /** Offset of each partition in the run file, followed by the end of the last partition. */
      readonly offsets: readonly number[];
    }
  | { readonly kind: 'reduce-finished'; readonly counters: Readonly<Record<string, number>>; readonly bytes: number }
  | { readonly kind: 'failed'; readonly reason: string; readonly fatal: boolean }
  | { readonly kind: 'fetch-failed'; readonly sources: readonly AttemptId[]; readonly reason: string };
