// The sample has cursors and progress rows that the code of release 0.5.0 wrote for queries by the name of an index.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { decodeDefinition, encodeDefinition, Layout, progressPlace } from '@synod/records';
import { UNLIMITED } from '@synod/runtime';
import type { Collection } from '../api/collections';
import type { AnyRecord } from '../api/declarations';
import type { RecordCondition } from '../api/conditions';
import { inMemory, type MemoryCollections } from '../testing/memory-collections';
import { allOf, between, gt, gte, lte, startsWith } from './operators';

const SAMPLE = path.resolve(__dirname, '../../../models/records/testdata/queries-by-index-name.json');
const STORED = JSON.parse(readFileSync(SAMPLE, 'utf8')) as Record<
  string,
  { cursor: string; begun: object; done: object }
>;
const layout = new Layout('things');
const indexes = {
  byTime: ['tenant', 'at'],
  byName: { fields: ['name'], ignoreCase: true, where: { gone: null } },
  byLatest: { fields: ['tenant', 'at'], descending: ['at'] },
};
const RECORDS = Array.from({ length: 12 }, (_, id) => ({
  id,
  tenant: 'a',
  at: -id,
  name: `Ada ${String.fromCharCode(97 + id)}`,
}));
const idsOf = (records: AnyRecord[]): unknown[] => records.map(({ id }) => id);

/** Returns the collection as an upgrade from release 0.5.0 leaves it. */
async function upgradedThings(client: MemoryCollections): Promise<Collection> {
  await client.things({ indexes }, RECORDS);
  await client.synod.store.transactions.run(async (tx) => {
    const definition = decodeDefinition('things', (await tx.get(layout.prefix))!);
    tx.write({ key: layout.prefix, value: encodeDefinition({ ...definition, hadPlainCursors: true }) });
  });
  return client.things({ indexes }, []);
}

async function storeProgress({ synod }: MemoryCollections, progress: object): Promise<void> {
  const readTs = String(await synod.store.timestamps.nextFor(UNLIMITED));
  await synod.store.transactions.run(async (tx) => {
    await tx.get(layout.prefix);
    tx.put(layout.keyAt(progressPlace('mark')), JSON.stringify({ ...progress, readTs }));
  });
}

describe.each<[string, string, RecordCondition<AnyRecord>]>([
  ['the key', 'key', {}],
  ['a range of the key', 'key', { id: gte(1) }],
  ['a whole index', 'byTime', {}],
  ['a value', 'byTime', { tenant: 'a' }],
  ['a value and a range', 'byTime', { tenant: 'a', at: allOf(gt(-11), lte(0)) }],
  ['a partial index in any case', 'byName', { name: startsWith('ADA', { ignoreCase: true }), gone: null }],
  ['an index with directions', 'byLatest', { tenant: 'a' }],
])('after a query by name of %s', (name, index, condition) => {
  const { cursor: after, begun, done } = STORED[name]!;
  const equal = (things: Collection) => things.find(condition, { index });
  const narrower = (things: Collection) => things.find(allOf(condition, { other: null }), { index });
  const seenIds = async (things: Collection) => idsOf(await things.find({ seen: true }).toArray());

  it(
    'the equal condition goes on at its cursor, and another query refuses it',
    inMemory(async (client) => {
      const things = await upgradedThings(client);
      expect((await equal(things).page({ after })).records).toEqual((await equal(things).toArray()).slice(2));
      const names = things.find(condition, { index, select: ['name'] });
      expect((await names.page({ after })).records).toEqual((await names.toArray()).slice(2));
      for (const page of [
        () => narrower(things).page({ after }),
        () => things.find(condition, { sort: { at: 'asc' } }).page({ after }),
        () => equal(things).page({ after, reverse: true }),
      ])
        await expect(page()).rejects.toMatchObject({ details: { reason: 'invalid-cursor' } });
    }),
  );

  it(
    'the equal condition continues its bulk change',
    inMemory(async (client) => {
      const things = await client.things({ indexes }, RECORDS);
      await storeProgress(client, begun);
      const all = idsOf(await equal(things).toArray());
      await expect(narrower(things).updateMany({ seen: true }, { id: 'mark' })).rejects.toThrow('another query');
      expect(await equal(things).updateMany({ seen: true }, { id: 'mark' })).toEqual({
        visited: all.length,
        changed: all.length,
      });
      expect(new Set(await seenIds(things))).toEqual(new Set(all.slice(5)));
    }),
  );

  it(
    'its finished bulk change never runs again',
    inMemory(async (client) => {
      const things = await client.things({ indexes }, RECORDS);
      await storeProgress(client, done);
      await equal(things).updateMany({ seen: true }, { id: 'mark' });
      await expect(narrower(things).updateMany({ seen: true }, { id: 'mark' })).rejects.toThrow('another query');
      expect(await seenIds(things)).toEqual([]);
    }),
  );
});

it(
  'the cursor of a query by name survives a moved bound, but no other value',
  inMemory(async (client) => {
    const things = await upgradedThings(client);
    const { cursor: after } = STORED['a value and a range']!;
    const page = (tenant: string) => things.find({ tenant, at: between(-20, -6) }, { index: 'byTime' }).page({ after });
    expect(idsOf((await page('a')).records)).toEqual([8, 7, 6]);
    await expect(page('b')).rejects.toThrow('not a cursor');
  }),
);

it(
  'a collection that was created with its secret refuses every unencrypted cursor',
  inMemory(async (client) => {
    const things = await client.things({ indexes }, RECORDS);
    const page = things.find({}, { index: 'key' }).page({ after: STORED['the key']!.cursor });
    await expect(page).rejects.toMatchObject({ details: { reason: 'invalid-cursor' } });
  }),
);
