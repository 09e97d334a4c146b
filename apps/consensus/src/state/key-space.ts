import { invariant } from '@synod/invariant';
import {
  ByteReader,
  ByteWriter,
  type Entry,
  prefixEnd,
  STORE_KEY_BYTES_MAX,
  type StoreReader,
  type StoreTransaction,
} from '@synod/runtime';
import { readAlarm, writeAlarm } from './alarm-codec';
import { DeletedRuns } from './deleted-runs';
import { KeyBuffer } from './key-buffer';
import type { Alarm, KeyValue, LeaseId, Revision } from './requests';
import type { VersionPlace } from './results';
import type { Span } from './span';

/** Newest version of a key, without its value. If `version` is 0, the key is deleted. */
export interface Latest {
  readonly place: VersionPlace;
  readonly createRevision: Revision;
  readonly version: bigint;
  readonly lease: LeaseId;
}

/** One version of a key. A tombstone has `version` 0. */
export interface Version {
  readonly place: VersionPlace;
  readonly key: Buffer;
  readonly value: Buffer;
  readonly createRevision: Revision;
  readonly version: bigint;
  readonly lease: LeaseId;
  /** Location of the key's previous version; undefined for the first version. */
  readonly previous: VersionPlace | undefined;
}

export interface Lease {
  readonly id: LeaseId;
  readonly ttlSeconds: bigint;
  /** Remaining time of the lease at its last checkpoint. After an election, the new leader counts down from this value. */
  readonly remainingSeconds: bigint;
}

/** Counters and alarms of the store. They are saved together in one record. */
export interface Meta {
  readonly revision: Revision;
  /** Lowest revision that clients can read; −1 before the first compaction. */
  readonly compacted: Revision;
  /** Compaction cursor. The history before this position has been processed. */
  readonly removedBefore: VersionPlace;
  /** Active alarms, oldest first. There is at most one per member and alarm type. */
  readonly alarms: readonly Alarm[];
  /** Whether Synod's internal keys are stored separately from client keys; see `KeySpaces`. */
  readonly separated: boolean;
}

const NEW_STORE: Meta = {
  revision: 1n,
  compacted: -1n,
  removedBefore: { revision: 0n, sub: 0 },
  alarms: [],
  separated: false,
};
const NO_ALARMS: readonly Alarm[] = [];
/**
 * Sentinel that replaces the alarm count in the `Meta` record once Synod's internal keys have their own key space. The sentinel is followed
 * by `SEPARATED_ALARM`, a deliberately invalid alarm. Both are part of the stored record, which must be equal on all members.
 */
const SEPARATED = 1_000;
const SEPARATED_ALARM = Buffer.alloc(9, 0xff);
const META = Buffer.from('m');
const LATEST = Buffer.from('k');
const VERSION = Buffer.from('v');
const LEASE = Buffer.from('l');
const ATTACHED = Buffer.from('a');
/** Prefix byte of the records in Synod's internal key space; see `KeySpaces`. */
export const CLUSTER = Buffer.from('c');

/** Size that the quota counts for each record beside its variable part: about that of its fixed fields. */
export const RECORD_BYTES = 32;

/**
 * Layout of the coordination store in a node's ordered store. Each record's key starts with the group's prefix, followed by:
 *
 * | key | value |
 * | --- | --- |
 * | `m` | `Meta` |
 * | `k` + key | `Latest`: newest version of the key, without its value |
 * | `v` + revision + number of the change | `Version`: one version of a key, with its value |
 * | `l` + lease | time to live, and the remaining time at the last checkpoint |
 * | `a` + lease + key | empty; the key is attached to the lease |
 * | `c` + one of the above | record of the cluster's own key space; see `KeySpaces` |
 *
 * Each version contains the location of the version before it. To read a past state, a member starts at the newest version and goes back.
 * (etcd keeps an index of all revisions in memory instead: mvcc/key_index.go.)
 */
export class KeySpace {
  /** Sum of the changes that this object has made to the live bytes; see `liveBytesOf`. */
  addedBytes = 0;
  deletedRuns!: DeletedRuns;
  private metaKey!: Buffer;
  private latestKeys!: KeyBuffer;
  private versionKeys!: KeyBuffer;
  /** Cached `Meta` record. Valid only for the store reader that loaded it. */
  private known: { readonly reader: StoreReader; readonly meta: Meta } | undefined;
  /**
   * Whether the cached counters, such as the revision, have unsaved changes. Invariant `counters-are-written`: every transaction saves them
   * before it ends.
   */
  private unwritten = false;

  constructor(private prefix: Buffer) {
    this.moveTo(prefix);
  }

  /** Returns a copy of this key space that is unaffected by later changes to the original's key prefix. */
  copy(): KeySpace {
    const copy = new KeySpace(this.prefix);
    copy.deletedRuns = this.deletedRuns;
    return copy;
  }

  /** Sets the key prefix of the records. The prefix changes when a snapshot replaces the state. */
  moveTo(prefix: Buffer): void {
    this.prefix = prefix;
    this.metaKey = this.at(META);
    this.latestKeys = new KeyBuffer(this.at(LATEST));
    this.versionKeys = new KeyBuffer(this.at(VERSION));
    this.known = undefined;
    this.deletedRuns = new DeletedRuns();
  }

  meta(reader: StoreReader): Meta {
    if (this.known?.reader === reader) return this.known.meta;
    invariant(!this.unwritten, 'counters-are-written');
    const bytes = reader.get(this.metaKey);
    const meta = bytes === undefined ? NEW_STORE : decodeMeta(bytes);
    this.known = { reader, meta };
    return meta;
  }

  /** Changes the cached counters. The caller must call `writeMeta` before the transaction ends. */
  setMeta(transaction: StoreTransaction, meta: Meta): void {
    this.known = { reader: transaction, meta };
    this.unwritten = true;
  }

  /** Writes the cached counters to the store. Call this before the transaction ends, and before hashing the state. */
  writeMeta(transaction: StoreTransaction): void {
    if (!this.unwritten) return;
    const meta = this.meta(transaction);
    this.unwritten = false;
    const fields = writePlace(new ByteWriter().int64(meta.revision).int64(meta.compacted), meta.removedBefore);
    if (meta.separated) fields.varint(SEPARATED).raw(SEPARATED_ALARM);
    // Without alarms, the record leaves out their number.
    if (meta.alarms.length > 0) fields.varint(meta.alarms.length);
    for (const alarm of meta.alarms) writeAlarm(fields, alarm);
    transaction.put(this.metaKey, fields.lend());
  }

  latest(reader: StoreReader, key: Buffer): Latest | undefined {
    const bytes = reader.get(this.latestKeys.withKey(key));
    return bytes === undefined ? undefined : decodeLatest(bytes);
  }

  /** Yields the newest version of every key in a range, in key order. Includes deleted keys until a compaction removes them. */
  *latestIn(reader: StoreReader, span: Span): Generator<{ readonly key: Buffer; readonly latest: Latest }> {
    if (span.end !== undefined && Buffer.compare(span.start, span.end) >= 0) return;
    const end = span.end === undefined ? this.after(LATEST) : this.at(LATEST, span.end);
    const skip = this.latestKeys.prefixBytes;
    for (const { key, value } of reader.range({ start: this.at(LATEST, span.start), end })) {
      yield { key: key.subarray(skip), latest: decodeLatest(value) };
    }
  }

  removeLatest(transaction: StoreTransaction, key: Buffer): void {
    this.addedBytes -= RECORD_BYTES + key.length;
    transaction.remove(this.latestKeys.withKey(key));
  }

  version(reader: StoreReader, place: VersionPlace): Version | undefined {
    const bytes = reader.get(this.versionKeys.withPlace(place));
    return bytes === undefined ? undefined : decodeVersion(place, bytes);
  }

  /** Yields the stored versions of all keys, oldest first, beginning at the history position `start`. */
  *versionsFrom(reader: StoreReader, start: VersionPlace): Generator<Version> {
    const first = Buffer.from(this.versionKeys.withPlace(start));
    for (const { key, value } of reader.range({ start: first, end: this.after(VERSION) })) {
      const at = this.versionKeys.prefixBytes;
      yield decodeVersion({ revision: key.readBigInt64BE(at), sub: key.readUInt32BE(at + 8) }, value);
    }
  }

  /** Adds a version to the history, and makes it the newest version of its key. */
  addVersion(transaction: StoreTransaction, version: Version): void {
    if (version.version === 0n) this.deletedRuns.record('deleted', version.key, version.place.revision);
    else if (version.version === 1n) this.deletedRuns.record('created', version.key, version.place.revision);
    const encoded = encodeVersion(version);
    this.addedBytes += RECORD_BYTES + encoded.length;
    if (version.previous === undefined) this.addedBytes += RECORD_BYTES + version.key.length;
    transaction.put(this.versionKeys.withPlace(version.place), encoded);
    transaction.put(this.latestKeys.withKey(version.key), encodeLatest(version));
  }

  removeVersion(transaction: StoreTransaction, place: VersionPlace): void {
    const key = this.versionKeys.withPlace(place);
    const encoded = transaction.get(key);
    if (encoded === undefined) return;
    this.addedBytes -= RECORD_BYTES + encoded.length;
    transaction.remove(key);
  }

  lease(reader: StoreReader, id: LeaseId): Lease | undefined {
    const bytes = reader.get(this.at(LEASE, int64(id)));
    return bytes === undefined ? undefined : decodeLease(id, bytes);
  }

  *leases(reader: StoreReader): Generator<Lease> {
    const skip = this.prefix.length + LEASE.length;
    for (const { key, value } of reader.range({ start: this.at(LEASE, NOTHING), end: this.after(LEASE) })) {
      yield decodeLease(key.readBigInt64BE(skip), value);
    }
  }

  /** Creates the record of a lease, or replaces it. */
  setLease(transaction: StoreTransaction, { id, ttlSeconds, remainingSeconds }: Lease): void {
    // The record leaves out the remaining time if it equals the time to live.
    const fields = remainingSeconds === ttlSeconds ? [ttlSeconds] : [ttlSeconds, remainingSeconds];
    if (this.lease(transaction, id) === undefined) this.addedBytes += RECORD_BYTES;
    transaction.put(this.at(LEASE, int64(id)), Buffer.concat(fields.map(int64)));
  }

  removeLease(transaction: StoreTransaction, id: LeaseId): void {
    this.addedBytes -= RECORD_BYTES;
    transaction.remove(this.at(LEASE, int64(id)));
  }

  /** Returns the keys attached to a lease, in key order. */
  attachedKeys(reader: StoreReader, id: LeaseId): Buffer[] {
    const start = this.at(ATTACHED, int64(id));
    return [...reader.range({ start, end: prefixEnd(start) ?? this.after(ATTACHED) })].map(({ key }) =>
      key.subarray(start.length),
    );
  }

  attach(transaction: StoreTransaction, id: LeaseId, key: Buffer): void {
    this.addedBytes += RECORD_BYTES + key.length;
    transaction.put(this.at(ATTACHED, int64(id), key), NOTHING);
  }

  detach(transaction: StoreTransaction, id: LeaseId, key: Buffer): void {
    this.addedBytes -= RECORD_BYTES + key.length;
    transaction.remove(this.at(ATTACHED, int64(id), key));
  }

  /** Yields the stored records starting at key `start`, with `prefix` stripped from their keys. */
  *records(reader: Pick<StoreReader, 'range'>, start: Buffer): Generator<Entry> {
    const end = prefixEnd(this.prefix) ?? ALL_KEYS_END;
    for (const { key, value } of reader.range({ start: this.at(start), end })) {
      yield { key: key.subarray(this.prefix.length), value };
    }
  }

  /** Returns the store key of the record that locates a key's newest version. */
  latestRowOf(key: Buffer): Buffer {
    return this.at(LATEST, key);
  }

  /** Returns the keys, without `prefix`, of the records that a read of a key uses. */
  rowsOf(reader: StoreReader, key: Buffer): Buffer[] {
    const latest = this.latest(reader, key);
    const rows = [this.latestKeys.withKey(key), ...(latest ? [this.versionKeys.withPlace(latest.place)] : [])];
    return rows.map((row) => Buffer.from(row.subarray(this.prefix.length)));
  }

  private at(...parts: Buffer[]): Buffer {
    return Buffer.concat([this.prefix, ...parts]);
  }

  /** Returns the end of the range that contains all records of one kind. */
  private after(kind: Buffer): Buffer {
    return this.at(Buffer.from([(kind[0] ?? 0) + 1]));
  }
}

/** Moves a lease to another key space. The source keeps its copy of the lease if any keys in the source are still attached to it. */
export function moveLease(from: KeySpace, to: KeySpace, transaction: StoreTransaction, id: LeaseId): void {
  const lease = from.lease(transaction, id);
  if (lease === undefined) return;
  to.setLease(transaction, lease);
  if (from.attachedKeys(transaction, id).length === 0) from.removeLease(transaction, id);
}

/** Returns the user-visible key that a raw store record refers to. Returns undefined for other records, such as leases. */
export function keyOfRecord({ key, value }: Entry): Buffer | undefined {
  switch (key[0]) {
    case LATEST[0]:
      return key.subarray(1);
    case ATTACHED[0]:
      return key.subarray(1 + 8);
    case VERSION[0]:
      return decodeVersion({ revision: 0n, sub: 0 }, value).key;
    default:
      return undefined;
  }
}

/** Returns the size that the quota counts for a record of either key space. Counters, users and roles do not count. */
export function liveBytesOf({ key, value }: Entry): number {
  switch (key[0]) {
    case CLUSTER[0]:
      return liveBytesOf({ key: key.subarray(1), value });
    case VERSION[0]:
      return RECORD_BYTES + value.length;
    case LATEST[0]:
      return RECORD_BYTES + key.length - 1;
    case ATTACHED[0]:
      return RECORD_BYTES + key.length - (1 + 8);
    case LEASE[0]:
      return RECORD_BYTES;
    default:
      return 0;
  }
}

export interface RecordCounts {
  /** Number of keys at the latest revision. */
  readonly keys: number;
  /** Number of stored versions of all keys, including replaced versions and deletions. */
  readonly versions: number;
  readonly leases: number;
}

/**
 * Adds the keys, versions and leases in one page of raw records to the running totals.
 * @param before totals so far
 * @returns updated totals
 */
export function countRecords(records: readonly Entry[], before: RecordCounts): RecordCounts {
  let { keys, versions, leases } = before;
  for (const { key, value } of records) {
    if (key[0] === LATEST[0] && decodeLatest(value).version > 0n) keys++;
    else if (key[0] === VERSION[0]) versions++;
    else if (key[0] === LEASE[0]) leases++;
  }
  return { keys, versions, leases };
}

/** Largest length of a client's key, in bytes. */
export const KEY_BYTES_MAX = 1536;

const NOTHING = Buffer.alloc(0);
/** Sentinel end key for unbounded ranges. Sorts after every key that the store can contain. */
const ALL_KEYS_END = Buffer.alloc(STORE_KEY_BYTES_MAX + 1, 0xff);

/** Converts a stored version to the entry that a client receives. */
export function entryOf(version: Version): KeyValue {
  return entryWith(version.key, version.value, version);
}

/**
 * Builds the key-value entry that a client receives. Lists the fields explicitly for speed: with object spread, each added field costs
 * about a microsecond in Node.
 */
export function entryWith(key: Buffer, value: Buffer, latest: Latest): KeyValue {
  return {
    key,
    value,
    createRevision: latest.createRevision,
    modRevision: latest.place.revision,
    version: latest.version,
    lease: latest.lease,
  };
}

function decodeLease(id: LeaseId, bytes: Buffer): Lease {
  const ttlSeconds = bytes.readBigInt64BE(0);
  return { id, ttlSeconds, remainingSeconds: bytes.length > 8 ? bytes.readBigInt64BE(8) : ttlSeconds };
}

function int64(value: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigInt64BE(value);
  return bytes;
}

function writePlace(fields: ByteWriter, place: VersionPlace): ByteWriter {
  return fields.int64(place.revision).varint(place.sub);
}

function readPlace(fields: ByteReader): VersionPlace {
  return { revision: fields.int64(), sub: fields.varint() };
}

/**
 * Encodes the newest version of a key. The result points into a reused buffer, so the caller must copy it immediately; see
 * `ByteWriter.lend`.
 */
function encodeLatest(latest: Latest): Buffer {
  const fields = writePlace(new ByteWriter(), latest.place);
  return fields.int64(latest.createRevision).int64(latest.version).int64(latest.lease).lend();
}

function decodeMeta(bytes: Buffer): Meta {
  const fields = new ByteReader(bytes, 'counters of the key space');
  const revision = fields.int64();
  const compacted = fields.int64();
  const removedBefore = readPlace(fields);
  let length = fields.isAtEnd ? 0 : fields.varint();
  const separated = length === SEPARATED;
  if (separated) {
    fields.raw(SEPARATED_ALARM.length);
    length = fields.isAtEnd ? 0 : fields.varint();
  }
  const alarms = length === 0 ? NO_ALARMS : Array.from({ length }, () => readAlarm(fields));
  return { revision, compacted, removedBefore, alarms, separated };
}

function decodeLatest(bytes: Buffer): Latest {
  const fields = new ByteReader(bytes, 'latest version of a key');
  const place = readPlace(fields);
  return { place, createRevision: fields.int64(), version: fields.int64(), lease: fields.int64() };
}

/**
 * Encodes a version of a key. The next encoding overwrites the returned bytes, so the caller must copy them immediately; see
 * `ByteWriter.lend`.
 */
function encodeVersion(version: Version): Buffer {
  const fields = writePlace(new ByteWriter(), version.previous ?? { revision: 0n, sub: 0 });
  fields.int64(version.createRevision).int64(version.version).int64(version.lease);
  return fields.blob(version.key).blob(version.value).lend();
}

function decodeVersion(place: VersionPlace, bytes: Buffer): Version {
  const fields = new ByteReader(bytes, 'version of a key');
  const previous = readPlace(fields);
  return {
    place,
    previous: previous.revision === 0n ? undefined : previous,
    createRevision: fields.int64(),
    version: fields.int64(),
    lease: fields.int64(),
    key: fields.blob(),
    value: fields.blob(),
  };
}
