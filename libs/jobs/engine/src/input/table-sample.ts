// The first rows of a table, read with one delimiter.
import type { Reading } from '../settings/reading';
import { csvFields, CsvScanner, type Dialect } from './csv';

export const SAMPLE_ROWS = 200;

/** First bytes of a document, as UTF-8. */
export interface Head {
  readonly name: string;
  readonly bytes: Buffer;
  /** True if the bytes are the whole document. */
  readonly complete: boolean;
}

/** Row of a sample that is not empty. Each character of a text is one byte. */
export interface Row {
  readonly start: number;
  readonly next: number;
  readonly text: string;
  /** Fields; none if the quotes are malformed. */
  readonly cells: readonly string[];
  readonly afterEmptyRow: boolean;
}

export interface Sample {
  readonly dialect: Dialect;
  readonly rows: readonly Row[];
  /** Most frequent number of fields, and the number of rows that have it. */
  readonly width: number;
  readonly fitting: number;
}

/** Reads the first rows as RFC 4180 has it. Allows spaces before quotes, or backslashes, only if more rows fit then. */
export function sampleWith(head: Head, start: number, delimiter: string, { quotes, trim }: Reading): Sample {
  const plain = readSample(head, start, { delimiter, quotes: quotes ?? 'doubled', trim: trim ?? false });
  if (fits(plain) || !head.bytes.includes('"')) return plain;
  const better = (sample: Sample, change: Partial<Dialect>): Sample => {
    const other = readSample(head, start, { ...sample.dialect, ...change });
    const misfits = ({ rows, fitting }: Sample): number => rows.length - fitting;
    return other.fitting > sample.fitting && misfits(other) <= misfits(sample) ? other : sample;
  };
  const spaced = trim === undefined ? better(plain, { trim: true }) : plain;
  if (quotes !== undefined || !head.bytes.includes('\\"')) return spaced;
  const escaped = better(spaced, { quotes: 'backslash' });
  return escaped.rows.every(({ cells }) => cells.length > 0) ? escaped : spaced;
}

/** Reports whether all rows have the same number of fields. */
export function fits({ rows, fitting }: Sample): boolean {
  return fitting === rows.length;
}

function readSample({ bytes, complete }: Head, from: number, dialect: Dialect): Sample {
  const scanner = new CsvScanner(bytes, dialect);
  const rows: Row[] = [];
  const counts = new Map<number, number>();
  for (let start = from, next; start < bytes.length && rows.length < SAMPLE_ROWS; start = next) {
    const end = scanner.rowEnd(start);
    next = scanner.nextRow(end);
    if (next === bytes.length && !complete) break;
    if (scanner.isEmpty(start, end)) continue;
    const text = bytes.toString('latin1', start, end);
    const cells = cellsOf(text, dialect);
    rows.push({ start, next, text, cells, afterEmptyRow: start > (rows.at(-1)?.next ?? start) });
    if (cells.length > 0) counts.set(cells.length, (counts.get(cells.length) ?? 0) + 1);
  }
  // Of equally frequent widths, the first one above 1 wins.
  const [width = 1, fitting = 0] =
    [...counts].sort((a, b) => b[1] - a[1] || Number(a[0] === 1) - Number(b[0] === 1))[0] ?? [];
  return { dialect, rows, width, fitting };
}

function cellsOf(text: string, dialect: Dialect): string[] {
  try {
    return csvFields(text, dialect).map((cell) => cell.replace(/^ +|(?<! ) +$/g, ''));
  } catch {
    return [];
  }
}

export function decoded(text: string): string {
  return Buffer.from(text, 'latin1').toString();
}

export function shown({ text }: Row): string {
  return JSON.stringify(decoded(text.slice(0, 60)));
}
