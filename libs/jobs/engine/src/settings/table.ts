import { SynodError } from '@synod/runtime';
import type { Columns } from '../api/table';
import { COLUMN_TYPES_TEXT, type ColumnType, isColumnType } from '../cells/column-types';
import { aBoolean, fields, oneOf, rule, type Rule } from './rules';

export interface Column {
  readonly name: string;
  /** Absent if the column takes any value. */
  readonly type?: ColumnType;
}

/** Mark of JSON lines whose texts may be undeclared cells of CSV, and so stand for numbers. */
export interface CopiedCells {
  /** Columns that had a declared type. Their texts are text. */
  readonly except: readonly string[];
}

/** Layout of a job's output as a table. */
export interface TableSettings {
  /** Absent if each object is written as it is, and with `fromQuery`. */
  readonly columns?: readonly Column[];
  /** True if the table gets its columns from a query, at run time. */
  readonly fromQuery?: true;
  readonly copiedCells?: CopiedCells;
  readonly delimiter?: string;
  readonly byteOrderMark?: boolean;
  readonly escapeFormulas?: boolean;
  /** Columns whose values choose the folder of a row. */
  readonly partitionBy?: readonly string[];
}

const aType = rule(`one of ${COLUMN_TYPES_TEXT}`, isColumnType);
const aName = rule('a name', (name) => typeof name === 'string' && name !== '' && name !== '__proto__');

/** Rules for the options that only a CSV table has. */
const CSV_RULES = {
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

const somePartitions = rule(
  'a list of different column names',
  (names) =>
    Array.isArray(names) &&
    names.length > 0 &&
    new Set(names).size === names.length &&
    names.every((name) => typeof name === 'string' && name !== '' && name.isWellFormed()),
);

/** Rules for the options of a table. */
export const TABLE_RULES = { ...CSV_RULES, partitionBy: somePartitions };

export const aTable: Rule = fields({
  columns: aColumnList,
  fromQuery: aBoolean,
  copiedCells: rule('an object with a list of names', isCopiedCells),
  ...TABLE_RULES,
});

export function isCopiedCells(value: unknown): value is CopiedCells {
  const { except } = Object(value) as Record<string, unknown>;
  return Array.isArray(except) && except.every((name) => typeof name === 'string');
}

/** Rule for `job.output.columns`. */
export const someColumns: Rule = (columns, path) => {
  if (columns === '*') return;
  rule("a list of names, an object of types, or '*'", (it) => typeof it === 'object' && it !== null)(columns, path);
  aColumnList(columnList(columns as Columns), path);
};

/** Returns the table that the output of a job's definition describes; undefined if the output has pairs. */
export function tableOf(output: object): TableSettings | undefined {
  const { columns, ...others } = output as { readonly columns?: Columns | '*' };
  const options = Object.entries(others).filter(([name, it]) => Object.hasOwn(TABLE_RULES, name) && it !== undefined);
  if (columns === undefined) return options[0] && refuse(`job.output.${options[0][0]} needs columns`);
  return { ...(columns !== '*' && { columns: columnList(columns) }), ...Object.fromEntries(options) };
}

/** Checks that a table suits the format of the output. */
export function checkTable(table: TableSettings | undefined, format: string, compression: 'gzip' | 'none'): void {
  if (format === 'parquet') {
    if (table?.fromQuery !== true && table?.columns?.every(({ type }) => type !== undefined) !== true)
      refuse("Parquet output needs the type of each column, as in columns: { id: 'integer', name: 'string' }");
    if (compression === 'gzip') refuse('Parquet files are compressed inside; remove gzip from the output');
  }
  if (table === undefined) return;
  if (format === 'text') refuse("an output with columns needs the format 'csv', 'jsonl' or 'parquet'");
  if (format === 'csv' && table.columns === undefined && table.fromQuery !== true)
    refuse('CSV output needs the names of its columns');
  const option = Object.keys(CSV_RULES).find((name) => name in table);
  if (format !== 'csv' && option !== undefined) refuse(`the output option ${option} is only for the format 'csv'`);
  if (table.columns !== undefined) checkPartitions(table, table.columns);
}

/** Checks that the names of `partitionBy` are columns whose values can name a folder. */
export function checkPartitions({ partitionBy = [] }: TableSettings, columns: readonly Column[]): void {
  for (const name of partitionBy) {
    const column = columns.find((it) => it.name === name);
    const names = columns.map((it) => it.name).join(', ');
    if (column === undefined) refuse(`partitionBy names ${JSON.stringify(name)}, but the columns are ${names}`);
    if (column.type === 'json' || column.type === 'binary')
      refuse(`partitionBy names ${JSON.stringify(name)}, whose type ${column.type} cannot name a folder`);
  }
}

/** Returns a table with the columns that a query has announced, if the table waits for them. */
export function tableWith(table: TableSettings, announced: readonly Column[] | undefined): TableSettings {
  return table.fromQuery === true && announced !== undefined ? { ...table, columns: announced } : table;
}

function columnList(columns: Columns): Column[] {
  if (Array.isArray(columns)) return columns.map((name: string) => ({ name }));
  return Object.entries(columns).map(([name, type]) => ({ name, type: type as ColumnType }));
}

function refuse(message: string): never {
  throw new SynodError('invalid-argument', message);
}
