import { SERVICES } from '@synod/metadata';
import { cacheScale, memoryShareMb, storeCacheBytes } from './memory-shares';

it.each([1_024, 2_048, 8_192, 65_536])('the nodes of a machine with %i MiB together get less than it has', (sizeMb) => {
  for (const nodes of [SERVICES, [...SERVICES, ...SERVICES, ...SERVICES]]) {
    // The workers of a local cluster have one share together.
    const owners = [...nodes.filter((service) => service !== 'mapreduce-worker'), 'mapreduce-worker' as const];
    const shares = owners.map((service) => memoryShareMb(service, nodes, { sizeMb, isShared: true }));
    expect(shares.reduce((sum, each) => sum + each)).toBeLessThan(sizeMb);
  }
});

it('a lone worker leaves room for the other services on a machine, but not in its own container', () => {
  const share = (isShared: boolean): number =>
    memoryShareMb('mapreduce-worker', ['mapreduce-worker'], { sizeMb: 2_048, isShared });
  expect([share(true), share(false)]).toEqual([512, 2_048]);
});

it.each([
  [2_048, 45],
  [6_656, 72],
  [8_192, 456],
  [16_384, 2_504],
  [65_536, 14_792],
])('on a machine of %i MiB with all services, the storage node caches %i MiB', (sizeMb, cacheMb) => {
  const share = memoryShareMb('storage-shard', SERVICES, { sizeMb, isShared: true });
  expect(Math.floor(storeCacheBytes('storage-shard', { SYNOD_MEMORY_MB: String(share) }) / 2 ** 20)).toBe(cacheMb);
});

it('basic caches shrink with the share of a node, and never grow beyond their full size', () => {
  const scales = ['1', '512', '1024', '65536'].map((size) => cacheScale('storage-shard', { SYNOD_MEMORY_MB: size }));
  expect(scales).toEqual([1 / 8, 1 / 2, 1, 1]);
});
