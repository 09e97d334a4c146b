import { collectionOf, KeyPrefix, Namespace, type ScanRange } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { successor, SynodError } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';
import { placeText } from '../job';

/** Time limit of one read. It is long enough for the election of a shard's leader. */
export const READ_LIMIT = { timeoutUs: 30_000_000 } as const;
/** Number of keys in a page after the first. Further pages are needed only to pass keys that have expired. */
const PAGE_ROWS = 1_000;
/** Advice for a job that runs again and again. A merge alone would keep the results for data that is gone. */
const REPEATED = {
  prefix:
    'For a job that runs regularly, put {time} into the prefix. With --merge or merge: true, old keys that get no new result stay',
  collection:
    "For a job that runs regularly, make the run's time a key field, and add --merge or merge: true; old records that get no new result stay",
} as const;

/**
 * Refuses a prefix that has keys, or a collection that has records (invariant `no-output-mixes-two-runs`).
 * @throws {SynodError} `already-exists`
 */
export async function refuseTakenOutput(client: StoreClient, prefix: Buffer, readTs: bigint): Promise<void> {
  const isCollection = collectionOf(prefix) !== undefined;
  if (isCollection && !(await client.spans.exists())) return;
  const keys = isCollection ? KeyPrefix.STORED : Namespace.ofKey(prefix).keys;
  for (const range of keys.visibleParts(rangeOf({ prefix }))) {
    if (!(await hasLiveKey(client, range, readTs))) continue;
    const advice = `to replace an earlier run, delete them first. ${isCollection ? REPEATED.collection : REPEATED.prefix}`;
    const message = `the output ${placeText(prefix)} already has ${isCollection ? 'records' : 'keys'}; ${advice}`;
    throw new SynodError('already-exists', message, { reason: 'output-exists' });
  }
}

async function hasLiveKey({ reader }: StoreClient, { start, end }: ScanRange, readTs: bigint): Promise<boolean> {
  for (let limit = 1; ; limit = PAGE_ROWS) {
    const { rows, more } = await reader.scan({ start, end }, limit, readTs, { ...READ_LIMIT, keysOnly: true });
    if (rows.some(({ deadline }) => deadline === undefined || deadline > readTs)) return true;
    if (!more) return false;
    start = successor(rows.at(-1)!.key);
  }
}
