import { definePipeline, type PipelineOptions } from '../../../api/pipeline';
import { cellText } from '../../../cells/converter';
import { runLocal } from '../../../local/run-local';
import { isDecimal, trimmed } from '../../../values/decimal';
import { timeKindOf } from '../../../values/times';

/** Step between `read` and `sql`. Only without one can DuckDB read a file itself. */
export type Way = 'direct' | 'filter' | 'map';

export interface Answer {
  /** Rows with a text for each decimal, time and special number. */
  readonly rows: unknown[];
  /** Whether Synod has read no record of the files. */
  readonly isDirect: boolean;
  readonly skipped: number;
}

/** Runs a query over the table `t`. Without a query, returns the rows of `read`. */
export async function answerOf(
  way: Way,
  input: object,
  query: string | undefined,
  options: PipelineOptions = {},
): Promise<Answer> {
  const rows: unknown[] = [];
  const pipeline = definePipeline(options, ({ read, sql }) => {
    const files = read<object>(input as { files: string });
    const t = way === 'direct' ? files : way === 'filter' ? files.filter(() => true) : files.map((row) => ({ ...row }));
    const result = query === undefined ? t : sql<object>({ t }, query);
    const kept = result.flatMap((row) => {
      rows.push(plain(row));
      return [];
    });
    kept.write({ collection: 'out' });
  });
  const { counters, skipped } = await runLocal(pipeline);
  return { rows, isDirect: (counters['map-input-records'] ?? 0) === 0, skipped: skipped.length };
}

function plain(value: unknown): unknown {
  if (typeof value === 'number') return Number.isFinite(value) ? value + 0 : String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (isDecimal(value)) return `decimal ${trimmed(value).toString()}`;
  if (timeKindOf(value) !== undefined) return cellText(value);
  if (ArrayBuffer.isView(value)) return `bytes ${Buffer.from(value as Uint8Array).toString('hex')}`;
  if (Array.isArray(value)) return Array.from(value, plain);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]));
}
