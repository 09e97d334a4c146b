import * as fc from 'fast-check';
import { hashTag, isShardCount, shardOf, shardOfSlot, SLOT_COUNT, SLOT_HASH, slotOf } from './slot';

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

// Data on disk and clients depend on these values. If a value changed, existing data could not be found.
it.each([
  ['', 0],
  ['a', 0x3c2569b2 % 16_384],
  ['abc', 0xb3dd93fa % 16_384],
  ['{abc}', 0xb3dd93fa % 16_384],
  ['account/{abc}/balance', 0xb3dd93fa % 16_384],
])('maps %j to slot %i for ever', (key, slot) => {
  expect(slotOf(Buffer.from(key))).toBe(slot);
});

it('SLOT_HASH names everything that determines a slot', () => {
  expect(SLOT_HASH).toBe('murmur3-x86-32/seed=0/tag={}/slots=16384');
});

// Examples from the Redis Cluster specification, "Hash tags".
it.each([
  ['{user1000}.following', 'user1000'],
  ['foo{}{bar}', 'foo{}{bar}'],
  ['foo{{bar}}zap', '{bar'],
  ['foo{bar}{zap}', 'bar'],
  ['}{', '}{'],
  ['{', '{'],
  ['no tag', 'no tag'],
])('hashes of %j only %j', (key, tag) => {
  expect(text(hashTag(Buffer.from(key)))).toBe(tag);
});

it('divides all slots into equal ranges for every number of shards', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 14 }), fc.integer({ min: 0, max: SLOT_COUNT - 1 }), (exponent, slot) => {
      const count = 2 ** exponent;
      expect(shardOfSlot(slot, count)).toBe(Math.floor(slot / (SLOT_COUNT / count)));
    }),
  );
});

it('spreads keys evenly over slots', () => {
  const counts = new Array<number>(64).fill(0);
  for (let index = 0; index < 64_000; index++) {
    const shard = shardOf(Buffer.from(`account/${index}`), 64);
    counts[shard] = (counts[shard] ?? 0) + 1;
  }
  expect(Math.max(...counts)).toBeLessThan(1_150);
  expect(Math.min(...counts)).toBeGreaterThan(850);
});

it('accepts only powers of two as the number of shards', () => {
  expect([1, 2, 64, 16_384].every(isShardCount)).toBe(true);
  expect([0, -1, 3, 1.5, 32_768, NaN].some(isShardCount)).toBe(false);
  expect(() => shardOf(Buffer.from('a'), 3)).toThrow('shard-count-is-a-power-of-two');
});
