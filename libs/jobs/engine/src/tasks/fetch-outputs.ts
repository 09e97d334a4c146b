import { closeSync, openSync } from 'node:fs';
import type { AttemptId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import type { SourceOrder } from '../attempt/orders';
import { BlockDecoder, decodeBlocks, readBlocks, storedSize } from '../shuffle/run-file';
import type { LocalFile, PartitionRange, ShuffleClient } from '../shuffle/shuffle-client';
import type { Sorter } from '../shuffle/sorter';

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

/** Error from reading a map output directly. The worker may run in another container, or under another account. */
class UnreadableFileError extends Error {}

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
  readonly sorter: Pick<Sorter, 'addBlock'>;
  /** Callback that runs whenever data arrives. It receives the fraction of map outputs that are completely fetched. */
  readonly progress: (share: number) => void;
  readonly pause: (ms: number) => Promise<void>;
}

/**
 * Fetches the given partitions of every map output into a sorter, adding each block exactly once. After a failure, the download resumes
 * after the last intact block.
 * @returns the number of bytes fetched
 * @throws {FetchFailedError} lists the outputs that could not be fetched
 */
export async function fetchOutputs(
  partitions: PartitionRange,
  sources: readonly SourceOrder[],
  options: FetchOptions,
): Promise<number> {
  const totals = { bytes: 0, complete: 0, outputs: sources.reduce((sum, { attempts }) => sum + attempts.length, 0) };
  const abort = new AbortController();
  const queue = sources.map((source) => new WorkerFetch(partitions, source, options, abort.signal, totals));
  let failure: unknown;
  const drain = async (): Promise<void> => {
    try {
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) await next.run();
    } catch (error) {
      failure ??= error;
      queue.length = 0;
      abort.abort(); // No download may outlive the attempt.
    }
  };
  await Promise.all(Array.from({ length: WORKERS_AT_ONCE }, drain));
  if (failure !== undefined) throw failure as Error;
  return totals.bytes;
}

/** Fetches all required map outputs from one worker. */
class WorkerFetch {
  /** Map outputs that are not fully fetched yet, in download order. */
  private readonly wanted: AttemptId[];
  /** Number of bytes of the current map output that were already added to the sorter. */
  private offset = 0;
  private acceptsFiles = true;
  private failures = 0;

  constructor(
    private readonly partitions: PartitionRange,
    private readonly source: SourceOrder,
    private readonly options: FetchOptions,
    private readonly signal: AbortSignal,
    private readonly totals: { bytes: number; complete: number; readonly outputs: number },
  ) {
    this.wanted = [...source.attempts];
  }

  async run(): Promise<void> {
    this.readHeld();
    while (this.wanted.length > 0) {
      try {
        await this.request(this.wanted.slice(0, SOURCES_PER_REQUEST));
      } catch (error) {
        if (error instanceof UnreadableFileError && this.acceptsFiles) {
          this.acceptsFiles = false;
          continue;
        }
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
    return error.kind === 'corrupt' ? this.wanted.slice(0, 1) : [...this.wanted];
  }

  private async request(attempts: readonly AttemptId[]): Promise<void> {
    const { address, pass } = this.source;
    const sources = attempts.map((attempt, index) => ({ attempt, offset: index === 0 ? this.offset : 0 }));
    const request = { partitions: this.partitions, sources, acceptsFiles: this.acceptsFiles, pass };
    let decoder: BlockDecoder | undefined;
    for await (const { index, data, file, last, missing } of this.options.shuffle.fetch(
      address,
      request,
      this.signal,
    )) {
      const attempt = attempts[index];
      if (attempt === undefined || attempt !== this.wanted[0]) {
        throw new SynodError('corrupt', 'the shuffle answered with the wrong source');
      }
      if (missing) throw new FetchFailedError([attempt], `worker ${address} does not hold ${attempt}`);
      decoder ??= new BlockDecoder(attempt);
      decoder.extend(data.length).set(data);
      this.add(file === undefined ? decoder.blocks() : localBlocks(file));
      this.options.progress(this.totals.complete / this.totals.outputs);
      if (!last) continue;
      decoder.end();
      decoder = undefined;
      this.completeFirst();
    }
    if (this.wanted[0] === attempts[0])
      throw new SynodError('unavailable', 'the stream ended before anything was complete');
  }

  /**
   * Reads the map outputs on the reducer's own worker without a network request. Stops at the first output that is missing or unreadable.
   * The caller fetches the remaining outputs with requests.
   */
  private readHeld(): void {
    try {
      for (const output of this.source.held ?? []) {
        if (output === undefined) return;
        this.add(localBlocks(output));
        this.completeFirst();
        this.options.progress(this.totals.complete / this.totals.outputs);
      }
    } catch (error) {
      if (!(error instanceof UnreadableFileError)) throw error;
    }
  }

  private completeFirst(): void {
    this.wanted.shift();
    this.totals.complete++;
    this.offset = this.failures = 0;
  }

  private add(blocks: Iterable<Buffer>): void {
    for (const block of blocks) {
      this.options.sorter.addBlock(block);
      this.offset += storedSize(block);
      this.failures = 0;
      this.totals.bytes += storedSize(block);
    }
  }
}

function* localBlocks(location: LocalFile | Uint8Array): Generator<Buffer> {
  let file: number | undefined;
  try {
    if (!('path' in location)) return yield* decodeBlocks(location, 'an inline output');
    file = openSync(location.path, 'r');
    yield* readBlocks(file, location, location.path);
  } catch (cause) {
    throw new UnreadableFileError('a local map output is unreadable', { cause });
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
