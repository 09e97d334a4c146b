import { operating, type Release } from './elastic/operated-cluster';

it('a rolling upgrade from version-4 fails no request, moves replicas between the releases, and can step back', () =>
  operating({ release: 'version-4' }, async (cluster, load, client) => {
    const roll = async (ids: readonly string[], release: Release): Promise<void> => {
      for (const id of ids) {
        if (release !== 'present' && id.startsWith('consensus')) await cluster.revert(id);
        await cluster.restart([id], release);
        await cluster.healthy();
        await load.progress();
      }
    };
    // Each shard gets several chunks for a copy, and several parts for a comparison.
    const ballast = Array.from({ length: 500 }, (_, index) => `ballast/${index}`);
    for (const key of ballast) await client.kv.put(key, key.padEnd(100_000));

    await roll(['consensus-1', 'consensus-2', 'storage-shard-1'], 'present');
    await cluster.addStorage();
    await cluster.synod('moves', '--wait');
    await roll(cluster.ids(), 'present');
    await roll(['consensus-1', 'consensus-2', 'storage-shard-1', 'storage-shard-2'], 'version-4');
    for (const key of ballast) expect((await client.kv.get(key))?.trim()).toBe(key);

    await roll(['consensus-1', 'consensus-2', 'storage-shard-1', 'storage-shard-2'], 'present');
    expect(await cluster.synod('upgrade', 'finalize')).toContain('store version 5');
    await load.progress();
    await expect(roll(['storage-shard-1'], 'version-4')).rejects.toThrow(/does not start: .*format/);
    await roll(['storage-shard-1'], 'present');
  }));
