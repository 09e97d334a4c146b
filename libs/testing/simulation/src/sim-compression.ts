import type { Compression, Timers } from '@synod/runtime';

const THREAD_US = 300;

/**
 * Returns a `Compression` that writes each streak of zeros as a zero and its length, whatever the codec. The output of zlib depends on its version and on the
 * processor, so a seed would not replay on another machine.
 */
export function simulatedCompression(timers: Timers): Compression {
  const later = <T>(result: T): Promise<T> => new Promise((resolve) => timers.after(THREAD_US, () => resolve(result)));
  return {
    compress: ({ bytes, ends }) => {
      const blocks = ends.map((end, index) => compressBlock(bytes.subarray(ends[index - 1] ?? 0, end)));
      let size = 0;
      return later({ bytes: Buffer.concat(blocks), ends: blocks.map(({ length }) => (size += length)) });
    },
    decompress: (bytes, bytesMax) => later(decompressNow(bytes, bytesMax)),
    decompressNow,
  };
}

function compressBlock(block: Buffer): Buffer {
  // A lone zero takes two bytes.
  const output = Buffer.alloc(2 * block.length);
  let size = 0;
  let zeros = 0;
  for (let at = 0; at < block.length; at++) {
    const byte = block[at] as number;
    zeros = byte === 0 ? (zeros % 255) + 1 : 0;
    if (zeros === 0) output[size++] = byte;
    else if (zeros === 1) size += 2;
    if (zeros > 0) output[size - 1] = zeros;
  }
  return output.subarray(0, size);
}

function decompressNow(bytes: Buffer, bytesMax: number): Buffer | undefined {
  const output = Buffer.alloc(bytesMax);
  let size = 0;
  for (let at = 0; at < bytes.length; at++) {
    if (bytes[at] === 0) size += bytes[++at] ?? Infinity;
    else output[size++] = bytes[at] as number;
  }
  return size > bytesMax ? undefined : output.subarray(0, size);
}
