import type { RemoteError } from '@synod/runtime';
import type { Decision, Timestamp, TxnAttempt, TxnHandle } from '@synod/two-phase-commit';
import type { Footprint } from '../rows/transaction';

/** Request that a client sends to a transaction coordinator. */
export type CoordinatorRequest =
  /** Request for a read timestamp. Reads at that timestamp see every commit acknowledged before the request was sent. */
  | { readonly kind: 'begin' }
  /** Commits one attempt of a transaction. A repeated request has the same outcome, even at another coordinator. */
  | ({ readonly kind: 'commit'; readonly attempt: TxnAttempt } & Footprint)
  /** Requests the final outcome of a transaction. If there is no decision yet, the coordinator tries to abort the transaction. */
  | { readonly kind: 'outcome'; readonly txn: TxnHandle; readonly attempt: number };

export type CoordinatorResponse =
  | { readonly kind: 'begun'; readonly readTs: Timestamp }
  /** Outcome of a transaction. If `conflict` is true, another transaction caused the abort. The client can then start the next attempt. */
  | {
      readonly kind: 'outcome';
      readonly outcome: Decision;
      readonly conflict: boolean;
      readonly reason: string;
      /** Key that caused the conflict, or the start of the range that did. */
      readonly key?: Buffer | undefined;
    }
  | { readonly kind: 'error'; readonly error: RemoteError };
