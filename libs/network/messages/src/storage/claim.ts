import { SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { storageV1 } from '../gen/types';
import { checkAttemptNumber, checkBatchLength, checkTimestamp, KEY_BYTES_MAX } from '../limits';
import { wireInt64 } from '../protobuf/wire-int64';

/** Maximum time for which a claim keeps others waiting. A dead coordinator's locks last as long. */
export const CLAIM_LEASE_MS_MAX = 5_000;

/** Turn of a transaction at a contended key or range. Claims prevent conflicts; safety does not depend on them. */
export interface Claim {
  readonly key: Buffer;
  /** End of the claimed range that starts at `key`, excluded; undefined for a single key. */
  readonly end?: Buffer | undefined;
  /** Whether the transaction writes the key without reading it. Such claims are granted together. */
  readonly shared: boolean;
  /** Whether the previous attempt found this key claimed, and ended without a commit. */
  readonly yielded?: true;
}

/** Transaction attempt that holds or awaits claims. It has no handle yet, so its priority names it. */
export interface Claimant {
  readonly priority: Timestamp;
  readonly attempt: number;
  /** Name of the calling user. The storage node sets this field; clients cannot send it. */
  readonly owner?: string | undefined;
}

export interface ClaimRequest extends Claimant {
  readonly shard: ShardId;
  /** Claims in the order in which to grant them. */
  readonly claims: readonly Claim[];
  /** Time after which a granted claim ends by itself. */
  readonly leaseMs: number;
  /** Whether to wait a limited time for other holders. */
  readonly wait: boolean;
}

/** @throws {SynodError} `invalid-argument`; the message contains the name of the field */
export function checkClaims({ priority, attempt, claims, leaseMs }: ClaimRequest): void {
  checkTimestamp(priority, 'priority');
  checkAttemptNumber(attempt, 'attempt');
  if (claims.length > 0) checkBatchLength(claims, 'claims');
  if (leaseMs < 1 || leaseMs > CLAIM_LEASE_MS_MAX)
    throw new SynodError('invalid-argument', `lease_ms is ${leaseMs}: 1 to ${CLAIM_LEASE_MS_MAX}`);
  // The bound right after the longest key has one more byte than that key.
  const bytesMax = KEY_BYTES_MAX + 1;
  const index = claims.findIndex(({ key, end }) => key.length < 1 || Math.max(key.length, end?.length ?? 0) > bytesMax);
  if (index >= 0) throw new SynodError('invalid-argument', `claims[${index}] needs bounds of 1 to ${bytesMax} bytes`);
}

export function claimToWire({ shard, priority, attempt, claims, leaseMs, wait }: ClaimRequest): storageV1.ClaimRequest {
  const wired = claims.map(({ key, end, shared, yielded }) => ({
    key,
    ...(end && { end }),
    shared,
    ...(yielded && { yielded }),
  }));
  return { shard, priority: wireInt64(priority), attempt, claims: wired, leaseMs, wait };
}

export function claimFromWire(message: storageV1.ClaimRequest__Output): ClaimRequest {
  const { shard, priority, attempt, leaseMs, wait } = message;
  const claims = message.claims.map(({ key, end, shared, yielded }) => ({
    key,
    ...(end.length > 0 && { end }),
    shared,
    ...(yielded && { yielded }),
  }));
  return { shard, priority: BigInt(priority), attempt, claims, leaseMs, wait };
}
