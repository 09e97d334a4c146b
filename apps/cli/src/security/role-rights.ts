import { type EtcdPermission, type KeyUse, permissionOf, rightOf } from '@synod/access';
import { queueKeys } from '@synod/client';
import { collectionPrefix, isDefinitionKey, ORDERED_PREFIX } from '@synod/messages';
import { prefixEnd, SynodError } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';
import { escapeBytes } from '../format';
import { SYNOD } from '../terminal';

/** Command-line options that select the permissions to grant or revoke. */
export interface RightOptions {
  readonly read?: readonly string[];
  readonly write?: readonly string[];
  /** Names of queues whose keys may be read and written. */
  readonly queue?: readonly string[];
  /** Names of collections that may be read and written. */
  readonly collection?: readonly string[];
  readonly readCollection?: readonly string[];
  /** Whether the prefixes refer to the coordination store instead of the sharded store. */
  readonly coordination?: boolean;
  readonly jobs?: boolean;
  readonly operate?: boolean;
}

/** Change to a role's permission on one key range. If `permType` is absent, the permission is revoked. */
export type PermissionChange = EtcdPermission | Omit<EtcdPermission, 'permType'>;

const USES = { READ: 'read', WRITE: 'write', READWRITE: 'read and write' };
/** A single zero byte. When used as both the key and the range end, it selects all keys in etcd's API. */
const ALL = Buffer.alloc(1);

/** Converts the command-line options to permissions, one for each key range. */
export function permissionsIn(options: RightOptions): EtcdPermission[] {
  const { queue = [], collection = [], readCollection = [], coordination, jobs, operate } = options;
  if (coordination === true && queue.length > 0)
    throw new UsageError(
      'queues are not among the coordination keys; give --queue and --coordination in separate commands',
    );
  if (coordination === true && collection.length + readCollection.length > 0)
    throw new UsageError('collections are not among the coordination keys; give --coordination in a separate command');
  const prefixOf = (name: string): string => collectionPrefix(name).toString();
  const queues = queue.map((name) => queueKeys(name).prefix);
  const read = [...(options.read ?? []), ...queues, ...[...collection, ...readCollection].map(prefixOf)];
  const write = [...(options.write ?? []), ...queues, ...collection.map(prefixOf)];
  const permissions = [...new Set([...read, ...write])].map((prefix) => {
    const onlyUse: KeyUse = read.includes(prefix) ? 'read' : 'write';
    const use = read.includes(prefix) && write.includes(prefix) ? 'read-write' : onlyUse;
    const permission = permissionOf({ kind: 'store', prefix: Buffer.from(prefix), use });
    return coordination === true ? { ...permission, ...coordinationRange(prefix) } : permission;
  });
  if (jobs === true) permissions.push(permissionOf({ kind: 'jobs' }));
  if (operate === true) permissions.push(permissionOf({ kind: 'operate' }));
  return permissions;
}

/**
 * Returns the change that grants a permission. A role has only one permission per key range, so the new access is merged with any existing
 * access.
 */
export function granting(held: readonly EtcdPermission[], added: EtcdPermission): PermissionChange {
  const before = typeOfRange(held, added);
  return before === undefined || before === added.permType ? added : { ...added, permType: 'READWRITE' };
}

/**
 * Returns the change that revokes a permission. Read access and write access are revoked independently.
 * @throws {SynodError} `not-found` if the role has no such permission for exactly the same range
 */
export function revoking(held: readonly EtcdPermission[], removed: EtcdPermission): PermissionChange {
  const { permType, ...range } = removed;
  const before = typeOfRange(held, removed);
  if (before === permType || (before !== undefined && permType === 'READWRITE')) return range;
  if (before === 'READWRITE') return { ...range, permType: permType === 'READ' ? 'WRITE' : 'READ' };
  throw new SynodError(
    'not-found',
    `the role has no entry to ${describePermission(removed)}; name a right exactly as "${SYNOD} role list" does`,
  );
}

/** Describes a permission for people, such as `read store prefix "app/"`. */
export function describePermission(permission: EtcdPermission): string {
  const right = rightOf(permission);
  if (right?.kind === 'jobs') return 'run jobs';
  if (right?.kind === 'operate') return 'operate the cluster';
  const keys = right === undefined ? `coordination ${describeRange(permission)}` : describePrefix(right.prefix);
  return `${USES[permission.permType]} ${keys}`;
}

function describePrefix(prefix: Buffer): string {
  return isDefinitionKey(prefix)
    ? `collection ${quoted(prefix.subarray(ORDERED_PREFIX.length, -1))}`
    : `store prefix ${quoted(prefix)}`;
}

function describeRange({ key, rangeEnd }: EtcdPermission): string {
  if (rangeEnd.length === 0) return `key ${quoted(key)}`;
  if (rangeEnd.equals(ALL)) return key.equals(ALL) ? 'prefix ""' : `keys from ${quoted(key)}`;
  return prefixEnd(key)?.equals(rangeEnd)
    ? `prefix ${quoted(key)}`
    : `keys from ${quoted(key)} below ${quoted(rangeEnd)}`;
}

function quoted(key: Buffer): string {
  return `"${escapeBytes(key)}"`;
}

function coordinationRange(prefix: string): { key: Buffer; rangeEnd: Buffer } {
  if (prefix.startsWith('synod:'))
    throw new UsageError('the prefix synod: is reserved for rights; choose another prefix');
  const key = Buffer.from(prefix);
  return { key: prefix === '' ? ALL : key, rangeEnd: prefixEnd(key) ?? ALL };
}

function typeOfRange(
  held: readonly EtcdPermission[],
  { key, rangeEnd }: EtcdPermission,
): EtcdPermission['permType'] | undefined {
  return held.find((each) => each.key.equals(key) && each.rangeEnd.equals(rangeEnd))?.permType;
}
