import {
  type Failure,
  knownPlace,
  type Lease,
  leaseOf,
  type QueueKeys,
  type Steps,
  transitions,
  valueOfPayload,
  type Waiting,
} from '@synod/queues';
import { type Cancel, SynodError } from '@synod/runtime';
import { perform } from '@synod/store-client';
import type { Handler, Message } from '../api/queues';
import type { Transaction, TransactionOptions } from '../api/transactions';
import type { Calls } from '../calls';
import { guard } from '../signatures/guard';
import { MESSAGE } from '../signatures/signatures';
import type { QueuePorts, Store } from './ports';
import type { Producer } from './producer';
import { resultOf } from './results';

/** Number of renewals within the time of a lease. */
const RENEWALS = 3;

/** End of a handler. `lost` leaves the message to whoever finds its lease ended. */
export type Ending =
  { readonly kind: 'returned' | 'stopped' } | { readonly kind: 'failed' | 'lost'; readonly error: unknown };

export interface AttemptParts {
  readonly calls: Calls;
  readonly store: Store;
  readonly ports: QueuePorts;
  readonly producer: Producer;
  readonly keys: QueueKeys;
  readonly leaseMs: number;
  readonly timeoutMs: number;
  /** Signal that aborts when the worker stops waiting for its writes. */
  readonly abandoned: AbortSignal;
}

/** One attempt at a message: takes the lease, runs the handler, and renews the lease meanwhile. */
export class Attempt {
  readonly lease: Lease;
  /** Whether the handler's transaction has committed. */
  isAcknowledged = false;
  /** Payload of the handler's return value, if the message keeps it. */
  private result: string | undefined;
  private readonly aborter = new AbortController();
  private ending: Ending | undefined;
  private onEnd: ((ending: Ending) => void) | undefined;
  /** Moment before the last successful write of the lease was sent. */
  private heldUs = 0;
  /** Version of the last write of the lease, if it is known. */
  private version: bigint | undefined;
  private cancelRenewal: Cancel | undefined;
  /** Transaction of the handler that is in progress. */
  private committing: Promise<unknown> | undefined;

  constructor(
    private readonly parts: AttemptParts,
    private readonly waiting: Waiting,
    readonly token: string,
  ) {
    this.lease = leaseOf(waiting, token, parts.leaseMs);
  }

  /** Takes the lease. Returns false if the offer is out of date. */
  async take(): Promise<boolean> {
    const { keys, abandoned: signal } = this.parts;
    const { waiting, lease } = this;
    try {
      if (!(await this.hold(() => transitions.lease(keys, waiting, lease), waiting, { signal }))) return false;
      // After an outage, the answer may come when the lease is nearly over.
      return this.leftUs() > this.parts.leaseMs * 500 || (await this.extend({ signal }));
    } catch (error) {
      // The lease may be written, and would then cost an attempt that no handler has seen.
      await this.release().catch(() => undefined);
      throw error;
    }
  }

  /** Runs the handler, and renews the lease. Resolves when the attempt is over, which may be before the handler is. */
  run(handler: Handler): Promise<Ending> {
    const { ports, timeoutMs } = this.parts;
    return new Promise((resolve) => {
      const late = (): void => {
        const error = new Error(`the handler did not end within the worker's timeoutMs of ${timeoutMs}`);
        this.abort({ kind: 'failed', error }, error);
      };
      const cancelLimit = timeoutMs === Infinity ? undefined : ports.timers.after(timeoutMs * 1_000, late);
      this.onEnd = (ending) => {
        cancelLimit?.();
        resolve(ending);
      };
      this.renewSoon();
      this.call(handler).then(
        () => this.end({ kind: 'returned' }),
        (error: unknown) => this.end({ kind: 'failed', error }),
      );
    });
  }

  /** Ends a running attempt because its worker closes. */
  stop(): void {
    if (this.onEnd === undefined) return;
    this.abort({ kind: 'stopped' }, new SynodError('failed-precondition', 'the worker is closed'));
  }

  /** Deletes the message. Returns false if the lease is lost. */
  acknowledge(): Promise<boolean> {
    return this.leave(() => transitions.acknowledge(this.parts.keys, this.lease, this.result));
  }

  /** Records a failure. Returns false if the lease is lost. */
  fail(failure: Failure): Promise<boolean> {
    return this.leave(() => transitions.fail(this.parts.keys, this.lease, failure));
  }

  /** Returns the message to the queue as it was. */
  async release(): Promise<void> {
    await this.leave(() => transitions.release(this.lease, this.waiting));
  }

  private async call(handler: Handler): Promise<void> {
    const { store, keys } = this.parts;
    const { id, name, group, attempts: attempt, enqueuedAtMs } = this.lease.row;
    const { aborter } = this;
    const data = this.lease.row.data ?? (await store.kv.get(keys.data(name), { signal: aborter.signal }));
    if (data === undefined) throw missingData(keys, name);
    const transaction: Message['transaction'] = (work, options) => this.transaction(work, options);
    const message: Message = {
      id,
      data: valueOfPayload(data),
      group,
      attempt,
      enqueuedAtMs,
      signal: aborter.signal,
      transaction,
    };
    const returned = await this.parts.ports.outside.allowing(() => handler(guard(this.parts.calls, MESSAGE, message)));
    // A handler that forgot to await its transaction must not be acknowledged without it.
    await this.committing;
    if (!this.isAcknowledged) this.result = await resultOf(store, this.lease.row, returned);
  }

  private transaction<R>(work: (tx: Transaction) => R | Promise<R>, options?: TransactionOptions): Promise<R> {
    if (this.isAcknowledged || this.committing !== undefined) {
      const advice = "only one transaction can commit with a message; use the connection's transaction for others";
      return Promise.reject(new SynodError('failed-precondition', advice));
    }
    const committing = this.commit(work, options).finally(() => (this.committing = undefined));
    return (this.committing = committing);
  }

  private async commit<R>(work: (tx: Transaction) => R | Promise<R>, options?: TransactionOptions): Promise<R> {
    const { store, producer, ports, keys } = this.parts;
    const result = await producer.transaction(ports.outside.guarded(work), options, {
      before: async (tx) => {
        if (!(await perform(tx.buffered, transitions.isHeld(keys, this.lease)))) throw this.lose();
      },
      after: async (tx, returned) => {
        const kept = await resultOf(store, this.lease.row, returned);
        if (this.ending !== undefined) throw over();
        await perform(tx.buffered, transitions.acknowledge(keys, this.lease, kept));
      },
    });
    this.isAcknowledged = true;
    return result;
  }

  /** Commits a transition that ends the lease. */
  private async leave(transition: () => Steps<boolean>): Promise<boolean> {
    const { store, calls, keys, abandoned: signal } = this.parts;
    const known = [{ ...this.lease, version: this.version }, ...knownPlace(keys, this.waiting)];
    return (await store.executor.commit(transition, known, calls.begin({ signal }))).isDone;
  }

  /** Commits a transition that writes the lease. */
  private async hold(transition: () => Steps<boolean>, from: Lease, options: TransactionOptions): Promise<boolean> {
    const { store, calls, ports } = this.parts;
    let sentUs = 0;
    const timed = (): Steps<boolean> => {
      sentUs = ports.clock.monotonicUs();
      return transition();
    };
    this.version = undefined;
    const { isDone, version } = await store.executor.commit(timed, [from], calls.begin(options));
    if (isDone) this.heldUs = sentUs;
    this.version = version;
    return isDone;
  }

  private extend(options: TransactionOptions): Promise<boolean> {
    return this.hold(() => transitions.extend(this.lease), this.lease, options);
  }

  private leftUs(): number {
    return this.heldUs + this.parts.leaseMs * 1_000 - this.parts.ports.clock.monotonicUs();
  }

  private renewSoon(): void {
    const delayUs = Math.ceil(Math.max(0, Math.min((this.parts.leaseMs * 1_000) / RENEWALS, this.leftUs() / 2)));
    this.cancelRenewal = this.parts.ports.timers.after(delayUs, () => void this.renew());
  }

  private async renew(): Promise<void> {
    // A renewal would make the handler's transaction run again, and a slow one for ever.
    const isSettled = async (): Promise<boolean> => {
      while (this.committing !== undefined) await this.committing.catch(() => undefined);
      return this.isAcknowledged || this.ending !== undefined;
    };
    if (await isSettled()) return;
    const timeoutMs = Math.floor(this.leftUs() / 1_000);
    // After an error the lease may still hold, so the next renewal tries again.
    const mayHold = timeoutMs > 0 && (await this.extend({ timeoutMs }).catch(() => true));
    if (await isSettled()) return;
    if (mayHold) this.renewSoon();
    else this.lose();
  }

  private lose(): SynodError {
    const error = leaseLost();
    this.abort({ kind: 'lost', error }, error);
    return error;
  }

  private abort(ending: Ending, reason: Error): void {
    if (this.ending !== undefined) return;
    this.end(ending);
    this.aborter.abort(reason);
  }

  private end(ending: Ending): void {
    if (this.ending !== undefined) return;
    this.ending = ending;
    this.cancelRenewal?.();
    this.onEnd?.(ending);
  }
}

export function leaseLost(): SynodError {
  return new SynodError('failed-precondition', 'the lease of the message is lost; another attempt may run', {
    reason: 'lease-lost',
  });
}

export function missingData(keys: QueueKeys, name: string): Error {
  return new Error(`the data of the message is missing: somebody deleted ${keys.data(name)}`);
}

function over(): SynodError {
  return new SynodError('failed-precondition', 'the attempt at the message is over; nothing was written');
}
