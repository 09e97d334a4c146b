import type { RemoteError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';

/** Request for `count` timestamps, at least 1 and at most 2^18. */
export interface TimestampRequest {
  readonly kind: 'timestamps';
  readonly count: number;
}

/**
 * Timestamps from `first` to `first + count − 1`, reserved for one request. Any request that starts after this response receives higher
 * timestamps.
 */
export type TimestampResponse =
  | { readonly kind: 'timestamps'; readonly first: Timestamp; readonly count: number }
  | { readonly kind: 'error'; readonly error: RemoteError };
