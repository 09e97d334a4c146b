/** Wire types of protobuf. The tag of a field is its number times 8, plus its wire type. */
export const VARINT = 0;
export const DELIMITED = 2;

/**
 * Reader for hand-written protobuf decoders. Supports field numbers 1 to 15, which must be read in ascending order. The reader does not
 * skip unexpected fields, so a decoder must finish by checking `isAtEnd`. Methods throw a `RangeError` if the message is truncated.
 */
export class WireReader {
  private at: number;

  private constructor(
    private readonly bytes: Buffer,
    private readonly start: number,
    private readonly end: number,
  ) {
    this.at = start;
  }

  static of(bytes: Uint8Array): WireReader {
    const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    return new WireReader(buffer, 0, bytes.length);
  }

  get isAtEnd(): boolean {
    return this.at === this.end;
  }

  /** Number of the next field; 0 at the end of the message, and for fields above 15. */
  get nextField(): number {
    return this.nextTag >>> 3;
  }

  /** Reads an unsigned integer below 2^53. Returns 0 if the field is absent. */
  number(field: number): number {
    return this.takeTag(field, VARINT) ? this.varint() : 0;
  }

  /** Returns a reader for a nested message, a string or bytes; undefined if the field is absent. */
  delimited(field: number): WireReader | undefined {
    if (!this.takeTag(field, DELIMITED)) return undefined;
    const start = this.skipContent(field);
    return new WireReader(this.bytes, start, this.at);
  }

  /** Copies a repeated field of type bytes into one new buffer. `bounds` contains the start and end offset of each element. */
  copyRepeated(field: number): { readonly bytes: Buffer; readonly bounds: number[] } {
    const first = this.at;
    const bounds: number[] = [];
    while (this.takeTag(field, DELIMITED)) bounds.push(this.skipContent(field) - first, this.at - first);
    return { bytes: new WireReader(this.bytes, first, this.at).copy(), bounds };
  }

  /** Returns all bytes of this reader as UTF-8 text. */
  text(): string {
    return this.bytes.toString(undefined, this.start, this.end);
  }

  /** Returns all bytes of this reader in a new buffer. */
  copy(): Buffer {
    const copy = Buffer.allocUnsafe(this.end - this.start);
    this.bytes.copy(copy, 0, this.start, this.end);
    return copy;
  }

  /** Skips the length and the content of a delimited field. Returns the offset of the content. */
  private skipContent(field: number): number {
    const size = this.varint();
    if (size > this.end - this.at) throw new RangeError(`field ${field} is cut off at byte ${this.end}`);
    this.at += size;
    return this.at - size;
  }

  private get nextTag(): number {
    const byte = this.isAtEnd ? 0 : (this.bytes[this.at] ?? 0);
    return byte < 0x80 ? byte : 0;
  }

  private takeTag(field: number, type: number): boolean {
    if (this.nextTag !== field * 8 + type) return false;
    this.at++;
    return true;
  }

  private varint(): number {
    for (let value = 0, factor = 1; !this.isAtEnd && factor < 2 ** 64; factor *= 0x80) {
      const byte = this.bytes[this.at++] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw new RangeError(`an integer has no end at byte ${this.at}`);
  }
}
