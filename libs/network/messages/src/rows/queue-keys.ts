// The keys of a queue lie below `synod/queues/NAME/` of its namespace. `@synod/queues` knows what follows that prefix.

export const QUEUES_PREFIX = 'synod/queues/';
/** Prefix of the rows that name the queue of each schedule, within a namespace. */
export const SCHEDULES_PREFIX = 'synod/schedules/';

/** Percent-encodes the characters that would end a name or make a hash tag, and those that a person cannot see. */
export function escapeName(name: string): string {
  return name.replace(/[\0- %/{}\x7f]/g, encodeURIComponent);
}

export function unescapeName(text: string): string {
  return text.replace(/%[0-7][\dA-F]/g, decodeURIComponent);
}

export function queuePrefix(queue: string): string {
  return `${QUEUES_PREFIX}${escapeName(queue)}/`;
}

/** Returns the name of the queue that a key belongs to; undefined if there is none. */
export function queueNameOf(key: Buffer): string | undefined {
  const text = key.toString();
  if (!text.startsWith(QUEUES_PREFIX)) return undefined;
  const queue = unescapeName(text.slice(QUEUES_PREFIX.length).split('/', 1)[0] ?? '');
  return queue !== '' && key.indexOf(queuePrefix(queue)) === 0 ? queue : undefined;
}
