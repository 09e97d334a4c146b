// Source: the Apache Parquet format, "Data Pages".
import type { Encoding, PageHeader } from 'hyparquet' with { 'resolution-mode': 'import' };
import type { Vector } from '../../api/job';
import type { Chunk } from './chunks';
import { part, Runs, type Take, valuesIn } from './encodings';
import { decompress, type Library } from './library';
import type { Column, LeafType } from './types';

/** Number of levels that are decoded at once to count the values of a page. */
const COUNTED_LEVELS = 16_384;

/** Column of the file that has no children. Each of its entries is a value, a null or an empty list. */
export interface Leaf extends LeafType {
  readonly path: readonly string[];
  /** Definition level of an entry that has a value. */
  readonly definitionMax: number;
  readonly repetitionMax: number;
}

export interface Entries {
  /** Absent if every entry has a value. */
  readonly definitions: Int32Array | undefined;
  /** Absent outside lists. */
  readonly repetitions: Int32Array | undefined;
  /** Values of the entries that have one, as user code sees them. A dictionary ends with null. */
  readonly present: Vector;
}

/** Parts of a data page, after decompression. */
interface PageParts {
  readonly count: number;
  readonly encoding: Encoding;
  readonly repetitions: Buffer;
  readonly definitions: Buffer;
  readonly values: Buffer;
}

/** Cursor over the entries of a leaf in one row group. Keeps one page, and converts only the entries that are taken. */
export class Pages {
  /** Number of entries left in the current page. */
  left = 0;
  private dictionary: Column = [null];
  private definitions: Runs | undefined;
  private repetitions: Runs | undefined;
  private values: Take | Runs = () => [];

  constructor(
    private readonly library: Library,
    readonly leaf: Leaf,
    readonly chunk: Chunk,
  ) {}

  /** Reads on until a page has entries left. */
  async fill(): Promise<void> {
    while (this.left === 0) {
      const { header, stored } = await this.chunk.next();
      if (header.type === 'DICTIONARY_PAGE') await this.readDictionary(header, stored);
      else if (header.type !== 'INDEX_PAGE') this.open(await this.partsOf(header, stored));
    }
  }

  /** Returns the next entries. @param count at most `left` */
  take(count: number): Entries {
    const { leaf, values } = this;
    const definitions = this.definitions?.take(count);
    const length = definitions === undefined ? count : countOf(definitions, leaf.definitionMax);
    this.left -= count;
    return {
      definitions: length === count ? undefined : definitions,
      repetitions: this.repetitions?.take(count),
      present: values instanceof Runs ? this.lookUp(values.take(length)) : plain(leaf.convert(values(length))),
    };
  }

  private lookUp(codes: Int32Array): Vector {
    const { dictionary, leaf } = this;
    if (leaf.mutable) return plain(leaf.convert(Array.from(codes, (code) => dictionary[code])));
    if (Array.isArray(dictionary)) return { length: codes.length, values: dictionary, codes };
    const numbers = dictionary instanceof Int32Array ? new Int32Array(codes.length) : new Float64Array(codes.length);
    for (let at = 0; at < codes.length; at++) numbers[at] = dictionary[codes[at]!] as number;
    return plain(numbers);
  }

  private async readDictionary(header: PageHeader, stored: Buffer): Promise<void> {
    const { leaf, library, chunk } = this;
    const count = header.dictionary_page_header?.num_values ?? -1;
    const bytes = await decompress(stored, header.uncompressed_page_size, chunk.meta.codec);
    if (!(count >= 0 && count <= 8 * bytes.length)) throw new Error('a page header is damaged');
    const physical = valuesIn(library, bytes, 'PLAIN', count, leaf)(count);
    this.dictionary = leaf.mutable ? physical : leaf.convert(physical);
    if (Array.isArray(this.dictionary)) this.dictionary.push(null);
  }

  private async partsOf(header: PageHeader, stored: Buffer): Promise<PageParts> {
    const { data_page_header: first, data_page_header_v2: second, uncompressed_page_size: size } = header;
    const { codec } = this.chunk.meta;
    if (second !== undefined) {
      // In version 2, only the values are compressed.
      const repetitions = part(stored, 0, second.repetition_levels_byte_length);
      const definitions = part(stored, repetitions.length, second.definition_levels_byte_length);
      const start = repetitions.length + definitions.length;
      const rest = stored.subarray(start);
      const values = second.is_compressed === false ? rest : await decompress(rest, size - start, codec);
      return { count: second.num_values, encoding: second.encoding, repetitions, definitions, values };
    }
    if (first === undefined) throw new Error('a page header is damaged');
    let values = await decompress(stored, size, codec);
    const levels = (max: number, encoding: Encoding): Buffer => {
      if (max === 0) return values.subarray(0, 0);
      if (encoding === 'BIT_PACKED')
        throw new Error('levels in the encoding BIT_PACKED are not read; write the file again');
      const bytes = part(values, 4, values.readUInt32LE());
      values = values.subarray(4 + bytes.length);
      return bytes;
    };
    const repetitions = levels(this.leaf.repetitionMax, first.repetition_level_encoding);
    const definitions = levels(this.leaf.definitionMax, first.definition_level_encoding);
    return { count: first.num_values, encoding: first.encoding, repetitions, definitions, values };
  }

  private open({ count, encoding, repetitions, definitions, values }: PageParts): void {
    const { leaf, dictionary } = this;
    const { definitionMax, repetitionMax } = leaf;
    if (!(count >= 0 && count <= this.chunk.meta.num_values)) throw new Error('a page header is damaged');
    if (count === 0) return;
    const full = definitionMax === 0 || levelsIn(definitions, definitionMax).beginsWith(definitionMax, count);
    this.left = count;
    this.definitions = full ? undefined : levelsIn(definitions, definitionMax);
    this.repetitions = repetitionMax === 0 ? undefined : levelsIn(repetitions, repetitionMax);
    if (encoding === 'PLAIN_DICTIONARY' || encoding === 'RLE_DICTIONARY') {
      this.values = new Runs(values.subarray(1), values[0] ?? 1, dictionary.length - Number(Array.isArray(dictionary)));
    } else {
      const total = full ? count : valueCount(definitions, definitionMax, count);
      this.values = valuesIn(this.library, values, encoding, total, leaf);
    }
  }
}

function plain(values: Column): Vector {
  return { length: values.length, values, codes: undefined };
}

function levelsIn(bytes: Buffer, max: number): Runs {
  return new Runs(bytes, 32 - Math.clz32(max), max + 1);
}

function valueCount(definitions: Buffer, max: number, entries: number): number {
  const levels = levelsIn(definitions, max);
  let total = 0;
  for (let left = entries; left > 0; left -= COUNTED_LEVELS)
    total += countOf(levels.take(Math.min(left, COUNTED_LEVELS)), max);
  return total;
}

export function countOf(levels: Int32Array, level: number): number {
  let count = 0;
  for (let at = 0; at < levels.length; at++) if (levels[at] === level) count++;
  return count;
}
