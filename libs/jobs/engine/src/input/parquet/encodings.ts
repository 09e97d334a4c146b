// Decodes the values of a page, some at a time. Source: the Apache Parquet format, `Encodings.md`.
import type { DataReader, Encoding, SchemaElement } from 'hyparquet' with { 'resolution-mode': 'import' };
import { BlockText } from '../block-text';
import type { Library } from './library';
import type { Column, LeafType } from './types';

/** Returns the next physical values of a page. Text is already decoded. */
export type Take = (count: number) => Column;

const NUMBERS = { INT32: Int32Array, INT64: BigInt64Array, FLOAT: Float32Array, DOUBLE: Float64Array } as const;
/** Largest width of a packed value that one read of 32 bits covers, wherever in a byte the value starts. */
const FAST_WIDTH_MAX = 25;

/** Returns a cursor over the `total` values of a page without a dictionary. */
export function valuesIn(library: Library, bytes: Buffer, encoding: Encoding, total: number, leaf: LeafType): Take {
  const { type = 'BYTE_ARRAY', type_length: width } = leaf.element;
  const reader = { view: viewOf(bytes), offset: 0 };
  const lengths = (): Int32Array => {
    checkDeltaHeader(library, reader);
    const all = new Int32Array(total);
    library.deltaBinaryUnpack(reader, total, all);
    return all;
  };
  let next = 0;
  if (total === 0) return () => [];
  if (encoding === 'DELTA_LENGTH_BYTE_ARRAY') {
    const sizes = lengths();
    return byteArrays(bytes, reader, leaf, () => sizes[next++]!);
  }
  if (encoding === 'DELTA_BYTE_ARRAY') return prefixedArrays(lengths(), lengths(), bytes.subarray(reader.offset), leaf);
  if (encoding === 'DELTA_BINARY_PACKED') checkDeltaHeader(library, reader);
  if (encoding !== 'PLAIN' || type === 'BOOLEAN') return wholePage(library, bytes, encoding, total, leaf);
  if (type === 'BYTE_ARRAY')
    return byteArrays(bytes, reader, leaf, () => reader.view.getUint32((reader.offset += 4) - 4, true));
  if (type === 'FIXED_LEN_BYTE_ARRAY') return byteArrays(bytes, reader, leaf, () => width ?? -1);
  if (type === 'INT96') return (count) => library.readPlain(reader, type, count, width);
  const Numbers = NUMBERS[type];
  return (count) => {
    const some = part(bytes, next, count * Numbers.BYTES_PER_ELEMENT);
    next += some.length;
    const aligned = some.byteOffset % Numbers.BYTES_PER_ELEMENT === 0 ? some : new Uint8Array(some);
    return new Numbers(aligned.buffer as ArrayBuffer, aligned.byteOffset, count);
  };
}

/** Checks the sizes at the start of delta-encoded numbers. A negative one would make the decoder step back forever. */
function checkDeltaHeader({ readVarInt }: Library, { view, offset }: DataReader): void {
  const reader = { view, offset };
  const [blockValues, miniblocks] = [readVarInt(reader), readVarInt(reader)];
  if (!(miniblocks > 0 && miniblocks <= blockValues)) throw new Error('a page is damaged');
}

function byteArrays(bytes: Buffer, reader: DataReader, { text }: LeafType, nextSize: () => number): Take {
  const block = new BlockText(bytes);
  return (count) => {
    const values = new Array<unknown>(count);
    for (let at = 0; at < count; at++) {
      const size = nextSize();
      const start = reader.offset;
      const end = (reader.offset += size);
      if (!(size >= 0 && end <= bytes.length)) throw new Error('a page ends early');
      values[at] =
        text === undefined
          ? new Uint8Array(bytes.buffer, bytes.byteOffset + start, size)
          : (block.asciiSlice(start, end) ?? text(bytes, start, end));
    }
    return values;
  };
}

/** Decodes values that each begin with a part of the previous value. */
function prefixedArrays(shared: Int32Array, sizes: Int32Array, suffixes: Buffer, { text }: LeafType): Take {
  let [next, offset, value] = [0, 0, Buffer.alloc(0)];
  return (count) =>
    Array.from({ length: count }, () => {
      value = Buffer.concat([part(value, 0, shared[next]!), part(suffixes, offset, sizes[next]!)]);
      offset += sizes[next++]!;
      return text?.(value, 0, value.length) ?? new Uint8Array(value);
    });
}

/** Lets hyparquet decode one of the rarer encodings, as a page without levels. */
function wholePage(library: Library, bytes: Buffer, encoding: Encoding, total: number, { element }: LeafType): Take {
  const header = {
    num_values: total,
    encoding,
    definition_level_encoding: 'RLE',
    repetition_level_encoding: 'RLE',
  } as const;
  const decoder = { type: element.type as NonNullable<SchemaElement['type']>, element, schemaPath: [] };
  const { dataPage } = library.readDataPage(bytes, header, decoder as never);
  let next = 0;
  return (count) => dataPage.slice(next, (next += count));
}

/** Cursor over the hybrid of run lengths and packed bits, which holds levels and dictionary codes. */
export class Runs {
  private readonly view: DataView;
  /** Offset of the next run. */
  private offset = 0;
  /** Number of values left in the current run. */
  private left = 0;
  /** Value of the current run, or -1 if its values are packed. */
  private repeated = 0;
  /** Position of the next packed value, in bits. */
  private bit = 0;

  /** @param bound number that all values must lie below */
  constructor(
    private readonly bytes: Buffer,
    private readonly width: number,
    private readonly bound: number,
  ) {
    if (width > 32) throw new Error('a page is damaged');
    this.view = viewOf(bytes);
  }

  /** Reports whether the first run repeats a value at least `count` times. Call it before `take`. */
  beginsWith(value: number, count: number): boolean {
    this.nextRun();
    return this.repeated === value && this.left >= count;
  }

  take(count: number): Int32Array {
    const values = new Int32Array(count);
    if (this.width === 0 && this.bound > 0) return values;
    for (let filled = 0; filled < count;) {
      if (this.left === 0) this.nextRun();
      const end = Math.min(filled + this.left, count);
      if (this.repeated >= 0) values.fill(this.repeated, filled, end);
      else this.unpack(values, filled, end);
      this.left -= end - filled;
      filled = end;
    }
    return values;
  }

  private nextRun(): void {
    const { bytes, width } = this;
    let header = 0;
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      if (this.offset >= bytes.length) throw new Error('a page ends early');
      byte = bytes[this.offset++]!;
      header |= (byte & 0x7f) << shift;
    }
    const packed = (header & 1) === 1;
    this.left = (header >>> 1) * (packed ? 8 : 1);
    this.bit = 8 * this.offset;
    this.repeated = packed ? -1 : this.valueAt(this.bit);
    this.offset += packed ? (header >>> 1) * width : (width + 7) >> 3;
  }

  private unpack(values: Int32Array, from: number, to: number): void {
    const { width, bit } = this;
    this.bit += (to - from) * width;
    // A read of 32 bits must not pass the end of the page.
    const safe = width > FAST_WIDTH_MAX ? 0 : Math.max(0, Math.floor((8 * (this.bytes.length - 4) - bit) / width));
    const fastEnd = Math.min(to, from + safe);
    if (!unpackBits(this.view, bit, width, this.bound, values, from, fastEnd)) throw outOfBounds();
    for (let at = fastEnd; at < to; at++) values[at] = this.valueAt(bit + (at - from) * width);
  }

  private valueAt(bit: number): number {
    const size = ((bit & 7) + this.width + 7) >> 3;
    if ((bit >>> 3) + size > this.bytes.length) throw new Error('a page ends early');
    const value =
      size === 0 ? 0 : Math.floor(this.bytes.readUIntLE(bit >>> 3, size) / (1 << (bit & 7))) % 2 ** this.width;
    if (value >= this.bound) throw outOfBounds();
    return value | 0;
  }
}

/** Returns false if a value is not below the bound. */
function unpackBits(
  view: DataView,
  bit: number,
  width: number,
  bound: number,
  values: Int32Array,
  from: number,
  to: number,
): boolean {
  const mask = (1 << width) - 1;
  for (let at = from; at < to; at++, bit += width) {
    const value = (view.getInt32(bit >>> 3, true) >> (bit & 7)) & mask;
    if (value >= bound) return false;
    values[at] = value;
  }
  return true;
}

function outOfBounds(): Error {
  return new Error('an index lies outside its dictionary, or a level outside the schema');
}

export function part(bytes: Buffer, start: number, size: number): Buffer {
  if (!(size >= 0 && start + size <= bytes.length)) throw new Error('a page ends early');
  return bytes.subarray(start, start + size);
}

export function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}
