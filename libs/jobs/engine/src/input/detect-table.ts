// Finds the dialect and the header of a table from its first rows. Where two readings are plausible, the job stops and names the option
// that decides.
import { isUtf8 } from 'node:buffer';
import type { Reading } from '../settings/reading';
import { badInput } from '../tasks/failure';
import { csvFields, CsvScanner, type Dialect } from './csv';
import { invalidText } from './encodings';
import { Table } from './table';

const DELIMITERS = [',', ';', '\t', '|'];
const SAMPLE_ROWS = 200;
/** First line by which a file tells Excel its delimiter. */
const SEPARATOR_LINE = /^"?sep=([\t !#-~])"?[,;\t]*(?:\r\n?|\n|$)/i;
/** Cell that is a number, an amount, a date, a time or a mail address, and therefore hardly the name of a column. */
const VALUE = /^(?:[-+($]{0,2}\.?\d[\d.,:/ T+-]*(?:[eE][-+]?\d+|[%Z)])?|[^\s@]+@[^\s@]+\.\w+)$/;
const NO_VALUE = /^(?:|-+|\?|n\/?a|#n\/a|nan|null|none|\\N)$/i;

/** First bytes of a document, as UTF-8. */
export interface Head {
  readonly name: string;
  readonly bytes: Buffer;
  /** True if the bytes are the whole document. */
  readonly complete: boolean;
}

/** Row of a sample that is not empty. Each character of a text is one byte. */
interface Row {
  readonly start: number;
  readonly next: number;
  readonly text: string;
  /** Fields without surrounding spaces; none if the quotes are malformed. */
  readonly cells: readonly string[];
  readonly afterEmptyRow: boolean;
}

interface Sample {
  readonly dialect: Dialect;
  readonly rows: readonly Row[];
  /** Most frequent number of fields, and the number of rows that have it. */
  readonly width: number;
  readonly fitting: number;
}

/**
 * Returns the table in a document, and the offset of its first record. Returns undefined if the head is too short to tell.
 * @param from offset after the byte order mark
 * @param usual delimiter that the format implies
 */
export function detectTable(
  head: Head,
  from: number,
  usual: string,
  reading: Reading,
): { table: Table; start: number } | undefined {
  const text = head.bytes.toString('latin1');
  const separatorLine = SEPARATOR_LINE.exec(text.slice(from, from + 1_000));
  let start = from + (reading.skipLines ? 0 : (separatorLine?.[0].length ?? 0));
  const line = /[^\r\n]*(?:\r\n?|\n|$)/y;
  for (let count = reading.skipLines ?? 0; count > 0 && start < text.length; count--) {
    line.lastIndex = start;
    start += line.exec(text)![0].length;
  }
  const sampleOf = (delimiter: string): Sample => sampleWith(head, start, delimiter, reading);
  const given = reading.delimiter ?? separatorLine?.[1];
  const sample =
    given === undefined
      ? bestDelimiter(head.name, usual, DELIMITERS.filter((it) => it === usual || text.includes(it)).map(sampleOf))
      : sampleOf(given);
  if (sample.rows.length < 2 && !head.complete) return undefined;
  const rows = sample.rows.slice(reading.skipLines === undefined ? titleRows(head.name, sample, reading) : 0);
  const dialect = { ...sample.dialect, trim: reading.trim ?? isPadded(rows, sample.dialect) };
  if (reading.quotes === undefined) refuseBareEscapes(head.name, rows, dialect);
  const [first] = rows;
  if (first === undefined)
    return { table: new Table(head.name, dialect, [], undefined, undefined), start: text.length };
  const { header, columns } = reading;
  if (header === false || typeof header === 'object') {
    const names = header || Array.from({ length: sample.width }, (_, at) => `column${at + 1}`);
    return { table: new Table(head.name, dialect, names, undefined, columns), start: first.start };
  }
  if (header === undefined) refuseMissingHeader(head.name, rows);
  const names = headerNames(head.name, first, dialect, reading);
  return { table: new Table(head.name, dialect, names, decoded(first.text), columns), start: first.next };
}

/** Reads the first rows with one delimiter, and with the kind of quotes that fits. */
function sampleWith(head: Head, start: number, delimiter: string, { quotes, trim = true }: Reading): Sample {
  const sample = readSample(head, start, { delimiter, quotes: quotes ?? 'doubled', trim });
  const isClean = ({ rows }: Sample): boolean => rows.every(({ cells }) => cells.length > 0);
  if (quotes !== undefined || !head.bytes.includes('\\"')) return sample;
  const escaped = readSample(head, start, { delimiter, quotes: 'backslash', trim });
  return isClean(escaped) &&
    (!isClean(sample) || escaped.fitting > sample.fitting) &&
    escaped.rows.length >= sample.rows.length
    ? escaped
    : sample;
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
    return csvFields(text, dialect);
  } catch {
    return [];
  }
}

function bestDelimiter(file: string, usual: string, samples: readonly Sample[]): Sample {
  const expected = samples.find(({ dialect }) => dialect.delimiter === usual)!;
  // A delimiter that also divides the first row beats one that occurs only in the values, such as a decimal comma.
  const score = ({ rows, width, fitting }: Sample): number =>
    (width > 1 ? fitting : 0) +
    (width > 1 && rows[0]?.cells.length === width && fitting > 0.7 * rows.length ? SAMPLE_ROWS : 0);
  const [best = expected, second = expected] = samples.toSorted((a, b) => score(b) - score(a));
  if (score(best) === 0) {
    return [expected, ...samples].find(({ rows }) => (rows[0]?.cells.length ?? 0) > 1) ?? expected;
  }
  if (best === second || score(best) > score(second)) return best;
  if (usual === '\t' && score(expected) === score(best)) return expected;
  const [one, other] = [best, second].map(({ dialect }) => JSON.stringify(dialect.delimiter));
  throw badInput(`both ${one} and ${other} could be the delimiter of ${file}; set input.delimiter`);
}

/** Returns the number of rows above the header. A title is narrower than the table, or fills only its first cell. */
function titleRows(file: string, { rows, width, dialect }: Sample, { header }: Reading): number {
  if (header === false || typeof header === 'object') return 0;
  const isTitle = ({ cells }: Row): boolean =>
    cells.length > 0 && (cells.length < width || (width > 1 && cells.slice(1).every((cell) => cell === '')));
  const count = rows.findIndex((row) => !isTitle(row));
  // Padded lines such as `Exported,2026-01-01,,` look like a header, but an empty row and a better header follow them.
  const gap = rows.slice(0, 20).findIndex(({ afterEmptyRow }) => afterEmptyRow);
  const isSparse = (row: Row): boolean => isTitle(row) || row.cells.at(-1) === '' || hasValues(row);
  if (gap > 0 && gap >= count && rows.slice(0, gap).every(isSparse) && namesValues(rows.slice(gap))) return gap;
  // The upper row of a header in two rows has gaps, where its cells were merged.
  const isUpperHeader =
    rows[0]?.cells.includes('') === true && namesValues(rows.slice(1)) && !rows[1]!.cells.includes('');
  if (count <= 0 && !isUpperHeader) return 0;
  if (count <= 0)
    throw badInput(`${file} seems to have a header of two rows; set input.skipLines to 1 to use the second, or to 0`);
  const below = rows.slice(count);
  if (namesValues(below)) return count;
  if (hasValues(below[0]!) && rows[0]!.cells.length > 1) return 0;
  if (below[0]!.afterEmptyRow && !hasValues(below[0]!)) return count;
  throw badInput(
    `${file} begins with ${shown(rows[0]!)}, which could be a title or the header of rows with the delimiter ${JSON.stringify(dialect.delimiter)}; set input.skipLines to the number of lines above the header, or to 0`,
  );
}

function hasValues({ cells }: Row): boolean {
  return cells.some((cell) => VALUE.test(cell));
}

/** Reports whether the first row has only words, and one of them stands above a column of numbers or dates. */
function namesValues(rows: readonly Row[]): boolean {
  return rows[0] !== undefined && !hasValues(rows[0]) && hasWordAboveValues(rows);
}

function hasWordAboveValues([first, ...others]: readonly Row[]): boolean {
  const body = others.filter(({ text }) => text !== first!.text);
  return first!.cells.some((name, at) => {
    if (VALUE.test(name) || NO_VALUE.test(name)) return false;
    const column = body.map(({ cells }) => cells[at] ?? '').filter((cell) => !NO_VALUE.test(cell));
    return column.length > 0 && column.every((cell) => VALUE.test(cell));
  });
}

/** Fails the job if the first row looks like the rows below it. Taking it for the header would lose a record and misname all others. */
function refuseMissingHeader(file: string, rows: readonly Row[]): void {
  const [first, ...body] = rows as [Row, ...Row[]];
  const values = first.cells.filter((cell) => VALUE.test(cell));
  const steps = values.slice(1).map((year, at) => Number(year) - Number(values[at]));
  const areYears =
    values.length > 1 &&
    values.every((cell) => /^(19|20)\d\d$/.test(cell)) &&
    steps.every((step) => Math.abs(step) === 1);
  const recurs = (cell: string, at: number): boolean =>
    cell !== '' && body.some(({ cells, text }) => cells[at] === cell && text !== first.text);
  if (((values.length === 0 || areYears) && !first.cells.some(recurs)) || hasWordAboveValues(rows)) return;
  throw badInput(
    `the first row of ${file}, ${shown(first)}, looks like data; set input.header to true if it is the header, and otherwise to false or to a list of names`,
  );
}

/** Reports whether spaces follow all delimiters of the header, or all delimiters of the other rows. */
function isPadded(rows: readonly Row[], { delimiter }: Dialect): boolean {
  if (delimiter === ' ') return false;
  const allPadded = (some: readonly Row[]): boolean => {
    const fields = some.flatMap(({ text }) =>
      text
        .replace(/"[^"]*"/g, 'x')
        .split(delimiter)
        .slice(1),
    );
    return (
      fields.some((field) => /^ +\S/.test(field)) && fields.every((field) => field === '' || field.startsWith(' '))
    );
  };
  // One column of text may begin with a space for a reason.
  return allPadded(rows.slice(0, 1)) || ((rows[0]?.cells.length ?? 0) > 2 && allPadded(rows.slice(1)));
}

/** Fails the job at a field such as `say \"hi\"`, which is valid with and without escapes. */
function refuseBareEscapes(file: string, rows: readonly Row[], { quotes }: Dialect): void {
  if (quotes === 'backslash') return;
  const escaped = rows.find(({ text }) => text.includes('\\"') && !/(?<!\\)"/.test(text));
  if (escaped === undefined) return;
  throw badInput(
    `in the row ${shown(escaped)} of ${file}, a backslash could escape the quote; set input.quotes to 'backslash' or to 'doubled'`,
  );
}

function headerNames(file: string, { text }: Row, dialect: Dialect, { invalidUtf8, trim }: Reading): string[] {
  if (invalidUtf8 === 'fail' && !isUtf8(Buffer.from(text, 'latin1')))
    throw badInput(invalidText(`the header of ${file}`));
  try {
    return csvFields(decoded(text), { ...dialect, trim: trim ?? true });
  } catch (error) {
    throw badInput(`the header row of ${file} is invalid: ${(error as Error).message}`);
  }
}

function decoded(text: string): string {
  return Buffer.from(text, 'latin1').toString();
}

function shown({ text }: Row): string {
  return JSON.stringify(decoded(text.slice(0, 60)));
}
