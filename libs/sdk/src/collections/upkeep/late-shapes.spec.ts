import { STORE_VERSION } from '@synod/runtime';
import { z } from 'zod';
import { MemoryCollections } from '../../testing/memory-collections';

const schema = z.object({ id: z.int() });

function duringUpgrade(test: (client: MemoryCollections) => Promise<void>): () => Promise<void> {
  return () => {
    const client = new MemoryCollections();
    client.cluster.finalizeUpgrade(STORE_VERSION - 1);
    return client.time.until(test(client), 3_600_000_000);
  };
}

async function finalize({ cluster, sleep }: MemoryCollections): Promise<void> {
  cluster.finalizeUpgrade();
  await sleep(60_000);
}

it(
  'a running process stores its latest shape when the upgrade is finalized, and sends nothing until then',
  duringUpgrade(async (client) => {
    await client.things({ schema: z.object({ id: z.string() }) });
    const things = await client.things({ schema, derive: () => ({}) });
    await (await client.synod.collection('things')).put({ id: 'unchecked' });
    expect(await things.describe()).not.toHaveProperty('shape');
    client.requests.length = 0;
    await client.sleep(60_000);
    expect(client.requests).toEqual([]);
    await finalize(client);
    expect(await things.describe()).toMatchObject({
      derives: true,
      shape: { properties: { id: { type: 'integer' } } },
    });
  }),
);

it(
  'the shape is stored after an outage at the end of the upgrade',
  duringUpgrade(async (client) => {
    const things = await client.things({ schema });
    const endOutage = client.beginOutage();
    await finalize(client);
    await client.sleep(600_000);
    endOutage();
    await client.sleep(60_000);
    expect(await things.describe()).toHaveProperty('shape');
  }),
);

it(
  'the end of the upgrade brings back no dropped collection or index',
  duringUpgrade(async (client) => {
    const things = await client.things({ schema, indexes: { byId: ['id'] } });
    await things.dropIndex('byId');
    await (await client.synod.collection('gone', { schema, key: ['id'] })).drop();
    await finalize(client);
    expect(await client.synod.collections()).toMatchObject([{ name: 'things', indexes: [], shape: {} }]);
  }),
);

it(
  'a closed client stores nothing',
  duringUpgrade(async (client) => {
    const other = client.connect();
    await other.collection('things', { schema, key: ['id'] });
    await other.close();
    await finalize(client);
    expect((await client.synod.collections())[0]).not.toHaveProperty('shape');
  }),
);
