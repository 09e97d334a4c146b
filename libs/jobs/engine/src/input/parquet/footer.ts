import type { FileMetaData } from 'hyparquet' with { 'resolution-mode': 'import' };
import type { Source } from '@synod/files';
import { blamed, sliceOf } from './blame';
import type { Slice } from './chunks';
import { loadLibrary } from './library';
import { checkStruct } from './thrift';

/** Name of the writer in the footers of Synod's own files. */
export const OWN_WRITER = 'Synod';
/** Size of the first read from the end of a file. Most footers fit in it. */
const TAIL_BYTES = 64 * 1024;
/** Size of the footer's length and the magic number, with which a file ends. */
const TRAILER_BYTES = 8;

/** @param file name of the file @throws {AttemptError} if the footer is damaged */
export async function metadataOf(source: Source, file: string): Promise<FileMetaData> {
  const { parquetMetadata, parquetSchema } = await loadLibrary();
  try {
    const metadata = parquetMetadata(await readFooter(sliceOf(source), source.size), { geoparquet: false });
    // This call fails if the elements of the schema form no tree.
    parquetSchema(metadata);
    return metadata;
  } catch (error) {
    throw blamed(error, file);
  }
}

/**
 * Returns the end of a file from its footer on. If the trailer is wrong, returns bytes in which hyparquet finds and names that fault.
 * @throws {Error} if a size in the footer is impossible
 */
async function readFooter(slice: Slice, size: number): Promise<Uint8Array> {
  const tail = new Uint8Array(await slice(Math.max(0, size - TAIL_BYTES), size));
  const trailer = Buffer.from(tail.subarray(-TRAILER_BYTES));
  const length = trailer.toString('latin1', 4) === 'PAR1' ? trailer.readUInt32LE() + TRAILER_BYTES : Infinity;
  if (length > size) return tail;
  const footer =
    length <= tail.length
      ? tail.subarray(-length)
      : Buffer.concat([await slice(size - length, size - tail.length), tail]);
  checkStruct(footer);
  return footer;
}
