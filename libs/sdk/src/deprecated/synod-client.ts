import type { Coordination, EtcdCoordination } from '@synod/metadata';
import { dialCluster, type DialOptions } from '@synod/routing';
import { callWithin, systemClock, UNLIMITED } from '@synod/runtime';
import {
  type AttemptOutcome,
  type Committed,
  StoreClient,
  type Transaction,
  type TransactionOptions as StoreTransactionOptions,
} from '@synod/store-client';
import type { Timestamp, TxnHandle } from '@synod/two-phase-commit';
import { checkInteger } from '../arguments';
import { KeyValueClient } from './key-value-client';

/** @deprecated Use `ConnectOptions` of `synod`. */
export interface ConnectOptions extends DialOptions {
  readonly timeoutMs?: number;
  readonly cacheBytes?: number | undefined;
}

/** @deprecated Use `TransactionOptions` of `synod`. */
export interface TransactionOptions extends StoreTransactionOptions {
  /** Source text of the function. It has no effect. */
  readonly source?: string | undefined;
}

/** @deprecated Use `connect` of `synod`. */
export async function connect(options: ConnectOptions): Promise<SynodClient<EtcdCoordination>> {
  const { timeoutMs, cacheBytes } = options;
  if (cacheBytes !== undefined) checkInteger(cacheBytes, 'cacheBytes', 0, 0xffff_ffff);
  const call = timeoutMs === undefined ? UNLIMITED : callWithin(systemClock, timeoutMs * 1_000);
  const { etcd, endpoints, ports, release } = await dialCluster(options, call);
  return new SynodClient(etcd, () => endpoints, ports, { cacheBytes, release });
}

/** @deprecated Use `Synod` of `synod`. */
export class SynodClient<C extends Coordination = Coordination> extends StoreClient<C> {
  readonly kv = new KeyValueClient(this);

  async transaction<T>(work: (transaction: Transaction) => Promise<T>, options?: TransactionOptions): Promise<T> {
    return (await this.transactions.run(work, options)).value;
  }

  execute<T>(work: (transaction: Transaction) => Promise<T>, options?: TransactionOptions): Promise<Committed<T>> {
    return this.transactions.run(work, options);
  }

  async snapshot<T>(work: (transaction: Transaction) => Promise<T>, at?: Timestamp, timeoutUs?: number): Promise<T> {
    return (await this.transactions.read(work, at, timeoutUs === undefined ? {} : { timeoutUs })).value;
  }

  outcome(txn: TxnHandle, attempt: number, timeoutUs?: number): Promise<AttemptOutcome> {
    return this.transactions.outcome(txn, attempt, timeoutUs);
  }
}
