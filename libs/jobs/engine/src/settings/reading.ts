import type { InputFormat, ReadingOptions } from '../api/job';
import { type FolderFilter, isFilter } from './folder-filter';
import { aBoolean, oneOf, rule, type Rule, wholeNumber } from './rules';

/** Settings for reading one input. An option that is absent is detected in each file. */
export interface Reading extends Omit<ReadingOptions, 'format' | 'where'> {
  /** Format of the input. With `auto`, a file's extension decides, and each value in the store is one record. */
  readonly format: InputFormat | 'auto';
  readonly invalidUtf8: 'fail' | 'replace';
  readonly where?: FolderFilter;
}

export const INPUT_FORMATS: readonly InputFormat[] = ['text', 'jsonl', 'json', 'csv', 'tsv', 'parquet'];

export const READING_RULES: Readonly<Record<keyof Reading, Rule>> = {
  format: oneOf('auto', ...INPUT_FORMATS),
  encoding: rule("the name of an encoding, such as 'gbk', 'windows-1252' or 'utf-16le'", isEncoding),
  invalidUtf8: oneOf('fail', 'replace'),
  delimiter: rule(
    'a tab or one printable ASCII character other than a quote',
    (value) => typeof value === 'string' && /^[\t !#-~]$/.test(value),
  ),
  quotes: oneOf('doubled', 'backslash', 'none'),
  trim: aBoolean,
  header: rule('true, false or a list of different names', (value) => typeof value === 'boolean' || isNames(value)),
  skipLines: wholeNumber(0, 1_000_000),
  columns: rule('a list of different names', isNames),
  optionalColumns: rule('a list of different names', isNames),
  folderColumns: aBoolean,
  where: rule('an object with a value, a list of values or { min, max } for each column', isFilter),
};

function isEncoding(value: unknown): boolean {
  try {
    return typeof value === 'string' && new TextDecoder(value).encoding !== '';
  } catch {
    return false;
  }
}

function isNames(value: unknown): boolean {
  if (!Array.isArray(value) || value.length === 0) return false;
  return value.every((name) => typeof name === 'string') && new Set(value).size === value.length;
}

const EXTENSIONS: readonly (readonly [RegExp, InputFormat])[] = [
  [/\.csv$/i, 'csv'],
  [/\.tsv$/i, 'tsv'],
  [/\.(jsonl|ndjson)$/i, 'jsonl'],
  [/\.json$/i, 'json'],
  [/\.parquet$/i, 'parquet'],
];

/** Returns the format that the settings or the name of a file ask for. The first bytes of the file may still say Parquet. */
export function namedFormat(name: string, { format }: Pick<Reading, 'format'>): InputFormat {
  if (format !== 'auto') return format;
  const unpacked = name.replace(/\.(gz|zstd?)$/i, '');
  return EXTENSIONS.find(([extension]) => extension.test(unpacked))?.[1] ?? 'text';
}

/** Options that only CSV and Parquet have. The delimiter is not among them, because old journals have one for every job. */
export const TABLE_OPTIONS = ['quotes', 'trim', 'header', 'skipLines', 'columns', 'optionalColumns'] as const;
