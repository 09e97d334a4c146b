import { SynodError } from './errors';

/** Buffer in which a `ByteWriter` builds a record. It grows if needed. */
interface Scratch {
  readonly bytes: Buffer;
  readonly view: DataView;
  /** Cached views of this buffer. The view at index n contains the first n bytes. */
  readonly lent: Buffer[];
}

const SCRATCH_BYTES = 4_096;
/** Maximum size of a buffer that is kept for the next record, in bytes. */
const SCRATCH_BYTES_MAX = 1 << 20;

/** Buffer left over from the last finished record. The next record reuses it to avoid an allocation. */
let spare: Scratch | undefined;

/** Builds a record from its fields, one after the other. Integers are big-endian. A varint stores seven bits in each byte. */
export class ByteWriter {
  private scratch = spare ?? scratchOf(SCRATCH_BYTES);
  private length = 0;

  constructor() {
    spare = undefined;
  }

  byte(value: number): this {
    this.grow(1);
    this.scratch.bytes[this.length++] = value;
    return this;
  }

  /**
   * Appends an integer as a varint, which is shorter for smaller numbers.
   * @param value 0 to 2^32 − 1
   */
  varint(value: number): this {
    let rest = value;
    while (rest >= 0x80) {
      this.byte((rest & 0x7f) | 0x80);
      rest >>>= 7;
    }
    return this.byte(rest);
  }

  uint16(value: number): this {
    this.grow(2);
    this.scratch.view.setUint16(this.length, value);
    this.length += 2;
    return this;
  }

  uint32(value: number): this {
    this.grow(4);
    this.scratch.view.setUint32(this.length, value);
    this.length += 4;
    return this;
  }

  int64(value: bigint): this {
    this.grow(8);
    this.scratch.view.setBigInt64(this.length, value);
    this.length += 8;
    return this;
  }

  /** Appends bytes without their length. The reader must know the length. */
  raw(value: Uint8Array): this {
    this.grow(value.length);
    this.scratch.bytes.set(value, this.length);
    this.length += value.length;
    return this;
  }

  /** Appends the length of `value` as a varint, followed by `value`. */
  blob(value: Uint8Array): this {
    return this.varint(value.length).raw(value);
  }

  /** Returns a copy of the record. The writer cannot be used afterwards. */
  finish(): Buffer {
    const { bytes } = this.scratch;
    const record = Buffer.allocUnsafe(this.length);
    bytes.copy(record, 0, 0, this.length);
    if (bytes.length <= SCRATCH_BYTES_MAX) spare = this.scratch;
    this.scratch = CLOSED;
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
    if (this.length + size <= bytes.length) return;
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
  private offset = 0;

  /** Creates a reader for one record. Error messages use `what` as the name of the record, for example `command`. */
  constructor(
    bytes: Uint8Array,
    private readonly what: string,
  ) {
    this.bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  byte(): number {
    return this.bytes[this.advance(1)] ?? 0;
  }

  varint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.byte();
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) return value;
    }
    throw this.malformed('a length takes more than five bytes');
  }

  uint16(): number {
    return this.bytes.readUInt16BE(this.advance(2));
  }

  uint32(): number {
    return this.bytes.readUInt32BE(this.advance(4));
  }

  int64(): bigint {
    const { bytes } = this;
    const start = this.advance(8);
    const high = bytes.readInt32BE(start);
    const low = BigInt(bytes.readUInt32BE(start + 4));
    // Most numbers are small. For them, avoid arithmetic on bigints, because each operation allocates memory.
    return high === 0 ? low : (BigInt(high) << 32n) | low;
  }

  blob(): Buffer {
    return this.raw(this.varint());
  }

  raw(length: number): Buffer {
    const start = this.advance(length);
    return this.bytes.subarray(start, start + length);
  }

  /** Whether all bytes have been read. Decoders use this to detect a record from an older release, which may lack the last fields. */
  get isAtEnd(): boolean {
    return this.offset === this.bytes.length;
  }

  /**
   * Checks that all bytes of the record were read.
   * @throws {SynodError} `corrupt` if more bytes follow; the record is then damaged, or a later release wrote it
   */
  end(): void {
    if (this.offset !== this.bytes.length)
      throw this.malformed(`${this.bytes.length - this.offset} bytes follow its last field`);
  }

  private advance(size: number): number {
    const start = this.offset;
    if (start + size > this.bytes.length) throw this.malformed(`it is cut off at byte ${this.bytes.length}`);
    this.offset = start + size;
    return start;
  }

  private malformed(detail: string): SynodError {
    return new SynodError('corrupt', `malformed ${this.what}: ${detail}; it is damaged or from a later release`);
  }
}
