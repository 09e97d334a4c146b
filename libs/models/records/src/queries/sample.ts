// No definition says which fields are arrays, objects or long texts. So advice tries its index on some records.
import type { Row } from '@synod/messages';
import { type Layout, recordOf, RECORDS } from '../layout';
import type { Sample } from '../plans/advice';
import type { RowView } from '../row-view';
import { HIGHEST } from '../tuple';

export const SAMPLE_RECORDS = 200;

/** Reads the records at both ends of the key, which are often the oldest and the newest. */
export async function readSample(view: RowView, layout: Layout): Promise<Row[]> {
  const range = { start: layout.keyAt(RECORDS), end: layout.keyAt(RECORDS + HIGHEST), keysOnly: false };
  const pages = await Promise.all([false, true].map((reverse) => view.scan({ ...range, reverse }, SAMPLE_RECORDS / 2)));
  return pages.flatMap(({ rows }) => rows);
}

export function sampleOf(layout: Layout, rows: readonly Row[]): Sample {
  return rows.map((row) => ({ place: layout.placeOf(row.key), record: recordOf(row) }));
}
