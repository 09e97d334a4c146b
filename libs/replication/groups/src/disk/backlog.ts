/** Queue of writes that are not durable yet: the log or the store. */
export interface DiskQueue {
  readonly pendingBytes: number;
  flush(): Promise<void>;
}

/**
 * Fraction of the disk backlog limit at which leaders pause their writes. Pausing early is cheaper than reaching the limit, where the node
 * must drop incoming log entries.
 */
const CONGESTED_SHARE = 1 / 4;

/**
 * Data that waits in memory to be written to a node's disk.
 * Invariant `backlog-is-bounded`: while the backlog is full, the node drops log entries from its peers. Paxos resends these entries later,
 * like any lost message.
 */
export class Backlog {
  private draining: Promise<void> | undefined;

  constructor(
    private readonly queues: readonly DiskQueue[],
    private readonly bytesMax: number,
    private readonly failed: (error: unknown) => void,
  ) {}

  get bytes(): number {
    return this.queues.reduce((sum, queue) => sum + queue.pendingBytes, 0);
  }

  /** Reports whether the node's disk backlog has room for more log entries from peers. */
  hasRoom(): boolean {
    return this.congestion() === undefined || this.bytes < this.bytesMax;
  }

  /**
   * Flushes the disk backlog if it is large.
   * @returns a promise that leaders should await before writing more; undefined if the backlog is small
   */
  congestion(): Promise<void> | undefined {
    if (this.bytes < this.bytesMax * CONGESTED_SHARE) return undefined;
    this.draining ??= Promise.all(this.queues.map((queue) => queue.flush())).then(
      () => (this.draining = undefined),
      this.failed,
    );
    return this.draining;
  }
}
