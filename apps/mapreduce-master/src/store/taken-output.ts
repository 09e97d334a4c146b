import { collectionOf } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { SynodError } from '@synod/runtime';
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
export async function refuseTakenOutput({ reader, spans }: StoreClient, prefix: Buffer, readTs: bigint): Promise<void> {
  const isCollection = collectionOf(prefix) !== undefined;
  if (isCollection && !(await spans.exists())) return;
  let after: Buffer | undefined;
  do {
    const range = rangeOf({ prefix, ...(after && { after }) });
    const { rows, more } = await reader.scan(range, after ? PAGE_ROWS : 1, readTs, { ...READ_LIMIT, keysOnly: true });
    if (rows.some(({ deadline }) => deadline === undefined || deadline > readTs)) {
      const advice = 'delete them, choose another output, or add the results to them with --merge or merge: true';
      const message = `the output ${placeText(prefix)} already has ${isCollection ? 'records' : 'keys'}; ${advice}`;
      throw new SynodError('already-exists', message, { reason: 'output-exists' });
    }
    after = more ? rows.at(-1)?.key : undefined;
  } while (after !== undefined);
}
