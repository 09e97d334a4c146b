import { scratchInstance } from './instance';

/** Size of the input of one call. The bound keeps the kernel's memory small, which never shrinks. */
const STEP_BYTES = 256 * 1024;

/** Returns the number of LFs. Its cost does not depend on that number, unlike a search for each line. */
export function countNewlines(bytes: Uint8Array): number {
  let count = 0;
  for (let at = 0; at < bytes.length; at += STEP_BYTES) {
    const kernel = scratchInstance();
    kernel.write(bytes.subarray(at, at + STEP_BYTES));
    count += kernel.call.countNewlines();
  }
  return count;
}
