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

      expect(await cluster.synod('upgrade', 'finalize')).toContain('store version 7');
      await cluster.addStorage();
      await cluster.synod('moves', '--wait');
      expect(await cluster.synod('status')).toMatch(/storage-shard-4 .* 12 replicas/);

      await expect(cluster.revert('storage-shard-1')).rejects.toThrow('cannot be reverted');
      await expect(roll(['storage-shard-1'], previous)).rejects.toThrow(/does not start: .*format/);
      await roll(['storage-shard-1'], 'present');
      await cluster.healthy();
    }),
);
