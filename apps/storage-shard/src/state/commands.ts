import { unreachable } from '@synod/invariant';
import type {
  ConditionalWrite,
  GcTarget,
  KeyMutation,
  Mutation,
  MutationBatch,
  ReadVersion,
  Write,
} from '@synod/messages';
import { ByteReader, ByteWriter } from '@synod/runtime';
import type { VersionId } from '@synod/table-engine';
import type { Decision, Key, Read, ShardId, Timestamp, TxnHandle, Work } from '@synod/two-phase-commit';
import type { DropCommand } from './drop-range';
import type { Protection } from './rows/gc-limits';
import { keyBytes, keyText } from './rows/key-text';
import {
  decodeWhole,
  isExpiring,
  laterRelease,
  readAttempt,
  readDecision,
  readHandle,
  readShards,
  readSpans,
  readUpdate,
  readValue,
  type Update,
  updateOf,
  type Value,
  writeAttempt,
  writeDecision,
  writeHandle,
  writeShards,
  writeSpans,
  writeUpdate,
  writeValue,
} from './rows/row-codec';
import { readSplitStep, type SplitStep, writeSplitStep } from './splits/split-steps';

/** Part of a transaction at one shard, with the epoch of the shard that its sender assumes; absent for 0. */
export type ShardWork = Work<Update> & { readonly epoch?: number | undefined };

/** Data that a shard no longer needs. */
export interface Garbage {
  readonly versions: readonly VersionId[];
  /** Transactions whose decision records and outcomes can be deleted. */
  readonly txns: readonly TxnHandle[];
  /** Expiry threshold for idle sessions. */
  readonly sessionExpiryTs: Timestamp;
}

/** New contents of a stored row; an undefined value removes the row. The key omits the shard's prefix. */
export interface RowWrite {
  readonly key: Buffer;
  readonly value: Value;
}

/** Command in the log of a shard. */
export type ShardCommand =
  | {
      readonly kind: 'mutate';
      readonly batch: MutationBatch;
      readonly firstTs: Timestamp;
      /** Timestamp below which idle sessions expire. The leader writes this timestamp into the log, so that replicas need no clock. */
      readonly sessionExpiryTs: Timestamp;
      /** Keys that a transaction has claimed at the leader. Their mutations are answered with `locked`. */
      readonly claimed?: readonly Key[] | undefined;
    }
  /** Deletes those of `keys` that have expired by the timestamp `ts`. */
  | { readonly kind: 'expire'; readonly keys: readonly Buffer[]; readonly ts: Timestamp }
  | DropCommand
  /** Ends the drops up to a timestamp, whose rows are freed. */
  | { readonly kind: 'forget-drops'; readonly throughTs: Timestamp }
  /** Writes stored rows, whatever they held before. Records and settles disputes. */
  | { readonly kind: 'overwrite'; readonly rows: readonly RowWrite[] }
  | ({ readonly kind: 'hold' } & Protection)
  | ({ readonly kind: 'raise-floor' } & GcTarget)
  | ({ readonly kind: 'collect' } & Garbage)
  | { readonly kind: 'split'; readonly step: SplitStep }
  | { readonly kind: 'prepare'; readonly work: ShardWork }
  /** Old rows: prepare with a timestamp from the oracle, in a log from before store version 4. */
  | { readonly kind: 'stamped-prepare'; readonly work: ShardWork; readonly prepTs: Timestamp }
  | {
      readonly kind: 'commit-one-phase';
      readonly work: ShardWork;
      readonly commitTs: Timestamp;
      /** All participants except the anchor. Old rows: absent in a log of store version 1 to 3. */
      readonly otherShards?: readonly ShardId[];
    }
  | {
      readonly kind: 'decide';
      readonly txn: TxnHandle;
      readonly proposal: Decision;
      readonly participants: readonly ShardId[];
    }
  | { readonly kind: 'resolve'; readonly txn: TxnHandle; readonly outcome: Decision };

/** Tag byte that starts each kind of encoded command. Never reuse a tag. */
const KIND = {
  'stamped-prepare': 5,
  'commit-one-phase': 6,
  decide: 7,
  resolve: 8,
  mutate: 9,
  prepare: 10,
  hold: 12,
  'raise-floor': 13,
  collect: 14,
  expire: 15,
  overwrite: 30,
  split: 50,
  'drop-range': 60,
  'forget-drops': 61,
} as const satisfies Record<ShardCommand['kind'], number>;
/** Tag of a `mutate` command from a user. In the encoded command, the session's owner follows the mutations. */
const OWNED_MUTATE_KIND = 11;
/** Tag of a `raise-floor` command whose last field is the cutover timestamp. */
const CUTOVER_KIND = 24;
/** Tag of a `commit-one-phase` command whose last field lists the other participants. */
const LISTED_COMMIT_KIND = 31;
/** Tag of the list of claimed keys, which precedes an encoded `mutate` command. */
const CLAIMED_KIND = 40;
/** Tag of an epoch, which precedes an encoded command with `work`. */
const EPOCH_KIND = 51;
/** Tag of the digest command, which changes no row. `DigestingMachine` handles the command. */
export const DIGEST_KIND = 19;
/** Old rows: type bytes of the commands in a log of folder format 1. */
const UNORDERED_KIND = { prepare: 1, 'commit-one-phase': 2, decide: 3, resolve: 4 } as const;
const MUTATION_KIND = {
  put: 1,
  'compare-and-set': 2,
  increment: 3,
  append: 4,
  renew: 6,
  conditional: 12,
  'delete-if-exists': 14,
} as const;
/** Kinds of garbage-collected versions. A command encodes a kind as its index in this list. */
const VERSION_KINDS = ['linked', 'plain', 'copy', 'dropped'] as const;
/** Tag byte that precedes an encoded mutation with a time to live. */
const TTL_KIND = 5;
/** Tag byte that precedes an encoded conditional write with `follows`. */
const FOLLOWS_KIND = 13;
/** Tag byte that precedes an encoded mutation with a deadline. */
const DEADLINE_KIND = 15;
/** Tag byte that precedes an encoded increment with `reportDeadline`. */
const REPORT_KIND = 16;
/** Bit in the length of a read's key that marks a live check. No key is that long. */
const LIVE_BIT = 0x8000;
/**
 * Offset of the mutations in an encoded `mutate` command. The mutations come after the tag byte, three timestamps and the sequence number.
 */
const MUTATIONS_OFFSET = 1 + 3 * 8 + 4;

/**
 * Reports whether replay must accept a command in any order.
 *
 * Old rows: a log of folder format 1 may hold commands out of timestamp order.
 */
export function isUnordered(command: Uint8Array): boolean {
  return (command[0] ?? 0) <= UNORDERED_KIND.resolve;
}

export function isResolve(command: Uint8Array): boolean {
  return command[0] === KIND.resolve;
}

/** Returns the part of an encoded `mutate` command that contains the mutations. */
export function encodedMutationsOf(command: Uint8Array): Uint8Array {
  const listBytes =
    command[0] === CLAIMED_KIND
      ? encodeClaimed(readClaimed(new ByteReader(command.subarray(1), 'shard command'))).length
      : 0;
  return command.subarray(listBytes + MUTATIONS_OFFSET);
}

function encodeClaimed(keys: readonly Key[]): Buffer {
  const to = new ByteWriter().byte(CLAIMED_KIND).varint(keys.length);
  for (const key of keys) to.blob(keyBytes(key));
  return to.finish();
}

function readClaimed(from: ByteReader): Key[] {
  return Array.from({ length: from.varint() }, () => keyText(from.blob()));
}

export function encodeCommand(command: ShardCommand): Buffer {
  if (command.kind === 'mutate' && command.claimed !== undefined)
    return Buffer.concat([encodeClaimed(command.claimed), encodeCommand({ ...command, claimed: undefined })]);
  const to = new ByteWriter();
  if ('work' in command && command.work.epoch !== undefined) to.byte(EPOCH_KIND).uint32(command.work.epoch);
  to.byte(tagOf(command));
  switch (command.kind) {
    case 'split':
      writeSplitStep(to, command.step);
      break;
    case 'mutate': {
      const { session, owner, sequence, mutations } = command.batch;
      to.int64(command.firstTs).int64(command.sessionExpiryTs).int64(session).uint32(sequence).varint(mutations.length);
      for (const mutation of mutations) writeMutation(to, mutation);
      if (owner !== undefined) to.int64(owner);
      break;
    }
    case 'expire':
      to.int64(command.ts).varint(command.keys.length);
      for (const key of command.keys) to.blob(key);
      break;
    case 'drop-range':
      to.int64(command.ts).int64(command.upTo).uint32(command.epoch).blob(command.start).blob(command.end);
      break;
    case 'forget-drops':
      to.int64(command.throughTs);
      break;
    case 'overwrite':
      to.varint(command.rows.length);
      for (const { key, value } of command.rows) writeValue(to.blob(key), value);
      break;
    case 'hold':
      to.int64(command.readTs).int64(command.untilTs);
      break;
    case 'raise-floor':
      to.int64(command.safePoint).int64(command.horizon).int64(command.clockTs);
      if (command.cutoverTs !== undefined) to.int64(command.cutoverTs);
      break;
    case 'collect':
      writeGarbage(to, command);
      break;
    case 'prepare':
      writeWork(to, command.work);
      writeSpans(to, command.work.ranges ?? []);
      break;
    case 'stamped-prepare':
      writeWork(to.int64(command.prepTs), command.work);
      break;
    case 'commit-one-phase':
      writeWork(to.int64(command.commitTs), command.work);
      if (command.otherShards !== undefined) writeShards(to, command.otherShards);
      break;
    case 'decide':
      writeHandle(to, command.txn);
      writeDecision(to, command.proposal);
      writeShards(to, command.participants);
      break;
    case 'resolve':
      writeHandle(to, command.txn);
      writeDecision(to, command.outcome);
      break;
    default:
      unreachable(command);
  }
  return to.finish();
}

function tagOf(command: ShardCommand): number {
  if (command.kind === 'mutate' && command.batch.owner !== undefined) return OWNED_MUTATE_KIND;
  if (command.kind === 'raise-floor' && command.cutoverTs !== undefined) return CUTOVER_KIND;
  if (command.kind === 'commit-one-phase' && command.otherShards !== undefined) return LISTED_COMMIT_KIND;
  return KIND[command.kind];
}

/**
 * Decodes a command from the log.
 * @throws {SynodError} `corrupt` if the bytes are not a valid command
 */
export function decodeCommand(bytes: Uint8Array): ShardCommand {
  return decodeWhole(bytes, 'shard command', readCommand);
}

function readCommand(from: ByteReader): ShardCommand {
  const kind = from.byte();
  switch (kind) {
    case OWNED_MUTATE_KIND:
    case KIND.mutate: {
      const [firstTs, sessionExpiryTs, session, sequence] = [from.int64(), from.int64(), from.int64(), from.uint32()];
      const mutations: Mutation[] = [];
      for (let left = from.varint(); left > 0; left--) mutations.push(readMutation(from));
      const owner = kind === OWNED_MUTATE_KIND ? from.int64() : undefined;
      return { kind: 'mutate', batch: { session, owner, sequence, mutations }, firstTs, sessionExpiryTs };
    }
    case CLAIMED_KIND: {
      const [claimed, command] = [readClaimed(from), readCommand(from)];
      if (command.kind !== 'mutate') throw laterRelease('shard command', kind);
      return { ...command, claimed };
    }
    case EPOCH_KIND: {
      const [epoch, command] = [from.uint32(), readCommand(from)];
      if (!('work' in command)) throw laterRelease('shard command', kind);
      return { ...command, work: { ...command.work, epoch } };
    }
    case KIND.split:
      return { kind: 'split', step: readSplitStep(from) };
    case KIND.expire:
      return { kind: 'expire', ts: from.int64(), keys: Array.from({ length: from.varint() }, () => from.blob()) };
    case KIND['drop-range']: {
      const [ts, upTo, epoch] = [from.int64(), from.int64(), from.uint32()];
      return { kind: 'drop-range', ts, upTo, epoch, start: from.blob(), end: from.blob() };
    }
    case KIND['forget-drops']:
      return { kind: 'forget-drops', throughTs: from.int64() };
    case KIND.overwrite:
      return {
        kind: 'overwrite',
        rows: Array.from({ length: from.varint() }, () => ({ key: from.blob(), value: readValue(from) })),
      };
    case KIND.hold:
      return { kind: 'hold', readTs: from.int64(), untilTs: from.int64() };
    case CUTOVER_KIND:
    case KIND['raise-floor']: {
      const [safePoint, horizon, clockTs] = [from.int64(), from.int64(), from.int64()];
      const cutoverTs = kind === CUTOVER_KIND ? from.int64() : undefined;
      return { kind: 'raise-floor', safePoint, horizon, clockTs, cutoverTs };
    }
    case KIND.collect:
      return { kind: 'collect', ...readGarbage(from) };
    case KIND.prepare:
      return { kind: 'prepare', work: { ...readWork(from), ranges: readSpans(from) } };
    case UNORDERED_KIND.prepare:
    case KIND['stamped-prepare']:
      return { kind: 'stamped-prepare', prepTs: from.int64(), work: readWork(from) };
    case UNORDERED_KIND['commit-one-phase']:
    case KIND['commit-one-phase']:
      return { kind: 'commit-one-phase', commitTs: from.int64(), work: readWork(from) };
    case LISTED_COMMIT_KIND:
      return { kind: 'commit-one-phase', commitTs: from.int64(), work: readWork(from), otherShards: readShards(from) };
    case UNORDERED_KIND.decide:
    case KIND.decide:
      return { kind: 'decide', txn: readHandle(from), proposal: readDecision(from), participants: readShards(from) };
    case UNORDERED_KIND.resolve:
    case KIND.resolve:
      return { kind: 'resolve', txn: readHandle(from), outcome: readDecision(from) };
    default:
      throw laterRelease('shard command', kind);
  }
}

function writeMutation(to: ByteWriter, mutation: Mutation): ByteWriter {
  if (mutation.ttlMs !== undefined) to.byte(TTL_KIND).int64(BigInt(mutation.ttlMs));
  if (mutation.deadline !== undefined) to.byte(DEADLINE_KIND).int64(mutation.deadline);
  if (mutation.kind === 'increment' && mutation.reportDeadline) to.byte(REPORT_KIND);
  if (mutation.kind === 'conditional' && mutation.follows) to.byte(FOLLOWS_KIND);
  to.byte(MUTATION_KIND[mutation.kind]).blob(mutation.key);
  switch (mutation.kind) {
    case 'put':
      return writeValue(to, mutation.value);
    case 'compare-and-set':
      return writeValue(writeValue(to, mutation.expected), mutation.value);
    case 'increment':
      return to.int64(BigInt(mutation.by));
    case 'append':
      return to.blob(mutation.value);
    case 'renew':
    case 'delete-if-exists':
      return to;
    case 'conditional':
      return writeConditional(to, mutation);
  }
}

function readMutation(from: ByteReader): Mutation {
  const kind = from.byte();
  if (kind === TTL_KIND) return { ttlMs: Number(from.int64()), ...(readMutation(from) as KeyMutation) };
  if (kind === DEADLINE_KIND) return { deadline: from.int64(), ...(readMutation(from) as KeyMutation) };
  if (kind === REPORT_KIND)
    return { ...(readMutation(from) as Mutation & { kind: 'increment' }), reportDeadline: true };
  if (kind === FOLLOWS_KIND) return { ...(readMutation(from) as ConditionalWrite), follows: true };
  const key = from.blob();
  switch (kind) {
    case MUTATION_KIND.put:
      return { kind: 'put', key, value: readValue(from) };
    case MUTATION_KIND['compare-and-set']:
      return { kind: 'compare-and-set', key, expected: readValue(from), value: readValue(from) };
    case MUTATION_KIND.increment:
      return { kind: 'increment', key, by: Number(from.int64()) };
    case MUTATION_KIND.append:
      return { kind: 'append', key, value: from.blob() };
    case MUTATION_KIND.renew:
      return { kind: 'renew', key };
    case MUTATION_KIND['delete-if-exists']:
      return { kind: 'delete-if-exists', key };
    case MUTATION_KIND.conditional:
      return readConditional(from, key);
    default:
      throw laterRelease('mutation', kind);
  }
}

function writeConditional(to: ByteWriter, { checks, writes }: ConditionalWrite): ByteWriter {
  to.varint(checks.length);
  for (const { key, version } of checks) to.blob(key).int64(version);
  to.varint(writes.length);
  for (const write of writes) writeUpdate(to.blob(write.key), updateOf(write));
  return to;
}

function readConditional(from: ByteReader, routingKey: Buffer): ConditionalWrite {
  const checks: ReadVersion[] = [];
  for (let left = from.varint(); left > 0; left--) checks.push({ key: from.blob(), version: from.int64() });
  const writes: Write[] = [];
  for (let left = from.varint(); left > 0; left--) {
    const [key, update] = [from.blob(), readUpdate(from)];
    if (!isExpiring(update)) writes.push({ key, value: update as Value });
    else writes.push({ key, value: update.change as Value, ttlMs: update.ttlMs, deadline: update.deadline });
  }
  return { kind: 'conditional', key: routingKey, checks, writes };
}

function writeGarbage(to: ByteWriter, { versions, txns, sessionExpiryTs }: Garbage): void {
  to.varint(versions.length);
  for (const { key, version, kind } of versions) to.blob(key).int64(version).byte(VERSION_KINDS.indexOf(kind));
  to.varint(txns.length);
  for (const txn of txns) writeHandle(to, txn);
  to.int64(sessionExpiryTs);
}

function readGarbage(from: ByteReader): Garbage {
  const versions = Array.from({ length: from.varint() }, () => readVersionId(from));
  const txns = Array.from({ length: from.varint() }, () => readHandle(from));
  return { versions, txns, sessionExpiryTs: from.int64() };
}

function readVersionId(from: ByteReader): VersionId {
  const [key, version, index] = [from.blob(), from.int64(), from.byte()];
  const kind = VERSION_KINDS[index];
  if (kind === undefined) throw laterRelease('collected version', index);
  return { key, version, kind };
}

function writeWork(to: ByteWriter, work: Work<Update>): void {
  writeAttempt(to, work.attempt);
  to.uint32(work.reads.length);
  for (const { key, version, live } of work.reads)
    to.uint16(key.length | (live ? LIVE_BIT : 0))
      .raw(keyBytes(key))
      .int64(version);
  to.uint32(work.writes.length);
  for (const { key, value } of work.writes) writeUpdate(to.uint16(key.length).raw(keyBytes(key)), value);
}

function readWork(from: ByteReader): Work<Update> {
  const attempt = readAttempt(from);
  const key = (): string => keyText(from.raw(from.uint16()));
  const reads = Array.from({ length: from.uint32() }, () => readRead(from));
  const writes = Array.from({ length: from.uint32() }, () => ({ key: key(), value: readUpdate(from) }));
  return { attempt, reads, writes };
}

function readRead(from: ByteReader): Read {
  const length = from.uint16();
  const [key, version] = [keyText(from.raw(length & ~LIVE_BIT)), from.int64()];
  return length & LIVE_BIT ? { key, version, live: true } : { key, version };
}
