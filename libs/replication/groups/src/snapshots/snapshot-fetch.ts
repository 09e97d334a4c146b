import {
  ByteWriter,
  type Cancel,
  compareBytes,
  type Connection,
  type Log,
  type Probes,
  type PointStore,
  type Timers,
  type Transport,
} from '@synod/runtime';
import { CHUNK_BYTES, chunkChecksum, WINDOW_MAX } from './snapshot-chunk';
import { snapshotProtocol } from './snapshot-codec';
import type { SnapshotChunk, SnapshotDescriptor, SnapshotRequest, SnapshotResponse } from './snapshot-messages';

/** Number of snapshot bytes received between store flushes. Limits the unflushed data held in memory. */
const FLUSH_BYTES = 4 << 20;
/** Maximum time to wait for a chunk. After that time, the receiver requests the chunk again over a new connection. */
const CHUNK_TIMEOUT_US = 5_000_000;
/** Amount that a transfer with a rate limit keeps in flight, as the time that the limit gives it. */
const WINDOW_SECONDS = 1 / 8;
const RETRY_US = 200_000;
/**
 * Maximum number of consecutive snapshot requests that make no progress. At the limit, the download fails, and the replica may try another
 * member.
 */
const FAILED_ATTEMPTS_MAX = 10;

export interface SnapshotFetchOptions {
  readonly ports: {
    readonly transport: Transport;
    readonly timers: Timers;
    readonly log: Log;
    readonly probes: Probes;
  };
  readonly store: PointStore;
  readonly address: string;
  /** Fields that every request contains: cluster, group, and the replica that needs the snapshot. */
  readonly request: Omit<SnapshotRequest, 'snapshotId' | 'after' | 'window'>;
  /** Destination key prefix for the incoming snapshot. The transfer needs exclusive use of the prefix until it completes. */
  readonly prefix: Buffer;
  /** Reports whether a snapshot is newer than the state of this replica. */
  readonly isUseful: (snapshot: SnapshotDescriptor) => boolean;
  /** Records received bytes, and waits until the rate limit allows the transfer to continue. */
  readonly pace?: ((bytes: number) => Promise<void>) | undefined;
  /** Returns the rate limit that `pace` enforces. */
  readonly bytesPerSecond?: (() => number) | undefined;
  /** Called when the store contains the whole snapshot. The data may not be durable yet. */
  readonly complete: (snapshot: SnapshotDescriptor) => void;
  /** Called if this node cannot fetch the snapshot. */
  readonly failed: (reason: string) => void;
  /** Called if writing to the store fails. */
  readonly storeFailed: (error: unknown) => void;
}

/**
 * Downloads a snapshot into an unused part of the store. A window of chunks in flight bounds the memory. A download resumes after a broken
 * connection, but is discarded after a crash.
 */
export class SnapshotFetch {
  private connection: Connection<SnapshotRequest> | undefined;
  private snapshot: SnapshotDescriptor | undefined;
  private after: Buffer = Buffer.alloc(0);
  private unflushedBytes = 0;
  /** Promise that resolves when the chunks so far are paid for: the rate limit has passed them, and the store has room. */
  private paid: Promise<unknown> = Promise.resolve();
  private failedAttempts = 0;
  private cancelTimer: Cancel = () => undefined;
  private ended = false;

  constructor(private readonly options: SnapshotFetchOptions) {
    this.connect();
  }

  /** Stops the fetch without calling `complete` or `failed`. */
  stop(): void {
    this.ended = true;
    this.cancelTimer();
    this.connection?.close();
  }

  /**
   * Fails the fetch if its sender has stopped answering, because another member has a snapshot too.
   * @param isUrgent whether to give up also the chunks so far
   */
  yieldTo(address: string, isUrgent: boolean): void {
    if (this.ended || this.failedAttempts === 0 || address === this.options.address) return;
    if (isUrgent || this.snapshot === undefined) this.fail('the sender does not answer, and another member does');
  }

  private connect(): void {
    this.options.ports.probes.sometimes(this.snapshot === undefined ? 'snapshot-begun' : 'snapshot-resumed');
    const { transport, timers } = this.options.ports;
    // A whole window may arrive at once, and would block the event loop. The first response in the queue is that of the current turn.
    const queue: SnapshotResponse[] = [];
    const takeTurn = (): void => {
      if (queue[0] === undefined || this.connection !== connection || this.ended) return;
      try {
        this.receive(queue[0]);
      } catch (error) {
        return this.options.storeFailed(error);
      }
      timers.after(0, () => {
        queue.shift();
        takeTurn();
      });
    };
    const connection = transport.connect(snapshotProtocol(), this.options.address, {
      receive: (response) => {
        if (queue.push(response) === 1) takeTurn();
      },
      closed: (reason) => {
        if (this.connection === connection && !this.ended) this.retry(reason);
      },
    });
    this.connection = connection;
    this.request(this.after);
  }

  /** Acknowledges the chunks up to a key, and asks for more. */
  private request(after: Buffer): void {
    const { request, bytesPerSecond } = this.options;
    const allowed = Math.floor(((bytesPerSecond?.() ?? Infinity) * WINDOW_SECONDS) / CHUNK_BYTES);
    const window = Math.min(Math.max(1, allowed), WINDOW_MAX);
    this.connection?.send({ ...request, snapshotId: this.snapshot?.snapshotId ?? '', after, window });
    // The sender owes a chunk only if no acknowledgement is held back.
    if (after === this.after) this.wait(CHUNK_TIMEOUT_US, () => this.retry('no chunk came in time'));
  }

  private receive(response: SnapshotResponse): void {
    if (response.kind === 'refused') return this.fail(response.reason);
    if (compareBytes(response.after, this.after) !== 0) return; // The answer to a repeated request.
    if (response.checksum !== chunkChecksum(response.after, response.entries)) {
      return this.retry('a chunk arrived corrupted');
    }
    if (!this.options.isUseful(response.snapshot))
      return this.fail('the snapshot is older than the state of this replica');
    this.snapshot ??= response.snapshot;
    if (response.snapshot.snapshotId !== this.snapshot.snapshotId)
      return this.fail('the sender switched to another snapshot');
    this.failedAttempts = 0;
    const bytes = this.write(response);
    const paced = this.options.pace?.(bytes);
    if (response.last) {
      this.stop();
      this.options.complete(this.snapshot);
    } else this.acknowledge(paced).catch(this.options.storeFailed);
  }

  /** Writes a chunk to the store, and returns the chunk's size in bytes. */
  private write({ entries }: SnapshotChunk): number {
    const { store, prefix } = this.options;
    let bytes = 0;
    store.transaction((transaction) => {
      for (const { key, value } of entries) {
        transaction.put(new ByteWriter().raw(prefix).raw(key).lend(), value);
        bytes += key.length + value.length;
      }
    });
    this.after = entries.at(-1)?.key ?? this.after;
    this.unflushedBytes += bytes;
    return bytes;
  }

  private async acknowledge(paced: Promise<void> | undefined): Promise<void> {
    const { connection, after } = this;
    this.cancelTimer();
    const flushed = this.unflushedBytes < FLUSH_BYTES ? undefined : this.options.store.flush();
    if (flushed !== undefined) this.unflushedBytes = 0;
    await (this.paid = Promise.all([this.paid, paced, flushed]).then(() => undefined));
    // If the connection broke meanwhile, `retry` requests the chunk.
    if (!this.ended && this.connection === connection) this.request(after);
  }

  private retry(reason: string): void {
    const { connection } = this;
    this.connection = undefined;
    connection?.close();
    if (++this.failedAttempts > FAILED_ATTEMPTS_MAX) return this.fail(reason);
    this.wait(RETRY_US, () => this.connect());
  }

  private fail(reason: string): void {
    this.stop();
    this.options.failed(reason);
  }

  private wait(us: number, then: () => void): void {
    this.cancelTimer();
    this.cancelTimer = this.options.ports.timers.after(us, then);
  }
}
