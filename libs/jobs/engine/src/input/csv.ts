// CSV as in RFC 4180. A quote has a special meaning only in a field that starts with a quote, so `5" disk` is an ordinary field.
const QUOTE = 0x22;
const NEWLINE = 0x0a;

/** Finds the ends of CSV rows in a stream of bytes. The stream must begin at the start of a row, after any byte order mark. */
export class CsvScanner {
  private readonly delimiter: number;
  private quoted = false;
  /**
   * Whether a quote at this point would open a quoted section. True at the start of a field and after a closing quote. An escaped quote
   * (`""`) is thus handled as a closing quote followed by an opening quote.
   */
  private quoteOpens = true;

  constructor(delimiter: string) {
    this.delimiter = delimiter.charCodeAt(0);
  }

  /** Returns the position after the next row's newline. Returns -1 if the row continues in the next bytes of the stream. */
  rowEnd(bytes: Uint8Array, from: number): number {
    let { quoted, quoteOpens } = this;
    let end = -1;
    for (let at = from; at < bytes.length && end < 0; at++) {
      const byte = bytes[at];
      if (quoted) quoted = byte !== QUOTE;
      else if (byte === QUOTE) quoted = quoteOpens;
      else {
        quoteOpens = byte === this.delimiter || byte === NEWLINE;
        if (byte === NEWLINE) end = at + 1;
      }
    }
    this.quoted = quoted;
    this.quoteOpens = quoteOpens;
    return end;
  }
}

/**
 * Returns the fields of one row.
 * @throws {SyntaxError} if a quoted field is malformed
 */
export function csvFields(row: string, delimiter: string): string[] {
  if (!row.includes('"')) return row.split(delimiter);
  const fields: string[] = [];
  for (let start = 0, end = 0; start <= row.length; start = end + 1) {
    if (row[start] === '"') {
      end = closingQuote(row, start) + 1;
      if (end === 0) throw new SyntaxError(`CSV field ${fields.length + 1} has no closing quote`);
      if (end < row.length && row[end] !== delimiter) {
        throw new SyntaxError(`CSV field ${fields.length + 1} has text after its closing quote`);
      }
      fields.push(row.slice(start + 1, end - 1).replaceAll('""', '"'));
    } else {
      end = row.indexOf(delimiter, start);
      if (end < 0) end = row.length;
      fields.push(row.slice(start, end));
    }
  }
  return fields;
}

function closingQuote(row: string, opening: number): number {
  let at = row.indexOf('"', opening + 1);
  while (at >= 0 && row[at + 1] === '"') at = row.indexOf('"', at + 2);
  return at;
}
