// Reads and writes blocks of pairs. `../src/block.ts` describes the format.
import { equal } from './bytes';
import { allocateZeroed, output, Region } from './memory';

const HEADER_BYTES: u32 = 12;
const SAME_KEY: u32 = 0xffffffff;
/** Size at which a block ends. A block fits into the processor's cache. */
export const BLOCK_BYTES: u32 = 128 * 1024;

/** Cursor over the pairs of a block. */
@unmanaged
export class BlockReader {
  key: usize;
  keySize: usize;
  value: usize;
  valueSize: usize;
  repeats: u32;
  /** Whether the block marks the key as equal to the previous key. */
  sameKey: bool;
  private end: usize;

  static create(): BlockReader {
    return changetype<BlockReader>(allocateZeroed(offsetof<BlockReader>()));
  }

  open(block: Region): void {
    this.value = block.start;
    this.valueSize = 0;
    this.end = block.start + block.size;
  }

  /** Moves to the next pair. Returns false at the end of the block. */
  @inline next(): bool {
    const header = this.value + this.valueSize;
    if (header >= this.end) return false;
    this.sameKey = load<u32>(header) == SAME_KEY;
    this.valueSize = load<u32>(header, 4);
    this.repeats = load<u32>(header, 8);
    this.value = header + HEADER_BYTES;
    if (!this.sameKey) {
      this.key = this.value;
      this.keySize = load<u32>(header);
      this.value += this.keySize;
    }
    return true;
  }
}

/** Position of the last key in `output`. */
let lastKeyOffset: usize = 0;
let lastKeySize: usize = 0;

/** Appends a pair to the block in `output`. */
export function writePair(key: usize, keySize: usize, value: usize, valueSize: usize, repeats: u32): void {
  const sameKey = output.size > 0 && equal(output.start + lastKeyOffset, lastKeySize, key, keySize);
  const header = output.extend(HEADER_BYTES);
  store<u32>(header, sameKey ? SAME_KEY : u32(keySize));
  store<u32>(header, valueSize, 4);
  store<u32>(header, repeats, 8);
  if (!sameKey) {
    lastKeyOffset = output.size;
    lastKeySize = keySize;
    output.append(key, keySize);
  }
  output.append(value, valueSize);
}
