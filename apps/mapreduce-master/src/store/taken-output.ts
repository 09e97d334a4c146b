import { collectionOf, KeyPrefix, Namespace, type ScanRange } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { successor, SynodError } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';
import { placeText } from '../job';

/** Time limit of one read. It is long enough for the election of a shard's leader. */
export const READ_LIMIT = { timeoutUs: 30_000_000 } as const;
/** Number of keys in a page after the first. Further pages are needed only to pass keys that have expired. */
const PAGE_ROWS = 1_000;

/**
 * Refuses a prefix that has keys, or a collection that has records (invariant `no-output-mixes-two-runs`).
 * @throws {SynodError} `already-exists`
 */
export async function refuseTakenOutput(client: StoreClient, prefix: Buffer, readTs: bigint): Promise<void> {
  const isCollection = collectionOf(prefix) !== undefined;
  if (isCollection && !(await client.spans.exists())) return;
  for (const range of rangesOf(prefix)) {
    if (!(await hasLiveKey(client, range, readTs))) continue;
    const rows = isCollection ? 'records' : 'keys';
    const advice =
      'to replace them all, use --replace or replace: true, or delete them first. To add to them, use --merge or merge: true';
    throw new SynodError('already-exists', `the output ${placeText(prefix)} already has ${rows}; ${advice}`, {
      reason: 'output-exists',
    });
  }
}

/** Returns the ranges of an output. A short prefix holds none of the rows that Synod keeps for itself. */
export function rangesOf(prefix: Buffer): ScanRange[] {
  const keys = collectionOf(prefix) === undefined ? Namespace.ofKey(prefix).keys : KeyPrefix.STORED;
  return keys.visibleParts(rangeOf({ prefix }));
}

async function hasLiveKey({ reader }: StoreClient, { start, end }: ScanRange, readTs: bigint): Promise<boolean> {
  for (let limit = 1; ; limit = PAGE_ROWS) {
    const { rows, more } = await reader.scan({ start, end }, limit, readTs, { ...READ_LIMIT, keysOnly: true });
    if (rows.some(({ deadline }) => deadline === undefined || deadline > readTs)) return true;
    if (!more) return false;
    start = successor(rows.at(-1)!.key);
  }
}
