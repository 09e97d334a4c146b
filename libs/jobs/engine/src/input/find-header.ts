// Tells the header of a table from titles above it and from data below it.
import type { Reading } from '../settings/reading';
import { badInput } from '../attempt/failure';
import { delimiterAdvice } from './csv';
import { type Row, type Sample, shown } from './table-sample';

/** Cell that is a number, an amount, a date, a time or a mail address, and therefore hardly the name of a column. */
export const VALUE = /^(?:[-+($]{0,2}\.?\d[\d.,:/ T+-]*(?:[eE][-+]?\d+|[%Z)])?|[^\s@]+@[^\s@]+\.\w+)$/;
const NO_VALUE = /^(?:|-+|\?|n\/?a|#n\/a|nan|null|none|\\N)$/i;
const YEAR = /^(?:19|20)\d\d$/;
/** Value that often names a column: a year, a month or a percentile. */
const LABEL = /^(?:19|20)\d\d(?:[-/]\d\d)?$|%$/;
/** Number of rows in which a header below other lines is looked for. */
const PREAMBLE_ROWS_MAX = 20;

/**
 * Returns the number of rows above the header. It is 0 unless they are all titles, and the next row clearly names the columns.
 * @throws {AttemptError} if the first row is hardly the header, but skipping rows could lose values
 */
export function titleRows(file: string, sample: Sample, { header }: Reading): number {
  const { rows, width, dialect } = sample;
  const [first, second] = rows;
  if (first === undefined || second === undefined || width === 1 || header === false || typeof header === 'object')
    return 0;
  const narrow = first.cells.length > 0 && first.cells.length < width;
  if (!narrow && header === true) return 0;
  const count = provenTitles(sample);
  if (count > 0) return count;
  const doubt = (reason: string, advice = ''): Error =>
    badInput(
      `${file} begins with ${shown(first)}, ${reason}; ${advice}set input.skipLines to the number of lines above the header, or to 0`,
    );
  if (narrow) {
    // Below a header, the wider rows are bad records.
    const widest = rows.find(({ cells }) => cells.length >= width)!;
    if (header === true || (first.cells.length > 1 && hasValues(widest))) return 0;
    throw doubt(
      `which has fewer fields than most rows with the delimiter ${JSON.stringify(dialect.delimiter)}`,
      `${delimiterAdvice(dialect)}; otherwise `,
    );
  }
  // Only a first row that leaves columns without a name is in doubt. An index, as pandas writes it, comes before the first name.
  const named = first.cells.findIndex((cell) => cell !== '');
  const namesMore = (row: Row, at: number): boolean =>
    (at === 1 || row.afterEmptyRow) &&
    row.cells.some((cell, column) => column > named && cell !== '' && first.cells[column] === '') &&
    row.cells.every((cell, column) => cell !== '' || first.cells[column] === '') &&
    namesValues(rows.slice(at));
  const rival = rows.slice(0, PREAMBLE_ROWS_MAX).find(namesMore);
  if (rival !== undefined) throw doubt(`but ${shown(rival)} could be the header too`);
  return 0;
}

/** Returns the number of titles at the start if a clear header follows them, and otherwise 0. */
export function provenTitles(sample: Sample): number {
  const { rows, width } = sample;
  const count = rows.findIndex((row) => !isTitle(row, sample));
  const header = rows[count];
  if (count <= 0 || header?.cells.length !== width || hasValues(header)) return 0;
  const { cells } = rows[0]!;
  if (cells.length !== width) return header.afterEmptyRow || namesValues(rows.slice(count)) ? count : 0;
  // A spreadsheet pads a title to the width of the table. But `,size` is a header with an unnamed column.
  const padded = header.afterEmptyRow || (width > 2 && cells[0] !== '');
  return padded && namesValues(rows.slice(count)) ? count : 0;
}

/** Reports whether a row is one piece of text: a single cell that is no value, a sentence with commas, or a comment. */
function isTitle(row: Row, { width, dialect, rows }: Sample): boolean {
  const { text, cells } = row;
  if (cells.filter((cell) => cell !== '').length === 1) return !hasValues(row);
  if (cells.length === width || cells.length === 0) return false;
  const isSpaced = (line: string): boolean =>
    line
      .split(dialect.delimiter)
      .slice(1)
      .every((rest) => rest.startsWith(' '));
  return text.startsWith('# ') || (isSpaced(text) && !VALUE.test(cells[0]!) && !isSpaced(rows.at(-1)!.text));
}

function hasValues({ cells }: Row): boolean {
  return cells.some((cell) => VALUE.test(cell));
}

/** Reports whether the first row has only words, and one of them stands above a column of numbers or dates. */
export function namesValues(rows: readonly Row[]): boolean {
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

/**
 * Checks that the first row is the header. A value in it must be a usual name, such as a year, or have quotes, unlike those below it.
 * @throws {AttemptError} if the row could be data. Taking it for the header would lose a record and misname all others.
 */
export function checkHeader(file: string, rows: readonly Row[]): void {
  const [first, ...body] = rows as [Row, ...Row[]];
  const recurs = (cell: string, at: number): boolean =>
    cell !== '' && body.some(({ cells, text }) => cells[at] === cell && text !== first.text);
  if (hasWordAboveValues(rows)) return;
  const isData = (cell: string, at: number): boolean => {
    if (!VALUE.test(cell)) return recurs(cell, at);
    if (!LABEL.test(cell) && !isQuoted(first, at)) return true;
    const below = body.filter(({ cells }) => VALUE.test(cells[at] ?? ''));
    const alike = below.filter(
      (row) => formOf(row.cells[at]!, cell) === formOf(cell, cell) && isQuoted(row, at) >= isQuoted(first, at),
    );
    return 2 * alike.length > below.length;
  };
  if (!first.cells.some(isData)) return;
  throw badInput(
    `the first row of ${file}, ${shown(first)}, looks like data; set input.header to true if it is the header, and otherwise to false or to a list of names`,
  );
}

/** Returns the form of a value, such as `9-9` for a month. Years are a form of their own only below a name that is a year. */
function formOf(value: string, name: string): string {
  if (YEAR.test(name) && YEAR.test(value)) return 'year';
  if (value.includes('@')) return 'mail';
  return /^[-+($]*[\d.,]+(?:[eE][-+]?\d+|\))?$/.test(value) && !/^\d+\.\d+\.\d{4}$/.test(value)
    ? 'number'
    : value.replace(/\d+(?:\.\d+)?/g, '9');
}

/** Reports whether a value has quotes that it does not need. */
function isQuoted({ text, cells }: Row, at: number): boolean {
  return !cells[at]!.includes(',') && text.includes(`"${cells[at]}"`);
}

/** Reports whether a row has no value outside quotes, like each header that a job writes. */
export function quotesValues({ text }: Row, delimiter: string): boolean {
  return !text
    .replace(/"[^"]*"/g, '')
    .split(delimiter)
    .some((cell) => VALUE.test(cell));
}
