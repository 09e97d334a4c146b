// A Parquet file is read in batches of rows, and only in the columns that the job names, or else in all:
//
//   chunks.ts     fetches a window of each column, and verifies its pages
//   pages.ts      keeps one page of a column, and decodes some entries at a time (encodings.ts)
//   types.ts      converts them into the values that user code sees, by their meaning.ts
//   columns.ts    adds the nulls, and assembles the lists, maps and records of schema.ts
import type * as Hyparquet from 'hyparquet' with { 'resolution-mode': 'import' };
import type { Source } from '@synod/files';
import type { Vector } from '../../api/job';
import { badInput } from '../../attempt/failure';
import { BATCH_ROWS, type Block, Document, type Rows } from '../block';
import { type FileReading, type Projection, projectionOf } from '../projection';
import { type RowMaker, rowMaker } from '../table';
import { blamed, sliceOf } from './blame';
import { openChunks, type Slice } from './chunks';
import { columnReader } from './columns';
import { metadataOf } from './footer';
import { type Library, loadLibrary } from './library';
import { type Leaf, Pages } from './pages';
import { type Shape, shapeOf } from './schema';
import { leafType } from './types';

/** Maximum number of cells in a batch, so that a wide table has short batches. */
const BATCH_CELLS_MAX = 2 ** 17;
const NO_BYTES = Buffer.alloc(0);

/** Row group of a Parquet file, the unit in which tasks divide the file. */
export interface RowGroup {
  /** Offsets of the group in the file. The group belongs to the range that holds `start`. */
  readonly start: number;
  readonly end: number;
  /** Column chunk of each leaf that the job reads. */
  readonly chunks: readonly Hyparquet.ColumnMetaData[];
  /** Compressed size of these chunks. */
  readonly wantedBytes: number;
  readonly firstRow: number;
  readonly rows: number;
}

/** Parquet file whose footer has been read. Source: the Apache Parquet format, `parquet.thrift`. */
export class ParquetFile {
  readonly groups: RowGroup[] = [];
  private readonly projection: Projection;
  private readonly shapes: readonly Shape[];
  private readonly leaves: readonly Leaf[];
  /** Names of the file's columns that the job reads, followed by those of the constants. */
  private readonly names: readonly string[];
  private readonly make: RowMaker<readonly Vector[]>;
  private readonly batchRows: number;

  /** @throws {AttemptError} if the file is damaged or encrypted, lacks a named column, or has a column that cannot be read exactly */
  static async open(source: Source, rawName: Buffer, reading: FileReading): Promise<ParquetFile> {
    const library = await loadLibrary();
    const document = new Document(rawName, 'parquet');
    const metadata = await metadataOf(source, document.name);
    try {
      const parquet = new ParquetFile(library, sliceOf(source), document, metadata, reading);
      if (parquet.groups.every(({ start }) => start >= 0 && start < source.size)) return parquet;
      throw new Error('a row group lies outside the file');
    } catch (error) {
      throw blamed(error, document.name);
    }
  }

  private constructor(
    private readonly library: Library,
    private readonly slice: Slice,
    private readonly document: Document,
    metadata: Hyparquet.FileMetaData,
    reading: FileReading,
  ) {
    const { children } = library.parquetSchema(metadata);
    const present = children.map(({ element }) => element.name);
    const { named, constants } = (this.projection = projectionOf(document.name, present, reading));
    const repeated = named.find((column) => present.indexOf(column) !== present.lastIndexOf(column));
    if (repeated !== undefined)
      throw badInput(`in ${document.name}, the column ${JSON.stringify(repeated)} occurs twice`);
    const refuse = ({ path }: Hyparquet.SchemaTree, problem: string): never => this.refuse(path, problem);
    this.shapes = named.map((name) => {
      const tree = children[present.indexOf(name)]!;
      const declared = tree.children.length === 0 ? reading.declared?.get(name) : undefined;
      return shapeOf(tree, { typeOf: (element) => leafType(library, element, reading, declared), refuse });
    });
    this.leaves = this.shapes.flatMap(({ leaves }) => leaves);
    this.names = [...named, ...constants.map(([name]) => name)];
    this.make = rowMaker(this.names.map((name, at) => [name, cellCode(`values[${at}]`)]));
    this.batchRows = Math.min(reading.batchRows ?? BATCH_ROWS, Math.ceil(BATCH_CELLS_MAX / this.leaves.length));
    const paths = children.flatMap(leafPaths);
    const places = this.leaves.map(({ path }) => paths.indexOf(path));
    let firstRow = 0;
    for (const { columns, num_rows } of metadata.row_groups) {
      const rows = Number(num_rows);
      if (!(rows >= 0)) throw new Error('a row group has no number of rows');
      if (rows === 0) continue;
      const chunks = places.map((place) => this.checkedChunk(columns[place], paths[place]!));
      const all = columns.flatMap(({ meta_data }) => meta_data ?? []);
      // If the job reads no column, no page contradicts a damaged schema or number of rows.
      if (columns.length !== paths.length) throw new Error('a row group has other columns than the schema');
      if (!all.some(({ num_values }) => num_values >= rows))
        throw new Error('a row group has more rows than its columns have values');
      const start = Number(all[0]?.data_page_offset ?? 0);
      this.groups.push({ start, end: start + sizeOf(all), chunks, wantedBytes: sizeOf(chunks), firstRow, rows });
      firstRow += rows;
    }
  }

  /** Yields the rows of a group in batches. A batch ends where a page of any column does, so no values are copied to join pages. */
  async *batches({ chunks: metas, firstRow, rows }: RowGroup): AsyncGenerator<Block> {
    const { library, document, leaves } = this;
    /** Index of the column that an error belongs to. */
    let at = -1;
    try {
      const chunks = await openChunks(library, this.slice, metas);
      const pagesOf = (leaf: Leaf): Pages => new Pages(library, leaf, chunks[leaves.indexOf(leaf)]!);
      const columns = this.shapes.map((shape) => columnReader(shape, pagesOf));
      for (let done = 0; done < rows;) {
        for (at = 0; at < columns.length; at++) if (columns[at]!.ready === 0) await columns[at]!.fill();
        const count = Math.min(rows - done, this.batchRows, ...columns.map(({ ready }) => ready));
        const vectors: Vector[] = [];
        for (at = 0; at < columns.length; at++) vectors.push(columns[at]!.take(count));
        yield {
          document,
          offset: firstRow + done,
          bytes: NO_BYTES,
          rows: this.rowsOf(vectors, firstRow + done, count),
        };
        done += count;
      }
      at = columns.findIndex(({ ready }) => ready > 0);
      if (at >= 0) throw new Error('it has more values than rows');
    } catch (error) {
      throw blamed(error, document.name, this.projection.named[at]);
    }
  }

  private rowsOf(vectors: Vector[], first: number, count: number): Rows {
    const { make, names } = this;
    for (const [, value] of this.projection.constants)
      vectors.push({ length: count, values: [value], codes: new Int32Array(count) });
    return {
      count,
      at: (row) => make(vectors, row - first),
      vectors: (start, end) =>
        Object.fromEntries(names.map((name, at) => [name, partOf(vectors[at]!, start - first, end - first)])),
    };
  }

  private checkedChunk(chunk: Hyparquet.ColumnChunk | undefined, path: readonly string[]): Hyparquet.ColumnMetaData {
    if (chunk?.crypto_metadata !== undefined) this.refuse(path, 'is encrypted');
    if (chunk?.file_path) this.refuse(path, 'lies in another file');
    if (chunk?.meta_data?.path_in_schema.join() === path.join()) return chunk.meta_data;
    throw new Error(`a row group lacks the column ${JSON.stringify(path.join('.'))}`);
  }

  private refuse(path: readonly string[], problem: string): never {
    throw badInput(
      `the column ${JSON.stringify(path.join('.'))} of ${this.document.name} ${problem}; name the other columns in input.columns`,
    );
  }
}

/** Returns the paths of the leaves in the order of their chunks. */
function leafPaths({ element, children, path }: Hyparquet.SchemaTree): (readonly string[])[] {
  return children.length === 0 && element.type !== undefined ? [path] : children.flatMap(leafPaths);
}

function sizeOf(chunks: readonly Hyparquet.ColumnMetaData[]): number {
  return chunks.reduce((sum, chunk) => sum + Number(chunk.total_compressed_size), 0);
}

/** Returns the code for the value of a vector in the row `at`. */
function cellCode(vector: string): string {
  return `${vector}.values[${vector}.codes === undefined ? at : ${vector}.codes[at]]`;
}

function partOf(vector: Vector, start: number, end: number): Vector {
  const { values, codes } = vector;
  const length = end - start;
  if (length === vector.length) return vector;
  if (codes !== undefined) return { length, values, codes: codes.slice(start, end) };
  return { length, values: (values as unknown[]).slice(start, end), codes };
}
