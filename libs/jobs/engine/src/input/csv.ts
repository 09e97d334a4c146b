// CSV as in RFC 4180. A quote has a special meaning only in a field that starts with a quote, so `5" disk` is an ordinary field.
import { csvMarks } from '@synod/kernel';
import type { ReadingOptions } from '../api/job';

/** Rules by which a table is written. Outside quotes, LF, CRLF and CR all end a row. */
export type Dialect = Required<Pick<ReadingOptions, 'delimiter' | 'quotes' | 'trim'>>;

const QUOTE = 0x22;
const NEWLINE = 0x0a;
const RETURN = 0x0d;
const TAB = 0x09;
const SPACE = 0x20;
const BACKSLASH = 0x5c;

/** Finds the ends of rows. Looks only at the marks that the kernel lists, never at the bytes between them. */
export class CsvScanner {
  /** Positions of the delimiters, quotes and line ends. */
  readonly marks: Int32Array;
  /** Indexes in `marks` of the last row's first mark, and of its line end. */
  firstMark = 0;
  endMark = 0;
  /** Whether the last row has a quote, and whether it has a line end inside quotes. */
  quoted = false;
  multiline = false;
  private readonly delimiter: number;

  /** @param wanted with `rows`, the marks leave out the delimiters, which is faster */
  constructor(
    readonly bytes: Buffer,
    private readonly dialect: Dialect,
    wanted: 'rows' | 'fields' = 'rows',
  ) {
    this.delimiter = dialect.delimiter.charCodeAt(0);
    this.marks = csvMarks(bytes, wanted === 'rows' ? QUOTE : this.delimiter);
  }

  /** Returns the position of the line end of the row at `start`, or the number of bytes. Rows must be asked for in order. */
  rowEnd(start: number): number {
    const { bytes, marks, delimiter } = this;
    let mark = this.endMark;
    while (mark < marks.length && marks[mark]! < start) mark++;
    this.firstMark = mark;
    this.quoted = this.multiline = false;
    for (; mark < marks.length; mark++) {
      const byte = bytes[marks[mark]!];
      if (byte === delimiter) continue;
      if (byte !== QUOTE) break;
      this.quoted = true;
      if (this.opensField(marks[mark]!, start)) mark = this.closingMark(mark);
    }
    this.endMark = mark;
    return mark < marks.length ? marks[mark]! : bytes.length;
  }

  /** Returns the start of the row after the line end at `end`. */
  nextRow(end: number): number {
    const { bytes } = this;
    if (end === bytes.length) return end;
    return bytes[end] === RETURN && end + 1 < bytes.length && bytes[end + 1] === NEWLINE ? end + 2 : end + 1;
  }

  /** Reports whether a row has only delimiters and white space, as spreadsheets write an empty row. */
  isEmpty(start: number, end: number): boolean {
    for (let at = start; at < end; at++) {
      const byte = this.bytes[at];
      if (byte !== SPACE && byte !== TAB && byte !== this.delimiter) return false;
    }
    return true;
  }

  private opensField(quote: number, rowStart: number): boolean {
    const { bytes, dialect } = this;
    let at = quote;
    if (skipsSpaces(dialect)) while (at > rowStart && bytes[at - 1] === SPACE) at--;
    return dialect.quotes !== 'none' && (at === rowStart || bytes[at - 1] === this.delimiter);
  }

  /** Returns the index of the mark that closes a quote, or the number of marks. */
  private closingMark(opening: number): number {
    const { bytes, marks, dialect } = this;
    for (let mark = opening + 1; mark < marks.length; mark++) {
      const at = marks[mark]!;
      if (bytes[at] !== QUOTE) this.multiline ||= bytes[at] !== this.delimiter && this.nextRow(at) < bytes.length;
      else if (dialect.quotes === 'backslash' && isEscaped((before) => bytes[before], at)) continue;
      else if (at + 1 < bytes.length && bytes[at + 1] === QUOTE) mark++;
      else return mark;
    }
    return marks.length;
  }
}

/** Returns the position after the last complete row, or 0. The bytes must begin with a row. */
export function lastRowEnd(bytes: Buffer, dialect: Dialect): number {
  return certainRowEnd(bytes, dialect) ?? scanToLastRowEnd(bytes, dialect);
}

/**
 * Returns the position after the last complete row of bytes that begin anywhere in a table, or undefined if they do not show it.
 *
 * A single quote after an ordinary character either closes a field or is plain text. Either way the next byte lies outside quotes, whatever
 * came before, so a scan can start there.
 */
export function certainRowEnd(bytes: Buffer, dialect: Dialect): number | undefined {
  const special = [QUOTE, NEWLINE, RETURN, SPACE, BACKSLASH, dialect.delimiter.charCodeAt(0)];
  // The quote must lie before a line end. The last byte may be the first half of a CRLF.
  const lineEnd = bytes.subarray(0, -1).findLastIndex(isLineEnd);
  for (let at = lineEnd; at > 0 && (at = bytes.lastIndexOf(QUOTE, at - 1)) > 0;) {
    if (special.includes(bytes[at - 1]!) || bytes[at + 1] === QUOTE) continue;
    // From the ordinary character on, the scanner takes the quote for plain text.
    const end = scanToLastRowEnd(bytes.subarray(at - 1), dialect);
    return end === 0 ? undefined : at - 1 + end;
  }
  return undefined;
}

function scanToLastRowEnd(bytes: Buffer, dialect: Dialect): number {
  // An LF may follow in the next bytes.
  const known = bytes.at(-1) === RETURN ? bytes.subarray(0, -1) : bytes;
  if (!known.includes(QUOTE)) return known.findLastIndex(isLineEnd) + 1;
  const scanner = new CsvScanner(known, dialect);
  let start = 0;
  for (let end; (end = scanner.rowEnd(start)) < known.length;) start = scanner.nextRow(end);
  return start;
}

function isLineEnd(byte: number): boolean {
  return byte === NEWLINE || byte === RETURN;
}

/**
 * Returns the fields of one row.
 * @param empty value of an empty field without quotes
 * @throws {SyntaxError} if a quoted field is malformed
 */
export function csvFields(row: string, dialect: Dialect): string[];
export function csvFields(row: string, dialect: Dialect, empty: '' | null): (string | null)[];
export function csvFields(row: string, dialect: Dialect, empty: '' | null = ''): (string | null)[] {
  const { delimiter, quotes } = dialect;
  const trims = skipsSpaces(dialect);
  const fields: (string | null)[] = [];
  for (let start = 0, end = 0; start <= row.length; start = end + 1) {
    if (trims) while (row[start] === ' ') start++;
    if (quotes !== 'none' && row.startsWith('"', start)) {
      const closing = closingQuote(row, start, dialect);
      if (closing < 0) throw malformed(row, `CSV field ${fields.length + 1} has no closing quote`);
      end = closing + 1;
      if (trims) while (row[end] === ' ') end++;
      if (end < row.length && row[end] !== delimiter) {
        throw malformed(row, `CSV field ${fields.length + 1} has text after its closing quote`);
      }
      const field = row.slice(start + 1, closing);
      if (quotes === 'backslash') fields.push(field.replace(/\\(["\\])|"(")/g, '$1$2'));
      else fields.push(field.includes('"') ? field.replaceAll('""', '"') : field);
    } else {
      end = row.indexOf(delimiter, start);
      if (end < 0) end = row.length;
      let last = end;
      if (trims) while (last > start && row[last - 1] === ' ') last--;
      const field = row.slice(start, last);
      if (field === '') fields.push(empty);
      else fields.push(quotes === 'backslash' && field.includes('\\"') ? field.replace(/\\(["\\])/g, '$1') : field);
    }
  }
  return fields;
}

function skipsSpaces({ trim, delimiter }: Dialect): boolean {
  return trim && delimiter !== ' ';
}

function closingQuote(text: string, opening: number, { quotes }: Dialect): number {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    if (quotes === 'backslash' && isEscaped((before) => text.charCodeAt(before), at)) continue;
    if (at + 1 === text.length || text.charCodeAt(at + 1) !== QUOTE) return at;
    at++;
  }
  return -1;
}

function isEscaped(codeAt: (at: number) => number | undefined, at: number): boolean {
  let first = at;
  while (codeAt(first - 1) === BACKSLASH) first--;
  return (at - first) % 2 === 1;
}

/** Returns the advice for rows that are wider than their header. A table of one column can take any delimiter that it lacks. */
export function delimiterAdvice({ delimiter }: Dialect): string {
  const [example, other] = delimiter === ',' ? [', as a decimal comma is', ';'] : ['', ','];
  return `if ${JSON.stringify(delimiter)} is part of a value${example}, quote the value or set input.delimiter to another, such as "${other}"`;
}

function malformed(row: string, problem: string): SyntaxError {
  const option = row.includes('\\"')
    ? "a backslash escapes quotes, set input.quotes to 'backslash'"
    : "quotes are plain text, set input.quotes to 'none'";
  return new SyntaxError(`${problem} (if ${option})`);
}
