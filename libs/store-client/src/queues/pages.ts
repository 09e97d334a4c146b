import { type MessageCounts, Namespace, queueNameOf, QUEUES_PREFIX, type Row } from '@synod/messages';
import { QueueKeys } from '@synod/queues';
import { scanShards, type ShardRouter } from '@synod/routing';
import { type Call, prefixEnd, successor } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';

const PAGE_TIMEOUT_US = 30_000_000;
/** Size of a page in the search for queues: keys for each queue that the last page has found, and their maximum. */
const NAME_PAGE = { keysPerQueue: 4, keysMax: 1_000 };

interface Paging {
  readonly readTs: Timestamp;
  readonly limit: number;
  readonly keysOnly?: boolean;
  readonly call?: Call;
}

/** Reads the first rows of a prefix from `start` on. `next` is the start of the following page; undefined after the last. */
export async function readPage(
  router: ShardRouter,
  prefix: string,
  start: Buffer,
  paging: Paging,
): Promise<{ rows: Row[]; next: Buffer | undefined }> {
  const range = { start, end: endOf(prefix) };
  const { rows, more } = await scanShards(router, range, {
    ...paging,
    timeoutUs: PAGE_TIMEOUT_US,
  });
  const last = rows.at(-1);
  return { rows, next: more && last !== undefined ? successor(last.key) : undefined };
}

export interface FoundQueue {
  readonly name: string;
  /** Whether the queue has no key but `about`, which its first worker has left. Its counts are `BARE_COUNTS`, and need no dispatcher. */
  readonly isBare: boolean;
}

export const BARE_COUNTS: MessageCounts = {
  waiting: 0,
  delayed: 0,
  running: 0,
  dead: 0,
  lagMs: 0,
  capped: false,
  paused: false,
};

/**
 * Returns the queues of a namespace. Skips the rest of the queue in which a page ends. Pages grow only while they find many queues, so a long
 * queue costs few keys, and a thousand empty ones few requests.
 * @param firstKeys returns the first keys of a range: at most `limit`, and none only if the range is empty
 */
export async function findQueues(
  firstKeys: (start: Buffer, end: Buffer, limit: number) => Promise<readonly Uint8Array[]>,
  namespace: Namespace = Namespace.DEFAULT,
): Promise<FoundQueue[]> {
  const prefix = namespace.keys.text + QUEUES_PREFIX;
  const found = new Map<string, FoundQueue>();
  for (let start: Buffer = Buffer.from(prefix), limit = NAME_PAGE.keysPerQueue; ;) {
    const page = await firstKeys(start, endOf(prefix), limit);
    if (page.length === 0) return [...found.values()];
    const knownCount = found.size;
    for (const key of page.map((bytes) => Buffer.from(bytes))) {
      const keys = queueOf(key);
      // `about` is the first key of its queue, so any other key corrects this.
      const isBare = keys?.about === key.toString();
      if (keys !== undefined) found.set(keys.queue, { name: keys.queue, isBare });
      start = keys === undefined || isBare ? successor(key) : endOf(keys.prefix);
    }
    limit = Math.min(NAME_PAGE.keysMax, NAME_PAGE.keysPerQueue * Math.max(1, found.size - knownCount));
  }
}

/** Returns the queue to which a key belongs, if there is one. */
function queueOf(key: Buffer): QueueKeys | undefined {
  const namespace = Namespace.ofKey(key);
  const name = queueNameOf(namespace.keys.remove(key));
  return name === undefined ? undefined : new QueueKeys(name, namespace);
}

function endOf(prefix: string): Buffer {
  return prefixEnd(Buffer.from(prefix)) as Buffer;
}
