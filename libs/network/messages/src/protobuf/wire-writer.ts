import protobuf from 'protobufjs';
import { DELIMITED, VARINT } from './wire-reader';

const FIRST_BYTES = 4_096;
/** Maximum size of a buffer that is kept for the next message, in bytes. */
const KEPT_BYTES_MAX = 4 << 20;
const VARINT_BYTES_MAX = 10;
/** Maximum length of a text that is copied in JavaScript, which is faster than a call of the native encoder. */
const SHORT_TEXT_MAX = 64;
/** Memory for splitting a bigint into halves. */
const BITS = new DataView(new ArrayBuffer(8));

type Int64 = number | string | protobuf.Long;

/**
 * Replacement for the `Writer` of protobufjs, which allocates several objects for each field. This class writes the same bytes directly
 * into a reused buffer. Generated encoders call one writer method per field type. This class implements only the field types used in
 * protos/, and a test checks that none is missing.
 */
export class WireWriter {
  private buffer = Buffer.alloc(0);
  private size = 0;
  /** Offsets of the nested messages that have not ended yet, outermost first. */
  private starts: number[] = [];

  /** Encodes a message into a new buffer. */
  encode(type: Pick<protobuf.Type, 'encode'>, message: object): Buffer {
    return this.build(() => type.encode(message, this as unknown as protobuf.Writer));
  }

  /** Runs an encoder that uses this writer, and returns its output in a new buffer. */
  build(writeFields: () => void): Buffer {
    try {
      writeFields();
      const encoded = Buffer.allocUnsafe(this.size);
      this.buffer.copy(encoded, 0, 0, this.size);
      return encoded;
    } finally {
      this.size = 0;
      if (this.starts.length > 0) this.starts = [];
      if (this.buffer.length > KEPT_BYTES_MAX) this.resize(FIRST_BYTES);
    }
  }

  /** Writes an integer field, including its tag. */
  number(field: number, value: number): this {
    this.uint32(field * 8 + VARINT);
    return value === value >>> 0 ? this.uint32(value) : this.int64(value);
  }

  /** Writes a 64-bit integer field, including its tag. */
  bigint(field: number, value: bigint): this {
    BITS.setBigUint64(0, value);
    return this.uint32(field * 8 + VARINT).varint(BITS.getInt32(4), BITS.getInt32(0));
  }

  /** Writes the tag for a nested message, a string or bytes. */
  delimited(field: number): this {
    return this.uint32(field * 8 + DELIMITED);
  }

  /** Writes a packed field of unsigned 32-bit integers, including its tag. */
  packed(field: number, values: readonly number[]): this {
    this.delimited(field).fork();
    for (const value of values) this.uint32(value);
    return this.ldelim();
  }

  bool(value: boolean): this {
    return this.varint(value ? 1 : 0, 0);
  }

  uint32(value: number): this {
    if (value >>> 7 !== 0 || this.size === this.buffer.length) return this.varint(value | 0, 0);
    this.buffer[this.size++] = value;
    return this;
  }

  int32(value: number): this {
    return this.varint(value | 0, value >> 31);
  }

  int64(value: Int64): this {
    if (typeof value === 'object') return this.varint(value.low | 0, value.high | 0);
    if (typeof value === 'number' && value === (value | 0)) return this.int32(value);
    const { lo, hi } = protobuf.util.LongBits.from(value);
    return this.varint(lo | 0, hi | 0);
  }

  uint64(value: Int64): this {
    return this.int64(value);
  }

  sint64(value: Int64): this {
    const { low, high } = protobuf.util.LongBits.from(value).toLong();
    const sign = high >> 31;
    // ZigZag encoding moves the sign to the lowest bit, so that small negative numbers are short too.
    return this.varint((low << 1) ^ sign, ((high << 1) | (low >>> 31)) ^ sign);
  }

  double(value: number): this {
    if (this.size + Float64Array.BYTES_PER_ELEMENT > this.buffer.length) this.grow(Float64Array.BYTES_PER_ELEMENT);
    this.size = this.buffer.writeDoubleLE(value, this.size);
    return this;
  }

  /** Writes a field of type bytes. A string is read as base64. */
  bytes(value: Uint8Array | string): this {
    const bytes = typeof value === 'string' ? Buffer.from(value, 'base64') : value;
    const length = bytes.length >>> 0;
    this.uint32(length);
    if (this.size + length > this.buffer.length) this.grow(length);
    this.buffer.set(bytes, this.size);
    this.size += length;
    return this;
  }

  string(value: string): this {
    if (value.length <= SHORT_TEXT_MAX && this.ascii(value)) return this;
    const length = Buffer.byteLength(value);
    this.uint32(length);
    if (this.size + length > this.buffer.length) this.grow(length);
    // The limit is that of protobufjs, whose encoder treats lone surrogates differently.
    if (value.length < 40) protobuf.util.utf8.write(value, this.buffer, this.size);
    else this.buffer.write(value, this.size);
    this.size += length;
    return this;
  }

  /** Begins a nested message. Reserves one byte for its length. */
  fork(): this {
    if (this.size + 1 > this.buffer.length) this.grow(1);
    this.starts.push(++this.size);
    return this;
  }

  /** Ends a nested message, and writes its length in front of it. Moves the message if the length needs more than one byte. */
  ldelim(): this {
    const start = this.starts.pop() as number;
    const length = this.size - start;
    if (length < 0x80) {
      this.buffer[start - 1] = length;
      return this;
    }
    let extraBytes = 0;
    for (let rest = length >>> 7; rest > 0; rest >>>= 7) extraBytes++;
    if (this.size + extraBytes > this.buffer.length) this.grow(extraBytes);
    this.buffer.copyWithin(start + extraBytes, start, this.size);
    this.size = writeVarint(this.buffer, start - 1, length, 0) + length;
    return this;
  }

  /** Writes a short text with its length. Returns false, and writes nothing, unless the text is ASCII. */
  private ascii(text: string): boolean {
    const { length } = text;
    if (this.size + 1 + length > this.buffer.length) this.grow(1 + length);
    const { buffer, size } = this;
    for (let index = 0; index < length; index++) {
      const code = text.charCodeAt(index);
      if (code >= 0x80) return false;
      buffer[size + 1 + index] = code;
    }
    buffer[size] = length;
    this.size += 1 + length;
    return true;
  }

  private varint(low: number, high: number): this {
    if (this.size + VARINT_BYTES_MAX > this.buffer.length) this.grow(VARINT_BYTES_MAX);
    this.size = writeVarint(this.buffer, this.size, low, high);
    return this;
  }

  private grow(bytes: number): void {
    this.resize(Math.max(FIRST_BYTES, 2 * (this.size + bytes)));
  }

  private resize(capacity: number): void {
    const buffer = Buffer.allocUnsafeSlow(capacity);
    this.buffer.copy(buffer, 0, 0, this.size);
    this.buffer = buffer;
  }
}

/** Writes a 64-bit integer, given as two 32-bit halves, as a varint. Returns the offset of the next byte. */
function writeVarint(buffer: Buffer, start: number, lowHalf: number, highHalf: number): number {
  let at = start;
  let low = lowHalf;
  for (let high = highHalf; high !== 0 || low >>> 7 !== 0; high >>>= 7) {
    buffer[at++] = low | 0x80;
    low = (low >>> 7) | (high << 25);
  }
  buffer[at] = low;
  return at + 1;
}
