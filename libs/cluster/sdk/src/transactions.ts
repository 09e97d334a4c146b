import type { SynodClient, Transaction as ClientTransaction } from '@synod/client';
import type { Bytes } from './api/options';
import type { Transaction, TransactionOptions } from './api/transactions';
import { bounded } from './bounded';
import { jsonOf, textOf, toJson } from './values';

/** Implements `Synod.transaction`. */
export function runTransaction<T>(
  client: SynodClient,
  work: (tx: Transaction) => Promise<T>,
  options: TransactionOptions,
): Promise<T> {
  const { signal, timeoutMs, attemptsMax } = options;
  const run = (transaction: ClientTransaction): Promise<T> => {
    signal?.throwIfAborted();
    return work(new TextTransaction(transaction));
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

  async get(key: Bytes): Promise<string | undefined> {
    return textOf(key, await this.transaction.get(key));
  }

  getBytes(key: Bytes): Promise<Uint8Array | undefined> {
    return this.transaction.get(key);
  }

  async getJson<T>(key: Bytes): Promise<T | undefined> {
    return jsonOf<T>(key, await this.transaction.get(key));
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
