import type { ColumnType } from '../cells/column-types';

export type { ColumnType };

/** Columns of a table, in order: their names, or their types by name. */
export type Columns = readonly string[] | Readonly<Record<string, ColumnType>>;

/**
 * Output as a table. Each emitted value is an object, and becomes a row; the key only orders the rows. With a named reducer, the table has
 * two columns: the key and the result.
 *
 * - A missing field is null. So is empty text in a column of another type than `string`, `binary` or `json`.
 * - A field without a column, or a value that its column cannot hold exactly, makes a bad record.
 * - CSV and JSON hold a decimal with all its digits, a time as ISO 8601, and bytes as base64. In CSV, null is an empty cell, and empty text
 *   is `""`.
 * - Parquet is compressed with Snappy. It holds an `integer` in 64 bits, `json` as text, and a query's structs, lists and maps as nested columns.
 * - A table without rows still has its header or its schema.
 *
 * The folder's `_manifest.json` names the parts and the columns. By it, Synod reads the folder, a glob in it or one part back with the same
 * values, and detects nothing. It refuses the folder if a part is missing, changed or added. Pipelines and SQL get the recorded types,
 * unless `columns` declares others.
 *
 * For JSON lines without declared types, the manifest records each column that has only decimals, only bytes, or only one kind of time.
 * Decimals, and whole numbers among them, come back with the largest scale of their column. Other mixed columns, and the parts of objects and
 * arrays, come back as plain JSON.
 */
export type TableOutput = {
  /** Path of the folder, local or `s3://BUCKET/FOLDER`. */
  readonly folder: string;
  /**
   * Columns whose values choose the folder of each row, as in `year=2026/shop=a/`. The files keep these columns.
   * A value has percent escapes, and null is `__HIVE_DEFAULT_PARTITION__`. A folder's name may have 255 characters, and the folders of a row
   * 512 together. Each task writes one file for each partition of its rows. Beyond 10,000 partitions or 50,000 files, the job fails; for
   * fewer files, group the rows by these columns first.
   */
  readonly partitionBy?: readonly string[];
} & (
  | {
      /** CSV with a header. */
      readonly format: 'csv';
      /** Names of the columns, or their types by name. */
      readonly columns: Columns;
      /** Character between fields. The default is a comma. */
      readonly delimiter?: string;
      /** Whether each file begins with a byte order mark, by which Excel recognizes UTF-8. The default is false. */
      readonly byteOrderMark?: boolean;
      /**
       * Whether text that begins with `=`, `+`, `-`, `@`, a tab or a line end gets a leading apostrophe, so that a spreadsheet does not run
       * it. The default is true. Negative numbers stay as they are. Synod removes the apostrophes on reading, unless a part was copied without
       * its manifest.
       */
      readonly escapeFormulas?: boolean;
      /** Whether to compress the files. */
      readonly gzip?: boolean;
    }
  | {
      /** One JSON object on each line. */
      readonly format: 'jsonl';
      /** Names of the columns, or their types by name. `'*'` writes each object as it is. */
      readonly columns: Columns | '*';
      /** Whether to compress the files. */
      readonly gzip?: boolean;
    }
  | {
      /** Parquet. */
      readonly format: 'parquet';
      /** Types of the columns by name. */
      readonly columns: Readonly<Record<string, ColumnType>>;
    }
);
