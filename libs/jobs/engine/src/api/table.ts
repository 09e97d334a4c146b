import type { ColumnType } from '../cells/column-types';

export type { ColumnType };

/** Columns of a table, in order: their names, or their types by name. */
export type Columns = readonly string[] | Readonly<Record<string, ColumnType>>;

/**
 * Output as a table. Each emitted value is an object, and becomes a row; the key only orders the rows. With a named reducer, the table has
 * two columns: the key and the result.
 */
export type TableOutput = {
  readonly folder: string;
  /** Columns whose values choose the folder of each row, as in `year=2026/shop=a/`. The files keep these columns. */
  readonly partitionBy?: readonly string[];
} & (
  | {
      readonly format: 'csv';
      readonly columns: Columns;
      /** Character between fields. The default is a comma. */
      readonly delimiter?: string;
      /** Whether each file begins with a byte order mark, by which Excel recognizes UTF-8. The default is false. */
      readonly byteOrderMark?: boolean;
      /** Whether text that a spreadsheet would run as a formula gets a leading apostrophe. The default is true. */
      readonly escapeFormulas?: boolean;
      readonly gzip?: boolean;
    }
  /** `'*'` writes each object as it is. */
  | { readonly format: 'jsonl'; readonly columns: Columns | '*'; readonly gzip?: boolean }
  | { readonly format: 'parquet'; readonly columns: Readonly<Record<string, ColumnType>> }
);
