import { type EtcdPermission, type KeyUse, permissionOf, rightOf } from '@synod/access';
import {
  collectionPrefix,
  isDefinitionKey,
  isOrderedKey,
  Namespace,
  queueNameOf,
  QUEUES_PREFIX,
} from '@synod/messages';
import { prefixEnd, successor, SynodError } from '@synod/runtime';
import { queueKeys } from '@synod/sdk';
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
  /** Namespace of the rights above. Without any of them, the whole namespace. */
  readonly namespace?: string | undefined;
  readonly jobs?: boolean;
  readonly operate?: boolean;
}

/** Change to a role's permission on one key range. If `permType` is absent, the permission is revoked. */
export type PermissionChange = EtcdPermission | Omit<EtcdPermission, 'permType'>;

const USES = { READ: 'read', WRITE: 'write', READWRITE: 'read and write' };
/** A single zero byte. When used as both the key and the range end, it selects all keys in etcd's API. */
const ALL = Buffer.alloc(1);

/**
 * Applies SYNOD_NAMESPACE to the keys, collections and queues that the options name. The variable alone names no right, so
 * `role add guest` never gives a whole namespace.
 */
export function inNamespace(options: RightOptions, variable: string | undefined): RightOptions {
  const { read, write, queue, collection, readCollection, namespace } = options;
  const namesData = (read ?? write ?? queue ?? collection ?? readCollection) !== undefined;
  if (namespace !== undefined || variable === undefined || !namesData) return options;
  return { ...options, namespace: Namespace.of(variable, 'SYNOD_NAMESPACE').name };
}

/** Converts the command-line options to permissions, one for each key range. */
export function permissionsIn(options: RightOptions): EtcdPermission[] {
  const { queue = [], collection = [], readCollection = [], coordination, jobs, operate } = options;
  checkCombination(options);
  const namespace = Namespace.of(options.namespace);
  const { text: own } = coordination === true ? namespace.coordination : namespace.keys;
  const keysOf = (prefixes: readonly string[] = []): string[] => prefixes.map((prefix) => own + prefix);
  const prefixOf = (name: string): string => collectionPrefix(namespace.qualify(name)).toString();
  const queues = queue.map((name) => queueKeys(name, namespace).prefix);
  const read = [...keysOf(options.read), ...queues, ...[...collection, ...readCollection].map(prefixOf)];
  const write = [...keysOf(options.write), ...queues, ...collection.map(prefixOf)];
  // In every namespace, the empty prefix of the store includes all collections.
  if (!namespace.isDefault && coordination !== true)
    for (const prefixes of [read, write]) if (prefixes.includes(own)) prefixes.push(namespace.collections.toString());
  const permissions = [...new Set([...read, ...write])].map((prefix) => {
    const onlyUse: KeyUse = read.includes(prefix) ? 'read' : 'write';
    const use = read.includes(prefix) && write.includes(prefix) ? 'read-write' : onlyUse;
    const permission = permissionOf({ kind: 'store', prefix: Buffer.from(prefix), use });
    return coordination === true ? { ...permission, ...coordinationRange(prefix) } : permission;
  });
  if (!namespace.isDefault && permissions.length === 0) {
    const all = { namespace: namespace.name, read: [''], write: [''] };
    permissions.push(...permissionsIn(all), ...permissionsIn({ ...all, coordination: true }));
  }
  if (jobs === true) permissions.push(permissionOf({ kind: 'jobs' }));
  if (operate === true) permissions.push(permissionOf({ kind: 'operate' }));
  return permissions;
}

/** Refuses options that have no effect together, or that can be read in two ways. */
function checkCombination(options: RightOptions): void {
  const { read = [], write = [], queue = [], collection = [], readCollection = [], coordination, namespace } = options;
  const prefixes = [...read, ...write];
  const collections = [...collection, ...readCollection];
  if (coordination === true && queue.length > 0)
    throw new UsageError(
      'queues are not among the coordination keys; give --queue and --coordination in separate commands',
    );
  if (coordination === true && collections.length > 0)
    throw new UsageError('collections are not among the coordination keys; give --coordination in a separate command');
  if (coordination === true && prefixes.length === 0) throw new UsageError('--coordination needs --read or --write');
  if (collections.includes('')) throw new UsageError('the name of a collection must not be empty');
  const ofCluster = (['jobs', 'operate'] as const).find((flag) => options[flag] === true);
  if (namespace !== undefined && ofCluster !== undefined && prefixes.length + queue.length + collections.length === 0)
    throw new UsageError(
      `--${ofCluster} holds for the whole cluster, so give it without --namespace; a separate command with only --namespace ${namespace} means reading and writing all of that namespace`,
    );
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

/**
 * Returns the changes that revoke several permissions.
 * @throws {SynodError} `failed-precondition` if a wider permission would still give one of them; otherwise as `revoking`
 */
export function revokingAll(held: readonly EtcdPermission[], removed: readonly EtcdPermission[]): PermissionChange[] {
  // A role has one permission for each range, and a revocation changes only that one.
  const remaining = held.flatMap((permission) => {
    const named = removed.find((each) => typeOfRange([permission], each) !== undefined);
    const after = named === undefined ? permission : revoking(held, named);
    return 'permType' in after ? [after] : [];
  });
  const [kept] = keptRights(remaining, removed);
  if (kept === undefined) return removed.map((permission) => revoking(held, permission));
  throw new SynodError(
    'failed-precondition',
    `nothing was revoked: the role could still ${describePermission(kept.right)}, because it may ${describePermission(kept.through)}; ` +
      'revoke that right too, and grant the parts that the role needs',
  );
}

/** Reports whether a permission allows all that another one does. */
export function includes(wide: EtcdPermission, narrow: EtcdPermission): boolean {
  if (rightOf(wide)?.kind !== rightOf(narrow)?.kind) return false;
  if (wide.permType !== 'READWRITE' && wide.permType !== narrow.permType) return false;
  const [wideEnd, narrowEnd] = [endOf(wide), endOf(narrow)];
  if (wide.key.compare(narrow.key) > 0) return false;
  return wideEnd === undefined || (narrowEnd !== undefined && narrowEnd.compare(wideEnd) <= 0);
}

/** Returns the first key after a permission's range; undefined if the range has no end. */
function endOf({ key, rangeEnd }: EtcdPermission): Buffer | undefined {
  if (rangeEnd.length === 0) return successor(key);
  return rangeEnd.equals(ALL) ? undefined : rangeEnd;
}

/** Returns each revoked right that a held permission still gives, with that permission. */
export function keptRights(
  held: readonly EtcdPermission[],
  revoked: readonly EtcdPermission[],
): { right: EtcdPermission; through: EtcdPermission }[] {
  return revoked.flatMap((removed) =>
    held.flatMap((through) => {
      const right = removed.permType === 'READWRITE' ? { ...removed, permType: through.permType } : removed;
      return includes(through, right) ? [{ right, through }] : [];
    }),
  );
}

/** Returns the lines that say what a role may do. */
export function describeRole(role: string, held: readonly EtcdPermission[]): string {
  if (held.length === 0) return `The role ${role} now has no rights.\n`;
  const lines = held.map((permission) => {
    const reach = reachOf(permission);
    return `  ${describePermission(permission)}${reach === undefined ? '' : ` (${reach})`}\n`;
  });
  return `The role ${role} may now:\n${lines.join('')}`;
}

/** Names the things that a permission includes, if its description does not show them. */
function reachOf(permission: EtcdPermission): string | undefined {
  const right = rightOf(permission);
  if (right === undefined)
    return permission.key.equals(ALL) && permission.rangeEnd.equals(ALL) ? 'in every namespace' : undefined;
  if (right.kind !== 'store')
    return right.kind === 'jobs' ? 'built-in programs; any code if the masters allow it' : undefined;
  if (right.prefix.length === 0) return 'all keys, collections and queues, in every namespace';
  const prefix = Namespace.ofKey(right.prefix).keys.remove(right.prefix);
  if (QUEUES_PREFIX.startsWith(prefix.toString())) return 'includes all queues';
  const queue = queueNameOf(prefix);
  return queue === undefined ? undefined : `keys of the queue ${quoted(Buffer.from(queue))}`;
}

/** Describes a permission for people, such as `read store prefix "app/"`. */
export function describePermission(permission: EtcdPermission): string {
  const right = rightOf(permission);
  if (right?.kind === 'jobs') return 'run jobs';
  if (right?.kind === 'operate') return 'operate the cluster';
  const keys = right === undefined ? describeCoordination(permission) : describePrefix(right.prefix);
  return `${USES[permission.permType]} ${keys}`;
}

function describePrefix(prefix: Buffer): string {
  const namespace = Namespace.ofKey(prefix, isOrderedKey(prefix) ? 'collections' : 'keys');
  const { collections, keys } = namespace;
  if (isDefinitionKey(prefix))
    return `collection ${quoted(prefix.subarray(collections.length, -1))}${inText(namespace)}`;
  if (!namespace.isDefault && prefix.equals(collections)) return `all collections${inText(namespace)}`;
  if (isOrderedKey(prefix)) return `store prefix ${quoted(prefix)}`;
  return `store prefix ${quoted(keys.remove(prefix))}${inText(namespace)}`;
}

function describeCoordination(permission: EtcdPermission): string {
  const { key, rangeEnd } = permission;
  const namespace = Namespace.ofKey(key, 'coordination');
  if (namespace.isDefault || prefixEnd(key)?.equals(rangeEnd) !== true)
    return `coordination ${describeRange(permission)}`;
  return `coordination prefix ${quoted(namespace.coordination.remove(key))}${inText(namespace)}`;
}

function inText({ isDefault, name }: Namespace): string {
  return isDefault ? '' : ` in the namespace ${name}`;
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
