// The parts of a Parquet file that DuckDB 2 gets wrong. `direct-reading.fuzz.spec.ts` compares it with Synod's reader.
import type { ColumnMetaData, FileMetaData, SchemaElement, SchemaTree } from 'hyparquet' with {
  'resolution-mode': 'import',
};
import { OWN_WRITER } from '../../input/parquet/footer';
import { meaningOf } from '../../input/parquet/meaning';
import { isElement } from '../../input/parquet/schema';
import { SQL_DIGITS_MAX } from '../types/sql-type';
import type { FileColumn } from './schema-types';

/**
 * Writers whose statistics are trusted, each with its first trusted version. Older writers ordered text, decimals and unsigned integers
 * as signed bytes, or miscounted nulls.
 */
const WRITERS: readonly (readonly [pattern: RegExp, major: number, minor: number])[] = [
  [/^DuckDB version v(\d+)\.(\d+)/, 1, 0],
  [/^parquet-cpp-arrow version (\d+)\.(\d+)/, 7, 0],
  [/^parquet-mr version (\d+)\.(\d+)/, 1, 10],
];

/** Annotations that DuckDB ignores, unless the field has their older form too. */
const NEED_OLDER_FORM: readonly string[] = ['STRING', 'ENUM', 'JSON', 'DECIMAL', 'DATE', 'INTEGER', 'LIST', 'MAP'];

/** Returns the chunks of all row groups that have rows, by the name of their outermost column. */
export function chunksOf({ row_groups: groups }: FileMetaData): Map<string, ColumnMetaData[]> {
  const filled = groups.filter(({ num_rows }) => num_rows > 0n);
  const chunks = filled.flatMap(({ columns }) => columns.flatMap(({ meta_data }) => meta_data ?? []));
  return Map.groupBy(chunks, ({ path_in_schema: [name = ''] }) => name);
}

/** Reports whether the bounds and the null counts of a column can be relied on, apart from NaN. */
export function hasTrueStatistics(
  { created_by: writer = '' }: FileMetaData,
  chunks: readonly ColumnMetaData[],
): boolean {
  const isKnown =
    writer === OWN_WRITER ||
    WRITERS.some(([pattern, major, minor]) => {
      const version = pattern.exec(writer);
      return version !== null && (Number(version[1]) - major || Number(version[2]) - minor) >= 0;
    });
  // The deprecated fields `min` and `max` have no defined order.
  return isKnown && chunks.every(({ statistics: it }) => it?.min === undefined || it.min_value !== undefined);
}

/** Reports whether DuckDB would give other values than Synod's reader for a column. */
export function isMisread({ shape, type, tree }: FileColumn): boolean {
  if (shape === undefined) return false;
  // DuckDB makes doubles of decimals above 38 digits, and renames the fields of a struct that differ only in case.
  if (type === undefined) return shape.leaves.every(({ element }) => meaningOf(element).kind !== 'geometry');
  return hasMisreadField(tree);
}

function hasMisreadField({ element, children }: SchemaTree, parent?: SchemaElement): boolean {
  const { converted_type: older, logical_type: newer, repetition_type: repetition } = element;
  if (older === undefined && NEED_OLDER_FORM.includes(newer?.type ?? '')) return true;
  const meaning = element.type && meaningOf(element);
  if (meaning?.kind === 'decimal' && meaning.precision > SQL_DIGITS_MAX) return true;
  // Such a time becomes a TIMETZ, which has microseconds.
  if (newer?.type === 'TIME' && newer.unit === 'NANOS' && newer.isAdjustedToUTC) return true;
  if (older === 'MAP_KEY_VALUE' && repetition !== 'REPEATED') return true;
  if (repetition === 'REPEATED' && children.length === 1) {
    // DuckDB takes every such group for the middle level of a list. In older lists, it is a struct.
    const isMiddleLevel = parent?.converted_type === 'LIST' && !isElement({ element, children }, parent.name);
    if (!isMiddleLevel) return true;
  }
  return children.some((child) => hasMisreadField(child, element));
}
