// A namespace is three prefixes (`FORMATS.namespaceKeys`). Clients add and remove them; a node sees ordinary keys and collections.
//
//   \0synod/n/NAME/KEY            keys of `kv`, and so the rows of queues and schedules
//   \0synod/c/@NAME:COLLECTION/   rows of a collection, in the ordered span
//   \0synod-n/NAME/KEY            coordination keys, and so locks and elections
//
// The default namespace has no prefixes. Invariant `lists-stay-in-their-namespace`: a range shows the keys of namespaces only if it
// starts among them.
import { prefixEnd, SynodError } from '@synod/runtime';
import { isOrderedKey, ORDERED_PREFIX } from '../rows/ordered-keys';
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
const NAME = /^\w[\w.-]{0,31}$/;
const STORED_COLLECTION = /^@([^:]*):(.*)$/s;
const KEYS_START = Buffer.from(NAMESPACE_MARKS.keys.first);

/** Store keys of all namespaces. */
export const NAMESPACED_KEYS: ScanRange = { start: KEYS_START, end: prefixEnd(KEYS_START) as Buffer };

/** Converts between the keys that an application uses, and the keys that the cluster stores. */
export class KeyPrefix {
  readonly bytes: Buffer;

  /** @param hidden beginning of the stored keys that belong to others; only the default namespace has one */
  constructor(
    readonly text: string,
    private readonly hidden?: string,
  ) {
    this.bytes = Buffer.from(text);
  }

  add(key: Buffer): Buffer {
    return this.text === '' ? key : Buffer.concat([this.bytes, key]);
  }

  remove(stored: Buffer): Buffer {
    return this.text === '' ? stored : stored.subarray(this.bytes.length);
  }

  /** Returns the stored form of a range. An open end becomes the end of the prefix. */
  range(range: ScanRange): ScanRange {
    if (this.text === '') return range;
    const { start, end } = range;
    return { start: this.add(start), end: end.length === 0 ? (prefixEnd(this.bytes) as Buffer) : this.add(end) };
  }

  /** Reports whether a list or a watch of a stored prefix must leave out a stored key. */
  hides(key: Uint8Array, listed: Uint8Array): boolean {
    return this.hidden !== undefined && startsWith(key, this.hidden) && !startsWith(listed, this.hidden);
  }
}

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
    const prefixOf = ({ first, last }: (typeof NAMESPACE_MARKS)[NamespacePart]): KeyPrefix =>
      name === '' ? new KeyPrefix('', first) : new KeyPrefix(first + name + last);
    this.keys = prefixOf(NAMESPACE_MARKS.keys);
    this.coordination = prefixOf(NAMESPACE_MARKS.coordination);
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

/** Reports whether a range of the default namespace spans keys of other namespaces, which it must leave out. */
export function passesNamespaces({ start, end }: ScanRange): boolean {
  return start.compare(KEYS_START) < 0 && (end.length === 0 || end.compare(KEYS_START) > 0) && !isOrderedKey(start);
}

/** Returns the parts of a range that a list shows, in their order. */
export function visibleParts(range: ScanRange): ScanRange[] {
  if (!passesNamespaces(range)) return [range];
  const before = { start: range.start, end: NAMESPACED_KEYS.start };
  const goesOn = range.end.length === 0 || range.end.compare(NAMESPACED_KEYS.end) > 0;
  return goesOn ? [before, { start: NAMESPACED_KEYS.end, end: range.end }] : [before];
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
