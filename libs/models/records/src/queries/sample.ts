// No definition says which fields are arrays, objects or long texts. So advice tries its index on some records.
import type { Row } from '@synod/messages';
import { type Layout, recordOf, RECORDS } from '../layout';
import type { Sample } from '../plans/advice';
import { LARGE_RECORD_BYTES } from '../plans/covering-advice';
import type { RowView } from '../row-view';
import type { StoredRow } from '../step-view';
import { HIGHEST } from '../tuple';

const SAMPLE_RECORDS = 200;
/** Number of rejected records of which one joins the sample. */
const REJECTED_PER_SAMPLE = 1_024;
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

/** Keeps some records that a walk examines anyway. A further read would add to the conflicts of a transaction, or to the work of a node. */
export class Sampler {
  readonly rows: Row[] = [];

  /** @param keeps `first` for the first records; `large` for one large record, because a report returns none that shows their size */
  constructor(private readonly keeps: 'first' | 'large' | 'none') {}

  /** Reports whether the next record would join the sample, if it is like the earlier ones. */
  wants(rejected: number, recordBytes: number): boolean {
    return this.wantsRejected(rejected) || this.wantsLarge(recordBytes);
  }

  noteExamined(row: StoredRow): void {
    const isWanted = this.keeps === 'first' ? this.rows.length < SAMPLE_RECORDS : this.wantsLarge(row.end - row.start);
    if (isWanted) this.rows.push(row.keep());
  }

  /** @param rejected number of records that the step has rejected, with this one */
  noteRejected(row: StoredRow, rejected: number): void {
    if (this.wantsRejected(rejected)) this.rows.push(row.keep());
  }

  private wantsLarge(bytes: number): boolean {
    return this.keeps === 'large' && bytes >= LARGE_RECORD_BYTES && this.rows.length === 0;
  }

  private wantsRejected(rejected: number): boolean {
    const { length } = this.rows;
    return length * REJECTED_PER_SAMPLE < rejected && length < SAMPLE_RECORDS;
  }
}
