import type { Call, SynodError } from '@synod/runtime';

/** Key in the coordination store, with its value and revisions. */
export interface CoordinationEntry {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  readonly version: bigint;
  /** Id of the lease to which the key belongs; 0n if there is none. */
  readonly lease: bigint;
}

/**
 * Condition of a transaction. The transaction runs its `success` operations if all conditions hold, and its `failure` operations otherwise.
 * A missing key has version 0 and revision 0.
 */
export interface Compare {
  readonly key: Buffer;
  readonly target: 'create-revision' | 'mod-revision' | 'version';
  readonly equals: bigint;
}

export type Operation =
  | { readonly kind: 'put'; readonly key: Buffer; readonly value: Buffer; readonly lease?: bigint }
  /** Deletes all keys from `key` up to `rangeEnd` (excluded). Without `rangeEnd`, deletes only `key`. */
  | { readonly kind: 'delete'; readonly key: Buffer; readonly rangeEnd?: Buffer }
  | { readonly kind: 'range'; readonly key: Buffer; readonly rangeEnd?: Buffer };

export interface TransactionResult {
  readonly revision: bigint;
  readonly succeeded: boolean;
  /** Results of the executed operations, in order. The result of a put or a delete is empty. */
  readonly ranges: readonly (readonly CoordinationEntry[])[];
}

export interface CoordinationEvent {
  readonly type: 'put' | 'delete';
  readonly entry: CoordinationEntry;
}

export interface WatchRange {
  readonly key: Buffer;
  readonly rangeEnd?: Buffer;
  readonly startRevision: bigint;
}

export interface WatchHandler {
  /** Called once per revision with all of its events, in order from `startRevision`. No events are skipped. */
  events(events: readonly CoordinationEvent[], revision: bigint): void;
  /**
   * Called when the watch ends because compaction has removed events that were not delivered yet. To recover, read the range again and
   * start a new watch.
   */
  compacted(revision: bigint): void;
  /**
   * Called when the watch ends because the caller is not authenticated or may not read the keys. Without this handler, the watch keeps
   * retrying.
   */
  refused?(error: SynodError): void;
  /** Called each time that a member has accepted the watch, with that member's cluster and revision. */
  started?(member: { readonly clusterId: string; readonly revision: bigint }): void;
  /** Called when the connection is lost. The watch then looks for another member. */
  interrupted?(): void;
}

/**
 * Interface to the coordination store: a small part of the etcd v3 API. Calls reject with a `SynodError`: `unavailable` if nothing was
 * written, `outcome-unknown` if a write may have taken effect.
 */
export interface Coordination {
  /**
   * Returns all entries from `key` up to `rangeEnd` (excluded); without `rangeEnd`, only the entry of `key`. The read is linearizable.
   * @param limit maximum number of entries; unlimited by default
   */
  range(
    key: Buffer,
    rangeEnd?: Buffer,
    limit?: number,
  ): Promise<{ revision: bigint; entries: readonly CoordinationEntry[] }>;
  transaction(
    request: {
      readonly compare: readonly Compare[];
      readonly success: readonly Operation[];
      readonly failure: readonly Operation[];
    },
    call?: Call,
  ): Promise<TransactionResult>;
  grantLease(ttlSeconds: number): Promise<bigint>;
  /**
   * Renews a lease.
   * @returns the remaining time in seconds; 0 if the lease has expired
   */
  keepLeaseAlive(lease: bigint): Promise<number>;
  revokeLease(lease: bigint): Promise<void>;
  /**
   * Watches a key range for changes. A lost connection does not end the watch.
   * @returns function that ends the watch
   */
  watch(range: WatchRange, handler: WatchHandler): () => void;
  /** Uses the members for which `isAvoided` is true only if no other answers, and moves the watches off them. Absent inside a member. */
  avoid?(isAvoided: (address: string) => boolean): void;
}
