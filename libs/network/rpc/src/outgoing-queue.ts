import type { RpcLimits } from './limits';

/** Destination for encoded messages. `write` invokes its callback when the write completes or fails. */
export interface ByteSink {
  write(bytes: Buffer, left: () => void): unknown;
}

/** Queue of unsent data. `hasRoom` is false when the queue is full. */
export class OutgoingQueue {
  private messages = 0;
  private bytes = 0;
  private closed = false;
  private waiting: (() => void)[] = [];

  constructor(
    private readonly sink: ByteSink,
    private readonly limits: Pick<RpcLimits, 'queueMessagesMax' | 'queueBytesMax'>,
  ) {}

  get pendingMessages(): number {
    return this.messages;
  }

  get pendingBytes(): number {
    return this.bytes;
  }

  get hasRoom(): boolean {
    return !this.closed && this.messages < this.limits.queueMessagesMax && this.bytes < this.limits.queueBytesMax;
  }

  /** Adds encoded messages to the queue. @param count number of messages in `bytes` */
  push(bytes: Buffer, count: number): void {
    if (this.closed) return;
    const { length } = bytes; // The callback must not refer to `bytes`: the sink may keep a copy, and both would stay in memory.
    this.messages += count;
    this.bytes += length;
    this.sink.write(bytes, () => {
      this.messages -= count;
      this.bytes -= length;
      if (this.hasRoom) this.wake();
    });
  }

  /** Waits until the queue has room or the stream is closed. */
  async drained(): Promise<void> {
    if (this.closed || this.hasRoom) return;
    await new Promise<void>((resolve) => this.waiting.push(resolve));
  }

  /** Closes the queue. New data is ignored, but data that is already in the queue is still sent. */
  close(): void {
    this.closed = true;
    this.wake();
  }

  private wake(): void {
    const woken = this.waiting;
    this.waiting = [];
    for (const resolve of woken) resolve();
  }
}
