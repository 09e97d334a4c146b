// Verifies the checksums of a file that DuckDB will read, because it ignores them. No page is decompressed.
import type { ColumnMetaData, FileMetaData } from 'hyparquet' with { 'resolution-mode': 'import' };
import type { Source } from '@synod/files';
import { blamed, sliceOf } from './blame';
import { openChunks, startsWithChecksum } from './chunks';
import { metadataOf } from './footer';
import { loadLibrary } from './library';

/** Reports whether a file has checksums. A writer gives them to all pages of a row group or to none, so one page of each group tells. */
export async function hasChecksums(source: Source, file: string, { row_groups }: FileMetaData): Promise<boolean> {
  const library = await loadLibrary();
  try {
    for (const [first] of row_groups.map(chunksIn))
      if (first !== undefined && (await startsWithChecksum(library, sliceOf(source), first))) return true;
    return false;
  } catch (error) {
    throw blamed(error, file);
  }
}

/**
 * Verifies all pages of some columns.
 * @param report receiver of a sign of life after each chunk
 * @throws {AttemptError} if a page is damaged
 */
export async function verifyPages(
  source: Source,
  file: string,
  columns: ReadonlySet<string>,
  report: () => void,
): Promise<void> {
  const library = await loadLibrary();
  const slice = sliceOf({ slice: reusingSlice(source) });
  const { row_groups } = await metadataOf(source, file);
  for (const meta of row_groups.flatMap(chunksIn).filter(({ path_in_schema: [name] }) => columns.has(name!))) {
    try {
      const [chunk] = await openChunks(library, slice, [meta]);
      while (chunk!.hasPages) await chunk!.next();
    } catch (error) {
      throw blamed(error, file, meta.path_in_schema[0]);
    }
    report();
  }
}

function chunksIn({ columns, num_rows: rows }: FileMetaData['row_groups'][number]): ColumnMetaData[] {
  const readable = rows === 0n ? [] : columns.filter(({ crypto_metadata: encryption }) => encryption === undefined);
  return readable.flatMap(({ meta_data: meta }) => meta ?? []);
}

/** Returns a reader whose bytes last until its next call. For 100 MB, one buffer takes 50 ms with the checksums, and new ones 250 ms. */
function reusingSlice(source: Source): Source['slice'] {
  let buffer = Buffer.alloc(0);
  return async (start, end) => {
    const size = Math.max(0, Math.min(end, source.size) - start);
    if (size > buffer.length) buffer = Buffer.allocUnsafeSlow(2 * size);
    return buffer.subarray(0, await source.read(start, buffer.subarray(0, size), end));
  };
}
