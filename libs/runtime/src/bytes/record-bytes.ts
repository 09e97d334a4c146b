import { SynodError } from '../errors';

/** Buffer in which a `ByteWriter` builds a record. It grows if needed. */
interface Scratch {
  readonly bytes: Buffer;
  readonly view: DataView;
  /** Cached views of the buffer: element `n` is a view of its first `n` bytes. */
  readonly lent: Buffer[];
}

const VARINT_BYTES_MAX = 5;
const SCRATCH_BYTES = 4_096;
/** Maximum size of a buffer kept for reuse, in bytes. */
const SCRATCH_BYTES_MAX = 4 << 20;

/** Buffer left over from the last finished record. The next record reuses it to avoid an allocation. */
let spare: Scratch | undefined;

/** Builds a binary record field by field. Fixed-size integers are big-endian, and varints use seven bits per byte. */
export class ByteWriter {
  private scratch = spare ?? scratchOf(SCRATCH_BYTES);
  private length = 0;

  constructor() {
    spare = undefined;
  }

  byte(value: number): this {
    if (this.length + 1 > this.scratch.bytes.length) this.grow(1);
    this.scratch.bytes[this.length++] = value;
    return this;
  }

  /**
   * Appends an integer as a varint, which is shorter for smaller numbers.
   * @param value 0 to 2^32 − 1
   */
  varint(value: number): this {
    if (this.length + VARINT_BYTES_MAX > this.scratch.bytes.length) this.grow(VARINT_BYTES_MAX);
    const { bytes } = this.scratch;
    let rest = value;
    for (; rest >= 0x80; rest >>>= 7) bytes[this.length++] = (rest & 0x7f) | 0x80;
    bytes[this.length++] = rest;
    return this;
  }

  uint16(value: number): this {
    if (this.length + 2 > this.scratch.bytes.length) this.grow(2);
    this.scratch.view.setUint16(this.length, value);
    this.length += 2;
    return this;
  }

  uint32(value: number): this {
    if (this.length + 4 > this.scratch.bytes.length) this.grow(4);
    this.scratch.view.setUint32(this.length, value);
    this.length += 4;
    return this;
  }

  uint48(value: number): this {
    return this.uint16(Math.floor(value / 2 ** 32)).uint32(value >>> 0);
  }

  int64(value: bigint): this {
    if (this.length + 8 > this.scratch.bytes.length) this.grow(8);
    this.scratch.view.setBigInt64(this.length, value);
    this.length += 8;
    return this;
  }

  /** Appends bytes without their length. The reader must know the length. */
  raw(value: Uint8Array): this {
    const { length } = value;
    if (this.length + length > this.scratch.bytes.length) this.grow(length);
    this.scratch.bytes.set(value, this.length);
    this.length += length;
    return this;
  }

  /** Appends the length of `value` as a varint, followed by `value`. */
  blob(value: Uint8Array): this {
    const { length } = value;
    if (length >= 0x80 || this.length + 1 + length > this.scratch.bytes.length) return this.varint(length).raw(value);
    const { bytes } = this.scratch;
    bytes[this.length] = length;
    bytes.set(value, this.length + 1);
    this.length += 1 + length;
    return this;
  }

  /** Returns a copy of the record. The writer cannot be used afterwards. */
  finish(): Buffer {
    const record = Buffer.allocUnsafe(this.length);
    record.set(this.lend());
    return record;
  }

  /**
   * Returns the record as a view of a shared buffer. The next `ByteWriter` reuses that buffer, so the caller must copy the bytes
   * immediately, for example by writing them to a store. This writer cannot be used afterwards.
   */
  lend(): Buffer {
    const { bytes, lent } = this.scratch;
    if (bytes.length <= SCRATCH_BYTES_MAX) spare = this.scratch;
    this.scratch = CLOSED;
    if (this.length > SCRATCH_BYTES) return bytes.subarray(0, this.length);
    return (lent[this.length] ??= bytes.subarray(0, this.length));
  }

  private grow(size: number): void {
    const { bytes } = this.scratch;
    if (this.scratch === CLOSED) throw new Error('the record is finished');
    const larger = scratchOf(Math.max(2 * bytes.length, this.length + size));
    larger.bytes.set(bytes.subarray(0, this.length));
    this.scratch = larger;
  }
}

function scratchOf(size: number): Scratch {
  const bytes = Buffer.allocUnsafeSlow(size);
  return { bytes, view: new DataView(bytes.buffer, bytes.byteOffset, size), lent: [] };
}

const CLOSED = scratchOf(0);

/**
 * Reads the fields of a record that a `ByteWriter` has written, in the same order. Returned byte strings are views of the record. Each
 * method throws a `SynodError` of kind `corrupt` if the record ends too early.
 */
export class ByteReader {
  private readonly bytes: Buffer;
  private readonly size: number;
  private offset = 0;

  /**
   * Creates a reader for one record.
   * @param what name of the record in error messages, such as `command`
   */
  constructor(
    bytes: Uint8Array,
    private readonly what: string,
  ) {
    this.bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.size = bytes.length;
  }

  byte(): number {
    return this.bytes[this.offset++] ?? this.cutOff();
  }

  varint(): number {
    let value = 0;
    for (let count = 0, factor = 1; count < VARINT_BYTES_MAX; count++, factor *= 0x80) {
      const byte = this.bytes[this.offset++] ?? this.cutOff();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw this.malformed('a length takes more than five bytes');
  }

  uint16(): number {
    return this.bytes.readUInt16BE(this.advance(2));
  }

  uint48(): number {
    return this.uint16() * 2 ** 32 + this.uint32();
  }

  uint32(): number {
    return this.bytes.readUInt32BE(this.advance(4));
  }

  int64(): bigint {
    const { bytes } = this;
    const start = this.advance(8);
    let high = 0;
    let low = 0;
    for (let at = start; at < start + 4; at++) {
      high = (high << 8) | (bytes[at] as number);
      low = (low << 8) | (bytes[at + 4] as number);
    }
    low >>>= 0;
    // Most numbers are small, and many are zero. For them, avoid operations on bigints, because each one allocates memory.
    if (high === 0) return low === 0 ? 0n : BigInt(low);
    return (BigInt(high) << 32n) | BigInt(low);
  }

  blob(): Buffer {
    const length = this.bytes[this.offset] ?? 0x80;
    const start = this.offset + 1;
    if (length >= 0x80 || start + length > this.size) return this.raw(this.varint());
    this.offset = start + length;
    return this.bytes.subarray(start, this.offset);
  }

  raw(length: number): Buffer {
    const start = this.advance(length);
    return this.bytes.subarray(start, start + length);
  }

  /** Whether all bytes have been read. Lets decoders accept records from older releases, which may lack trailing fields. */
  get isAtEnd(): boolean {
    return this.offset === this.size;
  }

  /**
   * Checks that all bytes of the record were read.
   * @throws {SynodError} `corrupt` if more bytes follow; the record is then damaged, or a later release wrote it
   */
  end(): void {
    if (this.offset !== this.size) throw this.malformed(`${this.size - this.offset} bytes follow its last field`);
  }

  /** Passes over some bytes, and returns the offset of the first. */
  advance(size: number): number {
    const start = this.offset;
    if (start + size > this.size) this.cutOff();
    this.offset = start + size;
    return start;
  }

  private cutOff(): never {
    throw this.malformed(`it is cut off at byte ${this.size}`);
  }

  private malformed(detail: string): SynodError {
    return new SynodError('corrupt', `malformed ${this.what}: ${detail}; it is damaged or from a later release`);
  }
}
