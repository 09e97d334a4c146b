import type { Synod } from '@synod/sdk';
import { operating, type Release } from './elastic/operated-cluster';

const PREVIOUS: readonly Release[] = ['version-6', 'version-5', 'version-4'];

/** Adds a record, and reads all through an index, with the calls that release 0.3.0 has. */
async function addNote(synod: Pick<Synod, 'collection'>, id: number): Promise<void> {
  const notes = await synod.collection('notes', { key: ['id'], indexes: { byTag: ['tag'] } });
  await notes.insert({ id, tag: 'a' });
  const query = notes.find('byTag', { tag: 'a' });
  expect([await query.count(), await query.first({ reverse: true })]).toEqual([id, { id, tag: 'a' }]);
}

it.each(PREVIOUS)(
  'a rolling upgrade from %s fails no request, moves replicas between the releases, and can step back',
  (previous) =>
    operating({ release: previous }, async (cluster, load, client) => {
      let noteCount = 0;
      const roll = async (ids: readonly string[], release: Release): Promise<void> => {
        for (const id of ids) {
          if (release === 'version-4' && id.startsWith('consensus')) await cluster.revert(id);
          await cluster.restart([id], release);
          await cluster.healthy();
          await load.progress();
          if (previous !== 'version-4') await addNote(client, ++noteCount);
        }
      };
      // Each shard gets several chunks for a copy, and several parts for a comparison.
      const ballast = Array.from({ length: 500 }, (_, index) => `ballast/${index}`);
      for (const key of ballast) await client.kv.put(key, key.padEnd(100_000));

      await roll(['consensus-1', 'consensus-2', 'storage-shard-1'], 'present');
      await cluster.addStorage();
      await cluster.synod('moves', '--wait');
      await roll(cluster.ids(), 'present');
      await roll(['consensus-1', 'consensus-2', 'storage-shard-1', 'storage-shard-2'], previous);
      for (const key of ballast) expect((await client.kv.get(key))?.trim()).toBe(key);

      await roll(['consensus-1', 'consensus-2', 'storage-shard-1', 'storage-shard-2'], 'present');
      expect(await cluster.synod('upgrade', 'finalize')).toContain('store version 7');
      await load.progress();
      await expect(roll(['storage-shard-1'], previous)).rejects.toThrow(/does not start: .*format/);
      await roll(['storage-shard-1'], 'present');
    }),
);
