import { BlockCache } from './block-cache';

const BLOCK_BYTES = 1_000;
const blockOf = (number: number) => Buffer.alloc(BLOCK_BYTES, number);

it('keeps the blocks of different tables apart', () => {
  const cache = new BlockCache(1 << 20);
  cache.add(1, 2, blockOf(12));
  cache.add(2, 1, blockOf(21));
  expect([cache.get(1, 2), cache.get(2, 1), cache.get(1, 1)]).toEqual([blockOf(12), blockOf(21), undefined]);
});

it('stays within its size, and keeps a block that is read again and again', () => {
  const cache = new BlockCache(32 * BLOCK_BYTES);
  cache.add(1, 0, blockOf(0));
  for (let block = 0; block < 200; block++) {
    cache.add(2, block, blockOf(block));
    expect(cache.get(1, 0)).toEqual(blockOf(0));
  }
  const kept = Array.from({ length: 200 }, (_, block) => cache.get(2, block)).filter(Boolean);
  expect(kept.length).toBeLessThan(32);
});

it('refuses a block that would displace many others', () => {
  const cache = new BlockCache(1 << 20);
  expect([cache.takes(4 << 10), cache.takes(1 << 18)]).toEqual([true, false]);
});
