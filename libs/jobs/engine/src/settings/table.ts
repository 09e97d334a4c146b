import { SynodError } from '@synod/runtime';
import type { Columns, ColumnType } from '../api/table';
import { aBoolean, fields, oneOf, rule, type Rule } from './rules';

export interface Column {
  readonly name: string;
  /** Absent if the column takes any value. */
  readonly type?: ColumnType;
}

/** Layout of a job's output as a table. */
export interface TableSettings {
  /** Absent if each object is written as it is. */
  readonly columns?: readonly Column[];
  readonly delimiter?: string;
  readonly byteOrderMark?: boolean;
  readonly escapeFormulas?: boolean;
  /** Columns whose values choose the folder of a row. */
  readonly partitionBy?: readonly string[];
}

const aType = oneOf(
  'string',
  'integer',
  'number',
  'boolean',
  'date',
  'timestamp',
  'json',
  'binary',
  'timestamp-micros',
  'timestamp-nanos',
  'local-timestamp-micros',
  'local-timestamp-nanos',
);
const aName = rule('a name', (name) => typeof name === 'string' && name !== '' && name !== '__proto__');

/** Rules for the options that only a CSV table has. */
export const CSV_RULES = {
  delimiter: oneOf(',', ';', '\t', '|'),
  byteOrderMark: aBoolean,
  escapeFormulas: aBoolean,
};

export const aColumnList: Rule = (columns, path) => {
  rule('a list of one or more columns', (list) => Array.isArray(list) && list.length > 0)(columns, path);
  const names = new Set<string>();
  for (const column of columns as readonly Column[]) {
    fields({ name: aName, type: () => undefined })(column, path);
    aName(column.name, `each of ${path}`);
    if ('type' in column) aType(column.type, `${path}.${column.name}`);
    if (names.has(column.name)) refuse(`${path} has the column ${JSON.stringify(column.name)} twice`);
    names.add(column.name);
  }
};

export const aTable: Rule = fields({ columns: aColumnList, ...CSV_RULES });

/** Rule for `job.output.columns`. */
export const someColumns: Rule = (columns, path) => {
  if (columns === '*') return;
  rule("a list of names, an object of types, or '*'", (it) => typeof it === 'object' && it !== null)(columns, path);
  aColumnList(columnList(columns as Columns), path);
};

/** Returns the table that the output of a job's definition describes; undefined if the output has pairs. */
export function tableOf(output: object): TableSettings | undefined {
  const { columns, delimiter, byteOrderMark, escapeFormulas } = output as Omit<TableSettings, 'columns'> & {
    readonly columns?: Columns | '*';
  };
  const options = Object.entries({ delimiter, byteOrderMark, escapeFormulas }).filter(([, it]) => it !== undefined);
  if (columns === undefined) return options[0] && refuse(`job.output.${options[0][0]} needs columns`);
  return { ...(columns !== '*' && { columns: columnList(columns) }), ...Object.fromEntries(options) };
}

/** Checks that a table suits the format of the output. */
export function checkTable(table: TableSettings | undefined, format: string, compression: 'gzip' | 'none'): void {
  if (format === 'parquet') {
    if (table?.columns?.every(({ type }) => type !== undefined) !== true)
      refuse("Parquet output needs the type of each column, as in columns: { id: 'integer', name: 'string' }");
    if (compression === 'gzip') refuse('Parquet files are compressed inside; remove gzip from the output');
  }
  if (table === undefined) return;
  if (format === 'text') refuse("an output with columns needs the format 'csv', 'jsonl' or 'parquet'");
  if (format === 'csv' && table.columns === undefined) refuse('CSV output needs the names of its columns');
  const option = Object.keys(CSV_RULES).find((name) => name in table);
  if (format !== 'csv' && option !== undefined) refuse(`the output option ${option} is only for the format 'csv'`);
}

function columnList(columns: Columns): Column[] {
  if (Array.isArray(columns)) return columns.map((name: string) => ({ name }));
  return Object.entries(columns).map(([name, type]) => ({ name, type: type as ColumnType }));
}

function refuse(message: string): never {
  throw new SynodError('invalid-argument', message);
}
