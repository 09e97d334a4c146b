/** Queue of writes that are not durable yet: the log or the store. */
export interface DiskQueue {
  readonly pendingBytes: number;
  flush(): Promise<void>;
}

/** Share of the limit at which leaders pause. Pausing is cheaper than dropping entries, so leaders react first. */
const CONGESTED_SHARE = 1 / 4;

/**
 * Data that waits in memory for a node's disk. Invariant `backlog-is-bounded`: a node with a full backlog takes no log entries from its
 * peers. Paxos treats the entries as lost messages, and sends them again later.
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

  /** Reports whether the node can take further log entries from its peers. */
  hasRoom(): boolean {
    return this.congestion() === undefined || this.bytes < this.bytesMax;
  }

  /** Returns undefined if the backlog is small. Otherwise flushes the backlog, and returns a promise that leaders should wait for. */
  congestion(): Promise<void> | undefined {
    if (this.bytes < this.bytesMax * CONGESTED_SHARE) return undefined;
    this.draining ??= Promise.all(this.queues.map((queue) => queue.flush())).then(
      () => (this.draining = undefined),
      this.failed,
    );
    return this.draining;
  }
}
