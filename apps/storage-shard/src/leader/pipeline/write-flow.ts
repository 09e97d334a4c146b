import { SynodError } from '@synod/runtime';

/** Maximum size of all writes in progress on a node, in bytes. Further writes fail with `overloaded`. */
const ADMITTED_BYTES_MAX = 64 << 20;
/**
 * Flow-control window: new write batches wait once this many bytes are in flight. Votes queue behind the batches, so a
 * larger window would delay the writes of all shards.
 */
const WINDOW_BYTES = 2 << 20;

/** Interface through which writers wait for the node's disk to catch up. */
export interface DiskBacklog {
  /** Returns a promise to wait for if the disk is congested, and undefined if writes may proceed. The promise never rejects. */
  congestion(): Promise<void> | undefined;
}

/**
 * Flow control for the writes of all shards that a node leads. Writes wait while the disk is slow.
 * Invariant `backlog-is-bounded`: the total size of the waiting writes is limited.
 */
export class WriteFlow {
  private admittedBytes = 0;
  private inflightBytes = 0;
  /** Batches that have not started yet because of flow control, oldest first. */
  private readonly waiting: { readonly bytes: number; readonly run: () => Promise<void> }[] = [];
  private awaitsDisk = false;

  constructor(private readonly disk: DiskBacklog) {}

  /**
   * Runs a client's write if the node has memory for the write.
   * @throws {SynodError} `overloaded`, without running the write
   */
  admit<T>(bytes: number, write: () => Promise<T>): Promise<T> {
    if (this.admittedBytes + bytes > ADMITTED_BYTES_MAX) {
      const message = `writes of ${this.admittedBytes} bytes are in progress on this node; back off`;
      return Promise.reject(new SynodError('overloaded', message));
    }
    const written = write();
    this.admittedBytes += bytes;
    const release = (): void => void (this.admittedBytes -= bytes);
    written.then(release, release);
    return written;
  }

  /**
   * Queues a write batch. The batch waits while too many bytes are in flight, or while the disk is congested. Batches start in call order.
   * @param run proposes the batch and resolves when the batch has finished; must not reject
   */
  schedule(bytes: number, run: () => Promise<void>): void {
    this.waiting.push({ bytes, run });
    this.startBatches();
  }

  private startBatches(): void {
    if (this.awaitsDisk || this.waiting.length === 0) return;
    const congestion = this.disk.congestion();
    if (congestion === undefined) return this.fillWindow();
    this.awaitsDisk = true;
    void congestion.then(() => {
      this.awaitsDisk = false;
      // Do not ask the disk again. Faster leaders may keep this disk congested, and would starve the shards of this node.
      this.fillWindow();
    });
  }

  private fillWindow(): void {
    while (this.inflightBytes < WINDOW_BYTES) {
      const batch = this.waiting.shift();
      if (batch === undefined) return;
      this.inflightBytes += batch.bytes;
      void batch.run().then(() => {
        this.inflightBytes -= batch.bytes;
        this.startBatches();
      });
    }
  }
}
