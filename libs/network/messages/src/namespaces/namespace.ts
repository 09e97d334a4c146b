// A namespace is three prefixes (`FORMATS.namespaceKeys`). Clients add and remove them; a node sees ordinary keys and collections.
//
//   \0synod/n/NAME/KEY            keys of `kv`, and so the rows of queues and schedules
//   \0synod/c/@NAME:COLLECTION/   rows of a collection, in the ordered span
//   \0synod-n/NAME/KEY            coordination keys, and so locks and elections
//
// The default namespace has no prefixes, so the keys of the others are reserved in it.
import { prefixEnd, SynodError } from '@synod/runtime';
import { isOrderedKey, ORDERED_PREFIX } from '../rows/ordered-keys';
import { JOB_ROWS_PREFIX } from '../rows/job-rows';
import { QUEUES_PREFIX, SCHEDULES_PREFIX } from '../rows/queue-keys';
import { KeyPrefix, type Reservation, reservedKey, reservedPrefix } from './key-prefix';
import type { ScanRange } from '../ranges/scan-range';

/** Beginnings that all namespaces share, and the character that ends a name after each. */
export const NAMESPACE_MARKS = {
  keys: { first: '\0synod/n/', last: '/' },
  collections: { first: `${ORDERED_PREFIX}@`, last: ':' },
  // Users may not write below `\0synod/` in the coordination service.
  coordination: { first: '\0synod-n/', last: '/' },
} as const;

/** Header by which a gRPC call chooses its namespace. */
export const NAMESPACE_HEADER = 'synod-namespace';

export type NamespacePart = keyof typeof NAMESPACE_MARKS;

/** The longest name leaves room in a key for a queue's name and an id. */
export const NAME = /^\w[\w.-]{0,31}$/;
const STORED_COLLECTION = /^@([^:]*):(.*)$/s;

/** Keys that exist only while a restore is unfinished. */
export const RESTORE_MARKERS = { keys: '\0synod/restore', coordination: '\0synod-restore' } as const;

const OTHER_KEY = 'choose another key';
const OTHER_NAMESPACE = `choose a namespace with the option namespace, --namespace or the header ${NAMESPACE_HEADER}`;
const QUEUE_ROWS = [
  reservedPrefix(QUEUES_PREFIX, 'queues', `use the calls of queues, or ${OTHER_KEY}`),
  reservedPrefix(SCHEDULES_PREFIX, 'schedules', `use the calls of schedules, or ${OTHER_KEY}`),
];
/** Keys that Synod uses in the default namespace, and in a named one. All others belong to the application. */
const RESERVATIONS: Record<'keys' | 'coordination', Record<'default' | 'named', readonly Reservation[]>> = {
  keys: {
    default: [
      reservedPrefix(ORDERED_PREFIX, 'the collections', 'use the calls on records, which keep the indexes exact'),
      reservedPrefix(JOB_ROWS_PREFIX, 'the progress of jobs', OTHER_KEY),
      reservedPrefix(NAMESPACE_MARKS.keys.first, 'namespaces', OTHER_NAMESPACE),
      reservedKey(RESTORE_MARKERS.keys, 'restores'),
      ...QUEUE_ROWS,
    ],
    named: QUEUE_ROWS,
  },
  coordination: {
    default: [
      reservedPrefix(NAMESPACE_MARKS.coordination.first, 'namespaces', OTHER_NAMESPACE),
      reservedKey(RESTORE_MARKERS.coordination, 'restores'),
      reservedPrefix('\0synod/', "the cluster's metadata", OTHER_KEY),
    ],
    named: [],
  },
};

/** Separate part of a cluster's keys, collections, queues and locks. */
export class Namespace {
  /** Namespace of a client that has chosen none. */
  static readonly DEFAULT = new Namespace('');

  readonly keys: KeyPrefix;
  readonly coordination: KeyPrefix;
  /** Beginning of the keys of its collections. In the default namespace, that of all collections. */
  readonly collections: Buffer;

  /** @param name empty for the default namespace */
  private constructor(readonly name: string) {
    const prefixOf = (part: keyof typeof RESERVATIONS): KeyPrefix => {
      const { first, last } = NAMESPACE_MARKS[part];
      if (name === '') return new KeyPrefix('', RESERVATIONS[part].default);
      return new KeyPrefix(first + name + last, RESERVATIONS[part].named);
    };
    this.keys = prefixOf('keys');
    this.coordination = prefixOf('coordination');
    this.collections = Buffer.from(ORDERED_PREFIX + this.qualify(''));
  }

  /**
   * Returns the namespace with a name, or the default namespace for undefined.
   * @param field name of the argument in the error message
   * @throws {SynodError} `invalid-argument`, also for an empty name, which is usually an unset variable
   */
  static of(name: unknown, field = 'the namespace'): Namespace {
    if (name === undefined) return Namespace.DEFAULT;
    if (typeof name === 'string' && NAME.test(name)) return new Namespace(name);
    const rule = '1 to 32 letters from a to z, digits and the signs _ . -, and begins with no dot or dash';
    throw new SynodError('invalid-argument', `${field} is no valid name: a namespace has ${rule}`);
  }

  /** Returns the namespace that the header of a gRPC call chooses. @throws the errors of `of` */
  static ofCall(call: { metadata(key: string): string | undefined }): Namespace {
    return Namespace.of(call.metadata(NAMESPACE_HEADER), NAMESPACE_HEADER);
  }

  /** Returns the namespace whose prefix a stored key has. For any other key, returns the default namespace. */
  static ofKey(key: Buffer, part: NamespacePart = 'keys'): Namespace {
    const name = nameIn(key, part);
    return name === '' ? Namespace.DEFAULT : new Namespace(name);
  }

  /** Splits the result of `qualify`. A name without a valid namespace stays whole. */
  static split(qualified: string): { readonly namespace: Namespace; readonly name: string } {
    const [, namespace = '', name = ''] = (typeof qualified === 'string' && STORED_COLLECTION.exec(qualified)) || [];
    return NAME.test(namespace)
      ? { namespace: new Namespace(namespace), name }
      : { namespace: Namespace.DEFAULT, name: qualified };
  }

  get isDefault(): boolean {
    return this.name === '';
  }

  /** Returns the name by which the whole cluster knows a collection or a queue, such as `@staging:orders`. */
  qualify(name: string): string {
    return this.isDefault ? name : `@${this.name}:${name}`;
  }
}

/** Returns the name of the namespace that holds a key of the store; empty for the default namespace. */
export function namespaceNameOf(key: Buffer): string {
  return key[0] === 0 ? nameIn(key, isOrderedKey(key) ? 'collections' : 'keys') : '';
}

function nameIn(key: Buffer, part: NamespacePart): string {
  const { first, last } = NAMESPACE_MARKS[part];
  const end = startsWith(key, first) ? key.indexOf(last, first.length) : -1;
  const name = end < 0 ? '' : key.toString('latin1', first.length, end);
  return NAME.test(name) ? name : '';
}

export function isNamespacedKey(key: Uint8Array): boolean {
  return startsWith(key, NAMESPACE_MARKS.keys.first);
}

/**
 * Returns the names of the namespaces that have keys of one part. Each costs one read, whatever its size.
 * @param firstKey returns the first key of a range
 */
export async function findNamespaces(
  part: NamespacePart,
  firstKey: (range: ScanRange) => Promise<Buffer | undefined>,
): Promise<Namespace[]> {
  const { first, last } = NAMESPACE_MARKS[part];
  const end = prefixEnd(Buffer.from(first)) as Buffer;
  const found: Namespace[] = [];
  for (let start: Buffer = Buffer.from(first), key; (key = await firstKey({ start, end })) !== undefined;) {
    const namespace = Namespace.ofKey(key, part);
    if (!namespace.isDefault) found.push(namespace);
    // Synod keeps rows of its own under names that are not valid. They too cost one read.
    const nameEnd = key.indexOf(last, first.length) + 1;
    start = nameEnd === 0 ? Buffer.concat([key, Buffer.alloc(1)]) : (prefixEnd(key.subarray(0, nameEnd)) as Buffer);
  }
  return found;
}

function startsWith(key: Uint8Array, prefix: string): boolean {
  for (let at = 0; at < prefix.length; at++) if (key[at] !== prefix.charCodeAt(at)) return false;
  return true;
}
