import { types } from 'node:util';
import { VALUE } from '../../input/find-header';
import { escapeFormula } from '../../manifest/formulas';
import type { OutputFormat } from '../../settings/settings';
import type { Column, TableSettings } from '../../settings/table';
import { isDecimal } from '../../values/decimal';
import { timeText } from '../../values/times';
import { type Cell, cellsFor, checkRow, JsonCell, jsonOf } from './cells';
import type { FoundTypes } from './found-types';
import { parquetRowEncoder } from './parquet-columns';
import { partitionOf } from './partitions';

/** Text that needs quotes. A reader may guess any of the usual delimiters, and may trim spaces. An empty field without quotes is null. */
const SPECIAL = /[",;|\t\r\n]|^\s|\s$|^$/;

type CsvOptions = Pick<TableSettings, 'delimiter' | 'escapeFormulas'>;

/**
 * Returns the encoder for the values of a table. The encoder checks a row during `emit`, and returns the row's line without the newline.
 * For Parquet it returns a JSON array of the cells, which `ParquetFile` takes apart again. With partitions, the folders of the row and a
 * newline come first.
 * @param foundTypes observer of each row that the encoder accepts
 */
export function rowEncoder(
  format: OutputFormat,
  table: TableSettings,
  foundTypes?: FoundTypes,
): (row: unknown) => string {
  const lineOf = lineEncoder(format, table);
  const foldersOf = table.partitionBy && partitionOf(table.partitionBy, table.columns);
  return (row) => {
    const line = lineOf(row);
    const folders = foldersOf?.(row as Record<string, unknown>);
    foundTypes?.note(row as Record<string, unknown>);
    return folders === undefined ? line : `${folders}\n${line}`;
  };
}

/** Returns the text with which every file of a table begins. */
export function tableHeader(format: OutputFormat, table: TableSettings): string {
  if (format !== 'csv') return '';
  const names = (table.columns as readonly Column[]).map(({ name }) => name);
  return `${table.byteOrderMark === true ? '\uFEFF' : ''}${csvHeader(names, table)}\n`;
}

/** Returns the first line of CSV without its newline. */
export function csvHeader(
  names: readonly string[],
  { delimiter = ',', escapeFormulas = true }: CsvOptions = {},
): string {
  const fields = names.map((name) => {
    const field = escapeFormulas ? escapeFormula(name) : name;
    // Quotes tell a reader that a number is a name.
    return SPECIAL.test(field) || VALUE.test(field) ? quoted(field) : field;
  });
  return fields.join(delimiter);
}

/** Returns a line of CSV without its newline. Null is an empty field, and empty text has quotes. */
export function csvLine(cells: readonly Cell[], { delimiter = ',', escapeFormulas = true }: CsvOptions = {}): string {
  const fields = cells.map((cell) => {
    if (cell === null) return '';
    if (typeof cell !== 'string' && (typeof cell !== 'object' || isDecimal(cell))) return cell.toString();
    if (typeof cell === 'object' && types.isUint8Array(cell)) return base64Of(cell) || '""';
    const text = typeof cell === 'string' ? cell : cell instanceof JsonCell ? cell.json : timeText(cell);
    const field = escapeFormulas ? escapeFormula(text) : text;
    return SPECIAL.test(field) ? quoted(field) : field;
  });
  return fields.join(delimiter);
}

function lineEncoder(format: OutputFormat, table: TableSettings): (row: unknown) => string {
  const { columns } = table;
  if (columns === undefined) {
    return (row) => {
      checkRow(row);
      return jsonOf(row);
    };
  }
  const cellsOf = cellsFor(columns);
  if (format === 'csv') return (row) => csvLine(cellsOf(row), table);
  if (format === 'parquet') {
    const encode = parquetRowEncoder(columns);
    return (row) => encode(cellsOf(row));
  }
  const starts = columns.map(({ name }) => `${JSON.stringify(name)}:`);
  return (row) =>
    `{${cellsOf(row)
      .map((cell, at) => `${starts[at]}${jsonText(cell)}`)
      .join(',')}}`;
}

function jsonText(cell: Cell): string {
  if (typeof cell === 'string') return JSON.stringify(cell);
  if (cell === null) return 'null';
  if (typeof cell !== 'object' || isDecimal(cell)) return cell.toString();
  if (cell instanceof JsonCell) return cell.json;
  return `"${types.isUint8Array(cell) ? base64Of(cell) : timeText(cell)}"`;
}

function quoted(field: string): string {
  return `"${field.replaceAll('"', '""')}"`;
}

function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
}
