import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { restoreCollection } from '@synod/backup';
import { type Client, openClient } from '@synod/client';
import { Layout } from '@synod/records';
import { rangeOf } from '@synod/routing';
import { desc, some, type Synod } from '@synod/sdk';
import { releasedSdk } from './released-sdk';
import { Place, type Up } from './test-cluster';

const PLAIN = { key: ['id'], indexes: { byCity: ['city'] } } as const;
const REFUSAL = 'it has format 3, and this release reads 1; upgrade the package synod';

let place: Place;
let up: Up;
let synod: Client;
/** Connection of release 0.3.0. */
let released: Synod;

beforeAll(async () => {
  place = await Place.find();
  up = place.up(['--single', '--shards=16']);
  await up.ready();
  const options = { endpoints: [place.endpoint] };
  synod = await openClient(options);
  released = await releasedSdk(place.folder, 5).connect(options);
});

afterAll(async () => {
  await Promise.all([synod.close(), released.close()]);
  up.kill('SIGTERM');
  await up.ended();
  await place.remove();
});

it('release 0.4.0 queries and lists at the present nodes, and shares its cursors with the present SDK', async () => {
  const sdk = releasedSdk(mkdtempSync(path.join(place.folder, 'sdk-')), 6);
  await using previous = await sdk.connect({ endpoints: [place.endpoint] });
  const [old, present] = [await previous.collection('queried', PLAIN), await synod.collection('queried', PLAIN)];
  const records = [0, 1, 2, 3].map((id) => ({ id, city: 'Oslo', hours: id }));
  for (const record of records) await Promise.all([present.insert(record), synod.kv.put(`listed/${record.id}`, '')]);
  const cursors: { query?: string | undefined; list?: string | undefined } = {};
  for (const record of records) {
    const [collection, { kv }] = record.id % 2 ? [old, previous] : [present, synod];
    const page = await collection.find({ city: 'Oslo' }).page({ limit: 1, after: cursors.query });
    expect(page.records).toEqual([record]);
    cursors.query = page.cursor;
    const list = kv.entries({ prefix: 'listed/' }, { limit: 1, after: cursors.list });
    expect(await list.toArray()).toMatchObject([{ key: `listed/${record.id}` }]);
    cursors.list = list.cursor;
  }
  expect(await old.find({ city: 'Oslo', hours: 2 }).count()).toBe(1);
  expect(await old.find({ city: 'Oslo' }).aggregate({ sum: ['hours'] })).toMatchObject([{ sum: { hours: 6 } }]);
});

it('release 0.4.0 keeps the newer kinds of indexes right, or is refused', async () => {
  const sdk = releasedSdk(mkdtempSync(path.join(place.folder, 'sdk-')), 6);
  await using previous = await sdk.connect({ endpoints: [place.endpoint] });
  const old = await previous.collection('newer', PLAIN);
  const record = {
    id: 1,
    city: 'Oslo',
    crew: [
      { name: 'ada', rank: 1 },
      { name: 'bob', rank: 2 },
    ],
  };
  await old.insert(record);
  const writes = [() => old.insert({ ...record, id: 2 }), () => old.put({ id: 1 }), () => old.delete(record)];
  for (const index of [{ words: ['city'] }, [desc('city')], { fields: ['city'], where: { crew: some({ rank: 1 }) } }]) {
    const present = await synod.collection('newer', { key: ['id'], indexes: { index } });
    for (const call of [
      ...writes,
      () => old.increment({ id: 1 }, { n: 1 }),
      () => old.find({}).count(),
      () => previous.collections(),
    ])
      await expect(call()).rejects.toThrow('it has format 4, and this release reads 3; upgrade the package synod');
    await present.dropIndex('index');
  }

  const present = await synod.collection('newer', { key: ['id'], indexes: { byCrew: ['crew.name', 'crew.rank'] } });
  for (const write of writes) await expect(write()).rejects.toThrow('leads through an array');
  await old.insert({ id: 2, crew: { name: 'ada', rank: 2 } });
  expect(await old.find({ 'crew.name': 'ada', 'crew.rank': 2 }).count()).toBe(2);
  expect(
    await previous.transaction((tx) =>
      old
        .in(tx)
        .find({}, { sort: { 'crew.name': 'asc' } })
        .toArray(),
    ),
  ).toHaveLength(2);
  expect(await present.check()).toEqual({ records: 2, entries: 7, problems: [] });
});

it('release 0.3.0 shares a collection and its cursors with the present SDK', async () => {
  const [old, present] = [await released.collection('shared', PLAIN), await synod.collection('shared', PLAIN)];
  const records = [0, 1, 2, 3].map((id) => ({ id, city: 'Oslo' }));
  for (const record of records) await (record.id % 2 ? old : present).insert(record);
  let after: string | undefined;
  for (const record of records) {
    const page = await (record.id % 2 ? old : present).find('byCity', { city: 'Oslo' }).page({ limit: 1, after });
    expect(page.records).toEqual([record]);
    after = page.cursor;
  }
  expect(await old.find('byCity').count()).toBe(4);
});

it.each([
  ['where', { where: { city: 'Oslo' } }],
  ['ignoreCase', { ignoreCase: true }],
])('a running process of release 0.3.0 writes nothing while an index has %s', async (name, option) => {
  const old = await released.collection(name, PLAIN);
  const record = { id: 1, city: 'Oslo', mail: 'A' };
  await old.insert(record);
  const indexes = { byMail: { fields: ['mail'], unique: true, ...option } };
  for (const call of [
    // The index arrives between the write of this transaction and its commit.
    () =>
      released.transaction(async (tx) => {
        await old.in(tx).insert({ id: 2, mail: 'B' });
        await synod.collection(name, { key: ['id'], indexes });
      }),
    () => old.insert({ ...record, id: 2 }),
    () => old.put({ id: 1 }),
    () => old.update(record, { mail: 'B' }),
    () => old.delete(record),
    () => old.migrate(({ id }) => ({ id })),
    () => old.find('byCity').toArray(),
    () => released.collection(name, PLAIN),
    () => released.collections(),
  ])
    await expect(call()).rejects.toThrow(REFUSAL);

  const present = await synod.collection(name);
  expect(await present.find('key').toArray()).toEqual([record]);
  expect(await present.check()).toEqual({ records: 1, entries: 2, problems: [] });
  await present.dropIndex('byMail');
  await old.insert({ ...record, id: 2 });
  expect(await old.check()).toEqual({ records: 2, entries: 2, problems: [] });
});

it('release 0.3.0 refuses the present cursor of a list with a bound', async () => {
  for (const key of ['a', 'b', 'c']) await synod.kv.put(key, '');
  const page = synod.kv.entries({ start: 'a' }, { limit: 1 });
  await page.toArray();
  const next = async () => released.kv.entries({ start: 'a' }, { after: page.cursor }).toArray();
  await expect(next()).rejects.toMatchObject({ kind: 'invalid-argument' });
});

it('release 0.3.0 neither opens nor lists a half-restored collection', async () => {
  await synod.collection('whole', PLAIN);
  const { store } = synod;
  const from = new Layout('whole');
  const { rows, readTs: timestamp } = await store.firstPage(rangeOf({ prefix: from.prefix }), { limit: 1 });
  async function* pages() {
    yield { rows, fraction: 0 };
    throw new Error('stopped');
  }
  const restoring = restoreCollection(store, {
    from,
    to: new Layout('half'),
    open: async () => ({ timestamp, pages }),
  });
  await expect(restoring).rejects.toThrow('stopped');
  await expect(released.collection('half')).rejects.toThrow('this release reads 1');
  await expect(released.collections()).rejects.toThrow('this release reads 1');
});
