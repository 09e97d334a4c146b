// Fetches the pages of a row group. A group of any size needs only a window of each column in memory.
import { crc32 } from 'node:zlib';
import type { ColumnMetaData, PageHeader } from 'hyparquet' with { 'resolution-mode': 'import' };
import { viewOf } from './encodings';
import type { Library } from './library';
import { checkStruct } from './thrift';

/** Compressed size of the windows of all columns together. A row group up to this size is fetched at once. */
const WINDOWS_BYTES = 16 * 2 ** 20;
const WINDOW_BYTES_MIN = 64 * 1024;
/** Largest gap between two column chunks that one request covers. To read so much costs less than another request. */
const GAP_BYTES_MAX = 64 * 1024;
const HEADER_BYTES_USUAL = 256;
/** Maximum size of a page header, which may hold two values as statistics. */
const HEADER_BYTES_MAX = 16 * 2 ** 20;
/** Maximum size of the current pages and the dictionaries of all columns together, after decompression. */
export const PAGES_BYTES_MAX = 512 * 2 ** 20;

export type Slice = (start: number, end: number) => Promise<Buffer>;

/** State that the chunks of a row group share. */
interface Group {
  readonly library: Library;
  readonly slice: Slice;
  pagesBytes: number;
}

/** Returns a cursor for each column chunk. Neighbouring chunks come in one request. */
export async function openChunks(library: Library, slice: Slice, metas: readonly ColumnMetaData[]): Promise<Chunk[]> {
  const share = WINDOWS_BYTES / metas.reduce((sum, meta) => sum + Number(meta.total_compressed_size), 1);
  const windows = metas.map((meta, index) => {
    // Some writers give 0 as the offset of a dictionary that does not exist.
    const start = Number(meta.dictionary_page_offset ?? 0) || Number(meta.data_page_offset);
    const size = Number(meta.total_compressed_size);
    return { meta, index, start, end: start + Math.min(size, Math.max(WINDOW_BYTES_MIN, Math.ceil(size * share))) };
  });
  const requests: (typeof windows)[] = [];
  for (const window of windows.sort((a, b) => a.start - b.start)) {
    const last = requests.at(-1);
    if (last !== undefined && window.start - last.at(-1)!.end <= GAP_BYTES_MAX) last.push(window);
    else requests.push([window]);
  }
  const group: Group = { library, slice, pagesBytes: 0 };
  const chunks: Chunk[] = [];
  const fetches = requests.map(async (request) => {
    const from = request[0]!.start;
    const bytes = await slice(from, request.at(-1)!.end);
    for (const { meta, index, start, end } of request)
      chunks[index] = new Chunk(group, meta, start, bytes.subarray(start - from, end - from));
  });
  await Promise.all(fetches);
  return chunks;
}

/** Reports whether the first data page of a chunk has a checksum. Reads little more than the page's header. */
export async function startsWithChecksum(library: Library, slice: Slice, meta: ColumnMetaData): Promise<boolean> {
  const start = Number(meta.data_page_offset);
  const chunk = new Chunk(
    { library, slice, pagesBytes: 0 },
    meta,
    start,
    await slice(start, start + HEADER_BYTES_USUAL),
  );
  return (await chunk.header()).crc !== undefined;
}

/** Cursor over the pages of one column in one row group. */
export class Chunk {
  private readonly windowBytes: number;
  private readonly end: number;
  private pageBytes = 0;

  /** @param held bytes of the file from `offset` on */
  constructor(
    private readonly group: Group,
    readonly meta: ColumnMetaData,
    private offset: number,
    private held: Buffer,
  ) {
    this.windowBytes = held.length;
    this.end = offset + Number(meta.total_compressed_size);
  }

  get hasPages(): boolean {
    return this.offset < this.end;
  }

  /** Returns the next page as it is stored. @throws {Error} if the page is damaged or too large */
  async next(): Promise<{ header: PageHeader; stored: Buffer }> {
    if (!this.hasPages) throw new Error('it has fewer values than rows');
    const header = await this.header();
    this.account(header);
    const size = header.compressed_page_size;
    await this.hold(size);
    if (this.held.length < size) throw new Error('a page ends early');
    const stored = this.take(size);
    if (header.crc !== undefined && (size === 0 ? 0 : crc32(stored)) !== header.crc >>> 0)
      throw new Error('the checksum of a page is wrong, so the file is damaged');
    return { header, stored };
  }

  /** Parses a page header. Its size is known only afterwards, so a header at the end of the window needs a second try. */
  async header(): Promise<PageHeader> {
    for (;;) {
      const { length } = this.held;
      const final = this.offset + length >= this.end || length >= HEADER_BYTES_MAX;
      const reader = { view: viewOf(this.held), offset: 0 };
      try {
        checkStruct(this.held);
        const header = this.group.library.parquetHeader(reader);
        if (reader.offset < length || final) {
          this.take(reader.offset);
          return header;
        }
      } catch (error) {
        if (final) throw error;
      }
      await this.hold(2 * length + 1);
      if (this.held.length <= length) throw new Error('a page ends early');
    }
  }

  private account({ type, compressed_page_size: stored, uncompressed_page_size: size }: PageHeader): void {
    if (!(stored >= 0 && size >= 0)) throw new Error('a page header is damaged');
    this.group.pagesBytes += size - this.pageBytes;
    this.pageBytes = type === 'DICTIONARY_PAGE' ? 0 : size;
    if (this.group.pagesBytes <= PAGES_BYTES_MAX) return;
    throw new Error(
      `one page of each column takes more than ${PAGES_BYTES_MAX / 2 ** 20} MiB in all; name fewer input.columns, or write the file with smaller row groups`,
    );
  }

  private async hold(size: number): Promise<void> {
    if (this.held.length >= size) return;
    const { offset, held } = this;
    const end = Math.max(offset + size, Math.min(this.end, offset + Math.max(size, held.length) + this.windowBytes));
    // The few bytes in hand are read again, because joining them with the rest would copy a whole page.
    this.held = await this.group.slice(offset, end);
  }

  private take(size: number): Buffer {
    const bytes = this.held.subarray(0, size);
    // Even an empty view would keep the window in memory.
    this.held = size < this.held.length ? this.held.subarray(size) : Buffer.alloc(0);
    this.offset += size;
    return bytes;
  }
}
