import { type ByteBudget, type HeldCall, Hold, UNCOUNTED_BYTES } from './byte-budget';

/** Counts the received part of a call's next message. */
export class PartialRequest {
  private readonly hold: Hold;
  private bytes = 0;

  constructor(budget: ByteBudget, call: HeldCall) {
    this.hold = new Hold(budget, call);
    call.onClosed(() => this.hold.release());
  }

  /**
   * Records the size of the received part, which is 0 between messages.
   * @returns false if the budget has no room for it; the call must then end
   */
  fits(received: number): boolean {
    const [before, bytes] = [this.bytes, received > UNCOUNTED_BYTES ? received : 0];
    if (bytes === before) return true;
    if (bytes > before && !this.hold.hasRoom(bytes)) return false;
    this.bytes = bytes;
    this.hold.resize(bytes);
    if (before === 0) this.hold.awaitClient();
    return true;
  }
}
