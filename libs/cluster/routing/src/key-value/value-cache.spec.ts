import { ValueCache } from './value-cache';

const keyOf = (name: string): Buffer => Buffer.from(name);
const sized = (size: number) => ({ value: Buffer.alloc(size, 0xff), version: 1n });

it('a full cache evicts the value that was fetched first, and ignores a value above its limit', () => {
  const cache = new ValueCache(4_000);
  [...'abcad'].forEach((name, atUs) => cache.put(keyOf(name), sized(1_000), atUs));
  cache.put(keyOf('e'), sized(4_000), 9);
  expect([...'abcde'].filter((name) => cache.get(keyOf(name), 0))).toEqual([...'acd']);
  expect(cache.metrics()).toEqual({ hits: 3, misses: 2, hitRate: 0.6, bytes: 3 * 1_193 });
});

it('a late answer does not replace a fresher deletion', () => {
  const cache = new ValueCache(4_000);
  cache.put(keyOf('a'), { value: undefined, version: 2n }, 20);
  cache.put(keyOf('a'), sized(1), 10);
  expect(cache.get(keyOf('a'), 0)).toEqual({ value: undefined, version: 2n });
});

it('a caller cannot change a cached value', () => {
  const cache = new ValueCache(4_000);
  const found = sized(2);
  cache.put(keyOf('a'), found, 0);
  found.value.fill(0);
  cache.get(keyOf('a'), 0)?.value?.fill(0);
  expect(cache.get(keyOf('a'), 0)).toEqual(sized(2));
});
