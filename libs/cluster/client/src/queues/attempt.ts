import type { Fence } from '@synod/messages';
import { encodeRow, type QueueKeys, type Row } from '@synod/queues';
import { type Cancel, SynodError, UNLIMITED } from '@synod/runtime';
import type { Handler, Message } from '../api/queues';
import type { Transaction, TransactionOptions } from '../api/transactions';
import type { Calls } from '../calls';
import { guard } from '../signatures/guard';
import { MESSAGE } from '../signatures/signatures';
import { fail, finish } from './moves';
import type { QueuePorts, Store, StoreTransaction } from './ports';
import type { Producer } from './producer';
import { keepResult, resultOf } from './results';
import type { Failure } from './retries';
import type { Offered } from './supply';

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

/**
 * One attempt at a message, under a lease. Invariant `only-the-holder-acknowledges`: every write compares the row with `value`, which no
 * other attempt has. A renewal writes the same value again, so a lost answer leaves no doubt about it.
 */
export class Attempt {
  /** Row while the attempt holds it. */
  readonly row: Row;
  /** Whether the handler's transaction has committed. */
  isAcknowledged = false;
  private readonly key: Buffer;
  private readonly value: string;
  /** JSON of the handler's return value, if the message keeps it. */
  private result: string | undefined;
  private readonly aborter = new AbortController();
  private ending: Ending | undefined;
  private onEnd: ((ending: Ending) => void) | undefined;
  /** Moment before the last successful write of the lease was sent. */
  private heldUs = 0;
  /** Version of the first write of the lease of a sole message, until a renewal. */
  private soleVersion: bigint | undefined;
  private cancelRenewal: Cancel | undefined;
  /** Transaction of the handler that is in progress. */
  private committing: Promise<unknown> | undefined;

  constructor(
    private readonly parts: AttemptParts,
    private readonly waiting: Offered & { readonly row: Row },
    readonly token: string,
  ) {
    this.key = waiting.key;
    this.row = { ...waiting.row, attempts: waiting.row.attempts + 1, lease: { token, ms: parts.leaseMs } };
    this.value = encodeRow(this.row);
  }

  /** Takes the lease. Returns false if the offer is out of date. */
  async take(): Promise<boolean> {
    const { abandoned: signal } = this.parts;
    try {
      if (!(await this.holdFirst())) return false;
      // After an outage, the answer may come when the lease is nearly over.
      return this.leftUs() > this.parts.leaseMs * 500 || (await this.hold(this.value, { signal }));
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
  async acknowledge(): Promise<boolean> {
    const { store, keys, abandoned: signal } = this.parts;
    const { key, row, value } = this;
    if (row.group === undefined && row.data !== undefined && row.indexed !== true)
      return store.kv.compareAndSet(key, value, undefined, { signal });
    if (this.soleVersion !== undefined) {
      const place = { key: Buffer.from(keys.place(row.id)), version: this.waiting.version };
      if (await store.sole.finish({ key, version: this.soleVersion }, place, { ...UNLIMITED, signal })) return true;
    }
    return this.ifHeld((tx) => this.finish(tx));
  }

  /** Records a failure. Returns false if the lease is lost. */
  fail(failure: Failure): Promise<boolean> {
    return this.ifHeld((tx) => fail(tx, this.parts.keys, this.key, this.row, failure));
  }

  /** Returns the message to the queue as it was. */
  async release(): Promise<void> {
    await this.parts.store.kv.compareAndSet(this.key, this.value, this.waiting.value, { signal: this.parts.abandoned });
  }

  private async call(handler: Handler): Promise<void> {
    const { store, keys } = this.parts;
    const { id, name, group, attempts: attempt, enqueuedAtMs } = this.row;
    const { aborter } = this;
    const data = this.row.data ?? (await store.kv.get(keys.data(name), { signal: aborter.signal }));
    if (data === undefined) throw new Error(`the data of the message is missing: somebody deleted ${keys.data(name)}`);
    const transaction: Message['transaction'] = (work, options) => this.transaction(work, options);
    const message: Message = {
      id,
      data: JSON.parse(data),
      group,
      attempt,
      enqueuedAtMs,
      signal: aborter.signal,
      transaction,
    };
    const returned = await handler(guard(this.parts.calls, MESSAGE, message));
    // A handler that forgot to await its transaction must not be acknowledged without it.
    await this.committing;
    if (!this.isAcknowledged) this.result = resultOf(this.row, returned);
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
    const result = await this.parts.producer.transaction(this.parts.ports.outside.guarded(work), options, {
      before: async (tx) => {
        if (!(await this.isHeld(tx))) throw this.lose();
      },
      after: async (tx, returned) => {
        if (this.ending !== undefined) throw over();
        await this.finish(tx, resultOf(this.row, returned));
      },
    });
    this.isAcknowledged = true;
    return result;
  }

  private async finish(tx: StoreTransaction, result = this.result): Promise<void> {
    await keepResult(tx, this.parts.keys, this.row, result);
    await finish(tx, this.parts.keys, this.key, this.row);
  }

  private ifHeld(move: (tx: StoreTransaction) => Promise<void>): Promise<boolean> {
    const work = async (tx: StoreTransaction): Promise<boolean> => {
      const isHeld = await this.isHeld(tx);
      if (isHeld) await move(tx);
      return isHeld;
    };
    return this.parts.store.transaction(work, { signal: this.parts.abandoned });
  }

  private async isHeld(tx: StoreTransaction): Promise<boolean> {
    const { indexed, id } = this.row;
    // The next step needs the place, which thus costs no round trip of its own.
    const [entry] = await Promise.all([tx.getEntry(this.key), indexed && tx.get(this.parts.keys.place(id))]);
    return entry?.value === this.value;
  }

  private async holdFirst(): Promise<boolean> {
    const { store, ports, abandoned: signal } = this.parts;
    const { fence, value, row } = this.waiting;
    if (fence !== undefined) return this.holdUnder(fence);
    if (row.sole !== true || !store.sole.areSupported) return this.hold(value, { signal });
    this.heldUs = ports.clock.monotonicUs();
    this.soleVersion = await store.sole.lease(this.waiting, this.value, { ...UNLIMITED, signal });
    return this.soleVersion !== undefined;
  }

  private async hold(expected: string, options: TransactionOptions): Promise<boolean> {
    const sentUs = this.parts.ports.clock.monotonicUs();
    this.soleVersion = undefined;
    const isHeld = await this.parts.store.kv.compareAndSet(this.key, expected, this.value, options);
    if (isHeld) this.heldUs = sentUs;
    return isHeld;
  }

  /** Takes the lease in a queue with limits. The dispatcher counts the offer only while both rows keep their versions. */
  private holdUnder({ version, rememberMs }: Fence): Promise<boolean> {
    const { store, keys, ports, abandoned: signal } = this.parts;
    const work = async (tx: StoreTransaction): Promise<boolean> => {
      const [settings, message] = await Promise.all([tx.getEntry(keys.settings), tx.getEntry(this.key)]);
      if (settings?.version !== version || message?.version !== this.waiting.version) return false;
      this.heldUs = ports.clock.monotonicUs();
      tx.put(this.key, this.value);
      if (rememberMs > 0) tx.put(keys.start(this.token, this.row.name), this.row.limitKey ?? '', { ttlMs: rememberMs });
      return true;
    };
    return store.transaction(work, { signal });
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
    const mayHold = timeoutMs > 0 && (await this.hold(this.value, { timeoutMs }).catch(() => true));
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
  return new SynodError('failed-precondition', 'the lease of the message is lost; another attempt may run');
}

function over(): SynodError {
  return new SynodError('failed-precondition', 'the attempt at the message is over; nothing was written');
}
