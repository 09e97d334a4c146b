import type { AsyncLocalStorage } from 'node:async_hooks';
import type { Footprint } from '@synod/messages';
import { rowText } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { BufferedTransaction } from '@synod/store-client';

/** Keys that one run of a function has written past its transaction. */
export interface Written {
  readonly keys: Buffer[];
  hasEnded?: true;
  /** Whether the function is that of a transaction, and has not called `tx.outside` for the present work. */
  readonly refusesWrites?: true;
}

/** Value that follows a function through its promises. */
export type CallContext = Pick<AsyncLocalStorage<Written | undefined>, 'run' | 'getStore' | 'disable'>;

/** Part of the object that a transaction's function receives. */
interface OpenTransaction {
  readonly buffered: Pick<BufferedTransaction, 'footprint'>;
}

const KEYS_MAX = 10_000;

/**
 * Refuses the writes that the function of a transaction makes without the transaction, as after a forgotten `in(tx)`: each run would repeat
 * them. `tx.outside` allows such a write. If the transaction has read the same key, it conflicts with itself, and does not run again.
 */
export class OutsideWrites {
  /** Number of functions that run. */
  private running = 0;

  /** @param context absent where promises cannot be followed, as in a browser; then nothing is found */
  constructor(private readonly context: CallContext | undefined) {}

  /**
   * Checks a public call that writes at once. The check comes at the call, because a batch later carries the writes of several callers.
   * @throws {SynodError} `failed-precondition` if the function of a transaction makes the call
   */
  check(call: string, instead: string): void {
    const written = this.running === 0 ? undefined : this.context?.getStore();
    if (written?.refusesWrites !== true || written.hasEnded) return;
    throw new SynodError(
      'failed-precondition',
      `${call} is not part of the transaction whose function calls it, so each run would repeat it; ${instead}. ` +
        'If it may repeat, and stay after a failure, wrap it in tx.outside(() => …)',
    );
  }

  /** Implements `tx.outside`. The writes are still noted. */
  deliberately<T>(work: () => T): T {
    const written = this.context?.getStore();
    return this.context === undefined || written === undefined
      ? work()
      : this.context.run({ keys: written.keys }, work);
  }

  /** Notes writes that the client is about to send. */
  note(writes: readonly { readonly key: Buffer }[]): void {
    const written = this.running === 0 ? undefined : this.context?.getStore();
    if (written === undefined || written.hasEnded) return;
    for (const { key } of writes.slice(0, KEYS_MAX - written.keys.length)) written.keys.push(key);
  }

  /** Runs a function of the application, and adds its writes to `written`. */
  during<T>(written: Written, work: () => T): T {
    const { context } = this;
    if (context === undefined) return work();
    const end = (): void => {
      written.hasEnded = true;
      this.running--;
    };
    let result: T | undefined;
    this.running++;
    try {
      // The caller gets the function's own promise, because it must see at once whether reads still run when the function returns.
      return (result = context.run(written, work));
    } finally {
      if (isPromise(result)) result.then(end, end);
      else end();
    }
  }

  /** Runs work whose writes may be repeated without harm, such as a declaration, or that belongs to another task, such as a handler. */
  allowing<T>(work: () => T): T {
    return this.context?.getStore() === undefined ? work() : this.context.run(undefined, work);
  }

  /** Wraps the function of a transaction, so that it does not run again after a conflict with itself. */
  guarded<Tx, T>(work: (tx: Tx) => T | Promise<T>): (tx: Tx) => T | Promise<T> {
    if (this.context === undefined || typeof work !== 'function') return work;
    let last: (Written & { readonly tx: OpenTransaction }) | undefined;
    return (tx) => {
      const key = last?.keys.length ? firstRead(last.keys, last.tx.buffered.footprint()) : undefined;
      if (key !== undefined) throw ownConflict(key);
      last = { keys: [], refusesWrites: true, tx: tx as OpenTransaction };
      return this.during(last, () => work(tx));
    };
  }
}

function firstRead(keys: readonly Buffer[], { reads, ranges }: Footprint): Buffer | undefined {
  const read = new Set(reads.map(({ key }) => key.toString('latin1')));
  return keys.find(
    (key) =>
      read.has(key.toString('latin1')) ||
      ranges.some(({ start, end }) => start.compare(key) <= 0 && key.compare(end) < 0),
  );
}

function ownConflict(key: Buffer): SynodError {
  const row = rowText(key);
  const advice = row === undefined ? 'write through tx' : 'write through collection.in(tx)';
  return new SynodError(
    'failed-precondition',
    `the transaction conflicts with its own function, which wrote ${row ?? `the key ${JSON.stringify(key.toString())}`} ` +
      `outside the transaction; ${advice}. That write stays, and the transaction has written nothing`,
  );
}

/** Another kind of thenable may start its work again at each call of `then`. */
function isPromise(value: unknown): value is Promise<unknown> {
  return Object.prototype.toString.call(value) === '[object Promise]';
}
