import { addKeyOnce, decodeKeyList, KEY_LIST_PARTS, keyListPrefix } from '@synod/engine';
import type { JobId } from '@synod/mapreduce';
import { jobRowKey } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { crc32 } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';
import { READ_LIMIT } from './taken-output';

/** Number of keys that the check of one job holds at a time. They take about 30 MB. */
const HELD_KEYS_MAX = 250_000;
/** Number of lists in one read. The master does nothing else while it checks them. */
const PAGE_ROWS = 200;
/** Number of different marks of the keys in one part. A bit for each takes 32 MiB. */
const MARKS = 2 ** 32 / KEY_LIST_PARTS;

/**
 * Looks for a repeat in the lists of keys that a job's tasks have written (invariant `one-result-for-each-key`). If a part of the lists
 * exceeds `heldMax`, only the keys that share their mark with another are compared. They fit at once up to about 130 million keys of a job.
 * Beyond that, the part is read once for each share of them.
 * @throws {SynodError} `invalid-argument`; the message names the key
 */
export async function refuseRepeatedKeys(client: StoreClient, job: JobId, heldMax = HELD_KEYS_MAX): Promise<void> {
  const firstList = await listsOf(client, jobRowKey(job, keyListPrefix())).next();
  if (firstList.done === true) return;
  for (let part = 0; part < KEY_LIST_PARTS; part++) {
    const prefix = jobRowKey(job, keyListPrefix(part));
    const count = await checkKeys(listsOf(client, prefix), (_, held) => held < heldMax);
    if (count <= heldMax) continue;
    const { shared, repeats } = await sharedMarks(listsOf(client, prefix));
    const shares = Math.ceil((2 * repeats) / heldMax);
    for (let share = 0; share < shares; share++) {
      await checkKeys(listsOf(client, prefix), (name) => {
        const mark = markOf(name);
        return mark % shares === share && shared.has(mark);
      });
    }
  }
}

/** Returns the marks that several keys have, and the number of keys whose mark an earlier key has. */
async function sharedMarks(lists: AsyncIterable<Buffer>): Promise<{ shared: Marks; repeats: number }> {
  const seen = new Marks();
  const shared = new Marks();
  let repeats = 0;
  for await (const list of lists) {
    for (const mark of decodeKeyList(list).map(markOf)) {
      if (seen.has(mark)) {
        shared.add(mark);
        repeats++;
      }
      seen.add(mark);
    }
  }
  return { shared, repeats };
}

class Marks {
  private readonly bits = new Uint8Array(MARKS / 8);

  add(mark: number): void {
    this.bits[mark >>> 3]! |= 1 << (mark & 7);
  }

  has(mark: number): boolean {
    return (this.bits[mark >>> 3]! & (1 << (mark & 7))) !== 0;
  }
}

/** Refuses a repeat among the chosen keys. Returns the number of all keys. */
async function checkKeys(
  lists: AsyncIterable<Buffer>,
  isChosen: (name: string, held: number) => boolean,
): Promise<number> {
  const held = new Set<string>();
  let count = 0;
  for await (const list of lists) {
    for (const name of decodeKeyList(list)) {
      count++;
      if (isChosen(name, held.size)) addKeyOnce(held, name);
    }
  }
  return count;
}

/** Returns the checksum of a key without its lowest bits. Those have chosen the part, so they are equal for all its keys. */
function markOf(name: string): number {
  return Math.floor(crc32(Buffer.from(name)) / KEY_LIST_PARTS);
}

/** The lists no longer change, so each page may have its own snapshot, and a long check outlives none. */
export async function* listsOf({ reader, timestamps }: StoreClient, prefix: Buffer): AsyncGenerator<Buffer> {
  let after: Buffer | undefined;
  do {
    const range = rangeOf({ prefix, ...(after && { after }) });
    const { rows, more } = await reader.scan(range, PAGE_ROWS, await timestamps.next(), READ_LIMIT);
    for (const { value } of rows) yield value;
    after = more ? rows.at(-1)?.key : undefined;
  } while (after !== undefined);
}
