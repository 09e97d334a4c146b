/**
 * Type of a column. `integer` has 64 bits, and `number` is a double. `date` is a day, and `timestamp` an instant in milliseconds; both take
 * a `Date` or ISO 8601 text. `json` takes any JSON data. A column also takes the text of a value, and the empty text then means no value.
 * `binary` takes bytes, whose text is base64. The types that end in `micros` and `nanos` keep finer times; a `local` time has no zone.
 */
export type ColumnType =
  | 'string'
  | 'integer'
  | 'number'
  | 'boolean'
  | 'date'
  | 'timestamp'
  | 'json'
  | 'binary'
  | 'timestamp-micros'
  | 'timestamp-nanos'
  | 'local-timestamp-micros'
  | 'local-timestamp-nanos';

/** Columns of a table, in order: their names, or their types by name. */
export type Columns = readonly string[] | Readonly<Record<string, ColumnType>>;

/**
 * Output as a table. Each emitted value is an object, and becomes a row; the key only orders the rows. With a named reducer, the table has
 * two columns: the key and the result.
 */
export type TableOutput = { readonly folder: string } & (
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
