import { randomBytes } from 'node:crypto';
import { systemCompression } from './system-compression';

const BLOCK = 8 << 10;
const blocksOf = (bytes: Buffer) => ({
  bytes,
  ends: Array.from({ length: bytes.length / BLOCK }, (_, index) => (index + 1) * BLOCK),
});

describe.each(['deflate', 'zstd'] as const)('%s', (codec) => {
  it.each([
    ['text', Buffer.alloc(40 * BLOCK, 'some words'), 0.05],
    ['random bytes', randomBytes(40 * BLOCK), 1.002],
    ['text after random bytes', Buffer.concat([randomBytes(BLOCK), Buffer.alloc(63 * BLOCK, 'words')]), 0.3],
  ])('blocks of %s come back alone and together', async (_, plain, ratioMax) => {
    const { bytes, ends } = await systemCompression.compress(blocksOf(plain), codec);
    expect(bytes.length).toBeLessThan(ratioMax * plain.length);
    const alone = ends.map((end, index) =>
      systemCompression.decompressNow(bytes.subarray(ends[index - 1] ?? 0, end), BLOCK, codec)!,
    );
    expect(Buffer.concat(alone).equals(plain)).toBe(true);
    expect(
      (await systemCompression.decompress(bytes.subarray(ends[0]), plain.length, codec))?.equals(plain.subarray(BLOCK)),
    ).toBe(true);
  });

  it.each([BLOCK, 4 * BLOCK])(
    'bytes that are malformed or exceed a limit of under %i bytes are refused',
    async (size) => {
      const { bytes } = await systemCompression.compress(blocksOf(Buffer.alloc(size)), codec);
      for (const input of [bytes, Buffer.alloc(9, 0xff)]) {
        expect(systemCompression.decompressNow(input, size - 1, codec)).toBeUndefined();
        expect(await systemCompression.decompress(input, size - 1, codec)).toBeUndefined();
      }
    },
  );
});
