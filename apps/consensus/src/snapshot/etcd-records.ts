import { type authpb, type MessageCodec, messageCodec } from '@synod/messages';
import { ByteWriter, type Entry, SynodError } from '@synod/runtime';
import type { Access, Permission, Role, User } from '../state/auth/auth-space';
import type { Lease, Version } from '../state/key-space';
import type { Revision } from '../state/requests';
import type { VersionPlace } from '../state/results';

// The functions in this file convert between Synod's state and the records in a database of etcd. Most values there are protobuf messages.

/** Names of the buckets in etcd's database, in sorted order. A database must contain all of them. */
export const BUCKETS = {
  alarm: 'alarm',
  auth: 'auth',
  roles: 'authRoles',
  users: 'authUsers',
  cluster: 'cluster',
  keys: 'key',
  leases: 'lease',
  members: 'members',
  removedMembers: 'members_removed',
  meta: 'meta',
} as const;

/** Names of the fixed keys in etcd's `meta` and `auth` buckets. */
export const NAMES = {
  compactionStarted: 'scheduledCompactRev',
  compactionFinished: 'finishedCompactRev',
  authEnabled: 'authEnabled',
  authRevision: 'authRevision',
  /** Log position that a running etcd has applied. Synod does not write it. */
  consistentIndex: 'consistent_index',
  /** Synod's `SnapshotOrigin` as JSON. etcd ignores the record, but keeps it. */
  origin: 'synodOrigin',
} as const;

const KEY_VALUE = messageCodec('mvccpb.KeyValue');
const LEASE = messageCodec('leasepb.Lease');
const USER = messageCodec('authpb.User');
const ROLE = messageCodec('authpb.Role');

const PLACE_BYTES = 17;
const SEPARATOR = '_'.charCodeAt(0);
/** Byte that marks a change record as a deletion. It is appended to the record's key. */
const DELETION = 't'.charCodeAt(0);

/** Key version in etcd's storage format, which has no link to the previous version. */
export type StoredVersion = Omit<Version, 'previous'>;

export function encodePlace({ revision, sub }: VersionPlace, isDeletion = false): Buffer {
  const key = Buffer.alloc(PLACE_BYTES + (isDeletion ? 1 : 0), DELETION);
  key.writeBigInt64BE(revision, 0);
  key.writeUInt8(SEPARATOR, 8);
  key.writeBigInt64BE(BigInt(sub), 9);
  return key;
}

export function decodePlace(key: Buffer): VersionPlace {
  if (key.length < PLACE_BYTES) throw new SynodError('corrupt', `a revision has only ${key.length} bytes`);
  return { revision: key.readBigInt64BE(0), sub: Number(key.readBigInt64BE(9)) };
}

/**
 * Encodes one version of a key as an etcd record. Writes the protobuf fields by hand for speed, because a snapshot can contain millions of
 * versions.
 */
export function encodeVersion({ place, key, value, createRevision, version, lease }: StoredVersion): Entry {
  const fields = new ByteWriter();
  bytesField(fields, 1, key);
  // For a deletion, etcd stores only the key.
  if (version > 0n) {
    numberField(fields, 2, createRevision);
    numberField(fields, 3, place.revision);
    numberField(fields, 4, version);
    bytesField(fields, 5, value);
    numberField(fields, 6, lease);
  }
  return { key: encodePlace(place, version === 0n), value: fields.finish() };
}

export function decodeVersion({ key: place, value: message }: Entry): StoredVersion {
  const isDeletion = place.length > PLACE_BYTES;
  const { key, value, createRevision, version, lease } = decode(KEY_VALUE, message);
  const at = decodePlace(place);
  if (isDeletion) return { place: at, key, value: NOTHING, createRevision: 0n, version: 0n, lease: 0n };
  return {
    place: at,
    key,
    value,
    createRevision: BigInt(createRevision),
    version: BigInt(version),
    lease: BigInt(lease),
  };
}

/**
 * Returns a dummy record that makes etcd start at `revision`. etcd reads its current revision from the last record in the database. The
 * dummy record is harmless: it deletes the empty key, which never exists.
 */
export function revisionMark(revision: Revision): Entry {
  return encodeVersion({
    place: { revision, sub: 0 },
    key: NOTHING,
    value: NOTHING,
    createRevision: 0n,
    version: 0n,
    lease: 0n,
  });
}

export function encodeLease({ id, ttlSeconds, remainingSeconds }: Lease): Entry {
  const remaining = remainingSeconds === ttlSeconds ? 0n : remainingSeconds;
  const message = { ID: id.toString(), TTL: ttlSeconds.toString(), RemainingTTL: remaining.toString() };
  return { key: int64(id), value: LEASE.encode(message) };
}

export function decodeLease({ value }: Entry): Lease {
  const { ID, TTL, RemainingTTL } = decode(LEASE, value);
  const ttlSeconds = BigInt(TTL);
  return { id: BigInt(ID), ttlSeconds, remainingSeconds: BigInt(RemainingTTL) || ttlSeconds };
}

export function encodeUser({ name, passwordHash, roles }: User): Entry {
  const key = Buffer.from(name);
  const options = { noPassword: passwordHash === undefined };
  return {
    key,
    value: USER.encode({ name: key, password: Buffer.from(passwordHash ?? ''), roles: [...roles], options }),
  };
}

export function decodeUser({ value }: Entry): User {
  const { name, password, roles } = decode(USER, value);
  return { name: name.toString(), passwordHash: password.length === 0 ? undefined : password.toString(), roles };
}

const ACCESS_TYPES = { read: 'READ', write: 'WRITE', readwrite: 'READWRITE' } as const;

export function encodeRole({ name, permissions }: Role): Entry {
  const key = Buffer.from(name);
  const keyPermission = permissions.map(({ access, key, rangeEnd }) => ({
    permType: ACCESS_TYPES[access],
    key,
    rangeEnd,
  }));
  return { key, value: ROLE.encode({ name: key, keyPermission }) };
}

export function decodeRole({ value }: Entry): Role {
  const { name, keyPermission } = decode(ROLE, value);
  return { name: name.toString(), permissions: keyPermission.map(permissionOf) };
}

function permissionOf({ permType, key, rangeEnd }: authpb.Permission__Output): Permission {
  // An unknown value of an enum arrives as a number.
  if (typeof permType !== 'string') throw new SynodError('corrupt', 'a permission has an unknown type');
  return { access: permType.toLowerCase() as Access, key, rangeEnd };
}

function decode<Message>(codec: MessageCodec<never, Message>, bytes: Buffer): Message {
  try {
    return codec.decode(bytes);
  } catch (cause) {
    throw new SynodError('corrupt', `a record of the snapshot is malformed: ${(cause as Error).message}`, { cause });
  }
}

const NOTHING = Buffer.alloc(0);

export function int64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(value);
  return bytes;
}

/** Appends a field of type bytes to a protobuf message. As usual, an empty field is left out. */
function bytesField(fields: ByteWriter, number: number, value: Buffer): void {
  if (value.length > 0) fields.byte((number << 3) | 2).blob(value);
}

/** Appends an int64 field to a protobuf message. Omits the field if its value is 0, the protobuf default. */
function numberField(fields: ByteWriter, number: number, value: bigint): void {
  if (value === 0n) return;
  fields.byte(number << 3);
  let rest = BigInt.asUintN(64, value);
  for (; rest > 0xffff_ffffn; rest >>= 7n) fields.byte(Number(rest & 0x7fn) | 0x80);
  fields.varint(Number(rest));
}
