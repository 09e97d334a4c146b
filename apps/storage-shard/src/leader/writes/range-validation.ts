import { type ReadRange, TIMESTAMP_MAX } from '@synod/messages';
import type { ScanPage } from '@synod/store';
import type { ShardRowsReader } from '../../state/rows/shard-rows';

const PAGE_ROWS = 1_000;

/**
 * Reports whether a key range is unchanged since a transaction scanned it (invariant `no-phantoms`). Detects inserts and updates by their
 * newer timestamps, and deletions by a lower row count. The transaction must hold the range's lock during the check.
 */
export async function isUnchanged(
  rows: ShardRowsReader,
  { start, end, readTs, rowCount }: ReadRange,
): Promise<boolean> {
  let count = 0;
  for (let from: Buffer | undefined = start; from !== undefined && count <= rowCount;) {
    const page: ScanPage = await rows.page(from, end, TIMESTAMP_MAX, PAGE_ROWS);
    if (page.entries.some(({ version }) => version > readTs)) return false;
    count += page.entries.length;
    from = page.resume;
  }
  return count === rowCount;
}
