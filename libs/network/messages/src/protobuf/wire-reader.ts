import { WireError } from './wire-error';

/** Wire types of protobuf. The tag of a field is its number times 8, plus its wire type. */
export const VARINT = 0;
export const DELIMITED = 2;

/** Elements of a repeated field of type bytes, in any container. */
export interface ByteList {
  forEach(visit: (bytes: Uint8Array) => void): void;
}

/** Maximum length of a name that is remembered, in bytes. */
const NAME_BYTES_MAX = 64;
/** Names that were read recently, by a hash of their bytes. */
const names = new Array<string>(1 << 10).fill('');

/**
 * Reader for the decoders of `gen/fast/`. Supports field numbers 1 to 15, which must be read in ascending order. The reader does not
 * skip unexpected fields, so a decoder must finish by checking `isAtEnd`. Methods throw a `WireError` if the message is truncated.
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

  /** Goes back to the first field. */
  rewind(): void {
    this.at = this.start;
  }

  /** Reads an unsigned integer below 2^53. Returns 0 if the field is absent. */
  number(field: number): number {
    return this.takeTag(field, VARINT) ? this.varint() : 0;
  }

  /** Reads an unsigned 64-bit integer. Returns 0 if the field is absent. */
  bigint(field: number): bigint {
    if (!this.takeTag(field, VARINT)) return 0n;
    // The first four bytes have 28 bits, and the other six fit a number too.
    let low = 0;
    for (let shift = 0; shift < 28 && this.at < this.end; shift += 7) {
      const byte = this.bytes[this.at++] ?? 0;
      low |= (byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt(low);
    }
    return BigInt.asUintN(64, (BigInt(this.varint()) << 28n) | BigInt(low));
  }

  /** Reads a field of type bytes, without a copy; undefined if the field is absent. */
  view(field: number): Buffer | undefined {
    return this.takeTag(field, DELIMITED) ? this.bytes.subarray(this.skipContent(field), this.at) : undefined;
  }

  /** Reads a string; undefined if the field is absent. */
  text(field: number): string | undefined {
    return this.takeTag(field, DELIMITED)
      ? this.bytes.toString(undefined, this.skipContent(field), this.at)
      : undefined;
  }

  /** Reads a packed field of unsigned 32-bit integers. */
  packed(field: number): number[] {
    const numbers: number[] = [];
    for (const from = this.delimited(field); from?.isAtEnd === false;) numbers.push(from.varint() >>> 0);
    return numbers;
  }

  /**
   * Reads a text that many messages repeat, such as the id of a group; undefined if the field is absent. Returns the same string each
   * time, so that no decoder runs and a map need not hash the text again.
   */
  name(field: number): string | undefined {
    if (!this.takeTag(field, DELIMITED)) return undefined;
    const start = this.skipContent(field);
    const { bytes, at: end } = this;
    if (end - start > NAME_BYTES_MAX) return bytes.toString(undefined, start, end);
    let hash = 0;
    for (let at = start; at < end; at++) hash = (hash * 31 + (bytes[at] ?? 0)) & (names.length - 1);
    const known = names[hash] as string;
    return isAsciiOf(known, bytes, start, end) ? known : (names[hash] = bytes.toString(undefined, start, end));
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

  /** Returns all bytes of this reader in a new buffer. */
  copy(): Buffer {
    const copy = Buffer.allocUnsafe(this.end - this.start);
    this.bytes.copy(copy, 0, this.start, this.end);
    return copy;
  }

  /** Skips the length and the content of a delimited field. Returns the offset of the content. */
  private skipContent(field: number): number {
    const size = this.varint();
    if (size > this.end - this.at) throw new WireError(`field ${field} is cut off at byte ${this.end}`);
    this.at += size;
    return this.at - size;
  }

  private get nextTag(): number {
    const byte = this.isAtEnd ? 0 : (this.bytes[this.at] ?? 0);
    return byte < 0x80 ? byte : 0;
  }

  private takeTag(field: number, type: number): boolean {
    if (this.at === this.end || this.bytes[this.at] !== field * 8 + type) return false;
    this.at++;
    return true;
  }

  private varint(): number {
    for (let value = 0, factor = 1; this.at < this.end && factor < 2 ** 64; factor *= 0x80) {
      const byte = this.bytes[this.at++] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80 && value <= Number.MAX_SAFE_INTEGER) return value;
      if (byte < 0x80) break;
    }
    throw new WireError(`an integer is cut off or too large at byte ${this.at}`);
  }
}

function isAsciiOf(text: string, bytes: Buffer, start: number, end: number): boolean {
  if (text.length !== end - start) return false;
  for (let at = start; at < end; at++) {
    const code = text.charCodeAt(at - start);
    if (code >= 0x80 || code !== bytes[at]) return false;
  }
  return true;
}
