import { inMemory } from '../../testing/memory-collections';
import { oneOf } from '../operators';
import { one } from './builders';

const CUSTOMERS = {
  key: ['tenant', 'id'],
  indexes: {
    byCity: ['city'],
    byMail: { fields: ['mail'], unique: true, ignoreCase: true },
    byCode: { fields: ['code'], unique: true, where: { deletedAt: null } },
    byNick: { fields: ['club', 'nick'], unique: true },
  },
} as const;
const OF_B = { tenant: 'b', id: 1, mail: 'b', code: 'c', city: 'Oslo', nick: 'n' };

/** Runs `test` with a function that returns the customers of the orders that match a condition. */
function withRelation(
  on: Record<string, string>,
  options: object,
  test: (customersOf: (condition: { id?: number }) => Promise<unknown[]>) => Promise<void>,
): Promise<void> {
  return inMemory(async ({ synod, things }) => {
    const customers = await synod.collection('customers', CUSTOMERS);
    await customers.insertMany([{ ...OF_B, tenant: 'a', mail: 'a', deletedAt: 1 }, OF_B]);
    const orders = await things({}, [{ ...OF_B, mails: ['a', 'b'] }]);
    const include = { customer: one(customers, on, options) };
    await test(async (condition) =>
      (await orders.find(condition, { include }).page()).records.map((it) => it.customer),
    );
  })();
}

it.each<[Record<string, string>, object]>([
  [{ id: 'id' }, {}],
  [{ id: 'id' }, { sort: {} }],
  [{ id: 'id' }, { where: { tenant: oneOf(['a', 'b']) } }],
  [{ city: 'city' }, {}],
  [{ code: 'code' }, {}],
  [{ nick: 'nick' }, { where: { club: null } }],
])('one refuses to join on %j with %p, also without a parent', (on, options) =>
  withRelation(on, options, async (customersOf) => {
    for (const condition of [{}, { id: 9 }])
      await expect(customersOf(condition)).rejects.toThrow(/whole key or a unique index: \{ tenant, id \}.*pass sort/);
  }),
);

it.each<[Record<string, string>, object]>([
  [{ tenant: 'tenant', id: 'id' }, {}],
  [{ id: 'id' }, { where: { tenant: 'b' } }],
  [{ mail: 'mail' }, {}],
  [{ code: 'code' }, { where: { deletedAt: null } }],
  [{ city: 'city' }, { sort: { tenant: 'desc' } }],
  [{ mail: 'mails' }, { sort: { tenant: 'desc' } }],
])('one joins on %j with %j', (on, options) =>
  withRelation(on, options, async (customersOf) => expect(await customersOf({})).toEqual([OF_B])),
);

it('one refuses a parent that names several records', () =>
  withRelation({ mail: 'mails' }, {}, (customersOf) => expect(customersOf({})).rejects.toThrow('use many')));

it(
  'one notices that its unique index was dropped',
  inMemory(async ({ synod, things }) => {
    const all = await things({ indexes: { byN: { fields: ['n'], unique: true } } }, [{ id: 1, n: 1 }]);
    const same = await synod.collection('same', { key: ['n'] });
    await same.put({ n: 1 });
    const query = same.find({}, { include: { thing: one(all, { n: 'n' }) } });
    await query.first();
    await (await synod.collection('things')).dropIndex('byN');
    await expect(query.first()).rejects.toThrow('whole key or a unique index');
  }),
);
