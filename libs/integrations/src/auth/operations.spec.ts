import { inMemory, type MemoryCollections } from '@synod/sdk/testing';
import type { AnyRecord } from 'synod';
import type { Clause } from './conditions';
import { Database } from './database';
import { type Operations, operationsOf } from './operations';
import { Rows } from './rows';
import { type Schema, tablesOf } from './tables';

const text = { type: 'string' } as const;
const toUser = (onDelete?: string) => ({ ...text, references: { model: 'user', field: 'id', onDelete } });
const SCHEMA: Schema = {
  user: {
    modelName: 'people',
    fields: { email: { ...text, unique: true, fieldName: 'mail' }, left: { type: 'number' }, seenAt: { type: 'date' } },
  },
  team: {
    modelName: 'team',
    fields: {
      owner: toUser(),
      guest: toUser('set null'),
      payer: toUser('restrict'),
      host: { ...toUser('set default'), defaultValue: 'staff' },
    },
  },
  seat: { modelName: 'seat', fields: { team: { ...text, references: { model: 'team', field: 'id' } } } },
  member: {
    modelName: 'member',
    fields: { organizationId: { ...text, index: true }, userId: { ...text, index: true } },
  },
  verification: { modelName: 'verification', fields: { identifier: text, expiresAt: { type: 'date' } } },
};
const TABLES = tablesOf(SCHEMA);

const is = (field: string, value: unknown, operator = 'eq', more: Partial<Clause> = {}): Clause => ({
  field,
  value,
  operator,
  ...more,
});

function databaseOf({ synod }: MemoryCollections, hasSerialIds = false) {
  const rows = new Rows(new Database(Promise.resolve(synod), 'auth.'), TABLES);
  const db = operationsOf(TABLES, rows, hasSerialIds);
  return {
    db,
    add: (model: string, ...all: AnyRecord[]) => Promise.all(all.map((data) => db.create({ model, data }))),
    ids: async (model: string, ...where: Clause[]) =>
      (await db.findMany({ model, where, limit: 500 })).map(({ id }) => id),
    transaction: <T>(work: (inside: Operations) => Promise<T>) =>
      rows.transaction((inside) => work(operationsOf(TABLES, inside, hasSerialIds))),
  };
}

it('a table has indexes for unique fields, references, expired verifications and the option', () => {
  const names = (table: string) =>
    Object.keys(tablesOf(SCHEMA, { user: [['seenAt', 'email']] }).get(table)?.indexes ?? {});
  expect(['people', 'seat', 'verification'].map(names)).toEqual([
    ['unique_mail', 'by_seenAt_mail'],
    ['by_team'],
    ['by_expiresAt'],
  ]);
  expect(() => tablesOf(SCHEMA, { users: [] })).toThrow('the model users');
  expect(() => tablesOf(SCHEMA, { user: [['name']] })).toThrow('no field "name"');
  expect(() => tablesOf(SCHEMA, { user: ['email'] as never })).toThrow('an array of fields');
});

it(
  'a where selects by each operator, and a value from a request cannot widen it',
  inMemory(async (client) => {
    const { add, ids } = databaseOf(client);
    const seenAt = new Date('2030-01-01');
    await add(
      'people',
      { id: 'a', mail: 'Ada@x.org', left: 1, seenAt },
      { id: 'b', mail: 'bob@y.com', left: 2 },
      { id: 'c' },
    );
    const or = { connector: 'OR' } as const;
    const cases: [Clause[], string][] = [
      [[is('mail', 'ada@X.org', 'eq', { mode: 'insensitive' })], 'a'],
      [[is('mail', null)], 'c'],
      [[is('mail', null, 'ne')], 'ab'],
      [[is('mail', '.com', 'ends_with')], 'b'],
      [[is('mail', '%', 'contains')], ''],
      [[is('mail', 'x'.repeat(5_000))], ''],
      [[is('id', 'x'.repeat(5_000))], ''],
      [[is('id', [], 'in')], ''],
      [[is('id', NaN)], ''],
      [[is('left', [1], 'not_in')], 'bc'],
      [[is('left', null, 'gt')], ''],
      [[is('seenAt', '2029-01-01', 'gte')], 'a'],
      [[is('id', 'a', 'eq', or), is('left', 1, 'gt'), is('id', 'b', 'eq', or)], 'b'],
    ];
    for (const [where, found] of cases)
      expect([where, (await ids('people', ...where)).sort().join('')]).toEqual([where, found]);
    for (const clause of [is('mail', undefined), is('mail', { gt: '' }), is('mail', 'a', 'like')])
      await expect(ids('people', clause)).rejects.toMatchObject({ kind: 'invalid-argument' });
  }),
);

it(
  'a search sorts, skips and selects by the names of the schema, and fills in nulls',
  inMemory(async (client) => {
    const { db, add } = databaseOf(client);
    await add('people', ...['c', 'a', 'd', 'b'].map((mail) => ({ mail })));
    const search = {
      model: 'people',
      sortBy: { field: 'email', direction: 'desc' },
      select: ['email', 'left'],
    } as const;
    expect(await db.findMany({ ...search, offset: 1, limit: 2 })).toEqual(
      ['c', 'b'].map((mail) => ({ mail, left: null })),
    );
    expect(await db.findMany({ ...search, limit: 0 })).toEqual([]);
    await expect(db.findMany({ ...search, limit: NaN })).rejects.toThrow('limit is NaN');
  }),
);

it(
  'concurrent callers consume each row once, and a guarded counter stops at its bound',
  inMemory(async (client) => {
    const { db, add } = databaseOf(client);
    await add('verification', { id: '1', identifier: 'code' }, { id: '2', identifier: 'code' });
    await add('people', { id: 'a', left: 2 });
    const race = (call: () => Promise<AnyRecord | null>, field: string) =>
      Promise.all([1, 2, 3, 4].map(call)).then((rows) => rows.flatMap((row) => (row ? [row[field]] : [])).sort());
    expect(await race(() => db.consumeOne({ model: 'verification', where: [is('identifier', 'code')] }), 'id')).toEqual(
      ['1', '2'],
    );
    const take = { model: 'people', where: [is('id', 'a'), is('left', 0, 'gt')], increment: { left: -1 } };
    expect(await race(() => db.incrementOne(take), 'left')).toEqual([0, 1]);
  }),
);

it(
  'bulk changes count all matches beyond one batch, also those that stay the same',
  inMemory(async (client) => {
    const { db, add } = databaseOf(client);
    await add('verification', ...Array.from({ length: 230 }, (_, id) => ({ id, identifier: 'old' })));
    const where = [is('id', 10, 'gte')];
    expect(await db.updateMany({ model: 'verification', where, update: { identifier: 'old' } })).toBe(220);
    expect(await db.deleteMany({ model: 'verification', where })).toBe(220);
    await db.delete({ model: 'verification', where: [] });
    expect(await db.count({ model: 'verification' })).toBe(10);
  }),
);

it(
  'a bulk change that fails after its first batch reports an unknown outcome',
  inMemory(async (client) => {
    const { db, add, ids } = databaseOf(client);
    await add('people', { id: 'a' }, { id: 'b' });
    await add('team', { id: 't', payer: 'b' });
    await expect(db.deleteMany({ model: 'people' })).rejects.toMatchObject({ kind: 'outcome-unknown' });
    expect(await ids('people')).toEqual(['b']);
  }),
);

it(
  'a deletion cascades through more rows than a transaction has ranges, and through its own new rows',
  inMemory(async (client) => {
    const { db, add, ids, transaction } = databaseOf(client);
    const teams = Array.from({ length: 120 }, (_, index) => `t${index}`);
    await add('people', { id: 'a' }, { id: 'staff' });
    await add('team', ...teams.map((id) => ({ id, owner: 'a' })), { id: 'other', guest: 'a', host: 'a' });
    await add('seat', ...[...teams, 'other'].map((team) => ({ id: team, team })));
    await transaction(async (inside) => {
      await inside.create({ model: 'seat', data: { id: 'new', team: 't1' } });
      await inside.delete({ model: 'people', where: [is('id', 'a')] });
    });
    expect(await db.findMany({ model: 'team', limit: 500 })).toMatchObject([
      { id: 'other', guest: null, host: 'staff' },
    ]);
    expect(await ids('seat')).toEqual(['other']);
  }),
);

it(
  'a transaction may search and delete more often than it has ranges, and sees its own rows',
  inMemory(async (client) => {
    const { add, ids, transaction } = databaseOf(client);
    const teams = Array.from({ length: 120 }, (_, index) => `t${index}`);
    await add('team', ...teams.map((id) => ({ id })));
    await add('seat', ...teams.map((team) => ({ id: team, team })));
    await transaction(async (inside) => {
      for (const team of teams) {
        const seats = { model: 'seat', where: [is('team', team)] };
        await inside.create({ model: 'seat', data: { id: `new-${team}`, team } });
        const sortBy = { field: 'id', direction: 'desc' } as const;
        expect(await inside.findMany({ ...seats, limit: 1, sortBy })).toEqual([{ id: team, team }]);
        expect([await inside.count(seats), await inside.deleteMany(seats), await inside.count(seats)]).toEqual([
          2, 2, 0,
        ]);
      }
    });
    expect(await ids('seat')).toEqual([]);
  }),
);

it(
  'a large deletion is a part of its transaction, or is refused as a whole',
  inMemory(async (client) => {
    const { db, add, transaction } = databaseOf(client);
    await add('team', { id: 't' });
    await db.count({ model: 'seat' });
    const seats = await client.synod.collection('auth.seat');
    const fill = (first: number, length: number) =>
      seats.insertMany(Array.from({ length }, (_, id) => ({ id: first + id, team: 't' })));
    const counts = (from: Operations) => Promise.all(['team', 'seat'].map((model) => from.count({ model })));
    const team = { model: 'team', where: [is('id', 't')] };
    await fill(0, 5_200);
    const failing = transaction(async (inside) => {
      await inside.delete(team);
      expect(await counts(inside)).toEqual([0, 0]);
      throw new Error('planted');
    });
    await expect(failing).rejects.toThrow('planted');
    expect(await counts(db)).toEqual([1, 5_200]);
    await fill(5_200, 4_800);
    await expect(db.delete(team)).rejects.toMatchObject({ details: { reason: 'too-large' } });
    expect(await counts(db)).toEqual([1, 10_000]);
    await seats.delete({ id: 0 });
    await db.delete(team);
    expect(await counts(db)).toEqual([0, 0]);
  }),
);

it(
  'a transaction does not commit the first part of a change whose error it has caught',
  inMemory(async (client) => {
    const { add, ids, transaction } = databaseOf(client);
    await add('people', { id: 'a', mail: 'a' }, { id: 'b', mail: 'b' });
    await add('team', { id: 't', payer: 'a' });
    const caught = (change: (inside: Operations) => Promise<unknown>) =>
      transaction((inside) => change(inside).catch(() => undefined));
    const deletion = caught((inside) => inside.delete({ model: 'people', where: [is('id', 'a')] }));
    await expect(deletion).rejects.toMatchObject({ details: { reason: 'record-referenced' } });
    const update = caught((inside) => inside.updateMany({ model: 'people', update: { mail: 'same' } }));
    await expect(update).rejects.toMatchObject({ kind: 'already-exists' });
    expect(await ids('people', is('mail', ['a', 'b'], 'in'))).toEqual(['a', 'b']);
  }),
);

it(
  'the commit checks the range of every search and deletion of a transaction',
  inMemory(async (client) => {
    const { add, transaction } = databaseOf(client);
    await add('team', { id: 'last' });
    const seatsOf = (team: string) => ({ model: 'seat', where: [is('team', team)] });
    await transaction(async (inside) => {
      for (let team = 0; team < 40; team++) await inside.count(seatsOf(`t${team}`));
      await inside.deleteMany(seatsOf('last'));
      await inside.create({ model: 'seat', data: { team: 'last' } });
    });
    expect(client.requests.findLast(({ kind }) => kind === 'commit-one-phase')).toHaveProperty('ranges.length', 41);
  }),
);

it(
  'the look-up of a member reads one row, however many the user and the organization have',
  inMemory(async (client) => {
    const { add, ids } = databaseOf(client);
    for (const at of [1, 2, 3]) await add('member', { id: `m${at}`, organizationId: 'shop', userId: `u${at}` });
    await add('member', { organizationId: 'club', userId: 'u2' });
    expect(await ids('member', is('userId', 'u2'), is('organizationId', 'shop'))).toEqual(['m2']);
    const members = await client.synod.collection('auth.member');
    expect((await members.find({ userId: 'u2', organizationId: 'shop' }).explain()).reads).toMatchObject([
      { ranges: ['organizationId = "shop"', 'userId = "u2"'], rangeCount: 1, filter: undefined },
    ]);
  }),
);

it(
  'concurrent updates of one row share their requests, and an id that no row can have matches nothing',
  inMemory(async (client) => {
    const { db, add } = databaseOf(client);
    await add('people', { id: 'a', left: 0 });
    const before = client.requests.length;
    const count = (id: unknown) => db.incrementOne({ model: 'people', where: [is('id', id)], increment: { left: 1 } });
    const rows = await Promise.all(Array.from({ length: 30 }, () => count('a')));
    expect(new Set(rows.map((row) => row?.['left'])).size).toBe(30);
    expect(client.requests.length - before).toBeLessThan(10);
    for (const id of ['b', '', 'x'.repeat(5_000), '张'.repeat(200), NaN, null]) expect(await count(id)).toBeNull();
  }),
);

it(
  'a transaction that fails writes nothing, and a duplicate is refused',
  inMemory(async (client) => {
    const { add, ids, transaction } = databaseOf(client);
    await add('people', { id: 'a', mail: 'ada' });
    const signUp = transaction(async (inside) => {
      await inside.create({ model: 'team', data: { id: 't' } });
      await inside.create({ model: 'people', data: { id: 'b', mail: 'ada' } });
    });
    await expect(signUp).rejects.toMatchObject({ kind: 'already-exists' });
    expect(await ids('team')).toEqual([]);
  }),
);

it(
  'serial ids continue above imported rows, and never return',
  inMemory(async (client) => {
    const { db, add } = databaseOf(client, true);
    await add('people', { id: 40 });
    expect((await add('people', {}, {})).map(({ id }) => id).sort()).toEqual([41, 42]);
    await db.deleteMany({ model: 'people' });
    expect(await add('people', {})).toMatchObject([{ id: 43 }]);
  }),
);

it(
  'a declaration that failed in an outage is tried again',
  inMemory(async (client) => {
    const { ids } = databaseOf(client);
    const end = client.killStorage();
    await expect(ids('people')).rejects.toMatchObject({ kind: 'unavailable' });
    end();
    expect(await ids('people')).toEqual([]);
  }),
);
