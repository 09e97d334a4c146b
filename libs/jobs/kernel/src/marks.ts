import { scratchInstance } from './instance';

/** Size of the input of one call. The bound keeps the kernel's memory small, which never shrinks. */
const STEP_BYTES = 256 * 1024;

/** Returns the positions of all delimiters, quotes, LFs and CRs, in ascending order. */
export function csvMarks(bytes: Uint8Array, delimiter: number): Int32Array {
  const steps: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += STEP_BYTES) {
    const kernel = scratchInstance();
    kernel.write(bytes.subarray(at, at + STEP_BYTES));
    kernel.call.listMarks(delimiter, at);
    steps.push(Buffer.from(kernel.read()));
  }
  // Node aligns every new buffer to 8 bytes.
  const { buffer, byteOffset, length } = steps.length === 1 ? steps[0]! : Buffer.concat(steps);
  return new Int32Array(buffer, byteOffset, length / 4);
}
