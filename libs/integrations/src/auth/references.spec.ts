import { inMemory, type MemoryCollections, OLDEST_STORE_VERSION } from '@synod/sdk/testing';
import type { AnyRecord } from 'synod';
import { Database } from './database';
import { operationsOf } from './operations';
import { Rows } from './rows';
import { type Schema, tablesOf } from './tables';

const to = (model: string, onDelete?: string, field = 'id') => ({
  type: 'string',
  references: { model, field, onDelete },
});
const SCHEMA: Schema = {
  user: { modelName: 'user', fields: { favourite: to('app', 'set null'), mentor: to('user') } },
  session: { modelName: 'session', fields: { userId: to('user') } },
  bill: { modelName: 'bill', fields: { userId: to('user', 'no action') } },
  app: { modelName: 'app', fields: { userId: to('user'), clientId: { type: 'string', unique: true } } },
  token: { modelName: 'token', fields: { clientId: to('app', 'cascade', 'clientId') } },
};
const MISSING = { kind: 'failed-precondition', details: { reason: 'parent-missing' } };
const REFERENCED = { kind: 'failed-precondition', details: { reason: 'record-referenced' } };

function adapterOf({ synod }: MemoryCollections, schema = SCHEMA) {
  const tables = tablesOf(schema);
  const db = operationsOf(tables, new Rows(new Database(Promise.resolve(synod), ''), tables), false);
  const where = (id: string) => [{ field: 'id', value: id }];
  return {
    add: (model: string, data: AnyRecord) => db.create({ model, data }),
    set: (model: string, id: string, update: AnyRecord) => db.update({ model, where: where(id), update }),
    remove: (model: string, id: string) => db.delete({ model, where: where(id) }),
    ids: async (model: string) => (await db.findMany({ model, limit: 100 })).map(({ id }) => id).sort(),
    get: (model: string, id: string) => db.findOne({ model, where: where(id) }),
  };
}

async function storedReferences({ synod }: MemoryCollections): Promise<string[]> {
  const all = await synod.collections();
  return all.flatMap(({ name, references = [] }) => references.map((it) => `${name}.${it.name} ${it.onDelete}`));
}

/** Stores a row in each table that names a missing row, as a release without references could. */
async function leaveOrphans({ synod }: MemoryCollections): Promise<void> {
  for (const name of ['user', 'session', 'bill', 'app'])
    await (await synod.collection(name, { key: ['id'] })).put({ id: 'orphan', userId: 'gone', mentor: 'gone' });
}

describe.each<[string, (client: MemoryCollections) => unknown, string[]]>([
  [
    'a new cluster',
    () => undefined,
    [
      'app.ref_userId cascade',
      'bill.ref_userId restrict',
      'session.ref_userId cascade',
      'user.ref_favourite setNull',
      'user.ref_mentor cascade',
    ],
  ],
  ['a cluster with orphans', leaveOrphans, ['user.ref_favourite setNull']],
  ['a cluster during an upgrade', (client) => client.cluster.finalizeUpgrade(OLDEST_STORE_VERSION), []],
])('in %s', (_name, prepare, declared) => {
  const withRows = (test: (db: ReturnType<typeof adapterOf>, client: MemoryCollections) => Promise<void>) =>
    inMemory(async (client) => {
      await prepare(client);
      const db = adapterOf(client);
      await db.add('user', { id: 'ada', mentor: 'ada' });
      await db.add('session', { id: 's', userId: 'ada' });
      await db.add('app', { id: 'shop', userId: 'ada', clientId: 'c' });
      await db.add('token', { id: 't', clientId: 'c' });
      await db.add('user', { id: 'bob', favourite: 'shop' });
      await db.add('bill', { id: 'b', userId: 'bob' });
      await test(db, client);
    });

  it(
    'the adapter declares the references that the cluster can keep',
    withRows(async (_db, client) => expect(await storedReferences(client)).toEqual(declared)),
  );

  it(
    'no write names a missing row',
    withRows(async ({ add, set }) => {
      await expect(add('session', { userId: 'cy' })).rejects.toMatchObject(MISSING);
      await expect(set('session', 's', { userId: 'cy' })).rejects.toMatchObject(MISSING);
      await expect(add('token', { clientId: 'other' })).rejects.toMatchObject(MISSING);
      await expect(set('token', 't', { clientId: 'other' })).rejects.toMatchObject(MISSING);
      await expect(set('app', 'shop', { clientId: 'other' })).rejects.toMatchObject(REFERENCED);
      expect(await set('session', 's', { userId: 'bob' })).toMatchObject({ userId: 'bob' });
    }),
  );

  it(
    'a deletion applies onDelete at every depth, also through a field that is not the key',
    withRows(async ({ remove, ids, get }) => {
      await expect(remove('user', 'bob')).rejects.toMatchObject(REFERENCED);
      await remove('user', 'ada');
      const left = await Promise.all(['user', 'session', 'app', 'token'].map(ids));
      expect(left.flat().filter((id) => id !== 'orphan')).toEqual(['bob']);
      expect(await get('user', 'bob')).toMatchObject({ favourite: null });
    }),
  );
});

it(
  'another writer cannot leave a session without its user',
  inMemory(async (client) => {
    const { add, ids } = adapterOf(client);
    await add('user', { id: 'ada' });
    await add('session', { id: 's', userId: 'ada' });
    await (await client.synod.collection('user')).delete({ id: 'ada' });
    expect(await ids('session')).toEqual([]);
  }),
);

it(
  'a changed onDelete is refused until the stored reference is dropped',
  inMemory(async (client) => {
    const older = adapterOf(client);
    await older.add('user', { id: 'ada' });
    await older.add('session', { id: 's', userId: 'ada' });
    const session = { modelName: 'session', fields: { userId: to('user', 'restrict') } };
    const newer = adapterOf(client, { ...SCHEMA, session });
    await expect(newer.remove('user', 'ada')).rejects.toMatchObject({ details: { reason: 'declaration-differs' } });
    await (await client.synod.collection('session')).dropReference('ref_userId');
    await expect(newer.remove('user', 'ada')).rejects.toMatchObject(REFERENCED);
  }),
);
