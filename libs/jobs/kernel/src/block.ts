import { MemoryLimitError } from './instance';

/**
 * A block is a sequence of pairs. All stages of the kernel exchange blocks. Format of a pair (numbers are little-endian):
 *
 * | size | content |
 * | --- | --- |
 * | 4 | size of the key, or `SAME_KEY` |
 * | 4 | size of the value |
 * | 4 | number of times that the pair occurs |
 * | varies | key; absent after `SAME_KEY` |
 * | varies | value; a number is a 64-bit float |
 *
 * A bigint is the nearest float, followed by 4 bytes: the remainder plus `NO_REMAINDER`.
 */
export const HEADER_BYTES = 12;
/** Marks a pair with the same key as the previous pair of the block. */
export const SAME_KEY = -1;

/** Offset that makes the remainder of a bigint positive. */
export const NO_REMAINDER = 2 ** 31;
/** Bound on the magnitude of a bigint, below which its remainder fits into 4 bytes. */
export const BIGINT_BOUND = 2 ** 80;

/** Limit on the size of a block. Only a single record with a huge output can reach the limit. */
const BLOCK_BYTES_MAX = 512 * 1024 * 1024;
/** Maximum magnitude of a numeric value. It is low enough that a sum of 2^53 values cannot overflow to infinity. */
const NUMBER_MAX = 1e290;
/** Largest length for which a plain loop copies faster than a call into Node's native code. */
const LOOP_LENGTH_MAX = 48;
const LONE_SURROGATE = /\p{Surrogate}/u;

/** Builds a block without allocating for each pair. A method that throws leaves the block unchanged. */
export class BlockWriter {
  /** Size of the block in bytes. Setting it back to an earlier value drops the pairs added since. */
  size = 0;
  private bytes = Buffer.allocUnsafeSlow(1024);
  private view = new DataView(this.bytes.buffer);

  /**
   * Appends a pair. Strings become UTF-8.
   * @throws {RangeError} if a string contains a lone surrogate
   */
  add(key: string | Uint8Array, value: string | Uint8Array, repeats = 1): void {
    const keyEnd = this.put(this.size + HEADER_BYTES, key);
    this.endPair(keyEnd, this.put(keyEnd, value), repeats);
  }

  /**
   * Appends a pair with a numeric value, for `sum`, `min` and `max`.
   * @param folded number of emitted pairs whose sum, minimum or maximum the value is
   * @throws {RangeError} if the number is NaN or too large
   */
  addNumber(key: string | Uint8Array, value: number | bigint, folded = 1): void {
    const keyEnd = this.put(this.size + HEADER_BYTES, key);
    this.endPair(keyEnd, this.putNumber(keyEnd, value), folded);
  }

  /** Appends a pair whose key is a range of `bytes`. Only the folds `sum`, `min` and `max` take a number. */
  addSlice(bytes: Uint8Array, start: number, end: number, value: string | Uint8Array | number | bigint): void {
    if (start !== start >>> 0 || end !== end >>> 0 || start > end || end > bytes.length) {
      throw new RangeError(`${start} to ${end} is not a range within ${bytes.length} bytes`);
    }
    const keyEnd = this.putBytes(this.size + HEADER_BYTES, bytes, start, end);
    const numeric = typeof value === 'number' || typeof value === 'bigint';
    this.endPair(keyEnd, numeric ? this.putNumber(keyEnd, value) : this.put(keyEnd, value));
  }

  /** Returns the block, and starts an empty block. The bytes are valid until the next pair is added. */
  take(): Buffer {
    const block = this.bytes.subarray(0, this.size);
    this.size = 0;
    return block;
  }

  private endPair(keyEnd: number, valueEnd: number, repeats = 1): void {
    const { view, size } = this;
    view.setInt32(size, keyEnd - size - HEADER_BYTES, true);
    view.setInt32(size + 4, valueEnd - keyEnd, true);
    view.setInt32(size + 8, repeats, true);
    this.size = valueEnd;
  }

  /** Writes data at an offset, and returns the offset after the data. */
  private put(at: number, data: string | Uint8Array): number {
    if (typeof data !== 'string') return this.putBytes(at, data, 0, data.length);
    const { length } = data;
    if (length > LOOP_LENGTH_MAX) return this.putUtf8(at, data);
    const bytes = this.reserve(at + length);
    for (let index = 0; index < length; index++) {
      const code = data.charCodeAt(index);
      if (code >= 0x80) return this.putUtf8(at, data);
      bytes[at + index] = code;
    }
    return at + length;
  }

  private putUtf8(at: number, text: string): number {
    const size = Buffer.byteLength(text);
    // Encoding would replace every lone surrogate with U+FFFD, and different keys would become one key.
    if (size > text.length && LONE_SURROGATE.test(text)) {
      const preview = JSON.stringify(text.slice(0, 80));
      throw new RangeError(
        `${preview} contains a lone surrogate, which UTF-8 cannot encode; call toWellFormed() first`,
      );
    }
    return at + this.reserve(at + size).write(text, at);
  }

  private putBytes(at: number, source: Uint8Array, start: number, end: number): number {
    const size = end - start;
    const bytes = this.reserve(at + size);
    if (size > LOOP_LENGTH_MAX) bytes.set(source.subarray(start, end), at);
    else for (let index = 0; index < size; index++) bytes[at + index] = source[start + index]!;
    return at + size;
  }

  private putNumber(at: number, value: number | bigint): number {
    if (typeof value === 'bigint') return this.putBigint(at, value);
    if (!(Math.abs(value) <= NUMBER_MAX)) {
      throw new RangeError(`sum, min and max need a number between -${NUMBER_MAX} and ${NUMBER_MAX}, not ${value}`);
    }
    this.reserve(at + 8);
    this.view.setFloat64(at, value, true);
    return at + 8;
  }

  private putBigint(at: number, value: bigint): number {
    const nearest = Number(value);
    if (Math.abs(nearest) >= BIGINT_BOUND) {
      throw new RangeError(
        `sum, min and max need a bigint between -2^80 and 2^80, not ${value}; write a reduce function`,
      );
    }
    this.reserve(at + 12);
    this.view.setFloat64(at, nearest, true);
    this.view.setUint32(at + 8, Number(value - BigInt(nearest)) + NO_REMAINDER, true);
    return at + 12;
  }

  private reserve(size: number): Buffer {
    if (size > this.bytes.length) this.grow(size);
    return this.bytes;
  }

  private grow(size: number): void {
    if (size > BLOCK_BYTES_MAX) throw new MemoryLimitError('one call emitted more than the limit of 512 MiB');
    const larger = Buffer.allocUnsafeSlow(Math.min(2 * size, BLOCK_BYTES_MAX));
    larger.set(this.bytes);
    this.bytes = larger;
    this.view = new DataView(larger.buffer);
  }
}
