import { randomBytes } from 'node:crypto';
import { systemCompression } from './system-compression';

const BLOCK = 8 << 10;
const blocksOf = (bytes: Buffer) => ({
  bytes,
  ends: Array.from({ length: bytes.length / BLOCK }, (_, index) => (index + 1) * BLOCK),
});

it.each([
  ['text', Buffer.alloc(40 * BLOCK, 'some words'), 0.05],
  ['random bytes', randomBytes(40 * BLOCK), 1.002],
  ['text after random bytes', Buffer.concat([randomBytes(BLOCK), Buffer.alloc(63 * BLOCK, 'words')]), 0.3],
])('blocks of %s come back alone and together', async (_, plain, ratioMax) => {
  const { bytes, ends } = await systemCompression.compress(blocksOf(plain));
  expect(bytes.length).toBeLessThan(ratioMax * plain.length);
  const alone = ends.map((end, index) =>
    systemCompression.decompressNow(bytes.subarray(ends[index - 1] ?? 0, end), BLOCK)!,
  );
  expect(Buffer.concat(alone).equals(plain)).toBe(true);
  expect(
    (await systemCompression.decompress(bytes.subarray(ends[0]), plain.length))?.equals(plain.subarray(BLOCK)),
  ).toBe(true);
});

it('bytes that are malformed or exceed the limit are refused', async () => {
  const { bytes } = await systemCompression.compress(blocksOf(Buffer.alloc(BLOCK)));
  for (const input of [bytes, Buffer.alloc(9, 0xff)]) {
    expect(systemCompression.decompressNow(input, BLOCK - 1)).toBeUndefined();
    expect(await systemCompression.decompress(input, BLOCK - 1)).toBeUndefined();
  }
});
