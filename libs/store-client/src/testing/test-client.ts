import { type Bytes, keyBytes, rangeOf, type RangeOptions, valueBytes } from '@synod/routing';
import type { Timestamp, TxnHandle } from '@synod/two-phase-commit';
import { StoreClient } from '../store-client';
import type { Transaction } from '../transactions/transaction';
import type { TransactionOptions } from '../transactions/parts';

type Work<T> = (transaction: Transaction) => Promise<T>;

/** `StoreClient` with short forms of the calls that tests use to set up and inspect a store. */
export class TestClient extends StoreClient {
  readonly kv = {
    get: async (key: Bytes): Promise<Buffer | undefined> => (await this.direct.get(keyBytes(key))).value,
    getMany: (keys: readonly Bytes[]): Promise<(Buffer | undefined)[]> => this.snapshot((each) => each.getMany(keys)),
    put: async (key: Bytes, value: Bytes, ttlMs?: number): Promise<void> =>
      void (await this.direct.mutate({ kind: 'put', key: keyBytes(key), value: valueBytes(value), ttlMs })),
    delete: async (key: Bytes): Promise<void> =>
      void (await this.direct.mutate({ kind: 'put', key: keyBytes(key), value: undefined })),
    scan: (range: RangeOptions & { readonly readTs?: Timestamp } = {}) =>
      this.firstPage(rangeOf(range), { limit: 1_000, ...range }),
  };

  async transaction<T>(work: Work<T>, options?: TransactionOptions): Promise<T> {
    return (await this.execute(work, options)).value;
  }

  execute<T>(work: Work<T>, options?: TransactionOptions) {
    return this.transactions.run(work, options);
  }

  async snapshot<T>(work: Work<T>, at?: Timestamp): Promise<T> {
    return (await this.transactions.read(work, at)).value;
  }

  outcome(txn: TxnHandle, attempt: number, timeoutUs?: number) {
    return this.transactions.outcome(txn, attempt, timeoutUs);
  }
}
