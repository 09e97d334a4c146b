import { queueNameOf, QUEUES_PREFIX, type Row } from '@synod/messages';
import { scanShards, type ShardRouter } from '@synod/routing';
import { type Call, prefixEnd, successor } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { QueueKeys } from './layout';

const PAGE_TIMEOUT_US = 30_000_000;

interface Paging {
  readonly readTs: Timestamp;
  readonly limit: number;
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

/**
 * Returns the names of the queues. Reads one key of each.
 * @param firstKey returns the first key of a range
 */
export async function queueNames(
  firstKey: (start: Buffer, end: Buffer) => Promise<Uint8Array | undefined>,
): Promise<string[]> {
  const names: string[] = [];
  for (let start: Buffer = Buffer.from(QUEUES_PREFIX); ;) {
    const first = await firstKey(start, endOf(QUEUES_PREFIX));
    if (first === undefined) return names;
    const keys = queueOf(Buffer.from(first));
    if (keys !== undefined) names.push(keys.queue);
    start = keys === undefined ? successor(Buffer.from(first)) : endOf(keys.prefix);
  }
}

/** Returns the queue to which a key belongs, if there is one. */
export function queueOf(key: Buffer): QueueKeys | undefined {
  const name = queueNameOf(key);
  return name === undefined ? undefined : new QueueKeys(name);
}

function endOf(prefix: string): Buffer {
  return prefixEnd(Buffer.from(prefix)) as Buffer;
}
