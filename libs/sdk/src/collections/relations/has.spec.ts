import type { Collection } from '../../api/collections';
import type { AnyRecord } from '../../api/declarations';
import type { Synod } from '../../api/synod';
import { inMemory } from '../../testing/memory-collections';
import { allOf, anyOf, hasWords, not, oneOf, some } from '../operators';
import { ref } from '../rules/ref';
import { countOf, has, many, maxOf, one, sumOf } from './builders';

function fill(collection: Collection, count: number, recordOf: (id: number) => AnyRecord) {
  return collection.insertMany(Array.from({ length: count }, (_, id) => ({ id, ...recordOf(id) })));
}

/** Every second customer is German, and each customer has one order. */
async function shop(synod: Synod, count = 6) {
  const customers = await synod.collection('customers', { key: ['id'], indexes: { byCountry: ['country'] } });
  const indexes = { byCustomer: ['customerId'], byStatus: ['status'], byTime: ['at'] };
  const orders = (await synod.collection('orders', { key: ['id'], indexes })) as Collection;
  await fill(customers, count, (id) => ({ country: id % 2 === 0 ? 'DE' : 'FR' }));
  await fill(orders, count, (id) => ({ customerId: count - 1 - id, status: 'open', at: id, cents: id % 7 }));
  const german = one(customers, { id: 'customerId' }, { where: { country: 'DE' } });
  return { customers, orders, german, ordered: many(orders, { customerId: 'id' }) };
}

const idsOf = (records: readonly AnyRecord[]) => records.map(({ id }) => id);

it(
  'the related records lead if their values narrow an index further, unless an index gives the order or the caller chooses',
  inMemory(async ({ synod }) => {
    const { customers, orders, german, ordered } = await shop(synod);
    const queries = [
      orders.find(has(german)),
      orders.find(has(german), { sort: { cents: 'desc' } }),
      orders.find(allOf({ status: 'open' }, has(german, { lead: 'related' }))),
      orders.find(allOf({ status: 'open' }, has(german))),
      orders.find(has(german), { sort: { at: 'desc' } }),
      orders.find(has(german, { lead: 'parent' })),
      orders.find(not(has(german))),
      orders.find(anyOf({ id: 1 }, has(german))),
      customers.find(has(ordered)),
    ];
    const leads = await Promise.all(queries.map(async (query) => (await query.explain()).has?.[0]?.lead));
    expect(leads).toEqual([...Array<string>(3).fill('related'), ...Array<string>(6).fill('parent')]);
    expect(await orders.find(has(german)).explain()).toMatchObject({
      reads: [{ index: 'byCustomer', ranges: ['customerId = "<customers.id>"'] }],
      has: [{ collection: 'customers', reads: [{ index: 'byCountry' }] }],
    });
  }),
);

it(
  'a cursor without a sort outlives an index that lets the other side lead, and belongs to its has',
  inMemory(async ({ synod }) => {
    const { customers, orders, german } = await shop(synod);
    await orders.dropIndex('byCustomer');
    const first = await orders.find(has(german)).page({ limit: 1 });
    await synod.collection('orders', { key: ['id'], indexes: { again: ['customerId'] }, version: 2 });
    expect(idsOf((await orders.find(has(german)).page({ after: first.cursor })).records)).toEqual([3, 5]);
    const french = one(customers, { id: 'customerId' }, { where: { country: 'FR' } });
    await expect(orders.find(has(french)).page({ after: first.cursor })).rejects.toThrow('not a cursor of this query');
  }),
);

it(
  'a bulk deletion does not take along the children that fail its has',
  inMemory(async ({ synod }) => {
    const marks = await synod.collection('marks', { key: ['id'] });
    const nodes = await synod.collection('nodes', {
      key: ['id'],
      references: { up: ref('nodes', { id: 'up' }, { onDelete: 'setNull' }) },
    });
    await nodes.insertMany([
      { id: 1, up: null },
      { id: 2, up: 1 },
    ]);
    await marks.put({ id: 1 });
    await nodes.find(has(one(marks, { id: 'id' }))).deleteMany();
    expect(await nodes.find({}).toArray()).toEqual([{ id: 2, up: null }]);
  }),
);

it(
  'the id of a bulk change belongs to its has',
  inMemory(async ({ synod }) => {
    const { orders, german } = await shop(synod);
    await orders.find(has(german)).deleteMany({ id: 'once' });
    await expect(orders.find(not(has(german))).deleteMany({ id: 'once' })).rejects.toThrow('belongs to another query');
  }),
);

it(
  'sums of bigints sort around the 0 of a parent without records, and a nested count sorts too',
  inMemory(async ({ synod }) => {
    const { customers, orders } = await shop(synod, 0);
    await fill(customers, 5, () => ({}));
    const sums = [2n ** 60n + 1n, -5n, undefined, 2n ** 60n, 3n];
    await orders.insertMany(sums.flatMap((cents, id) => (cents === undefined ? [] : { id, customerId: id, cents })));
    const revenue = sumOf(orders, { customerId: 'id' }, 'cents');
    expect(idsOf(await customers.find({}, { include: { revenue }, sort: { revenue: 'asc' } }).toArray())).toEqual([
      1, 2, 4, 3, 0,
    ]);
    const include = { by: one(customers, { id: 'customerId' }, { select: [], include: { revenue } }) };
    expect(idsOf(await orders.find({}, { include, sort: { 'by.revenue': 'desc' } }).toArray())).toEqual([0, 3, 4, 1]);
  }),
);

it(
  'a write refuses a copy of a result with a maximum',
  inMemory(async ({ synod }) => {
    const { customers, orders } = await shop(synod);
    const found = await customers
      .find({}, { include: { last: maxOf(orders, { customerId: 'id' }, 'status') } })
      .first();
    await expect(customers.put({ ...found })).rejects.toThrow('holds the result of a relation');
  }),
);

it(
  'has is refused wherever no relation is read, and so are wrong arguments',
  inMemory(async ({ synod }) => {
    const { customers, orders, german, ordered } = await shop(synod);
    const [test, count] = [has(german) as never, countOf(orders, { customerId: 'id' })];
    const cases: [() => unknown, string][] = [
      [() => orders.update({ id: 1 }, { at: 1 }, { if: test }), 'has belongs in the condition of find'],
      [() => synod.collection('a', { key: ['id'], indexes: { a: { fields: ['id'], where: test } } }), 'has belongs in'],
      [() => synod.collection('a', { key: ['id'], checks: { a: test } }), 'has belongs in'],
      [() => orders.find({ lines: some(test) }), 'has belongs in'],
      [() => orders.find({ customerId: test }), 'make it a condition of its own'],
      [() => orders.find({ ...(test as object) }), 'combine conditions with allOf'],
      [() => customers.find(has(count as never)), 'has takes one or many'],
      [() => orders.find(has(german, { where: {} } as never)), 'has has one option'],
      [() => orders.find(not(has(german, { lead: 'related' }))), 'neither under not nor in anyOf'],
      [() => orders.find(allOf(...Array.from({ length: 17 }, () => test))), 'over 16 relations'],
      [() => orders.find(has(one(customers, { country: 'status' }))).count(), 'which several records may share'],
      [
        () => customers.find({}, { include: { ordered }, sort: { 'ordered.at': 'asc' } }),
        'cannot sort by "ordered.at"',
      ],
      [() => orders.find({}, { include: { german }, sort: { german: 'asc' } }), 'cannot sort by "german"'],
      [() => orders.find(anyOf({}, test)).deleteMany(), 'selects all records'],
      [
        () => orders.find(not(has(many(customers, { id: 'customerId' }, { where: { id: oneOf([]) } })))).deleteMany(),
        'selects all records',
      ],
      [
        () => orders.find(not(has(many(customers, { id: 'customerId' }, { where: { name: hasWords(' ') } })))),
        'a search under not has no word',
      ],
      [
        () => orders.find({}, { include: { by: one(customers, { id: 'by.id' }) }, sort: { 'by.country': 'asc' } }),
        'give the relation another name',
      ],
      [() => sumOf(orders, { customerId: 'id' }, {} as never), 'needs the name of a field'],
      [
        () => customers.find({}, { include: { a: sumOf(orders, { customerId: 'id' }, 'status') } }).first(),
        'collection orders: the field "status"',
      ],
    ];
    for (const [call, text] of cases) await expect(Promise.resolve().then(call)).rejects.toThrow(text);
  }),
);

it(
  'a bulk deletion takes along the descendants that match its has, whatever the batches',
  inMemory(async ({ synod }) => {
    const banned = await synod.collection('banned', { key: ['id'] });
    const replies = await synod.collection('replies', {
      key: ['id'],
      references: { up: ref('replies', { id: 'up' }) },
    });
    await banned.put({ id: 'eve' });
    await fill(replies, 260, (id) => ({ by: 'eve', up: id === 259 ? 0 : null }));
    expect(await replies.find(has(one(banned, { id: 'by' }))).deleteMany()).toMatchObject({ changed: 260 });
  }),
);

it(
  'a bulk change that could change what its has finds needs a transaction',
  inMemory(async ({ synod }) => {
    const staff = await synod.collection('staff', { key: ['id'] });
    await fill(staff, 3, () => ({ boss: 0, team: 'a' }));
    const inTeam = has(one(staff, { id: 'boss' }, { where: { team: 'a' } }));
    const query = staff.find(inTeam);
    for (const call of [
      () => query.updateMany({ team: 'b' }),
      () => query.updateMany((each) => each),
      () => query.deleteMany(),
    ])
      await expect(call()).rejects.toThrow('run it in a transaction');
    expect(await query.updateMany({ floor: 2 })).toMatchObject({ changed: 3 });
    expect(await synod.transaction((tx) => staff.in(tx).find(inTeam).updateMany({ team: 'b' }))).toMatchObject({
      changed: 3,
    });
    expect(await staff.find(not(has(many(staff, { boss: 'id' })))).deleteMany()).toMatchObject({ changed: 2 });
  }),
);

it(
  'a live count follows a value that moves to another element of an array',
  inMemory(async ({ synod }) => {
    const [spots, routes] = [
      await synod.collection('spots', { key: ['x', 'y'] }),
      await synod.collection('routes', { key: ['id'] }),
    ];
    await spots.put({ x: 1, y: 2 });
    await routes.put({
      id: 1,
      stops: [
        { x: 3, y: [4, 2] },
        { x: 1, y: 6 },
      ],
    });
    const counts: number[] = [];
    for await (const count of spots.find(has(many(routes, { 'stops.x': 'x', 'stops.y': 'y' }))).liveCount()) {
      if (counts.push(count) === 2) break;
      await routes.put({
        id: 1,
        stops: [
          { x: 3, y: 4 },
          { x: 1, y: [2, 6] },
        ],
      });
    }
    expect(counts).toEqual([0, 1]);
  }),
);

it(
  'a live query follows a related record that comes, changes and goes',
  inMemory(async ({ synod, sleep }) => {
    const { customers, orders } = await shop(synod, 0);
    await fill(customers, 3, () => ({}));
    const end = new AbortController();
    const shown: unknown[] = [];
    const query = customers.find(has(many(orders, { customerId: 'id' }, { where: { isOpen: true } })));
    const follow = async () => {
      for await (const { records } of query.live({ signal: end.signal })) shown.push(idsOf(records));
    };
    const following = follow();
    for (const change of [{ customerId: 1 }, { customerId: 2 }, { customerId: 2, isOpen: false }]) {
      await sleep(1_000);
      await orders.put({ id: 1, isOpen: true, ...change });
    }
    await sleep(1_000);
    end.abort();
    await following;
    expect(shown).toEqual([[], [1], [2], []]);
  }),
);

it(
  'a bulk change skips a record that loses its related record before its turn',
  inMemory(async (client) => {
    const { orders, german } = await shop(client.synod);
    const theirs = await client.connect().collection('customers');
    let moving: Promise<unknown> | undefined;
    await orders.find(has(german)).updateMany(async (order) => {
      await (moving ??= theirs.put({ id: 0, country: 'FR' }));
      return { ...order, status: 'taxed' };
    });
    expect(idsOf(await orders.find({ status: 'taxed' }).toArray())).toEqual([1, 3]);
  }),
);
