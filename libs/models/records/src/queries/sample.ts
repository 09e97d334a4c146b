// No definition says which fields are arrays, objects or long texts. So advice tries its index on some records.
import type { Row } from '@synod/messages';
import { type Layout, recordOf, RECORDS } from '../layout';
import type { Sample } from '../plans/advice';
import type { RowView } from '../row-view';
import { HIGHEST } from '../tuple';

export const SAMPLE_RECORDS = 200;
/** Size of the records after which a sample ends. They are parsed without a pause. */
const SAMPLE_BYTES = 256 << 10;

/** Reads the records at both ends of the key, which are often the oldest and the newest. */
export async function readSample(view: RowView, layout: Layout): Promise<Row[]> {
  const range = { start: layout.keyAt(RECORDS), end: layout.keyAt(RECORDS + HIGHEST), keysOnly: false };
  const pages = await Promise.all([false, true].map((reverse) => view.scan({ ...range, reverse }, SAMPLE_RECORDS / 2)));
  return pages.flatMap(({ rows }) => rows);
}

export function sampleOf(layout: Layout, rows: readonly Row[]): Sample {
  const sample: Sample[number][] = [];
  let bytes = 0;
  for (const row of rows) {
    sample.push({ place: layout.placeOf(row.key), record: recordOf(row) });
    bytes += row.value.length;
    if (bytes >= SAMPLE_BYTES) break;
  }
  return sample;
}
