// Lists the bytes that give CSV its structure, 64 at a time.
// Source: Langdale & Lemire, "Parsing Gigabytes of JSON per Second", 2019, §3.1 (the structural index).
import { input, output } from './memory';

/** Writes to `output` the position of each delimiter, quote, LF and CR in `input`, plus `base`. */
export function listMarks(delimiter: u8, base: u32): void {
  const size = input.size;
  const start = input.start;
  const first = output.renew(sizeof<u32>() * (size + 64));
  let next = first;
  for (let at: usize = 0; at < size; at += 64) {
    let bits =
      marksIn(start + at, delimiter) |
      (marksIn(start + at + 16, delimiter) << 16) |
      (marksIn(start + at + 32, delimiter) << 32) |
      (marksIn(start + at + 48, delimiter) << 48);
    if (size - at < 64) bits &= (u64(1) << u64(size - at)) - 1;
    const position = base + u32(at);
    const end = next + sizeof<u32>() * usize(popcnt(bits));
    // Writing a few positions too many costs less than a branch that depends on their number.
    do {
      bits = putTwo(next, position, bits);
      bits = putTwo(next + 8, position, bits);
      bits = putTwo(next + 16, position, bits);
      bits = putTwo(next + 24, position, bits);
      bits = putTwo(next + 32, position, bits);
      next += 40;
    } while (bits != 0);
    next = end;
  }
  output.size = next - first;
}

function marksIn(start: usize, delimiter: u8): u64 {
  const bytes = v128.load(start);
  const inRow = v128.or(i8x16.eq(bytes, i8x16.splat(delimiter)), i8x16.eq(bytes, i8x16.splat(0x22)));
  const lineEnds = v128.or(i8x16.eq(bytes, i8x16.splat(0x0a)), i8x16.eq(bytes, i8x16.splat(0x0d)));
  return u64(i8x16.bitmask(v128.or(inRow, lineEnds)));
}

/** Writes the positions of the two lowest bits, and returns the other bits. */
function putTwo(target: usize, position: u32, bits: u64): u64 {
  store<u32>(target, position + u32(ctz(bits)));
  bits &= bits - 1;
  store<u32>(target, position + u32(ctz(bits)), 4);
  return bits & (bits - 1);
}
