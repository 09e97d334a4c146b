import type { AttemptId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import type { FetchedRuns } from './fetched-runs';
import type { SourceOrder } from '../tasks/orders';

import type { ShuffleClient } from '../shuffle/shuffle-client';
export type { FetchedPiece, ShuffleClient } from '../shuffle/shuffle-client';

/** Error of a reduce attempt that could not fetch some map outputs. */
export class FetchFailedError extends Error {
  constructor(
    readonly sources: readonly AttemptId[],
    reason: string,
  ) {
    super(reason);
    this.name = 'FetchFailedError';
  }
}

/** Limit on consecutive failed fetches from one worker. At the limit, the reduce attempt fails. */
const FAILURES_MAX = 3;
/** Retry delay, long enough to outlast a brief network fault. */
const RETRY_MS = 150;
/** Maximum number of workers from which a reducer fetches at the same time. */
const WORKERS_AT_ONCE = 5;
/** Maximum number of map outputs in one request. */
const SOURCES_PER_REQUEST = 500;

export interface FetchOptions {
  readonly shuffle: ShuffleClient;
  readonly runs: FetchedRuns;
  readonly progress: (bytes: number) => void;
  readonly pause: (ms: number) => Promise<void>;
}

/**
 * Downloads one partition of every map output. After a broken connection, the download resumes where it stopped.
 * @returns the number of bytes fetched
 * @throws {FetchFailedError} lists the outputs that could not be fetched
 */
export async function fetchOutputs(
  partition: number,
  sources: readonly SourceOrder[],
  options: FetchOptions,
): Promise<number> {
  let bytes = 0;
  const abort = new AbortController();
  const fetched = (count: number): void => options.progress((bytes += count));
  const queue = sources.map((source) => new WorkerFetch(partition, source, options, abort.signal, fetched));
  let failure: unknown;
  const drain = async (): Promise<void> => {
    try {
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) await next.run();
    } catch (error) {
      failure ??= error;
      queue.length = 0;
      abort.abort(); // The others end too, so that nothing of this attempt goes on behind the next one's back.
    }
  };
  await Promise.all(Array.from({ length: WORKERS_AT_ONCE }, drain));
  if (failure !== undefined) throw failure as Error;
  return bytes;
}

/** Fetches all required map outputs from one worker. */
class WorkerFetch {
  private readonly wanted: AttemptId[];
  /** Partly fetched map outputs, by map attempt. */
  private readonly partial = new Map<AttemptId, { pieces: Uint8Array[]; bytes: number }>();
  private failures = 0;
  private damaged: AttemptId | undefined;

  constructor(
    private readonly partition: number,
    private readonly source: SourceOrder,
    private readonly options: FetchOptions,
    private readonly signal: AbortSignal,
    private readonly fetched: (bytes: number) => void,
  ) {
    this.wanted = [...source.attempts];
  }

  async run(): Promise<void> {
    while (this.wanted.length > 0) {
      try {
        await this.request(this.wanted.slice(0, SOURCES_PER_REQUEST));
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        if (++this.failures >= FAILURES_MAX || this.signal.aborted) {
          throw new FetchFailedError(this.lost(error), `worker ${this.source.address}: ${error.message}`);
        }
        await this.options.pause(RETRY_MS);
      }
    }
  }

  /**
   * Returns the map outputs to report as lost after a fetch error. Corruption affects only the damaged output. Any other error affects all
   * unfetched outputs.
   */
  private lost(error: SynodError): AttemptId[] {
    return error.kind === 'corrupt' && this.damaged !== undefined ? [this.damaged] : [...this.wanted];
  }

  private async request(attempts: readonly AttemptId[]): Promise<void> {
    const sources = attempts.map((attempt) => ({ attempt, offset: this.partial.get(attempt)?.bytes ?? 0 }));
    const before = this.wanted.length;
    const request = { partitions: { start: this.partition, end: this.partition + 1 }, sources, acceptsFiles: false };
    for await (const piece of this.options.shuffle.fetch(this.source.address, request, this.signal)) {
      const attempt = attempts[piece.index];
      if (attempt === undefined) throw new SynodError('corrupt', 'the shuffle answered with a source not asked for');
      if (piece.missing)
        throw new FetchFailedError([attempt], `worker ${this.source.address} does not hold ${attempt}`);
      const partial = this.partial.get(attempt) ?? { pieces: [], bytes: 0 };
      this.partial.set(attempt, partial);
      partial.pieces.push(piece.data);
      partial.bytes += piece.data.length;
      this.fetched(piece.data.length);
      if (piece.last) this.complete(attempt, Buffer.concat(partial.pieces));
    }
    if (this.wanted.length === before)
      throw new SynodError('unavailable', 'the stream ended before anything was complete');
  }

  private complete(attempt: AttemptId, run: Buffer): void {
    this.partial.delete(attempt); // If it is damaged it is fetched from its beginning.
    this.damaged = attempt;
    this.options.runs.add(run, `${attempt} from ${this.source.address}`);
    this.damaged = undefined;
    this.wanted.splice(this.wanted.indexOf(attempt), 1);
    this.failures = 0;
  }
}
