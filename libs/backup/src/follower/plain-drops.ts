import type { Change, DroppedKeys, Row } from '@synod/messages';
import { MergedScan, type ScanLimits } from '@synod/routing';
import { UNLIMITED } from '@synod/runtime';
import { isDropped, isInDrop, scopeOf, type StoreClient } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';

const PAGE_ROWS = 1_000;

/**
 * Rewrites each drop so that it deletes all its keys, whatever their versions. A drop in the store spares the keys that were written after
 * its `upTo`, but a full backup has no versions from which a restore could tell them.
 * - The spared rows follow the drop, as writes of its commit. Only writes that passed a namespace's new fence are among them.
 * - A drop that deletes nothing is left out. It may be a late copy, which spares a whole new collection.
 * @returns undefined if the signal aborts
 */
export async function withPlainDrops(
  client: StoreClient,
  changes: readonly Change[],
  signal: AbortSignal,
): Promise<Change[] | undefined> {
  async function* rowsAt(drop: DroppedKeys, limits: Pick<ScanLimits, 'readTs' | 'keysOnly'>): AsyncGenerator<Row> {
    const { range, roots } = scopeOf(client.routing.map, [drop]);
    const scan = new MergedScan(client.router, range, { limit: PAGE_ROWS, roots, ...limits });
    for (let more = true; more;) {
      const page = await scan.nextPage({ ...UNLIMITED, signal });
      yield* page.rows.filter(({ key }) => isInDrop(drop, key));
      more = page.more;
    }
  }
  const deletesAny = async (drop: DroppedKeys, version: Timestamp): Promise<boolean> => {
    for await (const row of rowsAt(drop, { readTs: version - 1n, keysOnly: true }))
      if (isDropped(drop, row)) return true;
    return false;
  };
  const plain: Change[] = [];
  try {
    for (const change of changes) {
      const { dropped, version } = change;
      if (dropped === undefined) plain.push(change);
      else if (await deletesAny(dropped, version)) {
        plain.push(change);
        for await (const row of rowsAt(dropped, { readTs: version })) plain.push({ ...row, version });
      }
    }
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
  return plain;
}
