import type { Claim } from '@synod/messages';
import type { ClientPorts, DirectClient, Routing, ShardRouter, SnapshotHolds, TimestampClient } from '@synod/routing';
import type { Call } from '@synod/runtime';
import type { Timestamp, TxnHandle } from '@synod/two-phase-commit';
import type { Committer } from './committer';
import type { SnapshotReader } from './snapshot-reader';
import type { Traffic } from './traffic';

export interface TransactionOptions {
  /** Maximum number of runs of the function; 100 by default. */
  readonly maxAttempts?: number | undefined;
  /** Call that runs the transaction. Its time limit replaces `timeoutUs` and `settleUs`, and also ends the wait for the function. */
  readonly call?: Call;
  /** Time limit for all attempts, up to the last commit request; 30 s by default. */
  readonly timeoutUs?: number;
  /** Timeout for querying a transaction's outcome after a lost commit response; 30 s by default. */
  readonly settleUs?: number;
  /**
   * Whether the transaction may share its commit with others that wait for the same keys. A later one may then replace its writes, so
   * `Committed.ts` is no version of them. It has no effect together with `owner`.
   */
  readonly mayShare?: boolean | undefined;
  /** User for whom a coordinator runs the transaction. By default, the transaction belongs to the client's own user. */
  readonly owner?: string | undefined;
  /** Reports whether `owner` has the right to a claim. */
  readonly mayClaim?: (claim: Claim) => boolean;
}

/** Result of a committed transaction. */
export interface Committed<T> {
  /** Return value of the caller's transaction function. */
  readonly value: T;
  /** Timestamp at which the transaction took effect. A transaction without writes takes effect at its read timestamp. */
  readonly ts: Timestamp;
  readonly attempts: number;
  /** Number of commits whose answer was lost. */
  readonly settled: number;
  /** Handle of the transaction; absent if nothing was written. */
  readonly txn?: TxnHandle;
}

export interface Parts {
  readonly routing: Routing;
  readonly router: ShardRouter;
  readonly reader: SnapshotReader;
  readonly holds: SnapshotHolds;
  readonly timestamps: TimestampClient;
  readonly committer: Pick<Committer, 'commit' | 'outcome'>;
  /** Absent if the transactions must see expired keys, in order to delete them. */
  readonly direct?: Pick<DirectClient, 'get'>;
}

/** Parts that all transactions of one client use. */
export interface SharedParts extends Parts {
  readonly ports: ClientPorts;
  readonly traffic: Traffic;
  /** Name of the client's user in a secure cluster. The first commit fetches it from a storage node. */
  user?: string | undefined;
}
