import type { ByteSink } from '../outgoing-queue';
import { type ByteBudget, type HeldCall, Hold, UNCOUNTED_BYTES } from './byte-budget';

/** Writes the responses of a stream, and counts the unsent ones in a budget. */
export class CountedSink implements ByteSink {
  private readonly hold: Hold;
  private unsentBytes = 0;
  /** Size of the responses that wait at the handler. */
  private backlogBytes = 0;
  private isCounted = false;
  private awaitsClient = false;
  /** Size of the message that `admits` has refused. */
  private wantedBytes = 0;
  /** Room that was granted for that message. */
  private grantedBytes = 0;
  private waiting: Promise<void> | undefined;

  constructor(
    budget: ByteBudget,
    private readonly call: HeldCall & ByteSink,
  ) {
    this.hold = new Hold(budget, call);
    call.onClosed(() => this.hold.release());
  }

  /** Reports whether the budget has room for a message. If not, the sender should wait for `room`, and offer it again. */
  admits(bytes: number): boolean {
    const isPaid = this.grantedBytes + this.backlogBytes > 0;
    if (isPaid || this.unsentBytes + bytes <= UNCOUNTED_BYTES || this.hasRoom(bytes)) return true;
    this.wantedBytes = bytes;
    return false;
  }

  /** Waits for room for the first message, before it is built. */
  reserve(bytes: number): Promise<void> {
    this.wantedBytes = bytes;
    return this.room();
  }

  /** Waits until the refused message has room, or the call has ended. */
  async room(): Promise<void> {
    if (this.wantedBytes === 0) return;
    this.waiting ??= this.hold.reserve(this.unsentBytes + this.wantedBytes).then(() => {
      [this.grantedBytes, this.wantedBytes, this.waiting] = [this.wantedBytes, 0, undefined];
      this.isCounted = true;
      this.add(0);
    });
    await this.waiting;
  }

  /** See `ResponseWriter.backlog`. */
  setBacklog(bytes: number): void {
    this.backlogBytes = bytes;
    this.add(0);
  }

  hasRoom(moreBytes: number): boolean {
    return this.hold.hasRoom(this.unsentBytes + this.backlogBytes + moreBytes);
  }

  write(bytes: Buffer, left: () => void): void {
    const { length } = bytes;
    this.grantedBytes = 0;
    this.add(length);
    this.call.write(bytes, () => {
      this.add(-length);
      left();
    });
  }

  private add(change: number): void {
    this.unsentBytes += change;
    const owedBytes = this.unsentBytes + this.backlogBytes;
    const bytes = owedBytes + this.grantedBytes > UNCOUNTED_BYTES ? owedBytes + this.grantedBytes : 0;
    if (bytes === 0 && !this.isCounted) return;
    this.isCounted = bytes > 0;
    this.hold.overdraw(bytes);
    const awaitsClient = this.isCounted && owedBytes > 0;
    if (awaitsClient && (change < 0 || !this.awaitsClient)) this.hold.awaitClient();
    this.awaitsClient = awaitsClient;
  }
}
