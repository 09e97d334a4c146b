import type { Entry, Log, PointTransaction } from '@synod/runtime';
import { TableStore, type TableStoreOptions } from '../tables/table-store';

/** Memory of the rows that may wait for the disk, in bytes. */
const PENDING_BYTES_MAX = 16 << 20;

/** Store of an earlier release. */
export interface RowSource {
  readonly rows: Iterable<Entry>;
  /** Writes a row in the present layout. Without it, rows stay as they are. */
  readonly convert?: (transaction: PointTransaction, row: Entry) => void;
  /** Returns the share of the store that is done after a number of rows. */
  readonly share: (copied: number) => number;
}

/**
 * Copies an older store durably into new tables, and logs the progress.
 * @throws {SynodError} `outcome-unknown` if the disk has no room for the copy
 */
export async function copyToTables(source: RowSource, tables: TableStoreOptions, log: Log): Promise<void> {
  const { rows, share, convert = (transaction, { key, value }) => transaction.put(key, value) } = source;
  const target = await TableStore.open(tables);
  let copied = 0;
  try {
    for (const row of rows) {
      target.transaction((transaction) => convert(transaction, row));
      copied++;
      if (target.pendingBytes < PENDING_BYTES_MAX) continue;
      await target.flush();
      log.info('converted rows', { copied, percent: Math.floor(100 * share(copied)) });
    }
    await target.flush();
  } finally {
    await target.close();
  }
  log.info('converted rows', { copied, percent: 100 });
}
