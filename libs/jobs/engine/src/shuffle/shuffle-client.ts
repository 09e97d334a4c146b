import type { AttemptId } from '@synod/mapreduce';
import type { Extent } from './run-file';

/** Neighboring partitions, from `start` (included) to `end` (excluded). */
export interface PartitionRange {
  readonly start: number;
  readonly end: number;
}

export interface FetchRequest {
  readonly partitions: PartitionRange;
  /** Map outputs to send. `offset` is the number of bytes that the reducer already has. */
  readonly sources: readonly { readonly attempt: AttemptId; readonly offset: number }[];
  /** Whether a worker on the reducer's machine may answer with a file location instead of the data. */
  readonly acceptsFiles: boolean;
  /** See `SourceOrder.pass`. */
  readonly pass?: string | undefined;
}

/** Location of a map output on the reducer's own machine. */
export interface LocalFile extends Extent {
  readonly path: string;
}

/** Part of a map output that a reducer has received from a worker. */
export interface FetchedPiece {
  /** Index of the map output in `sources`. */
  readonly index: number;
  readonly data: Uint8Array;
  /** Location of the requested bytes in a local file. If present, it replaces `data`. */
  readonly file?: LocalFile | undefined;
  readonly last: boolean;
  readonly missing: boolean;
}

/** Client that a reducer uses to fetch map outputs from workers. */
export interface ShuffleClient {
  /**
   * Streams the partitions of each requested map output, in the order of the request.
   * @throws {SynodError} if the connection breaks or stalls, or if `signal` aborts
   */
  fetch(address: string, request: FetchRequest, signal: AbortSignal): AsyncIterable<FetchedPiece>;
}
