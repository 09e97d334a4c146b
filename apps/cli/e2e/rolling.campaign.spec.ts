import { operating, type Release } from './elastic/operated-cluster';

it('a rolling restart of all nodes fails no request', () =>
  operating({}, async (cluster, load) => {
    for (const id of cluster.ids()) {
      await cluster.restart([id]);
      await cluster.healthy();
      await load.progress();
    }
  }));

it.each([
  ['plain', 'version-3'],
  ['secure', 'version-3'],
  ['plain', 'version-2'],
] as const)(
  'a rolling upgrade of a %s cluster from %s fails no request, and can step back until it is finalized',
  (mode, previous) =>
    operating({ release: previous, mode }, async (cluster, load) => {
      const roll = async (ids: readonly string[], release: Release): Promise<void> => {
        for (const id of ids) {
          await cluster.restart([id], release);
          await load.progress();
        }
      };
      await roll(cluster.ids(), 'present');
      expect(await cluster.synod('upgrade')).toMatch(/version \d; complete the upgrade/);

      // Two storage nodes are a majority, so the previous release must understand all that the present release has logged.
      const steppingBack = ['storage-shard-1', 'storage-shard-2', 'txn-coordinator-1'];
      for (const id of steppingBack) {
        if (id.startsWith('storage-shard')) await cluster.revert(id);
        await roll([id], previous);
      }
      await cluster.healthy();
      await expect(cluster.synod('upgrade', 'finalize')).rejects.toThrow(`still runs on ${steppingBack.join(', ')}`);
      await roll(steppingBack, 'present');

      expect(await cluster.synod('upgrade', 'finalize')).toContain('store version 5');
      await cluster.addStorage();
      await cluster.synod('moves', '--wait');
      expect(await cluster.synod('status')).toMatch(/storage-shard-4 .* 12 replicas/);

      await expect(cluster.revert('storage-shard-1')).rejects.toThrow('cannot be reverted');
      await expect(roll(['storage-shard-1'], previous)).rejects.toThrow(/does not start: .*format/);
      await roll(['storage-shard-1'], 'present');
      await cluster.healthy();
    }),
);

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
