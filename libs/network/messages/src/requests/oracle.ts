import type { RemoteError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Lead, Promised } from '../storage/attestation';

export type TimestampRequest =
  /** Request for `count` timestamps, at least 1 and at most 2^18. With `attested`, the asker offers to confirm the oracle itself. */
  | { readonly kind: 'timestamps'; readonly count: number; readonly attested?: true | undefined }
  /** Request to any member for the highest ballot that it has promised. */
  | { readonly kind: 'attest' };

/** Ballots of different clusters say nothing about each other, and an address can pass from one cluster to another. */
interface InCluster {
  readonly clusterId: string;
}

/**
 * Timestamps from `first` to `first + count − 1`, reserved for one request. Any request that starts after this response receives higher
 * timestamps. With a `lead`, that holds only if an attester confirms it.
 */
export interface IssuedTimestamps {
  readonly kind: 'timestamps';
  readonly first: Timestamp;
  readonly count: number;
  readonly lead?: (Lead & InCluster) | undefined;
  /** Time by which the timestamps are ahead of the members' clocks, if that is more than an election causes. */
  readonly aheadMs?: number | undefined;
}

export type TimestampResponse =
  | IssuedTimestamps
  | ({ readonly kind: 'attestation' } & Promised & InCluster)
  | { readonly kind: 'error'; readonly error: RemoteError };
