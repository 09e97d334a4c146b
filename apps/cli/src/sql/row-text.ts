// Rows arrive as lines of JSON. They are cut apart and not parsed, so that each number keeps all its digits.
import { csvHeader, csvLine } from '@synod/engine';
import { escapeBytes, table } from '../format';

export type RowFormat = 'table' | 'json' | 'csv' | 'raw-csv';

/** Cells of a row as JSON, in the order of the columns. */
type Row = readonly string[];

interface Page {
  readonly names: readonly string[];
  readonly rows: readonly Row[];
  readonly isFirst: boolean;
}

/** Number of rows that are printed at once. A longer table repeats its heading. */
const PAGE_ROWS = 1_000;
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},:]/g;

/**
 * Yields rows in a format, a page at a time. CSV is data, and so comes as bytes.
 * @param lines names of the columns as an array, and then each row as an object
 */
export async function* rowText(
  lines: AsyncIterable<string> | Iterable<string>,
  format: RowFormat,
): AsyncGenerator<string | Buffer> {
  for await (const page of pagesOf(lines)) {
    if (format === 'json') yield jsonText(page);
    else if (format === 'table') yield tableText(page);
    else yield Buffer.from(csvText(page, { escapeFormulas: format === 'csv' }));
  }
}

/** Yields at least one page, so that a result without rows has its header. */
async function* pagesOf(lines: AsyncIterable<string> | Iterable<string>): AsyncGenerator<Page> {
  let names: string[] | undefined;
  let isFirst = true;
  const rows: Row[] = [];
  for await (const line of lines) {
    if (names === undefined) names = JSON.parse(line) as string[];
    else rows.push(rowOf(line, names));
    if (rows.length < PAGE_ROWS) continue;
    yield { names, rows: rows.splice(0), isFirst };
    isFirst = false;
  }
  if (names !== undefined && (isFirst || rows.length > 0)) yield { names, rows, isFirst };
}

function rowOf(line: string, names: readonly string[]): Row {
  const fields = new Map<string, string>();
  let [depth, start, name] = [0, 1, ''];
  for (const { 0: token, index } of line.matchAll(TOKEN)) {
    if (depth === 1 && ':,}'.includes(token)) {
      const json = line.slice(start, index);
      if (token === ':') name = JSON.parse(json) as string;
      else fields.set(name, json);
      start = index + 1;
    }
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
  }
  return names.map((column) => fields.get(column)!);
}

function jsonText({ names, rows }: Page): string {
  const starts = names.map((name) => `${JSON.stringify(name)}:`);
  return rows.map((row) => `{${row.map((json, at) => starts[at] + json).join()}}\n`).join('');
}

function tableText({ names, rows, isFirst }: Page): string {
  const shown = (cell: string | null): string => (cell === null ? 'NULL' : escapeBytes(Buffer.from(cell)));
  return (isFirst ? '' : '\n') + table([names, ...rows.map((row) => row.map(cellOf))].map((row) => row.map(shown)));
}

function csvText({ names, rows, isFirst }: Page, dialect: { readonly escapeFormulas: boolean }): string {
  const lines = rows.map((row) => csvLine(row.map(cellOf), dialect));
  return `${(isFirst ? [csvHeader(names, dialect), ...lines] : lines).join('\n')}\n`;
}

/** Returns text without its quotes. Any other value but null stays JSON. */
function cellOf(json: string): string | null {
  return json.startsWith('"') || json === 'null' ? (JSON.parse(json) as string | null) : json;
}
