import { SynodError } from '@synod/runtime';

/** Maximum size of all writes in progress on a node, in bytes. Further writes fail with `overloaded`. */
const ADMITTED_BYTES_MAX = 64 << 20;
/**
 * Size of the batches in flight at which further batches wait, in bytes. Heartbeats and votes queue behind these bytes, on the network and
 * on the disk. A larger window would therefore cause elections on slow disks.
 */
const WINDOW_BYTES = 2 << 20;

/** Node's log and store, as seen by a writer. */
export interface DiskBacklog {
  /** Returns a promise if writers must wait for the disk; otherwise undefined. The promise never rejects. */
  congestion(): Promise<void> | undefined;
}

/**
 * Flow control for the writes of all shards that a node leads. Invariant `backlog-is-bounded`: a slow disk makes writes wait, and the
 * waiting writes take a limited number of bytes.
 */
export class WriteFlow {
  private admittedBytes = 0;
  private inflightBytes = 0;
  /** Batches that wait for the window, oldest first. */
  private readonly waiting: { readonly bytes: number; readonly start: () => void }[] = [];
  private awaitsDisk = false;

  constructor(private readonly disk: DiskBacklog) {}

  /**
   * Runs a client's write if the node has memory for the write.
   * @throws {SynodError} `overloaded`, without running the write
   */
  async admit<T>(bytes: number, write: () => Promise<T>): Promise<T> {
    if (this.admittedBytes + bytes > ADMITTED_BYTES_MAX) {
      throw new SynodError(
        'overloaded',
        `writes of ${this.admittedBytes} bytes are in progress on this node; back off`,
      );
    }
    this.admittedBytes += bytes;
    try {
      return await write();
    } finally {
      this.admittedBytes -= bytes;
    }
  }

  /**
   * Starts a batch as soon as the window and the disk have room. Batches start in the order of these calls.
   * @param run proposes the batch and resolves when the batch has ended; must not reject
   */
  schedule(bytes: number, run: () => Promise<void>): void {
    const end = (): void => {
      this.inflightBytes -= bytes;
      this.startBatches();
    };
    this.waiting.push({ bytes, start: () => void run().then(end) });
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
      batch.start();
    }
  }
}
