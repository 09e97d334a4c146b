// The parts of a Parquet file that DuckDB 2 gets wrong. `direct-reading.fuzz.spec.ts` compares it with Synod's reader.
import type { ColumnMetaData, FileMetaData } from 'hyparquet' with { 'resolution-mode': 'import' };
import { OWN_WRITER } from '../../input/parquet/footer';
import { meaningOf } from '../../input/parquet/meaning';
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

/** Reports whether DuckDB would give wrong values or an error for a column that Synod can read. */
export function isMisread({ shape, type }: FileColumn, chunks: readonly ColumnMetaData[]): boolean {
  if (shape === undefined) return false;
  // DuckDB makes doubles of decimals above 38 digits, and renames the fields of a struct that differ only in case.
  if (type === undefined) return shape.leaves.every(({ element }) => meaningOf(element).kind !== 'geometry');
  return chunks.some(({ codec }) => codec === 'LZ4');
}
