import type { Entry, Log, PointTransaction } from '@synod/runtime';
import { TableStore, type TableStoreOptions } from '@synod/table-engine';

/** Memory of the rows that may wait for the disk, in bytes. */
const PENDING_BYTES_MAX = 16 << 20;

/** Rows of an older store. They are read on demand, so damage may show only after the last row. */
export interface OlderRows extends Iterable<Entry> {
  /** Share of the store that was read so far, from 0 to 1. */
  readonly shareRead: number;
}

export interface CopyOptions {
  readonly tables: TableStoreOptions;
  readonly log: Log;
  /** Writes a row in the present layout. Without it, rows stay as they are. */
  readonly convert?: (transaction: PointTransaction, row: Entry) => void;
}

/**
 * Copies an older store durably into new tables, and logs the progress. After an error, the caller must discard the tables.
 * @throws {SynodError} `corrupt` if the older store is damaged; `outcome-unknown` if the disk has no room for the copy
 */
export async function copyToTables(rows: OlderRows, options: CopyOptions): Promise<void> {
  const { tables, log, convert = (transaction, { key, value }) => transaction.put(key, value) } = options;
  const target = await TableStore.open(tables);
  let copied = 0;
  try {
    for (const row of rows) {
      target.transaction((transaction) => convert(transaction, row));
      copied++;
      if (target.pendingBytes < PENDING_BYTES_MAX) continue;
      await target.flush();
      log.info('converted rows', { copied, percent: Math.floor(100 * rows.shareRead) });
    }
    await target.flush();
  } finally {
    await target.close();
  }
  log.info('converted rows', { copied, percent: 100 });
}
