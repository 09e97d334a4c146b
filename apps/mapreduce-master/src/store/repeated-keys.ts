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

/**
 * Looks for a repeat in the lists of keys that a job's tasks have written (invariant `one-result-for-each-key`). A part of the lists
 * that exceeds `heldMax` is read several times, each time for another share of its keys.
 * @throws {SynodError} `invalid-argument`; the message names the key
 */
export async function refuseRepeatedKeys(client: StoreClient, job: JobId, heldMax = HELD_KEYS_MAX): Promise<void> {
  const firstList = await listsOf(client, jobRowKey(job, keyListPrefix())).next();
  if (firstList.done === true) return;
  for (let part = 0; part < KEY_LIST_PARTS; part++) {
    const prefix = jobRowKey(job, keyListPrefix(part));
    const count = await checkKeys(listsOf(client, prefix), (_, held) => held < heldMax);
    const shares = count <= heldMax ? 0 : Math.ceil(count / heldMax);
    for (let share = 0; share < shares; share++)
      await checkKeys(listsOf(client, prefix), (name) => shareOf(name, shares) === share);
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

/** The lowest bits of the checksum have chosen the part, so they are equal for all its keys. */
function shareOf(name: string, shares: number): number {
  return Math.floor(crc32(Buffer.from(name)) / KEY_LIST_PARTS) % shares;
}

/** The lists no longer change, so each page may have its own snapshot, and a long check outlives none. */
async function* listsOf({ reader, timestamps }: StoreClient, prefix: Buffer): AsyncGenerator<Buffer> {
  let after: Buffer | undefined;
  do {
    const range = rangeOf({ prefix, ...(after && { after }) });
    const { rows, more } = await reader.scan(range, PAGE_ROWS, await timestamps.next(), READ_LIMIT);
    for (const { value } of rows) yield value;
    after = more ? rows.at(-1)?.key : undefined;
  } while (after !== undefined);
}
