// A subject is the name under which `synod top` and `synod usage` count a stored key.
import { isNamespacedKey, Namespace, NAMESPACE_MARKS } from './namespace';
import { collectionOf, definitionKeyOf, isOrderedKey, ORDERED_PREFIX } from '../rows/ordered-keys';
import { queueNameOf, queuePrefix, QUEUES_PREFIX, SCHEDULES_PREFIX } from '../rows/queue-keys';

/** `keys` are those of `kv`. `internal` rows are Synod's own, such as schedules and the progress of jobs. */
export type SubjectKind = 'collection' | 'queue' | 'keys' | 'internal';

export interface Subject {
  /** Empty for the default namespace. */
  readonly namespace: string;
  readonly kind: SubjectKind;
  /** Name of the collection or the queue, or the first part of the key with its separator. Empty for a key of one part. */
  readonly name: string;
  /** Length of a beginning of the key that only keys of this subject have; 0 if there is none. */
  readonly prefixLength: number;
}

/** Number of bytes within which a first part must end. A longer one is rather an id than a name. */
export const FIRST_PART_BYTES_MAX = 64;
const [SLASH, COLON, DOT] = [0x2f, 0x3a, 0x2e];
const OWN_PART = Buffer.from('synod/');
const INTERNAL = [
  { name: 'schedules', prefix: SCHEDULES_PREFIX },
  { name: 'jobs', prefix: '\0synod/jobs/' },
  { name: 'request ids', prefix: '\0synod/n/.requests/' },
] as const;

/** Returns the subject of a stored key. Its name is never a whole key, unless that ends with a separator. */
export function subjectOf(stored: Buffer): Subject {
  const collection = collectionOf(stored);
  if (collection !== undefined) {
    const { namespace, name } = Namespace.split(collection);
    return { namespace: namespace.name, kind: 'collection', name, prefixLength: definitionKeyOf(stored)?.length ?? 0 };
  }
  const { name: namespace, keys } = Namespace.ofKey(stored);
  const key = keys.remove(stored);
  const named = (kind: SubjectKind, name: string, length: number): Subject => ({
    namespace,
    kind,
    name,
    prefixLength: length && keys.bytes.length + length,
  });
  const length = firstPartLength(key);
  const first = key.toString('utf8', 0, length);
  if (first !== 'synod/' && first !== '\0synod/') return named('keys', first, length);
  const queue = queueNameOf(key);
  if (queue !== undefined) return named('queue', queue, Buffer.byteLength(queuePrefix(queue)));
  const internal = INTERNAL.find(({ prefix }) => key.indexOf(prefix) === 0);
  if (internal !== undefined) return named('internal', internal.name, internal.prefix.length);
  // A list of all queues begins here.
  if (key.indexOf(QUEUES_PREFIX) === 0) return named('internal', 'queues', 0);
  return first === 'synod/' ? named('keys', first, 0) : named('internal', '', 0);
}

/** Returns the length of the beginning that decides the subject of a key. It allocates nothing, because it runs for each operation. */
export function subjectLength(key: Buffer): number {
  let start = 0;
  if (key[0] === 0) {
    if (isOrderedKey(key)) return afterSlash(key, ORDERED_PREFIX.length);
    start = keyNamespaceLength(key);
    // No namespace begins with a dot, so these rows are Synod's own.
    if (start > 0 && key[NAMESPACE_MARKS.keys.first.length] === DOT) return start;
  }
  const end = start + firstPartLength(key, start);
  const first = key[start] === 0 ? start + 1 : start;
  if (end - first !== OWN_PART.length) return end;
  for (let at = first; at < end; at++) if (key[at] !== OWN_PART[at - first]) return end;
  return afterSlash(key, afterSlash(key, end));
}

/** Returns the length of the namespace's prefix in a key of `kv` or of a queue; 0 for the default namespace. */
export function keyNamespaceLength(key: Buffer): number {
  return isNamespacedKey(key) ? afterSlash(key, NAMESPACE_MARKS.keys.first.length) : 0;
}

/** Returns the position after the next slash; `from` if there is none. */
function afterSlash(key: Buffer, from: number): number {
  for (let at = from; at < key.length; at++) if (key[at] === SLASH) return at + 1;
  return from;
}

/** Returns the length of a key up to and with its first `/` or `:`; 0 if it has none. A leading separator does not count. */
export function firstPartLength(key: Uint8Array, start = 0): number {
  const end = Math.min(key.length, start + FIRST_PART_BYTES_MAX);
  for (let at = start + 1; at < end; at++) if (key[at] === SLASH || key[at] === COLON) return at + 1 - start;
  return 0;
}
