import { onAbort } from '../call';
import type { Clock, Timers } from '../time/clock';
import { SynodError } from '../errors';

/** Size of a request's values from which it needs credit. Refusing a smaller one costs a node little. */
export const LARGE_WRITE_BYTES = 16 << 10;
/** Time for which a credit holds. A node that is still full renews it five times a second. */
const CREDIT_US = 2_000_000;
/** Longest wait for credit: a share of the write's time limit, and at most the time that it could wait at a node. */
const PATIENCE = { share: 1 / 8, usMax: 1_000_000 };
/** Size of the writes that may wait for credit. */
const WAITING_BYTES_MAX = 64 << 20;

/** Error of a write that got no credit. It is shared, because an overload needs thousands each second. */
const NO_CREDIT = new SynodError('overloaded', 'the node has more large writes than it can serve; back off');

/**
 * Sender's side of the flow control for large writes on one connection. Invariant `values-wait-at-the-sender`: a full node names the size
 * of the large writes that the connection may have unanswered. Further ones wait here in order, before they are encoded.
 *
 * Differs from the flow control of HTTP/2: all other requests pass, and no write ages in a buffer from which it cannot be withdrawn.
 */
export class WriteCredit {
  private credit = { bytes: Infinity, untilUs: 0 };
  private unansweredBytes = 0;
  private waitingBytes = 0;
  /** Functions that send the waiting writes, oldest first. */
  private readonly waiting = new Set<() => void>();

  constructor(private readonly ports: { readonly clock: Clock; readonly timers: Timers }) {}

  /** Handles a heartbeat of the node. @param bytes undefined if the node has room now; the last credit then runs out */
  renew(bytes: number | undefined): void {
    if (bytes !== undefined) this.credit = { bytes, untilUs: this.ports.clock.monotonicUs() + CREDIT_US };
    this.sendWaiting();
  }

  /**
   * Calls `send` as soon as the credit allows. One write may always be unanswered, whatever its size.
   * @throws {SynodError} without calling `send`: `overloaded` after a long wait, or `unavailable` if the signal aborts
   */
  spend<T>(bytes: number, timeoutUs: number, signal: AbortSignal | undefined, send: () => Promise<T>): Promise<T> {
    if (this.waiting.size === 0 && this.hasRoom) return this.track(bytes, send());
    if (this.waitingBytes >= WAITING_BYTES_MAX) return Promise.reject(NO_CREDIT);
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.waiting.delete(start);
        this.waitingBytes -= bytes;
        cancelTimer();
        cancelAbort();
      };
      const start = (): void => {
        leave();
        resolve(this.track(bytes, send()));
      };
      const fail = (error: SynodError): void => {
        leave();
        reject(error);
      };
      const patienceUs = Math.min(PATIENCE.usMax, Math.ceil(PATIENCE.share * timeoutUs));
      const cancelTimer = this.ports.timers.after(patienceUs, () => fail(NO_CREDIT));
      const cancelAbort = onAbort(signal, () =>
        fail(new SynodError('unavailable', 'the call was aborted before it was sent')),
      );
      this.waiting.add(start);
      this.waitingBytes += bytes;
    });
  }

  private get hasRoom(): boolean {
    return this.unansweredBytes < this.credit.bytes || this.ports.clock.monotonicUs() >= this.credit.untilUs;
  }

  private track<T>(bytes: number, answer: Promise<T>): Promise<T> {
    this.unansweredBytes += bytes;
    const release = (): void => {
      this.unansweredBytes -= bytes;
      this.sendWaiting();
    };
    answer.then(release, release);
    return answer;
  }

  private sendWaiting(): void {
    for (const start of this.waiting) {
      if (!this.hasRoom) return;
      start();
    }
  }
}
