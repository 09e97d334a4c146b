// Decodes the usual Parquet columns into whole arrays, several times faster than hyparquet, which remains the reader of all others.
// Source: the Apache Parquet format, "Data Pages" and `Encodings.md`.
import type { ColumnMetaData, DataReader, PageHeader, SchemaTree } from 'hyparquet' with {
  'resolution-mode': 'import',
};
import { BlockText } from './block-text';
import { type Column, isText } from './parquet-types';

/** Values of a column in one row group. With `indexes`, the values are a dictionary, and each row has an index into it. */
export interface Decoded {
  readonly values: Column;
  readonly indexes: Int32Array | undefined;
}

/** Steps of decoding that depend on the file and the column. */
export interface PageTools {
  header(reader: DataReader): PageHeader;
  /** Returns a page of the given size. */
  decompress(bytes: Buffer, size: number): Uint8Array;
  text(bytes: Uint8Array): string;
  /** Turns physical values into those that user code sees. */
  convert(column: Column): Column;
}

const NUMBERS = { INT32: Int32Array, INT64: BigInt64Array, FLOAT: Float32Array, DOUBLE: Float64Array } as const;
type PlainType = keyof typeof NUMBERS | 'BYTE_ARRAY';
/** Largest width of a packed value that one read of 32 bits covers, wherever in a byte the value starts. */
const WIDTH_MAX = 25;

const ENCODINGS: readonly string[] = ['PLAIN', 'PLAIN_DICTIONARY', 'RLE_DICTIONARY', 'RLE', 'BIT_PACKED'];

/** Reports whether a column is worth a call of `decodeChunk`. */
export function isUsual(tree: SchemaTree, { type, encodings }: ColumnMetaData): boolean {
  return plainTypeOf(tree) === type && encodings.every((encoding) => ENCODINGS.includes(encoding));
}

/** Returns the physical type of a column of signed numbers or text with one value in each row, and otherwise undefined. */
function plainTypeOf({ element, children }: SchemaTree): PlainType | undefined {
  const { type = '', converted_type: converted = '', logical_type: logical } = element;
  if (children.length > 0 || element.repetition_type === 'REPEATED') return undefined;
  if (type === 'BYTE_ARRAY') return isText(element) ? type : undefined;
  const unsigned = converted.startsWith('UINT') || (logical?.type === 'INTEGER' && !logical.isSigned);
  return type in NUMBERS && !unsigned ? (type as PlainType) : undefined;
}

/**
 * Decodes the pages of one column in one row group. Each entry of a dictionary is converted only once.
 * @returns undefined if a page has another encoding than plain values or a dictionary
 * @throws {Error} if the pages are damaged
 */
export function decodeChunk(chunk: Buffer, tree: SchemaTree, rows: number, tools: PageTools): Decoded | undefined {
  const type = plainTypeOf(tree)!;
  const plain = (bytes: Buffer, count: number): Column => tools.convert(plainValues(bytes, count, type, tools));
  const reader = { view: viewOf(chunk), offset: 0 };
  const pages: Decoded[] = [];
  /** Entries of the dictionary, followed by null. */
  let dictionary: Column = [null];
  for (let left = rows; left > 0;) {
    const header = tools.header(reader);
    const stored = part(chunk, reader.offset, header.compressed_page_size);
    reader.offset += stored.length;
    if (header.type === 'DICTIONARY_PAGE' && header.dictionary_page_header !== undefined) {
      const bytes = bufferOf(tools.decompress(stored, header.uncompressed_page_size));
      dictionary = [...Array.from(plain(bytes, header.dictionary_page_header.num_values)), null];
      continue;
    }
    const page = dataPage(header, stored, tree.element.repetition_type !== 'REQUIRED', tools);
    if (page === undefined) return undefined;
    if (!(page.count >= 0 && page.count <= left)) throw new Error('a column has more values than rows');
    const levels = page.levels && unlessAllDefined(page.levels, page.count);
    const count = levels?.reduce((sum, level) => sum + level, 0) ?? page.count;
    if (page.indexed && page.values[0]! > WIDTH_MAX) return undefined;
    if (page.indexed) {
      const indexes = indexesIn(page.values, count, dictionary.length - 1);
      const all = levels && spread(indexes, levels, dictionary.length - 1, new Int32Array(page.count));
      pages.push({ values: dictionary, indexes: all ?? indexes });
    } else {
      const values = plain(page.values, count);
      const all = levels && spread(values, levels, null, new Array<unknown>(page.count));
      pages.push({ values: all ?? values, indexes: undefined });
    }
    left -= page.count;
  }
  return joined(pages, rows);
}

interface DataPage {
  /** Number of rows. */
  readonly count: number;
  /** Definition levels of an optional column: 1 for a value, and 0 for null. */
  readonly levels: Buffer | undefined;
  readonly values: Buffer;
  /** Whether the values are indexes into the dictionary. */
  readonly indexed: boolean;
}

function dataPage(header: PageHeader, stored: Buffer, optional: boolean, tools: PageTools): DataPage | undefined {
  const { data_page_header: first, data_page_header_v2: second, uncompressed_page_size: size } = header;
  const { encoding = '', num_values: count = 0 } = first ?? second ?? {};
  const indexed = encoding.endsWith('_DICTIONARY');
  if (!indexed && encoding !== 'PLAIN') return undefined;
  if (first !== undefined) {
    if (optional && first.definition_level_encoding !== 'RLE') return undefined;
    const bytes = bufferOf(tools.decompress(stored, size));
    const levels = optional ? part(bytes, 4, bytes.readUInt32LE()) : undefined;
    return { count, levels, values: bytes.subarray(levels ? 4 + levels.length : 0), indexed };
  }
  // In version 2, only the values are compressed.
  const { repetition_levels_byte_length: skipped, definition_levels_byte_length: levelBytes } = second!;
  const start = skipped + levelBytes;
  const rest = stored.subarray(start);
  const values = second!.is_compressed === false || size === start ? rest : tools.decompress(rest, size - start);
  return { count, levels: optional ? part(stored, skipped, levelBytes) : undefined, values: bufferOf(values), indexed };
}

function plainValues(bytes: Buffer, count: number, type: PlainType, tools: PageTools): Column {
  if (type !== 'BYTE_ARRAY') {
    const Numbers = NUMBERS[type];
    // A typed array needs aligned bytes, and so a copy.
    return new Numbers(new Uint8Array(part(bytes, 0, count * Numbers.BYTES_PER_ELEMENT)).buffer);
  }
  const text = new BlockText(bytes);
  const view = viewOf(bytes);
  const strings: string[] = [];
  for (let end = 0; strings.length < count;) {
    const start = end + 4;
    end = start + view.getUint32(end, true);
    if (end > bytes.length) throw new Error('a page ends early');
    strings.push(text.asciiSlice(start, end) ?? tools.text(bytes.subarray(start, end)));
  }
  return strings;
}

/** Returns the definition levels, or undefined if no row is null. */
function unlessAllDefined(bytes: Buffer, count: number): Int32Array | undefined {
  const reader = { view: viewOf(bytes), offset: 0 };
  if (count === 0 || (varint(reader) === 2 * count && bytes[reader.offset] === 1)) return undefined;
  const levels = unpack(bytes, 1, count);
  return levels.includes(0) ? levels : undefined;
}

/** Decodes the hybrid of run lengths and packed bits. */
function unpack(bytes: Buffer, width: number, count: number): Int32Array {
  const values = new Int32Array(count);
  // The padding lets a read of 32 bits start at the last byte.
  const view = viewOf(Buffer.concat([bytes], bytes.length + 4));
  const mask = 2 ** width - 1;
  const reader = { view, offset: 0 };
  for (let filled = 0; filled < count;) {
    const header = varint(reader);
    const at = reader.offset;
    const packed = (header & 1) === 1;
    const length = Math.min((header >>> 1) * (packed ? 8 : 1), count - filled);
    if (at + Math.ceil(((packed ? length : 1) * width) / 8) > bytes.length) throw new Error('a page ends early');
    if (packed) unpackBits(view, at, width, values, filled, filled + length);
    else values.fill(view.getInt32(at, true) & mask, filled, filled + length);
    reader.offset += packed ? (header >>> 1) * width : Math.ceil(width / 8);
    filled += length;
  }
  return values;
}

function varint(reader: DataReader): number {
  let value = 0;
  for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
    byte = reader.view.getUint8(reader.offset++);
    value |= (byte & 0x7f) << shift;
  }
  return value;
}

function unpackBits(view: DataView, start: number, width: number, values: Int32Array, from: number, to: number): void {
  const mask = (1 << width) - 1;
  for (let at = from, bit = 0; at < to; at++, bit += width) {
    values[at] = (view.getInt32(start + (bit >>> 3), true) >> (bit & 7)) & mask;
  }
}

function indexesIn(bytes: Buffer, count: number, entries: number): Int32Array {
  const indexes = unpack(bytes.subarray(1), bytes[0] ?? 0, count);
  for (let at = 0; at < count; at++)
    if (indexes[at]! >= entries) throw new Error('an index lies outside its dictionary');
  return indexes;
}

/** Fills `rows` with the values, and with `absent` where a row is null. */
function spread<Rows extends Int32Array | unknown[]>(
  values: Column,
  levels: Int32Array,
  absent: unknown,
  rows: Rows,
): Rows {
  for (let at = 0, next = 0; at < rows.length; at++) rows[at] = levels[at] === 0 ? absent : values[next++];
  return rows;
}

function joined(pages: readonly Decoded[], rows: number): Decoded {
  const [first] = pages as [Decoded];
  if (pages.length === 1) return first;
  const indexed = pages.every(({ values, indexes }) => values === first.values && indexes !== undefined);
  const all: Int32Array | unknown[] = indexed ? new Int32Array(rows) : new Array<unknown>(rows);
  let row = 0;
  for (const page of pages) {
    const cells = indexed ? page.indexes! : valuesOf(page, 0, (page.indexes ?? page.values).length);
    for (let at = 0; at < cells.length; at++) all[row++] = cells[at];
  }
  return all instanceof Int32Array ? { values: first.values, indexes: all } : { values: all, indexes: undefined };
}

/** Returns the values of some rows. */
export function valuesOf({ values, indexes }: Decoded, start: number, end: number): unknown[] {
  const some = new Array<unknown>(end - start);
  if (indexes === undefined) for (let at = start; at < end; at++) some[at - start] = values[at];
  else for (let at = start; at < end; at++) some[at - start] = values[indexes[at]!];
  return some;
}

function part(bytes: Buffer, start: number, size: number): Buffer {
  if (!(size >= 0 && start + size <= bytes.length)) throw new Error('a page ends early');
  return bytes.subarray(start, start + size);
}

function bufferOf({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}

function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}
