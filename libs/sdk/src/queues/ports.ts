import type { Namespace } from '@synod/messages';
import type { Clock, Random, StoreFeature, Timers, Warn } from '@synod/runtime';
import type { BufferedTransaction, Executor, FutureTimes } from '@synod/store-client';
import type { KeyValues } from '../api/key-values';
import type { CallOptions } from '../api/options';
import type { Synod } from '../api/synod';
import type { TransactionOptions } from '../api/transactions';
import type { OutsideWrites } from '../outside-writes';
import type { StoreTransaction } from '../store/transactions';
import type { Suspects } from './suspects';

export type { StoreTransaction };

/** Calls with which queues read and write their rows. They take stored keys, which begin with the prefix of the namespace. */
export interface Store extends Pick<Synod, 'snapshot'> {
  readonly namespace: Namespace;
  readonly kv: KeyValues;
  readonly executor: Executor;
  readonly futureTimes: FutureTimes;
  /** See `ShardRouter.require`. */
  require(feature: StoreFeature, name: string, options: CallOptions): Promise<void>;
  /** Gives a transaction of the executor the calls that an application has. */
  open(buffered: BufferedTransaction): StoreTransaction;
  transaction<T>(work: (tx: StoreTransaction) => Promise<T>, options?: TransactionOptions): Promise<T>;
}

export interface QueuePorts {
  /** Clock for durations. No decision reads its wall time. */
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly suspects: Suspects;
  readonly outside: OutsideWrites;
  /** Tells a person about an error that no caller receives. */
  readonly warn: Warn;
  /** Raises an error that no caller receives, and that no retry follows. */
  readonly unhandled: (error: Error) => void;
}
