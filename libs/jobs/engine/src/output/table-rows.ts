import { VALUE } from '../input/find-header';
import type { Column, TableSettings } from '../settings/table';
import type { OutputFormat } from '../settings/settings';
import { asJson, type Encoder } from '../values/encoding';
import { type Cell, cellsFor, checkRow } from './cells';
import { escapeFormula } from '../manifest/formulas';

/** Text that needs quotes. A reader may guess any of the usual delimiters, and may trim spaces. */
const SPECIAL = /[",;|\t\r\n]|^\s|\s$/;

/**
 * Returns the encoder for the values of a table. The encoder checks a row during `emit`, and returns the row's line without the newline.
 * For Parquet it returns a JSON array of the cells, which `ParquetFile` takes apart again.
 */
export function rowEncoder(format: OutputFormat, table: TableSettings): Encoder {
  const { columns } = table;
  if (columns === undefined) {
    return (row) => {
      checkRow(row);
      return asJson(row);
    };
  }
  const cellsOf = cellsFor(columns);
  if (format === 'csv') return (row) => csvLine(cellsOf(row), table);
  if (format === 'parquet') return (row) => JSON.stringify(cellsOf(row).map(parquetCell));
  const starts = columns.map(({ name }) => `${JSON.stringify(name)}:`);
  return (row) =>
    `{${cellsOf(row)
      .map((cell, at) => `${starts[at]}${jsonText(cell)}`)
      .join(',')}}`;
}

/** Returns the text with which every file of a table begins. */
export function tableHeader(format: OutputFormat, table: TableSettings): string {
  if (format !== 'csv') return '';
  const names = (table.columns as readonly Column[]).map(({ name }) => name);
  // Quotes tell a reader that a number is a name.
  const needsQuotes = (name: string): boolean => isSpecial(name) || VALUE.test(name);
  return `${table.byteOrderMark === true ? '\uFEFF' : ''}${csvLine(names, table, needsQuotes)}\n`;
}

function isSpecial(field: string): boolean {
  return SPECIAL.test(field);
}

function csvLine(
  cells: readonly Cell[],
  { delimiter = ',', escapeFormulas = true }: TableSettings,
  needsQuotes = isSpecial,
): string {
  const fields = cells.map((cell) => {
    if (typeof cell !== 'string' && typeof cell !== 'object') return String(cell);
    if (cell === null) return '';
    if (typeof cell === 'object' && 'base64' in cell) return cell.base64;
    const text = typeof cell === 'string' ? cell : cell.json;
    const field = escapeFormulas ? escapeFormula(text) : text;
    return needsQuotes(field) ? `"${field.replaceAll('"', '""')}"` : field;
  });
  // Readers skip a line that has only delimiters.
  return (fields.every((field) => field === '') ? '""' : '') + fields.join(delimiter);
}

function jsonText(cell: Cell): string {
  if (typeof cell === 'string') return JSON.stringify(cell);
  if (typeof cell !== 'object' || cell === null) return String(cell);
  return 'json' in cell ? cell.json : `"${cell.base64}"`;
}

function parquetCell(cell: Cell): string | number | boolean | null {
  if (typeof cell === 'object') return cell && ('json' in cell ? cell.json : cell.base64);
  return typeof cell === 'bigint' ? String(cell) : cell;
}
