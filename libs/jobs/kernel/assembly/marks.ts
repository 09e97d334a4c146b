// Lists the bytes that give CSV its structure, 16 at a time.
// Source: Langdale & Lemire, "Parsing Gigabytes of JSON per Second", 2019, §3.1 (the structural index).
import { input, output } from './memory';

/** Writes to `output` the position of each delimiter, quote, LF and CR in `input`, plus `base`. */
export function listMarks(delimiter: u8, base: u32): void {
  const size = input.size;
  const start = input.start;
  const first = output.renew(sizeof<u32>() * size);
  let next = first;
  for (let at: usize = 0; at < size; at += 16) {
    const bytes = v128.load(start + at);
    const inRow = v128.or(i8x16.eq(bytes, i8x16.splat(delimiter)), i8x16.eq(bytes, i8x16.splat(0x22)));
    const lineEnds = v128.or(i8x16.eq(bytes, i8x16.splat(0x0a)), i8x16.eq(bytes, i8x16.splat(0x0d)));
    let bits = i8x16.bitmask(v128.or(inRow, lineEnds));
    if (size - at < 16) bits &= (1 << i32(size - at)) - 1;
    for (; bits != 0; bits &= bits - 1) {
      store<u32>(next, base + u32(at) + ctz(bits));
      next += sizeof<u32>();
    }
  }
  output.size = next - first;
}
