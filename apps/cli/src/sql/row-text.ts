// Rows arrive as lines of JSON. They are cut apart and not parsed, so that each number keeps all its digits.
import { escapeFormula } from '@synod/engine';
import { escapeBytes, table } from '../format';

export type RowFormat = 'table' | 'json' | 'csv' | 'raw-csv';

/** Number of rows that are printed at once. A longer table repeats its heading. */
const PAGE_ROWS = 1_000;
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},:]/g;

/** Yields rows in a format, a page at a time. CSV is data, and so comes as bytes. */
export async function* rowText(
  lines: AsyncIterable<string> | Iterable<string>,
  format: RowFormat,
): AsyncGenerator<string | Buffer> {
  let isFirst = true;
  for await (const page of pagesOf(lines)) {
    if (format === 'json') {
      yield `${page.join('\n')}\n`;
      continue;
    }
    const names = fieldsOf(page[0]!).map(([name]) => name);
    const rows = page.map((line) => fieldsOf(line).map(([, cell]) => cell));
    const shown = (cell: string | null): string | null => (cell && format === 'csv' ? escapeFormula(cell) : cell);
    if (format !== 'table')
      yield Buffer.from((isFirst ? [names, ...rows] : rows).map((row) => csvLine(row.map(shown))).join(''));
    else yield (isFirst ? '' : '\n') + table([names, ...rows].map((row) => row.map(tableCell)));
    isFirst = false;
  }
}

async function* pagesOf(lines: AsyncIterable<string> | Iterable<string>): AsyncGenerator<string[]> {
  const page: string[] = [];
  for await (const line of lines) if (page.push(line) === PAGE_ROWS) yield page.splice(0);
  if (page.length > 0) yield page;
}

/** Returns the fields of an object. Text loses its quotes, and any other value stays JSON. */
function fieldsOf(line: string): [name: string, cell: string | null][] {
  const fields: [string, string | null][] = [];
  let [depth, start, name] = [0, 1, ''];
  for (const { 0: token, index } of line.matchAll(TOKEN)) {
    if (depth === 1 && ':,}'.includes(token)) {
      const json = line.slice(start, index);
      const cell = json.startsWith('"') || json === 'null' ? (JSON.parse(json) as string | null) : json;
      if (token === ':') name = cell!;
      else fields.push([name, cell]);
      start = index + 1;
    }
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
  }
  return fields;
}

function tableCell(cell: string | null): string {
  return cell === null ? 'NULL' : escapeBytes(Buffer.from(cell));
}

/** As in PostgreSQL, null is an empty field, and empty text has quotes. */
function csvLine(cells: readonly (string | null)[]): string {
  const fields = cells.map((cell) =>
    cell !== null && /^$|[",\r\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell,
  );
  return `${fields.join()}\n`;
}
