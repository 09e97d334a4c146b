import { definitionKeyOf, isOrderedKey, ORDERED_PREFIX } from '@synod/messages';
import { compareBytes, prefixEnd } from '@synod/runtime';

export type KeyUse = 'read' | 'write';

/** Permission of a role, as etcd's API stores it. An empty `rangeEnd` means one key; a single zero byte means all keys from `key` on. */
export interface EtcdPermission {
  readonly permType: 'READ' | 'WRITE' | 'READWRITE';
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
}

/** Right that a role can grant. */
export type Right =
  | { readonly kind: 'store'; readonly prefix: Buffer; readonly use: KeyUse | 'read-write' }
  /** Right to submit jobs, and to view and cancel one's own jobs. */
  | { readonly kind: 'jobs' }
  /** Right to read the status of nodes, and to view or cancel any job. */
  | { readonly kind: 'operate' };

const STORE = Buffer.from('synod:store/');
const KEY_OF = { jobs: Buffer.from('synod:jobs'), operate: Buffer.from('synod:operate') };
const TYPE_OF = { read: 'READ', write: 'WRITE', 'read-write': 'READWRITE' } as const;
const USE_OF = { READ: 'read', WRITE: 'write', READWRITE: 'read-write' } as const;
const EMPTY = Buffer.alloc(0);

/** Returns the etcd permission that stores a right. */
export function permissionOf(right: Right): EtcdPermission {
  if (right.kind !== 'store') return { permType: 'READWRITE', key: KEY_OF[right.kind], rangeEnd: EMPTY };
  const key = Buffer.concat([STORE, right.prefix]);
  return { permType: TYPE_OF[right.use], key, rangeEnd: prefixEnd(key) ?? EMPTY };
}

/**
 * Converts an etcd permission to a Synod access right. Returns undefined unless the permission has exactly the form that `permissionOf`
 * produces. The exact match prevents a broad etcd permission from granting a Synod right by accident.
 */
export function rightOf({ permType, key, rangeEnd }: EtcdPermission): Right | undefined {
  if (startsWith(key, STORE)) {
    if (prefixEnd(key)?.equals(rangeEnd) !== true) return undefined;
    return { kind: 'store', prefix: key.subarray(STORE.length), use: USE_OF[permType] };
  }
  if (permType !== 'READWRITE' || rangeEnd.length > 0) return undefined;
  if (key.equals(KEY_OF.jobs)) return { kind: 'jobs' };
  return key.equals(KEY_OF.operate) ? { kind: 'operate' } : undefined;
}

/** Union of the rights of a user's roles. */
export class Rights {
  /** Rights of the role root. */
  static readonly ALL = new Rights([
    { kind: 'store', prefix: EMPTY, use: 'read-write' },
    { kind: 'jobs' },
    { kind: 'operate' },
  ]);

  readonly jobs: boolean;
  readonly operate: boolean;
  private readonly prefixes: Record<KeyUse, Buffer[]> = { read: [], write: [] };

  constructor(rights: readonly Right[]) {
    this.jobs = rights.some(({ kind }) => kind === 'jobs');
    this.operate = rights.some(({ kind }) => kind === 'operate');
    for (const right of rights) {
      if (right.kind !== 'store') continue;
      if (right.use !== 'write') this.prefixes.read.push(right.prefix);
      if (right.use !== 'read') this.prefixes.write.push(right.prefix);
    }
  }

  static fromPermissions(permissions: readonly EtcdPermission[]): Rights {
    return new Rights(permissions.flatMap((permission) => rightOf(permission) ?? []));
  }

  /**
   * Reports whether these rights allow the given kind of access to a key. Rights are granted on prefixes, so a result of `true` also
   * applies to all keys that start with `key`.
   */
  allows(use: KeyUse, key: Uint8Array): boolean {
    for (const prefix of this.prefixes[use]) if (startsWith(key, prefix)) return true;
    return false;
  }

  /** Reports whether these rights allow the given kind of access to at least one key. */
  allowsSome(use: KeyUse): boolean {
    return this.prefixes[use].length > 0;
  }

  equals(other: Rights): boolean {
    if (this === Rights.ALL || other === Rights.ALL) return this === other;
    const isSame = (use: KeyUse): boolean =>
      this.prefixes[use].length === other.prefixes[use].length &&
      this.prefixes[use].every((prefix, index) => other.prefixes[use][index]?.equals(prefix));
    return this.jobs === other.jobs && this.operate === other.operate && isSame('read') && isSame('write');
  }

  readablePrefixes(): readonly Buffer[] {
    return this.prefixes.read;
  }

  /** Returns the readable prefixes that hold whole collections. */
  collectionPrefixes(): Buffer[] {
    const all = Buffer.from(ORDERED_PREFIX);
    if (this.allows('read', all)) return [all];
    return this.prefixes.read.filter(
      (prefix) => isOrderedKey(prefix) && (definitionKeyOf(prefix) ?? prefix).equals(prefix),
    );
  }

  /** Reports whether the range `[start, end)` lies within one prefix that allows `use`. An empty `end` means that the range has no end. */
  allowsScan(start: Uint8Array, end: Uint8Array, use: KeyUse = 'read'): boolean {
    return this.prefixes[use].some((prefix) => {
      if (!startsWith(start, prefix)) return false;
      const limit = prefixEnd(prefix);
      return limit === undefined || (end.length > 0 && compareBytes(end, limit) <= 0);
    });
  }
}

/** Reports whether `key` starts with `prefix`. For short prefixes, a JavaScript loop is faster than a native call. */
function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  if (key.length < prefix.length) return false;
  for (let index = 0; index < prefix.length; index++) if (key[index] !== prefix[index]) return false;
  return true;
}
