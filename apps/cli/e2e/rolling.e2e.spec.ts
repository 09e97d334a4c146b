import { IN_CAMPAIGN } from '@synod/harness';
import { dayOf, type Synod } from '@synod/sdk';
import { operating, type Release } from './elastic/operated-cluster';

const PREVIOUS: readonly Release[] = IN_CAMPAIGN ? ['version-6', 'version-5', 'version-4'] : ['version-6'];

/** Adds a record, and reads all through an index, with the calls that release 0.3.0 has. */
async function addNote(synod: Pick<Synod, 'collection'>, id: number): Promise<void> {
  const notes = await synod.collection('notes', { key: ['id'], indexes: { byTag: ['tag'] } });
  await notes.insert({ id, tag: 'a' });
  const query = notes.find('byTag', { tag: 'a' });
  expect([await query.count(), await query.first({ reverse: true })]).toEqual([id, { id, tag: 'a' }]);
}

/** Checks totals that a node of release 0.4.0 would round, or compute without their options. */
async function checkReport(synod: Pick<Synod, 'collection'>): Promise<void> {
  const sales = await synod.collection('sales', { key: ['id'] });
  await sales.put({ id: 1, at: new Date(0), prices: [0.1, 0.2] });
  expect(await sales.find({}).aggregate({ sum: ['prices'] })).toMatchObject([{ sum: { prices: 0.3 } }]);
  expect(await sales.find({}).aggregate({ each: 'prices', by: [dayOf('at')], avg: ['prices'] })).toEqual([
    { group: { at: '1970-01-01' }, count: 2, avg: { prices: 0.15 } },
  ]);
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
          if (previous === 'version-6') await checkReport(client);
        }
      };
      // Each shard gets several chunks for a copy, and several parts for a comparison.
      const ballast = Array.from({ length: 500 }, (_, index) => `ballast/${index}`);
      for (const key of ballast) await client.kv.put(key, key.padEnd(100_000));

      await expect(cluster.synod('upgrade', 'finalize')).rejects.toThrow('its nodes run an earlier release');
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
