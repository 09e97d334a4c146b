// DuckDB ignores the checksums of pages, so the map tasks verify them. They decompress nothing.
import type { FileMetaData } from 'hyparquet' with { 'resolution-mode': 'import' };
import type { ByteRange } from '@synod/mapreduce';
import type { OpenedFile } from '../../input/opened-file';
import { blamed, sliceOf } from '../../input/parquet/blame';
import { hasChecksums, openChunks } from '../../input/parquet/chunks';
import { startOf } from '../../input/parquet/footer';
import { loadLibrary } from '../../input/parquet/library';

/**
 * Verifies some columns in the row groups of a range. A writer gives checksums to all pages of a group or to none, so one page tells.
 * @throws {AttemptError} if a page is damaged
 */
export async function verifyChecksums(
  { source, name }: OpenedFile,
  { row_groups: groups }: FileMetaData,
  columns: ReadonlySet<string>,
  { start, end }: ByteRange,
): Promise<void> {
  const library = await loadLibrary();
  const slice = sliceOf(source);
  for (const group of groups) {
    if (group.num_rows === 0n || startOf(group) < start || startOf(group) >= end) continue;
    const metas = group.columns.flatMap(({ meta_data: meta, crypto_metadata: encryption }) =>
      meta !== undefined && encryption === undefined && columns.has(meta.path_in_schema[0]!) ? [meta] : [],
    );
    for (const meta of metas) {
      try {
        if (meta === metas[0] && !(await hasChecksums(library, slice, meta))) break;
        const [chunk] = await openChunks(library, slice, [meta]);
        while (chunk!.hasPages) await chunk!.next();
      } catch (error) {
        throw blamed(error, name, meta.path_in_schema[0]);
      }
    }
  }
}
