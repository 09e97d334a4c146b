import { input } from './memory';

/** Returns the number of LFs in `input`. */
export function countNewlines(): u32 {
  const end = input.start + input.size;
  let count: u32 = 0;
  let at = input.start;
  for (; at + 16 <= end; at += 16) count += popcnt(i8x16.bitmask(i8x16.eq(v128.load(at), i8x16.splat(0x0a))));
  for (; at < end; at++) count += u32(load<u8>(at) == 0x0a);
  return count;
}
