import type { Row } from '@synod/messages';
import { successor } from '@synod/runtime';
import type { Layout, Place } from './layout';
import type { RowView } from './row-view';
import { HIGHEST, NULL } from './tuple';

/** Number of rows whose counterparts are read together. */
const BATCH_ROWS = 128;

/** Yields the records, or the entries of one index, in small batches. */
export async function* rowsUnder(
  view: RowView,
  layout: Layout,
  head: Place,
  limit: number,
): AsyncGenerator<readonly Row[], void> {
  const ownEnd = layout.keyAt(head + HIGHEST);
  // A node takes a range that stays within one index for a query, and would count the index as used.
  const end = layout.keyAt(head.charAt(0) + HIGHEST);
  for (let start: Buffer | undefined = layout.keyAt(head + NULL); start !== undefined;) {
    const page = await view.scan({ start, end, reverse: false, keysOnly: false }, limit);
    const rows = page.rows.filter(({ key }) => key.compare(ownEnd) < 0);
    for (let at = 0; at < rows.length; at += BATCH_ROWS) yield rows.slice(at, at + BATCH_ROWS);
    start = page.after !== undefined && page.after.compare(ownEnd) < 0 ? successor(page.after) : undefined;
  }
}
