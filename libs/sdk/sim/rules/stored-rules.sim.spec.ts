import { readFileSync } from 'node:fs';
import path from 'node:path';
import { restoreBackup, saveBackup } from '@synod/backup';
import { MemoryFolder } from '@synod/backup/testing';
import { ORDERED_PREFIX } from '@synod/messages';
import { StoreAdmin } from '@synod/metadata';
import { Layout } from '@synod/records';
import { OLDEST_STORE_VERSION } from '@synod/runtime';
import { type Client, gte, ref } from '@synod/sdk';
import { type ClientHost, onCluster } from '@synod/simulator';
import { z } from 'zod';
import { hexRowsOf } from '../collections/stored-rows';

const SAMPLE = path.resolve(__dirname, '../../../models/records/testdata/collection-rows-5.json');
const ALL = Buffer.from(ORDERED_PREFIX);
const CUSTOMERS = { key: ['tenant', 'id'], derive: () => ({}) };
const ORDERS = {
  key: ['tenant', 'id'],
  version: 2,
  shape: { type: 'object', properties: { cents: { type: 'integer' }, at: { type: 'date' } }, required: ['cents'] },
  checks: { notNegative: { cents: gte(0) } },
  references: {
    customer: ref('customers', { tenant: 'tenant', id: 'customerId' }, { onDelete: 'cascade' }),
    replaces: ref('orders', { tenant: 'tenant', id: 'replacesId' }, { onDelete: 'setNull' }),
  },
};
const WITH_INDEX = { ...ORDERS, indexes: { byCents: ['cents'] } };
const FIRST = { tenant: 'a', id: 1, customerId: 1, cents: 5, at: new Date(1e12) };
const SECOND = { tenant: 'a', id: 2, customerId: 2, cents: 0, replacesId: 1 };

const reason = (name: string) => ({ details: { reason: name } });
const frozenRows = (): [string, string][] => JSON.parse(readFileSync(SAMPLE, 'utf8')) as [string, string][];

async function fill(synod: Client): Promise<void> {
  const customers = await synod.collection('customers', CUSTOMERS);
  const orders = await synod.collection('orders', WITH_INDEX);
  await customers.insertMany([1, 2].map((id) => ({ tenant: 'a', id })));
  await orders.insertMany([FIRST, SECOND]);
  await orders.dropIndex('byCents');
}

/** Expects the records and the rules of `fill`, through handles that declare nothing. */
async function expectRules(synod: Client): Promise<void> {
  const [customers, orders] = [await synod.collection('customers'), await synod.collection('orders')];
  expect(await orders.find({}).toArray()).toEqual([FIRST, SECOND]);
  expect(await orders.describe()).toMatchObject({ version: 2, shape: ORDERS.shape });
  const third = { ...FIRST, id: 3 };
  await expect(orders.insert({ ...third, at: 'today' })).rejects.toMatchObject(reason('shape-mismatch'));
  await expect(orders.insert({ ...third, cents: -1 })).rejects.toMatchObject(reason('check-failed'));
  await expect(orders.insert({ ...third, tenant: 'b' })).rejects.toMatchObject(reason('parent-missing'));
  await expect(customers.insert({ tenant: 'a', id: 3 })).rejects.toMatchObject(reason('needs-raw'));
  await expect(synod.collection('orders', WITH_INDEX)).rejects.toMatchObject(reason('declaration-outdated'));
  await orders.insert(third);
  await customers.delete({ tenant: 'a', id: 1 });
  expect(await orders.find({}).toArray()).toEqual([{ ...SECOND, replacesId: null }]);
  expect([...(await customers.check()).problems, ...(await orders.check()).problems]).toEqual([]);
}

describe('the rows of format 5', () => {
  it(
    'are those that the SDK writes',
    onCluster(async ({ synod }) => {
      await fill(synod);
      // The progress row of a build has a timestamp.
      const timeless = (row: string[]): string[] =>
        row.map((hex) =>
          Buffer.from(hex, 'hex')
            .toString('latin1')
            .replace(/"readTs":"\d+"/, ''),
        );
      expect((await hexRowsOf(synod, ALL)).map(timeless)).toEqual(frozenRows().map(timeless));
    }),
  );

  it(
    'open with all their rules',
    onCluster(async ({ synod }) => {
      await synod.store.spans.found(new Layout('orders').prefix);
      await synod.store.transactions.run(async (tx) => {
        await tx.getMany(['customers', 'orders'].map((name) => new Layout(name).prefix));
        for (const [key, value] of frozenRows()) tx.put(Buffer.from(key, 'hex'), Buffer.from(value, 'hex'));
      });
      await expectRules(synod);
    }),
  );
});

it(
  'a cluster that is restored from a backup keeps the rules',
  onCluster(
    async ({ cluster, synod, sleep }) => {
      await fill(synod);
      const folder = new MemoryFolder();
      await saveBackup(synod.store, folder);
      await synod.close();
      const [operator] = cluster.clients;
      operator?.kill('process');
      cluster.replace({ shards: 4 });
      do await sleep(100);
      while (!cluster.healthy);
      const { client } = operator?.host as ClientHost;
      await restoreBackup(client.store, folder);
      await expectRules(client);
    },
    { clients: 1 },
  ),
);

it(
  'until the upgrade is finalized, a schema leaves the definition in format 4, and rules are refused',
  onCluster(
    async ({ synod, asOperator }) => {
      const declaration = { key: ['id'], schema: z.object({ id: z.number(), n: z.number() }), indexes: { byN: ['n'] } };
      const stored = async (): Promise<unknown> =>
        JSON.parse(String((await synod.store.direct.get(new Layout('things').prefix)).value));
      const things = await synod.collection('things', declaration as never);
      await things.dropIndex('byN');
      const rules = [
        { version: 1 },
        { checks: { some: { n: gte(0) } } },
        { references: { up: ref('things', { id: 'n' }) } },
      ];
      for (const rule of rules)
        await expect(synod.collection('things', { ...declaration, ...rule } as never)).rejects.toThrow(
          'synod upgrade finalize',
        );
      expect(await stored()).toEqual({ format: 4, key: ['id'], indexes: [], nextId: 2 });
      const plain = await synod.collection('things');
      await plain.put({ id: 1, n: 'any' });

      await new StoreAdmin(asOperator()).finalizeUpgrade();
      await synod.collection('things', declaration as never);
      expect(await stored()).toMatchObject({ format: 5, shape: { properties: { n: { type: 'number' } } } });
      await expect(plain.put({ id: 2, n: 'any' })).rejects.toMatchObject(reason('shape-mismatch'));
    },
    { initialStoreVersion: OLDEST_STORE_VERSION },
  ),
);
