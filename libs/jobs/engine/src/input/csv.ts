// CSV as in RFC 4180. A quote has a special meaning only in a field that starts with a quote, so `5" disk` is an ordinary field.
import type { ReadingOptions } from '../api/job';

/** Rules by which a table is written. Outside quotes, LF, CRLF and CR all end a row. */
export type Dialect = Required<Pick<ReadingOptions, 'delimiter' | 'quotes' | 'trim'>>;

const QUOTE = 0x22;
const NEWLINE = 0x0a;
const RETURN = 0x0d;
const SPACE = 0x20;
const BACKSLASH = 0x5c;

/** Finds the ends of rows. Jumps from quote to quote with native searches, and never looks at the bytes between them. */
export class CsvScanner {
  /** Whether the last row has a line end inside quotes. */
  multiline = false;
  /** Bytes as characters, one for one. Strings are searched faster than buffers. */
  readonly text: string;
  /** Positions of the next quote, LF and CR, or the length of the text if there is none. */
  private quote: number;
  private newline = -1;
  private return = -1;

  constructor(
    bytes: Buffer,
    private readonly dialect: Dialect,
  ) {
    this.text = bytes.toString('latin1');
    this.quote = dialect.quotes === 'none' ? bytes.length : -1;
  }

  /** Returns the position of the line end of the row at `start`, or the length of the text. Rows must be asked for in order. */
  rowEnd(start: number): number {
    this.multiline = false;
    let end = this.lineEnd(start);
    for (let at = start; ; at++) {
      if (this.quote < at) this.quote = this.find('"', at);
      if (this.quote >= end) return end;
      at = this.opensField(this.quote, start) ? closingQuote(this.text, this.quote, this.dialect) : this.quote;
      if (at >= 0 && at < end) continue;
      this.multiline ||= at >= 0 || /[^\r\n]/.test(this.text.slice(end));
      if (at < 0) return this.text.length;
      end = this.lineEnd(at);
    }
  }

  /** Returns the start of the row after the line end at `end`. */
  nextRow(end: number): number {
    const { text } = this;
    if (end === text.length) return end;
    return text.charCodeAt(end) === RETURN && text.startsWith('\n', end + 1) ? end + 2 : end + 1;
  }

  private lineEnd(from: number): number {
    if (this.newline < from) this.newline = this.find('\n', from);
    if (this.return < from) this.return = this.find('\r', from);
    return Math.min(this.newline, this.return);
  }

  private find(character: string, from: number): number {
    const at = this.text.indexOf(character, from);
    return at < 0 ? this.text.length : at;
  }

  private opensField(quote: number, rowStart: number): boolean {
    const { text, dialect } = this;
    let at = quote;
    if (skipsSpaces(dialect)) while (at > rowStart && text.charCodeAt(at - 1) === SPACE) at--;
    return at === rowStart || text.charCodeAt(at - 1) === dialect.delimiter.charCodeAt(0);
  }
}

/** Returns the position after the last complete row, or 0. The bytes must begin with a row. */
export function lastRowEnd(bytes: Buffer, dialect: Dialect): number {
  // An LF may follow in the next bytes.
  const known = bytes.at(-1) === RETURN ? bytes.subarray(0, -1) : bytes;
  if (!known.includes(QUOTE)) return known.findLastIndex((byte) => byte === NEWLINE || byte === RETURN) + 1;
  const scanner = new CsvScanner(known, dialect);
  let start = 0;
  for (let end; (end = scanner.rowEnd(start)) < known.length;) start = scanner.nextRow(end);
  return start;
}

/**
 * Returns the fields of one row.
 * @throws {SyntaxError} if a quoted field is malformed
 */
export function csvFields(row: string, dialect: Dialect): string[] {
  const { delimiter, quotes } = dialect;
  const trims = skipsSpaces(dialect);
  const fields: string[] = [];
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
      fields.push(quotes === 'backslash' && field.includes('\\"') ? field.replace(/\\(["\\])/g, '$1') : field);
    }
  }
  return fields;
}

/** Reports whether a row has only delimiters and white space, as spreadsheets write an empty row. */
export function isEmptyRow(text: string, start: number, end: number, { delimiter }: Dialect): boolean {
  for (let at = start; at < end; at++) {
    const code = text.charCodeAt(at);
    if (code !== SPACE && code !== 0x09 && code !== delimiter.charCodeAt(0)) return false;
  }
  return true;
}

function skipsSpaces({ trim, delimiter }: Dialect): boolean {
  return trim && delimiter !== ' ';
}

function closingQuote(text: string, opening: number, { quotes }: Dialect): number {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    if (quotes === 'backslash' && isEscaped(text, at)) continue;
    if (at + 1 === text.length || text.charCodeAt(at + 1) !== QUOTE) return at;
    at++;
  }
  return -1;
}

function isEscaped(text: string, at: number): boolean {
  let first = at;
  while (text.charCodeAt(first - 1) === BACKSLASH) first--;
  return (at - first) % 2 === 1;
}

function malformed(row: string, problem: string): SyntaxError {
  const option = row.includes('\\"')
    ? "a backslash escapes quotes, set input.quotes to 'backslash'"
    : "quotes are plain text, set input.quotes to 'none'";
  return new SyntaxError(`${problem} (if ${option})`);
}
