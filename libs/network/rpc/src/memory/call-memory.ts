import { type HeldCall, Hold, UNCOUNTED_BYTES } from './byte-budget';
import type { PortMemory } from './port-memory';

/** Longest wait for room. It outlasts a stalled reader, whose call is reset meanwhile. */
const WAIT_MS_MAX = 20_000;

/** Memory of a call with a single request: that request, and the answer. A call with small messages never touches the budgets. */
export class CallMemory {
  /** Whether `reserveNow` has thrown. */
  wasRefused = false;
  private readonly request: Hold | undefined;
  private answer: Hold | undefined;
  private answerBytes = 0;
  private isDone = false;

  constructor(
    private readonly port: PortMemory,
    private readonly call: HeldCall,
    requestBytes: number,
  ) {
    this.request = requestBytes > UNCOUNTED_BYTES ? new Hold(port.requests, call) : undefined;
    this.request?.resize(requestBytes);
  }

  /** Makes room for an answer of this size, and reports whether there was any. */
  tryReserve(bytes: number): boolean {
    if (bytes <= Math.max(UNCOUNTED_BYTES, this.answerBytes)) return true;
    if (this.isDone || !this.answerHold().hasRoom(bytes)) return false;
    this.answerBytes = bytes;
    this.answerHold().resize(bytes);
    return true;
  }

  /** @throws `overloaded` if there is no room now */
  reserveNow(bytes: number): void {
    // A query may read step after step within one reservation, and each step leaves garbage.
    this.port.answers.noteMessage(bytes);
    if (this.tryReserve(bytes)) return;
    this.wasRefused = true;
    throw this.port.full;
  }

  /** @throws `overloaded` if there is no room within a third of the call's remaining time */
  async reserve(bytes: number, remainingMs: number): Promise<void> {
    if (this.tryReserve(bytes)) return;
    if (this.isDone) throw this.port.full;
    const hold = this.answerHold();
    let state: 'waiting' | 'granted' | 'refused' = 'waiting';
    const giveUp = (): void => {
      if (state !== 'waiting') return;
      state = 'refused';
      hold.release();
    };
    const timer = setTimeout(giveUp, Math.min(WAIT_MS_MAX, remainingMs / 3));
    this.call.onClosed(giveUp);
    // Calls that kept their parts could wait for each other.
    hold.resize(0);
    await hold.reserve(bytes);
    clearTimeout(timer);
    if (state !== 'waiting') throw this.port.full;
    state = 'granted';
    this.answerBytes = bytes;
  }

  /** Notes that the handler is done, and has left an answer of this size. The memory is free once the client has read it. */
  done(answerBytes: number): void {
    this.isDone = true;
    if (answerBytes > UNCOUNTED_BYTES) this.answerHold().overdraw(answerBytes);
    else this.answer?.release();
    if (this.answer !== undefined) this.leaveToClient(this.answer);
    if (this.request !== undefined) this.leaveToClient(this.request);
  }

  private leaveToClient(hold: Hold): void {
    hold.awaitClient();
    this.call.onClosed(() => hold.release());
  }

  private answerHold(): Hold {
    return (this.answer ??= new Hold(this.port.answers, this.call));
  }
}
