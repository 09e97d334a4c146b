import type { EtcdPermission } from '@synod/access';
import type { CoordinationRecord } from '@synod/metadata';
import { ByteReader, ByteWriter, prefixEnd, type StoreReader, type StoreTransaction } from '@synod/runtime';
import { KEY_BYTES_MAX } from '../key-space';

/** Number of changes to users, roles and permissions so far. A new store starts at 1. */
export type AuthRevision = bigint;

export type Access = 'read' | 'write' | 'readwrite';

/** A role's permission on a key range. See `spanOf` for the meaning of `key` and `rangeEnd`. */
export interface Permission {
  readonly access: Access;
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
}

export interface Role {
  readonly name: string;
  /** Permissions of the role, sorted by key. */
  readonly permissions: readonly Permission[];
}

export interface User {
  readonly name: string;
  /** Hash of the user's password, computed by `passwords.ts`. Undefined for a user without a password. */
  readonly passwordHash: string | undefined;
  /** Names of the user's roles, sorted. */
  readonly roles: readonly string[];
}

export interface AuthMeta {
  readonly enabled: boolean;
  readonly revision: AuthRevision;
}

export interface AuthNames {
  readonly users: Set<string>;
  readonly roles: Set<string>;
}

const NO_NAMES: AuthNames = { users: new Set(), roles: new Set() };
const NEW_STORE: AuthMeta = { enabled: false, revision: 1n };
const AUTH = Buffer.from('u');
const META = Buffer.from('m');
const ROLE = Buffer.from('r');
const USER = Buffer.from('u');
// Kinds of access. The position in this list is the number in the log and in the store.
const ACCESSES: readonly Access[] = ['read', 'write', 'readwrite'];
const PERMISSION_TYPES = { read: 'READ', write: 'WRITE', readwrite: 'READWRITE' } as const;

/**
 * Layout of users and roles in a node's store. Clients cannot access these records as keys. Each record's key starts with the group's
 * prefix, followed by:
 *
 * | key | value |
 * | --- | --- |
 * | `um` | `AuthMeta` |
 * | `ur` + role name | `Role` |
 * | `uu` + user name | `User` |
 */
export class AuthSpace {
  private prefix: Buffer;
  private written: AuthNames | undefined;

  constructor(private groupPrefix: Buffer) {
    this.prefix = Buffer.concat([groupPrefix, AUTH]);
  }

  /** Returns a copy of this object that is unaffected by later changes to the original's key prefix. */
  copy(): AuthSpace {
    return new AuthSpace(this.groupPrefix);
  }

  /** Sets the key prefix of the records. The prefix changes when a snapshot replaces the state. */
  moveTo(groupPrefix: Buffer): void {
    this.groupPrefix = groupPrefix;
    this.prefix = Buffer.concat([groupPrefix, AUTH]);
  }

  /** Returns the users and roles that were written or removed since the last call. */
  takeWritten(): AuthNames {
    const { written = NO_NAMES } = this;
    this.written = undefined;
    return written;
  }

  meta(reader: StoreReader): AuthMeta {
    const bytes = reader.get(this.at(META));
    if (bytes === undefined) return NEW_STORE;
    const fields = new ByteReader(bytes, 'authentication state');
    return { enabled: fields.byte() === 1, revision: fields.int64() };
  }

  setMeta(transaction: StoreTransaction, { enabled, revision }: AuthMeta): void {
    transaction.put(
      this.at(META),
      new ByteWriter()
        .byte(enabled ? 1 : 0)
        .int64(revision)
        .finish(),
    );
  }

  user(reader: StoreReader, name: string): User | undefined {
    const bytes = this.record(reader, USER, name);
    return bytes === undefined ? undefined : decodeUser(name, bytes);
  }

  /** Returns all users, sorted by the UTF-8 bytes of their names. */
  users(reader: StoreReader): User[] {
    return this.named(reader, USER, decodeUser);
  }

  putUser(transaction: StoreTransaction, user: User): void {
    this.note('users', user.name);
    const fields = new ByteWriter().varint(user.passwordHash === undefined ? 0 : 1);
    fields.blob(Buffer.from(user.passwordHash ?? '')).varint(user.roles.length);
    for (const role of user.roles) fields.blob(Buffer.from(role));
    transaction.put(this.at(USER, Buffer.from(user.name)), fields.finish());
  }

  removeUser(transaction: StoreTransaction, name: string): void {
    this.note('users', name);
    transaction.remove(this.at(USER, Buffer.from(name)));
  }

  role(reader: StoreReader, name: string): Role | undefined {
    const bytes = this.record(reader, ROLE, name);
    return bytes === undefined ? undefined : decodeRole(name, bytes);
  }

  /** Returns all roles, sorted by the UTF-8 bytes of their names. */
  roles(reader: StoreReader): Role[] {
    return this.named(reader, ROLE, decodeRole);
  }

  putRole(transaction: StoreTransaction, { name, permissions }: Role): void {
    this.note('roles', name);
    const fields = new ByteWriter().varint(permissions.length);
    for (const permission of permissions) writePermission(fields, permission);
    transaction.put(this.at(ROLE, Buffer.from(name)), fields.finish());
  }

  removeRole(transaction: StoreTransaction, name: string): void {
    this.note('roles', name);
    transaction.remove(this.at(ROLE, Buffer.from(name)));
  }

  private note(kind: keyof AuthNames, name: string): void {
    this.written ??= { users: new Set(), roles: new Set() };
    this.written[kind].add(name);
  }

  private record(reader: StoreReader, kind: Buffer, name: string): Buffer | undefined {
    // A stranger chooses the name in a login, and the store throws on an overlong key.
    return Buffer.byteLength(name) > KEY_BYTES_MAX ? undefined : reader.get(this.at(kind, Buffer.from(name)));
  }

  private named<T>(reader: StoreReader, kind: Buffer, decode: (name: string, bytes: Buffer) => T): T[] {
    const start = this.at(kind);
    const end = prefixEnd(start) ?? start;
    return [...reader.range({ start, end })].map(({ key, value }) => decode(key.toString('utf8', start.length), value));
  }

  private at(...parts: Buffer[]): Buffer {
    return Buffer.concat([this.prefix, ...parts]);
  }
}

/** Converts a permission to its form in etcd's API. */
export function encodePermission({ access, key, rangeEnd }: Permission): EtcdPermission {
  return { permType: PERMISSION_TYPES[access], key, rangeEnd };
}

/** Converts a role to its form in a backup. */
export function roleRecord({ name, permissions }: Role): Extract<CoordinationRecord, { kind: 'role' }> {
  const encoded = permissions.map(({ access, key, rangeEnd }) => ({
    permType: PERMISSION_TYPES[access],
    key: key.toString('base64'),
    rangeEnd: rangeEnd.toString('base64'),
  }));
  return { kind: 'role', name, permissions: encoded };
}

export function writePermission(fields: ByteWriter, { access, key, rangeEnd }: Permission): void {
  fields.byte(ACCESSES.indexOf(access)).blob(key).blob(rangeEnd);
}

export function readPermission(fields: ByteReader): Permission {
  const access = ACCESSES[fields.byte()] ?? 'read';
  return { access, key: fields.blob(), rangeEnd: fields.blob() };
}

function decodeUser(name: string, bytes: Buffer): User {
  const fields = new ByteReader(bytes, 'user');
  const hasPassword = fields.varint() === 1;
  const hash = fields.blob().toString();
  const roles = Array.from({ length: fields.varint() }, () => fields.blob().toString());
  return { name, passwordHash: hasPassword ? hash : undefined, roles };
}

function decodeRole(name: string, bytes: Buffer): Role {
  const fields = new ByteReader(bytes, 'role');
  return { name, permissions: Array.from({ length: fields.varint() }, () => readPermission(fields)) };
}
