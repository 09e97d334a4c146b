import { required } from '../protobuf/required';
import type { storageV1 } from '../gen/types';
import { ERROR_REASONS, type ErrorKind, type RemoteError } from '@synod/runtime';
import type { Decision, DecisionRecord, TxnAttempt, TxnHandle } from '@synod/two-phase-commit';
import type { Expiry, Footprint, Write } from '../rows/transaction';
import { wireInt64 } from '../protobuf/wire-int64';
import { WireError } from '../protobuf/wire-error';

// The functions in this file convert between domain values and the messages in protos/synod/storage/v1/storage.proto.

export function handleFromWire(handle: storageV1.TxnHandle__Output | null | undefined): TxnHandle {
  const { id, anchor } = required(handle, 'txn');
  return { id, anchor };
}

export function attemptToWire({ txn, attempt, priority }: TxnAttempt): storageV1.TxnAttempt {
  return { txn, attempt, priority: wireInt64(priority) };
}

export function attemptFromWire(message: storageV1.TxnAttempt__Output | null | undefined): TxnAttempt {
  const { txn, attempt, priority } = required(message, 'attempt');
  return { txn: handleFromWire(txn), attempt, priority: BigInt(priority) };
}

export function footprintToWire({ reads, ranges, writes }: Footprint): Pick<storageV1.PrepareRequest, keyof Footprint> {
  return {
    reads: reads.map(({ key, version, live }) =>
      live ? { liveKey: key, version: wireInt64(version) } : { key, version: wireInt64(version) },
    ),
    ranges: ranges.map((range) => ({ ...range, readTs: wireInt64(range.readTs) })),
    writes: writes.map(writeToWire),
  };
}

function writeToWire({ key, value, by, ttlMs, deadline }: Write): storageV1.Write {
  if (by !== undefined) return { increment: ttlMs === undefined ? { key, by } : { key, by, ttlMs } };
  if (value === undefined) return { key };
  if (ttlMs !== undefined) return { expiringPut: { key, value, ttlMs } };
  return deadline === undefined ? { key, value } : { expiringPut: { key, value, deadline: wireInt64(deadline) } };
}

function writeFromWire({ key, value, increment, expiringPut }: storageV1.Write__Output): Write {
  if (increment)
    return { key: increment.key, value: undefined, by: Number(increment.by), ...expiryFromWire(increment) };
  if (expiringPut) return { key: expiringPut.key, value: expiringPut.value, ...expiryFromWire(expiringPut) };
  return { key, value };
}

export function expiryFromWire({
  ttlMs,
  deadline,
}: {
  readonly ttlMs?: string | undefined;
  readonly deadline?: string | undefined;
}): Expiry {
  return {
    ...(ttlMs !== undefined && { ttlMs: Number(ttlMs) }),
    ...(deadline !== undefined && { deadline: BigInt(deadline) }),
  };
}

export function footprintFromWire(message: Pick<storageV1.PrepareRequest__Output, keyof Footprint>): Footprint {
  return {
    reads: message.reads.map(({ key, version, liveKey }) =>
      liveKey === undefined
        ? { key, version: BigInt(version) }
        : { key: liveKey, version: BigInt(version), live: true },
    ),
    ranges: message.ranges.map(({ start, end, readTs }) => ({
      start,
      end,
      readTs: BigInt(readTs),
    })),
    writes: message.writes.map(writeFromWire),
  };
}

export function recordToWire(record: DecisionRecord): storageV1.TxnRecord {
  switch (record.state) {
    case 'none':
      return { state: 'STATE_NONE' };
    case 'committed':
      return { state: 'STATE_COMMITTED', attempt: record.attempt, commitTs: wireInt64(record.commitTs) };
    case 'aborted':
      return { state: 'STATE_ABORTED', attempt: record.attempt };
  }
}

export function recordFromWire(message: storageV1.TxnRecord__Output | null | undefined): DecisionRecord {
  const { state, attempt, commitTs } = required(message, 'record');
  switch (state) {
    case 'STATE_NONE':
      return { state: 'none' };
    case 'STATE_COMMITTED':
      return { state: 'committed', attempt, commitTs: BigInt(commitTs) };
    case 'STATE_ABORTED':
      return { state: 'aborted', attempt };
    // An unknown value of an enum arrives as a number.
    default:
      throw new WireError('the transaction record has no state that this release knows');
  }
}

export function outcomeFromWire(message: storageV1.TxnRecord__Output | null | undefined): Decision {
  const record = recordFromWire(message);
  if (record.state === 'none') throw new WireError('an outcome decides something');
  return record;
}

export function errorToWire(error: RemoteError): storageV1.Error {
  const { kind, message, hint, reason, namespace, oldestId, creditBytes } = error;
  return {
    kind,
    message,
    hint: hint ?? '',
    ...(reason && { reason }),
    ...(namespace && { namespace }),
    ...(oldestId && { oldestId }),
    ...(creditBytes && { creditBytes }),
  };
}

/** Error of any request stream. That of the oracle carries neither a credit nor a namespace. */
type WireRemoteError = Omit<storageV1.Error__Output, 'creditBytes' | 'namespace'> & Partial<storageV1.Error__Output>;

const KINDS: ReadonlySet<string> = new Set<ErrorKind>([
  'invalid-argument',
  'not-found',
  'already-exists',
  'failed-precondition',
  'unauthenticated',
  'permission-denied',
  'conflict',
  'expired',
  'not-leader',
  'wrong-shard',
  'unavailable',
  'overloaded',
  'no-space',
  'disputed',
  'outcome-unknown',
  'corrupt',
  'unimplemented',
]);

export function errorFromWire(error: WireRemoteError | null | undefined): RemoteError {
  const { kind, message, hint, reason: sent, namespace, oldestId, creditBytes } = required(error, 'error');
  // A later release may send a kind of error that this release does not know. The request may have had an effect, so use `outcome-unknown`.
  const known = KINDS.has(kind) ? (kind as ErrorKind) : 'outcome-unknown';
  const reason = ERROR_REASONS.find((each) => each === sent);
  return {
    kind: known,
    message,
    ...(hint !== '' && { hint }),
    ...(reason && { reason }),
    ...(namespace && { namespace }),
    ...(oldestId && { oldestId }),
    ...(creditBytes && { creditBytes }),
  };
}
