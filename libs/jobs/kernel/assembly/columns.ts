// Loops over whole columns of integers.
import { input, output } from './memory';

/** Writes the low halves of the 64-bit integers in `input`. Returns false if an integer needs more than 32 bits. */
export function narrowIntegers(): bool {
  const end = input.start + input.size;
  let at = output.renew(input.size / 2);
  // The last step reads into the padding, where zeros do no harm.
  memory.fill(end, 0, 32);
  let lost = i32x4.splat(0);
  for (let from = input.start; from < end; from += 32, at += 16) {
    const first = v128.load(from);
    const second = v128.load(from, 16);
    const low = v128.shuffle<i32>(first, second, 0, 2, 4, 6);
    const high = v128.shuffle<i32>(first, second, 1, 3, 5, 7);
    lost = v128.or(lost, v128.xor(high, i32x4.shr_s(low, 31)));
    v128.store(at, low);
  }
  return !v128.any_true(lost);
}

/**
 * Adds up the values of each dictionary code. `input` has all codes and then all values, of 32 bits each. `output` gets a float for
 * each code's sum, and then 32 bits for each code's number of rows. Returns false if a code lies outside the dictionary.
 */
export function sumByCode(codeCount: u32): bool {
  const half = input.size / 2;
  const sums = output.renew(12 * codeCount);
  const counts = sums + 8 * codeCount;
  memory.fill(sums, 0, output.size);
  for (let at = input.start, end = at + half; at < end; at += 4) {
    const code = load<u32>(at);
    if (code >= codeCount) return false;
    store<i64>(sums + 8 * code, load<i64>(sums + 8 * code) + i64(load<i32>(at + half)));
    store<u32>(counts + 4 * code, load<u32>(counts + 4 * code) + 1);
  }
  for (let at = sums; at < counts; at += 8) store<f64>(at, f64(load<i64>(at)));
  return true;
}
