import * as fc from 'fast-check';
import { simulatedCompression } from './sim-compression';

const compression = simulatedCompression({
  after: (_delayUs, run) => {
    const timer = setImmediate(run);
    return () => clearImmediate(timer);
  },
});

function listOf(blocks: readonly Buffer[]) {
  let size = 0;
  return { bytes: Buffer.concat(blocks), ends: blocks.map(({ length }) => (size += length)) };
}

it.each([
  ['no bytes', [], []],
  ['a lone zero', [0], [0, 1]],
  ['zeros between other bytes', [0, 7, 0, 0, 0, 9, 0], [0, 1, 7, 0, 3, 9, 0, 1]],
  ['a streak that one byte can count', [...Buffer.alloc(255)], [0, 255]],
  ['a longer streak', [...Buffer.alloc(256)], [0, 255, 0, 1]],
])('writes the bytes on which seeds depend: %s', async (_name, block, compressed) => {
  expect(await compression.compress(listOf([Buffer.from(block)]), 'zstd')).toEqual(listOf([Buffer.from(compressed)]));
});

it('gives back each block alone, and all blocks together', () => {
  const streak = fc.tuple(fc.nat(600), fc.constantFrom(0, 1, 255)).map(([size, byte]) => Buffer.alloc(size, byte));
  const block = fc.array(streak).map((streaks) => Buffer.concat(streaks));
  return fc.assert(
    fc.property(fc.array(block), async (blocks) => {
      const input = listOf(blocks);
      const { bytes, ends } = await compression.compress(input, 'zstd');
      const parts = ends.map((end, at) => bytes.subarray(ends[at - 1] ?? 0, end));
      expect(parts.map((part) => compression.decompressNow(part, input.bytes.length, 'zstd'))).toEqual(blocks);
      expect(await compression.decompress(bytes, input.bytes.length, 'zstd')).toEqual(input.bytes);
    }),
  );
});
