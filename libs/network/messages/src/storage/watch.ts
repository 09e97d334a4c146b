import { ByteReader, ByteWriter, prefixEnd, type Protocol, successor, SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { leadsFromWire, leadsToWire, type ShardLead } from './attestation';
import type { storageV1 } from '../gen/types';
import { checkKey, KEY_BYTES_MAX } from '../limits';
import { messageCodec } from '../protobuf/message-codec';
import type { ScanRange } from '../ranges/scan-range';
import type { Epochs, Span } from '../ranges/span';
import { wireInt64 } from '../protobuf/wire-int64';

/** Keys of a watch: one key, or all keys that begin with `key`. */
export interface WatchedKeys {
  readonly key: Buffer;
  readonly isPrefix: boolean;
}

/** Keys that one drop has deleted: those of the range that lie in `span`, unless they were written after `upTo`. */
export interface DroppedKeys extends ScanRange {
  /** Span of the shard. Each shard drops its keys at a timestamp of its own. */
  readonly span: Span;
  readonly upTo: Timestamp;
}

/** Drop as a node reports it, cut to the range of the watch. */
export interface ShardDrop extends Omit<DroppedKeys, 'span'> {
  readonly shard: ShardId;
  readonly version: Timestamp;
}

/** Committed write of one key, or the drop of many. */
export interface Change {
  readonly key: Buffer;
  /** New value; undefined if the key was deleted or has expired. */
  readonly value: Buffer | undefined;
  readonly version: Timestamp;
  readonly deadline?: Timestamp | undefined;
  /** Keys of a drop; `key` is then their start. Only a watch that asks for drops as ranges yields such a change. */
  readonly dropped?: DroppedKeys;
  /** Encoding of the other fields, if many answers contain this change. */
  readonly packed?: Buffer;
}

/** Request for the changes in `(afterTs, throughTs]` at several shards of one node. The node must lead `shard`. */
export interface ChangesRequest extends Epochs {
  readonly shard: ShardId;
  /** Further shards, which the node reads if it leads them. */
  readonly otherShards: readonly ShardId[];
  readonly keys: WatchedKeys;
  readonly afterTs: Timestamp;
  /** Timestamp that the oracle has issued; 0 to read nothing, and only make the node record the changes. */
  readonly throughTs: Timestamp;
  /** Whether to return empty values. */
  readonly keysOnly: boolean;
  /** Whether the client asks an attester for each shard. */
  readonly attested?: true | undefined;
}

export interface ChangesResult {
  /** All changes of the shards in `(afterTs, completeTs]`, oldest first. */
  readonly changes: readonly Change[];
  /** All drops in the same time; absent if there are none. */
  readonly drops?: readonly ShardDrop[] | undefined;
  /** Timestamp up to which the answer is complete. If `throughTs` is 0, the timestamp after which the node has recorded all changes. */
  readonly completeTs: Timestamp;
  /** Shards that the node has not read, because it does not lead them. */
  readonly skippedShards: readonly ShardId[];
  /** Leaders that the client must confirm before it uses the answer. */
  readonly leads?: readonly ShardLead[] | undefined;
}

/** Request for one notice, as soon as the keys may have changed after `afterTs`. Without `keys`, the end of the subscription `id`. */
export interface Subscription {
  readonly id: number;
  readonly keys: WatchedKeys | undefined;
  readonly afterTs: Timestamp;
  readonly clusterId: string;
}

/** Answer to a subscription. */
export interface Notice {
  readonly id: number;
  /** Timestamp up to which the watch should read; 0 if the node has refused the subscription. */
  readonly ts: Timestamp;
}

/** Returns the range of the keys. An empty `end` sets no upper limit. */
export function watchedRange({ key, isPrefix }: WatchedKeys): { readonly start: Buffer; readonly end: Buffer } {
  return { start: key, end: isPrefix ? (prefixEnd(key) ?? Buffer.alloc(0)) : successor(key) };
}

/** @throws {SynodError} `invalid-argument` */
export function checkWatchedKeys({ key, isPrefix }: WatchedKeys): void {
  if (!isPrefix) checkKey(key, 'key');
  else if (key.length > KEY_BYTES_MAX)
    throw new SynodError('invalid-argument', `prefix has ${key.length} bytes: at most ${KEY_BYTES_MAX}`);
}

export function changesToWire(request: ChangesRequest): storageV1.ChangesRequest {
  const { shard, otherShards, keys, afterTs, throughTs, keysOnly, attested = false } = request;
  const span = { afterTs: wireInt64(afterTs), throughTs: wireInt64(throughTs) };
  return { shard, otherShards: [...otherShards], key: keys.key, isPrefix: keys.isPrefix, ...span, keysOnly, attested };
}

export function changesFromWire(message: storageV1.ChangesRequest__Output): ChangesRequest {
  const { shard, otherShards, key, isPrefix, afterTs, throughTs, keysOnly } = message;
  const span = { afterTs: BigInt(afterTs), throughTs: BigInt(throughTs) };
  return { shard, otherShards, keys: { key, isPrefix }, ...span, keysOnly, attested: message.attested || undefined };
}

/** Byte after the key and version of a packed change. */
const [DELETION, PUT, DROP] = [0, 1, 2];

export function changedToWire(result: ChangesResult): storageV1.ChangesResult {
  const { changes, drops = [], completeTs, skippedShards, leads } = result;
  const to = new ByteWriter();
  for (const change of changes) {
    if (change.packed === undefined) pack(to, change);
    else to.raw(change.packed);
  }
  for (const { start, version, end, upTo, shard } of drops)
    to.blob(start).int64(version).byte(DROP).blob(end).int64(upTo).varint(shard);
  return {
    changes: to.finish(),
    completeTs: wireInt64(completeTs),
    skippedShards: [...skippedShards],
    ...leadsToWire(leads),
  };
}

export function withPacked(change: Change): Change {
  return { ...change, packed: pack(new ByteWriter(), change).finish() };
}

function pack(to: ByteWriter, { key, value, version, deadline = 0n }: Change): ByteWriter {
  to.blob(key).int64(version);
  return value === undefined ? to.byte(DELETION) : to.byte(PUT).blob(value).int64(deadline);
}

export function changedFromWire(message: storageV1.ChangesResult__Output): ChangesResult {
  const from = new ByteReader(message.changes, 'changes of a watch');
  const changes: Change[] = [];
  const drops: ShardDrop[] = [];
  while (!from.isAtEnd) {
    const [key, version, kind] = [from.blob(), from.int64(), from.byte()];
    if (kind === DELETION) changes.push({ key, value: undefined, version });
    else if (kind === DROP)
      drops.push({ start: key, version, end: from.blob(), upTo: from.int64(), shard: from.varint() });
    else changes.push({ key, value: from.blob(), version, deadline: from.int64() || undefined });
  }
  return {
    changes,
    ...(drops.length > 0 && { drops }),
    completeTs: BigInt(message.completeTs),
    skippedShards: message.skippedShards,
    ...leadsFromWire(message.leads),
  };
}

/** Returns the protocol by which storage nodes wake watches. */
export function noticeProtocol(): Protocol<Subscription, Notice> {
  const up = messageCodec('synod.storage.v1.NotifyRequest');
  const down = messageCodec('synod.storage.v1.NotifyResponse');
  return {
    name: '/synod.storage.v1.Storage/Notify',
    up: {
      encode: (batch) =>
        up.encode({
          clusterId: batch[0]?.clusterId ?? '',
          subscriptions: batch.map(({ id, keys, afterTs }) =>
            keys === undefined ? { id, cancel: true } : { id, ...keys, afterTs: wireInt64(afterTs) },
          ),
        }),
      decode: (bytes) => {
        const { clusterId, subscriptions } = up.decode(bytes);
        return subscriptions.map(({ id, cancel, key, isPrefix, afterTs }) => ({
          id,
          keys: cancel ? undefined : { key, isPrefix },
          afterTs: BigInt(afterTs),
          clusterId,
        }));
      },
    },
    down: {
      encode: (batch) => down.encode({ notices: batch.map(({ id, ts }) => ({ id, ts: wireInt64(ts) })) }),
      decode: (bytes) => down.decode(bytes).notices.map(({ id, ts }) => ({ id, ts: BigInt(ts) })),
    },
  };
}
