import { type ReadRange, TIMESTAMP_MAX } from '@synod/messages';
import type { ScanPage } from '@synod/store';
import type { ShardRowsReader } from '../state/shard-rows';

const PAGE_ROWS = 1_000;

/**
 * Reports whether a range still has the rows that a transaction saw (invariant `no-phantoms`). An insert or update leaves a row that is
 * newer than the scan, and a deletion lowers the number of rows. The transaction must hold the range's lock during the check.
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
