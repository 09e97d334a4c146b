import { expires, type Expiry, MUTATION_OUTCOMES, type Write } from '@synod/messages';
import { ByteReader, ByteWriter, SynodError } from '@synod/runtime';
import type {
  Decision,
  Lock,
  ParticipantState,
  ShardId,
  Span,
  Timestamp,
  TxnAttempt,
  TxnHandle,
} from '@synod/two-phase-commit';
import { keyBytes, keyText } from './key-text';
import type { Session } from './sessions';

/** Size of a transaction id: 128 bits. */
const TXN_ID_BYTES = 16;
/** Flag bit indicating that an encoded mutation result includes a numeric value. */
const HAS_NUMBER = 0x80;
/** Flag bit indicating that an encoded mutation result ends with a deadline. */
const HAS_DEADLINE = 0x40;
/** Tag of an increment, in the place of a value's tag. */
const INCREMENT_KIND = 2;
/** Tags of a time to live and of a deadline, which precede an encoded value or increment. */
const TTL_KIND = 3;
const DEADLINE_KIND = 4;

/** Watermark timestamps of a shard. They never decrease. */
export interface Watermarks {
  readonly highestTs: Timestamp;
  readonly sessionExpiryTs: Timestamp;
}

/** Value that a transaction writes; undefined deletes the key. */
export type Value = Buffer | undefined;

/** Value to store, with its expiry. */
export interface Stored extends Expiry {
  readonly value: Value;
}

/** Change that a transaction makes to a key: a new value, or a number to add to the key's integer. */
export type Update = Value | number | Expiring;

/** New value or increment whose key expires. */
export interface Expiring extends Expiry {
  readonly change: Buffer | number;
}

export function isExpiring(update: Update): update is Expiring {
  return typeof update === 'object' && 'change' in update;
}

/** Transaction decision record, as stored by the anchor shard. */
export interface StoredDecision {
  readonly record: Decision;
  /**
   * Shards of a committed transaction, for disaster recovery. The list may omit the anchor. A list of only the anchor means that the shards
   * are unknown. Old rows: store versions 1 to 3 wrote that list for every commit.
   */
  readonly participants: readonly ShardId[];
}

export function updateOf(write: Write): Update {
  const { value, by, ttlMs, deadline } = write;
  const change = by ?? value;
  return change !== undefined && expires(write) ? { change, ttlMs, deadline } : change;
}

export function writeHandle(to: ByteWriter, txn: TxnHandle): ByteWriter {
  return to.raw(Buffer.from(txn.id, 'hex')).uint16(txn.anchor);
}

export function readHandle(from: ByteReader): TxnHandle {
  return { id: from.raw(TXN_ID_BYTES).toString('hex'), anchor: from.uint16() };
}

export function writeAttempt(to: ByteWriter, { txn, attempt, priority }: TxnAttempt): ByteWriter {
  return writeHandle(to, txn).uint32(attempt).int64(priority);
}

export function readAttempt(from: ByteReader): TxnAttempt {
  return { txn: readHandle(from), attempt: from.uint32(), priority: from.int64() };
}

export function writeDecision(to: ByteWriter, decision: Decision): ByteWriter {
  if (decision.state === 'committed') return to.byte(1).uint32(decision.attempt).int64(decision.commitTs);
  return to.byte(2).uint32(decision.attempt);
}

export function readDecision(from: ByteReader): Decision {
  const kind = from.byte();
  if (kind === 1) return { state: 'committed', attempt: from.uint32(), commitTs: from.int64() };
  if (kind === 2) return { state: 'aborted', attempt: from.uint32() };
  throw laterRelease('decision', kind);
}

export function writeShards(to: ByteWriter, shards: readonly ShardId[]): ByteWriter {
  to.uint16(shards.length);
  for (const shard of shards) to.uint16(shard);
  return to;
}

export function readShards(from: ByteReader): ShardId[] {
  return Array.from({ length: from.uint16() }, () => from.uint16());
}

export function writeSpans(to: ByteWriter, spans: readonly Span[]): void {
  to.varint(spans.length);
  for (const { start, end } of spans) to.blob(keyBytes(start)).blob(keyBytes(end));
}

export function readSpans(from: ByteReader): Span[] {
  return Array.from({ length: from.varint() }, () => ({ start: keyText(from.blob()), end: keyText(from.blob()) }));
}

export function writeValue(to: ByteWriter, value: Value): ByteWriter {
  return value === undefined ? to.byte(0) : to.byte(1).uint32(value.length).raw(value);
}

export function readValue(from: ByteReader): Value {
  return readValueOfKind(from, from.byte());
}

function readValueOfKind(from: ByteReader, kind: number): Value {
  if (kind === 0) return undefined;
  if (kind === 1) return from.raw(from.uint32());
  throw laterRelease('value', kind);
}

/** Encodes a value as `writeValue` does. */
export function writeUpdate(to: ByteWriter, update: Update): void {
  if (typeof update === 'number') to.byte(INCREMENT_KIND).int64(BigInt(update));
  else if (!isExpiring(update)) writeValue(to, update);
  else {
    if (update.ttlMs !== undefined) to.byte(TTL_KIND).int64(BigInt(update.ttlMs));
    else if (update.deadline !== undefined) to.byte(DEADLINE_KIND).int64(update.deadline);
    writeUpdate(to, update.change);
  }
}

export function readUpdate(from: ByteReader): Update {
  const kind = from.byte();
  if (kind === INCREMENT_KIND) return Number(from.int64());
  if (kind !== TTL_KIND && kind !== DEADLINE_KIND) return readValueOfKind(from, kind);
  const expiry = kind === TTL_KIND ? { ttlMs: Number(from.int64()) } : { deadline: from.int64() };
  return { ...expiry, change: readUpdate(from) as Expiring['change'] };
}

function writeLock(to: ByteWriter, lock: Lock): ByteWriter {
  return writeAttempt(to, lock).int64(lock.prepTs);
}

function readLock(from: ByteReader): Lock {
  return { ...readAttempt(from), prepTs: from.int64() };
}

/** Encodes an intent. A time to live follows the deadline 0. */
export function encodeIntent(lock: Lock, value: Value, { deadline, ttlMs }: Expiry = {}): Buffer {
  const to = writeValue(writeLock(new ByteWriter(), lock), value);
  if (deadline !== undefined) to.int64(deadline);
  else if (ttlMs !== undefined) to.int64(0n).int64(BigInt(ttlMs));
  return to.finish();
}

export function decodeIntent(row: Uint8Array): { lock: Lock; value: Value } & Expiry {
  const from = new ByteReader(row, 'write intent');
  const intent = { lock: readLock(from), value: readValue(from) };
  const deadline = from.isAtEnd ? undefined : from.int64();
  const expiry = deadline === 0n ? { ttlMs: Number(from.int64()) } : { deadline };
  from.end();
  return { ...intent, ...expiry };
}

export function encodeSession({ id, owner, sequence, checksum, firstTs, results }: Session): Buffer {
  const to = new ByteWriter().int64(id).uint32(sequence).uint32(checksum).int64(firstTs).varint(results.length);
  for (const { outcome, number, deadline } of results) {
    const flags = (number === 0 ? 0 : HAS_NUMBER) | (deadline === undefined ? 0 : HAS_DEADLINE);
    to.byte(MUTATION_OUTCOMES.indexOf(outcome) | flags);
    if (number !== 0) to.int64(BigInt(number));
    if (deadline !== undefined) to.int64(deadline);
  }
  if (owner !== undefined) to.int64(owner);
  return to.finish();
}

export function decodeSession(row: Uint8Array): Session {
  const from = new ByteReader(row, 'session');
  const [id, sequence, checksum, firstTs] = [from.int64(), from.uint32(), from.uint32(), from.int64()];
  const results = Array.from({ length: from.varint() }, () => {
    const tag = from.byte();
    const outcome = MUTATION_OUTCOMES[tag & ~(HAS_NUMBER | HAS_DEADLINE)];
    if (outcome === undefined) throw laterRelease('mutation outcome', tag);
    const result = { outcome, number: (tag & HAS_NUMBER) === 0 ? 0 : Number(from.int64()) };
    return (tag & HAS_DEADLINE) === 0 ? result : { ...result, deadline: from.int64() };
  });
  const owner = from.isAtEnd ? undefined : from.int64();
  from.end();
  return { id, owner, sequence, checksum, firstTs, results };
}

export function encodeWatermarks({ highestTs, sessionExpiryTs }: Watermarks): Buffer {
  return new ByteWriter().int64(highestTs).int64(sessionExpiryTs).finish();
}

export function decodeWatermarks(row: Uint8Array): Watermarks {
  return decodeWhole(row, 'watermarks of a shard', (from) => ({
    highestTs: from.int64(),
    sessionExpiryTs: from.int64(),
  }));
}

export function encodePrepared(state: ParticipantState & { phase: 'prepared' }): Buffer {
  const to = writeLock(new ByteWriter(), state.lock);
  for (const keys of [state.exclusive, state.shared]) {
    to.uint32(keys.length);
    for (const key of keys) to.uint16(key.length).raw(keyBytes(key));
  }
  if (state.ranges.length > 0) writeSpans(to, state.ranges);
  return to.finish();
}

export function decodePrepared(row: Uint8Array): ParticipantState & { phase: 'prepared' } {
  const from = new ByteReader(row, 'prepared participation');
  const keys = (): string[] => Array.from({ length: from.uint32() }, () => keyText(from.raw(from.uint16())));
  const state = { phase: 'prepared', lock: readLock(from), exclusive: keys(), shared: keys() } as const;
  const ranges = from.isAtEnd ? [] : readSpans(from);
  from.end();
  return { ...state, ranges };
}

export function encodeDecision(decision: Decision): Buffer {
  return writeDecision(new ByteWriter(), decision).finish();
}

export function decodeDecision(row: Uint8Array): Decision {
  return decodeWhole(row, 'decision', readDecision);
}

export function encodeStoredDecision({ record, participants }: StoredDecision): Buffer {
  return writeShards(writeDecision(new ByteWriter(), record), participants).finish();
}

export function decodeStoredDecision(row: Uint8Array): StoredDecision {
  return decodeWhole(row, 'decision record', (from) => ({
    record: readDecision(from),
    participants: readShards(from),
  }));
}

/** Decodes a row that `read` must consume to its end. `what` names the row in errors. */
export function decodeWhole<T>(row: Uint8Array, what: string, read: (from: ByteReader) => T): T {
  const from = new ByteReader(row, what);
  const decoded = read(from);
  from.end();
  return decoded;
}

export function laterRelease(what: string, kind: number): SynodError {
  return new SynodError(
    'corrupt',
    `${what} kind ${kind} is not known here: it was written by a later release of Synod, run that`,
  );
}
