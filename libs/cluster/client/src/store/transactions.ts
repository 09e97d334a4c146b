import { oneShot, type StoreClient, type Transaction as ClientTransaction } from '@synod/routing';
import type { KeyRange, KeyValue } from '../api/key-values';
import type { Bytes } from '../api/options';
import type {
  OneShot,
  OneShotResult,
  Snapshot,
  SnapshotOptions,
  Transaction,
  TransactionOptions,
} from '../api/transactions';
import { bounded } from '../bounded';
import { entryOf, jsonOf, textOf, toJson } from './values';

/** Implements `Synod.transaction`. */
export function runTransaction<T>(
  client: StoreClient,
  work: (tx: Transaction) => Promise<T>,
  options: TransactionOptions,
): Promise<T> {
  return runAttempts(client, (transaction) => work(new TextTransaction(transaction)), options);
}

/** Implements `Synod.snapshot`. */
export function runSnapshot<T>(
  client: StoreClient,
  work: (snapshot: Snapshot) => Promise<T>,
  options: SnapshotOptions,
): Promise<T> {
  return bounded(options, 'unavailable', () =>
    client.snapshot((transaction) => work(new TextTransaction(transaction)), options.at),
  );
}

/** Implements `Synod.execute`. */
export async function runOneShot(
  client: StoreClient,
  transaction: OneShot,
  options: TransactionOptions,
): Promise<OneShotResult> {
  const { succeeded, gets } = await runAttempts(client, oneShot(transaction), options);
  return { succeeded, entries: gets.map(({ key, value }) => value && entryOf(Buffer.from(key), value)) };
}

function runAttempts<T>(
  client: StoreClient,
  work: (transaction: ClientTransaction) => Promise<T>,
  options: TransactionOptions,
): Promise<T> {
  const { signal, timeoutMs, attemptsMax } = options;
  const run = (transaction: ClientTransaction): Promise<T> => {
    signal?.throwIfAborted();
    return work(transaction);
  };
  return bounded(options, 'outcome-unknown', () =>
    client.transaction(run, {
      ...(attemptsMax === undefined ? {} : { maxAttempts: attemptsMax }),
      ...(timeoutMs === undefined ? {} : { timeoutUs: timeoutMs * 1_000 }),
    }),
  );
}

/** Wraps a byte-oriented transaction with methods for text and JSON values. */
class TextTransaction implements Transaction {
  constructor(private readonly transaction: ClientTransaction) {}

  get timestamp(): bigint {
    return this.transaction.readTs;
  }

  async get(key: Bytes): Promise<string | undefined> {
    return textOf(key, await this.transaction.get(key));
  }

  getBytes(key: Bytes): Promise<Uint8Array | undefined> {
    return this.transaction.get(key);
  }

  async getJson<T>(key: Bytes): Promise<T | undefined> {
    return jsonOf<T>(key, await this.transaction.get(key));
  }

  async *entries(range: KeyRange = {}): AsyncGenerator<KeyValue> {
    let page = await this.transaction.scan(range);
    for (;;) {
      for (const { key, value } of page.rows) yield entryOf(key, value);
      if (page.after === undefined) return;
      page = await this.transaction.scan({ ...range, after: page.after });
    }
  }

  put(key: Bytes, value: Bytes): void {
    this.transaction.put(key, value);
  }

  putJson(key: Bytes, value: unknown): void {
    this.transaction.put(key, toJson(key, value));
  }

  delete(key: Bytes): void {
    this.transaction.delete(key);
  }
}
