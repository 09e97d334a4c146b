import { rowText } from '@synod/records';
import {
  abortError,
  type Call,
  type Cancel,
  type Delivery,
  gaveUp,
  onAbort,
  SynodError,
  type WaitPorts,
} from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';

/** Call for one key, from its admission until its result. */
export interface PendingCall {
  shard: ShardId;
  readonly key: Buffer;
  readonly bytes: number;
  readonly call: Call;
  readonly reject: (error: unknown) => void;
  cancelAbort: Cancel | undefined;
  /** Progress of the request that carries the call; undefined while the call is queued. */
  delivery: Delivery | undefined;
  /** Whether the shard has answered that the key is locked. */
  wasLocked: boolean;
  hasEnded: boolean;
}

/** Maximum memory for unanswered calls, in bytes. Further calls fail with `overloaded`. */
export const PENDING_BYTES_MAX = 256 << 20;
const UNSENT = { inDoubt: false };

/** Bounds the memory of unanswered calls, and ends each at its own deadline or abort, whatever becomes of its batch. */
export class PendingCalls {
  private readonly calls = new Set<PendingCall>();
  private bytes = 0;
  /** One timer for all deadlines. It stays set after its call has ended, so that most calls set no timer. */
  private alarm: { readonly atUs: number; readonly cancel: Cancel } | undefined;

  /**
   * @param expired called after deadlines have passed, so that queues can free the ended calls
   * @param ahead returns the progress of the batch for which a queued call waits
   */
  constructor(
    private readonly ports: WaitPorts,
    private readonly expired: () => void,
    private readonly ahead: (pending: PendingCall) => Delivery | undefined,
    private readonly receiver?: string,
  ) {
    onAbort(ports.closed, () => this.alarm?.cancel());
  }

  get count(): number {
    return this.calls.size;
  }

  /** @throws the reason of an aborted signal; {SynodError} `overloaded` */
  admit(pending: PendingCall): void {
    const { signal, deadlineUs } = pending.call;
    signal?.throwIfAborted();
    if (this.bytes + pending.bytes > PENDING_BYTES_MAX) throw tooManyCalls();
    this.bytes += pending.bytes;
    this.calls.add(pending);
    if (signal !== undefined)
      pending.cancelAbort = onAbort(signal, () => this.fail(pending, abortError(signal, pending.delivery ?? UNSENT)));
    this.setAlarm(deadlineUs);
  }

  /** Reports whether the caller still waits. Fails the call if its deadline has passed. */
  isLive(pending: PendingCall, nowUs: number): boolean {
    if (pending.call.deadlineUs <= nowUs)
      this.end(pending)?.reject(timedOut(pending, this.receiver ?? `shard ${pending.shard}`, this.ahead(pending)));
    return !pending.hasEnded;
  }

  fail(pending: PendingCall, error: unknown): void {
    this.end(pending)?.reject(error);
  }

  /** Ends a call. Returns undefined if the call had already ended. */
  end<P extends PendingCall>(pending: P): P | undefined {
    if (pending.hasEnded) return undefined;
    pending.hasEnded = true;
    pending.cancelAbort?.();
    this.bytes -= pending.bytes;
    this.calls.delete(pending);
    return pending;
  }

  private setAlarm(atUs: number): void {
    if (atUs >= (this.alarm?.atUs ?? Infinity) || this.ports.closed?.aborted === true) return;
    this.alarm?.cancel();
    const delayUs = Math.max(0, atUs - this.ports.clock.monotonicUs());
    this.alarm = { atUs, cancel: this.ports.timers.after(delayUs, () => this.expire()) };
  }

  private expire(): void {
    this.alarm = undefined;
    const nowUs = this.ports.clock.monotonicUs();
    let nextUs = Infinity;
    for (const pending of this.calls)
      if (this.isLive(pending, nowUs)) nextUs = Math.min(nextUs, pending.call.deadlineUs);
    this.expired();
    // This method visits every call. A pause of 1 µs for each call keeps its share of the processor small.
    this.setAlarm(Math.max(nextUs, nowUs + this.count));
  }
}

function timedOut(
  { key, call, delivery, wasLocked }: PendingCall,
  name: string,
  ahead: Delivery | undefined,
): SynodError {
  const { obstacle, failure } = delivery ?? ahead ?? {};
  const late = gaveUp({ name }, call, delivery?.failure, obstacle ?? failure?.message);
  const lock = `a transaction kept ${rowText(key) ?? JSON.stringify(key.toString())} locked until the time limit`;
  if (delivery?.inDoubt === true) {
    const cause = wasLocked ? lock : late.message;
    return new SynodError('outcome-unknown', `${cause}; the call may have taken effect`);
  }
  if (wasLocked) return new SynodError('unavailable', `${lock}; the call had no effect, try again`);
  return late;
}

function tooManyCalls(): SynodError {
  return new SynodError(
    'overloaded',
    `calls of ${PENDING_BYTES_MAX} bytes are in progress; await some before starting more`,
  );
}
