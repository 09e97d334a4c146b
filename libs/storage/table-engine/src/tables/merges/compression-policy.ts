import type { Run } from '../run';
import type { TableForm } from '../run-writer';
import type { TableSizes } from '../sizes';

// Compressing a record costs more than copying it, and small runs are copied again soon. So while writes go on, only large runs are
// compressed. Small stores stay plain.

/** Default of `TableSizes.largeTables`. */
const LARGE_TABLES = 32;
/** Size from which an idle, large store compresses the plain tables of a run, in tables. */
const IDLE_TABLES = 2;

export function isLarge(runs: readonly Run[], sizes: TableSizes): boolean {
  return runs.reduce((sum, run) => sum + run.bytes, 0) >= (sizes.largeTables ?? LARGE_TABLES) * sizes.tableBytes;
}

/** Returns the form of the tables that a merge of whole runs writes. Records that are compressed stay so. */
export function formFor(inputs: readonly Run[], sizes: TableSizes): TableForm {
  return isLarge(inputs, sizes) || inputs.some((run) => run.hasCompressedTables) ? 'compressed' : 'plain';
}

/** Returns a run to write again only to compress it, such as one from before an upgrade. */
export function pickPlainRun(runs: readonly Run[], sizes: TableSizes, writes: 'busy' | 'idle'): Run | undefined {
  const tablesMin = writes === 'idle' && isLarge(runs, sizes) ? IDLE_TABLES : (sizes.largeTables ?? LARGE_TABLES);
  return runs.findLast((run) => run.plainBytes >= tablesMin * sizes.tableBytes);
}
