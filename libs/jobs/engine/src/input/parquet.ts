import { isUtf8 } from 'node:buffer';
import { brotliDecompressSync, gunzipSync } from 'node:zlib';
import type * as Hyparquet from 'hyparquet' with { 'resolution-mode': 'import' };
import type { Source } from '@synod/files';
import type { Reading } from '../settings/reading';
import { badInput } from '../tasks/failure';
import { type Block, type Columns, Document } from './block';
import { checkColumns, type RowMaker, rowMaker } from './table';
import { type Decoded, decodeChunk, isUsual, valuesOf } from './parquet-pages';
import { type Column, columnConverter, rawSchema } from './parquet-types';

/** Row group of a Parquet file, the unit in which tasks divide the file. */
export interface RowGroup {
  readonly index: number;
  /** Offsets of the group in the file. The group belongs to the range that holds `start`. */
  readonly start: number;
  readonly end: number;
  /** Compressed size of the columns that the job reads. */
  readonly wantedBytes: number;
  readonly firstRow: number;
  readonly rows: number;
}

interface WantedColumn {
  readonly name: string;
  readonly tree: Hyparquet.SchemaTree;
  readonly convert: (column: Column) => Column;
}

/** Parquet file whose footer has been read. Source: the Apache Parquet format, `parquet.thrift` and `LogicalTypes.md`. */
export class ParquetFile {
  readonly groups: RowGroup[] = [];
  private readonly document: Document;
  private readonly columns: readonly WantedColumn[];
  private readonly make: RowMaker<readonly Decoded[]>;
  private readonly schema: Hyparquet.SchemaElement[];

  /** @throws {AttemptError} if the file is damaged, lacks a named column, or has a column that cannot be read exactly */
  static async open(source: Source, rawName: Buffer, reading: Reading): Promise<ParquetFile> {
    // The libraries load on first use, because every executor would pay for them at its start.
    const library = await import('hyparquet');
    const metadata = await decoding(source, rawName.toString(), (file) =>
      library.parquetMetadataAsync(file, { initialFetchSize: 64 * 1024, geoparquet: false }),
    );
    return new ParquetFile(library, source, rawName, metadata, reading);
  }

  private constructor(
    private readonly library: typeof Hyparquet,
    private readonly source: Source,
    rawName: Buffer,
    private readonly metadata: Hyparquet.FileMetaData,
    private readonly reading: Reading,
  ) {
    this.document = new Document(rawName, 'parquet');
    const { name } = this.document;
    const { children } = library.parquetSchema(metadata);
    const present = children.map(({ element }) => element.name);
    const columns = reading.columns ?? present;
    checkColumns(name, present, columns);
    const repeated = columns.find((column) => present.indexOf(column) !== present.lastIndexOf(column));
    if (repeated !== undefined) throw badInput(`in ${name}, the column ${JSON.stringify(repeated)} occurs twice`);
    this.columns = columns.map((column) => {
      const tree = children[present.indexOf(column)]!;
      return { name: column, tree, convert: columnConverter(name, tree) };
    });
    this.make = rowMaker(columns.map((column, at) => [column, cellCode(`values[${at}]`)]));
    this.schema = rawSchema(metadata.schema);
    let firstRow = 0;
    for (const [index, { columns: chunks, num_rows }] of metadata.row_groups.entries()) {
      const all = chunks.flatMap(({ meta_data }) => meta_data ?? []);
      const sizeOf = (some: typeof all): number => some.reduce((sum, it) => sum + Number(it.total_compressed_size), 0);
      const start = Number(all[0]?.data_page_offset ?? 0);
      const wantedBytes = sizeOf(all.filter(({ path_in_schema }) => columns.includes(path_in_schema[0]!)));
      const rows = Number(num_rows);
      if (rows > 0 && start >= source.size)
        throw badInput(`cannot read ${name} as Parquet: a row group lies outside the file`);
      if (rows > 0) this.groups.push({ index, start, end: start + sizeOf(all), wantedBytes, firstRow, rows });
      firstRow += rows;
    }
  }

  /** Decodes the wanted columns of a row group. Rows are built only when user code asks for them. */
  async read({ index, firstRow, rows }: RowGroup): Promise<Block> {
    const { document, make } = this;
    const group = this.metadata.row_groups[index]!;
    const values = await decoding(this.source, document.name, (file) =>
      Promise.all(
        this.columns.map(
          async (column) => (await this.readUsual(file, group, column)) ?? this.readAny(file, group, column),
        ),
      ),
    );
    const at = (row: number): object => make(values, row - firstRow);
    const columns = (start: number, end: number): Columns =>
      Object.fromEntries(
        this.columns.map(({ name }, column) => [name, valuesOf(values[column]!, start - firstRow, end - firstRow)]),
      );
    return { document, offset: firstRow, bytes: NO_BYTES, rows: { count: rows, at, columns } };
  }

  /** Decodes a column of a usual type and encoding. Returns undefined for any other column. */
  private async readUsual(
    file: Hyparquet.AsyncBuffer,
    group: Hyparquet.RowGroup,
    { name, tree, convert }: WantedColumn,
  ): Promise<Decoded | undefined> {
    const chunk = group.columns.find(({ meta_data }) => meta_data?.path_in_schema[0] === name);
    const meta = chunk?.file_path ? undefined : chunk?.meta_data;
    if (meta === undefined || !isUsual(tree, meta)) return undefined;
    const { parquetHeader } = await import('hyparquet/src/column.js');
    const { decompressPage } = await import('hyparquet/src/datapage.js');
    const compressors = await codecs();
    // Some writers give 0 as the offset of a dictionary that does not exist.
    const start = Number(meta.dictionary_page_offset ?? 0) || Number(meta.data_page_offset);
    const bytes = Buffer.from(await file.slice(start, start + Number(meta.total_compressed_size)));
    return decodeChunk(bytes, tree, Number(group.num_rows), {
      header: parquetHeader,
      decompress: (page, size) =>
        decompressPage(new Uint8Array(page.buffer, page.byteOffset, page.length), size, meta.codec, compressors),
      text: (text) => this.text(text),
      convert,
    });
  }

  private async readAny(
    file: Hyparquet.AsyncBuffer,
    group: Hyparquet.RowGroup,
    { name, convert }: WantedColumn,
  ): Promise<Decoded> {
    const rows = Number(group.num_rows);
    const scan = await this.library.parquetScan({
      file,
      metadata: { ...this.metadata, schema: this.schema, row_groups: [group], num_rows: group.num_rows },
      columns: [name],
      compressors: await codecs(),
      parsers: { stringFromBytes: (bytes: Uint8Array) => this.text(bytes) },
      utf8: false,
      useOffsetIndex: false,
    });
    const column = await scan.readColumn({ column: name, rowStart: 0, rowEnd: rows });
    if (column.length !== rows) throw new Error(`a column has ${column.length} values for ${rows} rows`);
    return { values: convert(column), indexes: undefined };
  }

  private text(bytes: Uint8Array): string {
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
    if (!text.includes('\ufffd') || this.reading.invalidUtf8 === 'replace' || isUtf8(bytes)) return text;
    throw new Error("a string is not valid UTF-8; set input.invalidUtf8 to 'replace'");
  }
}

/** Returns the code for the value of a `Decoded` column in the row `at`. */
function cellCode(column: string): string {
  return `${column}.values[${column}.indexes === undefined ? at : ${column}.indexes[at]]`;
}

const NO_BYTES = Buffer.alloc(0);

async function codecs(): Promise<Hyparquet.Compressors> {
  const { compressors } = await import('hyparquet-compressors');
  // The library expects each page in a buffer of its own.
  const own = (bytes: Buffer): Uint8Array => new Uint8Array(bytes);
  return { ...compressors, GZIP: (page) => own(gunzipSync(page)), BROTLI: (page) => own(brotliDecompressSync(page)) };
}

/** Runs the decoder. An error of a read stays what it is, because another attempt may succeed. Any other error blames the file. */
async function decoding<T>(
  source: Source,
  name: string,
  decode: (file: Hyparquet.AsyncBuffer) => Promise<T>,
): Promise<T> {
  let readError: Error | undefined;
  const slice = (start: number, end = source.size): Promise<ArrayBuffer> =>
    source.slice(start, end).then(
      ({ buffer, length }) => (buffer.byteLength === length ? buffer : buffer.slice(0, length)),
      (error: unknown) => Promise.reject((readError = error as Error)),
    );
  try {
    return await decode({ byteLength: source.size, slice });
  } catch (error) {
    throw readError ?? badInput(`cannot read ${name} as Parquet: ${(error as Error).message}`);
  }
}
