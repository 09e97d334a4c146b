import { CollectionReader } from '../collection-reader';
import { Operator } from '../conditions/operators';
import { recordOf } from '../layout';
import { planOf } from '../plans/planner';
import type { Relation } from '../plans/query';
import { countMatches, Execution, rehearse } from '../queries/execution';
import { readFirst, readPage } from '../queries/page';
import type { Fields } from '../record-json';
import { RelationCall, selectionOf } from '../relations/relation';
import { ArrayCollection } from '../testing/array-collection';
import { relationsBy } from './related-steps';

const COUNT = 20_200;
const numbered = (count: number, fieldsOf: (id: number) => Fields) =>
  Array.from({ length: count }, (_, id) => ({ id, ...fieldsOf(id) }));
const relations = relationsBy<ArrayCollection>((target, read) =>
  read(new CollectionReader(target.layout), target.view),
);

/** Every second customer is German, and each customer has one order. */
const customers = new ArrayCollection(
  { byCountry: ['country'] },
  numbered(COUNT, (id) => ({ country: id % 2 === 0 ? 'DE' : 'FR' })),
);
const orders = new ArrayCollection(
  { byCustomer: ['customerId'], byStatus: ['status'] },
  numbered(COUNT, (id) => ({ customerId: COUNT - 1 - id, status: 'open', cents: id % 7 })),
);

function relation(kind: Relation['kind'], target: ArrayCollection, on: object, ...operands: unknown[]) {
  return new RelationCall(kind, target.layout, target, on, ...operands);
}

const isGerman = (lead?: string) =>
  new Operator('has', [relation('one', customers, { id: 'customerId' }, { where: { country: 'DE' } }), { lead }]);
const isOpenAndGerman = (lead?: string) => new Operator('allOf', [{ status: 'open' }, isGerman(lead)]);

function find(things: ArrayCollection, condition: unknown, options: object = {}) {
  const { layout, view, definition } = things;
  const scope = { layout, view, relations };
  const plan = planOf(layout, definition, selectionOf(layout, condition, options).query);
  return {
    count: () => countMatches(scope, plan),
    rehearse: () => rehearse(scope, plan),
    async page(limit: number, after?: string) {
      const { rows, cursor } = await readPage(scope, plan, { limit, after, reverse: false, bytesMax: Infinity });
      return { ids: rows.map((row) => recordOf(row)['id']), cursor };
    },
    async all() {
      const execution = new Execution(scope, plan, { output: 'records', reverse: false });
      const ids: unknown[] = [];
      while (execution.goesOn()) for (const { row } of await execution.next(1_000)) ids.push(recordOf(row)['id']);
      return ids;
    },
  };
}

it('over 10,000 related records lead a count, pages and a loop', async () => {
  const query = find(orders, isGerman());
  expect(await query.count()).toBe(COUNT / 2);
  const first = await query.page(3);
  expect([first.ids, (await query.page(2, first.cursor)).ids]).toEqual([
    [1, 3, 5],
    [7, 9],
  ]);
  expect(await query.all()).toEqual(Array.from({ length: COUNT / 2 }, (_, at) => 2 * at + 1));
  expect((await find(orders, isGerman(), { sort: { cents: 'desc' } }).page(2)).ids).toEqual([20_187, 20_173]);
});

it('a page that the parents lead reads few records, in few steps', async () => {
  for (const { work } of [orders, customers]) Object.assign(work, { steps: 0, rows: 0 });
  expect((await find(orders, isOpenAndGerman()).page(20)).ids).toHaveLength(20);
  expect([orders.work.steps, customers.work.steps]).toEqual([1, 1]);
  expect(orders.work.rows + customers.work.rows).toBeLessThan(300);
});

it('parents that a has rejects count as wasted, and the advice works', async () => {
  const advice =
    /by "status", the relation "things" examines over 10000 records .*condition, or pass \{ lead: 'related' \} to has, or pass \{ scan: true \}/;
  await expect(find(orders, isOpenAndGerman('parent')).count()).rejects.toThrow(advice);
  await expect(find(orders, isOpenAndGerman('parent')).rehearse()).rejects.toThrow(advice);
  expect(await find(orders, isOpenAndGerman('parent'), { scan: true }).count()).toBe(COUNT / 2);
  expect(await find(orders, isOpenAndGerman('related')).count()).toBe(COUNT / 2);
});

it('a call whose side meets a limit begins again with the other side, unless the caller has chosen', async () => {
  const firstId = (where: object, options: object, lead?: string) => {
    const condition = new Operator('has', [relation('one', customers, { id: 'customerId' }, { where }), { lead }]);
    const { query } = selectionOf(orders.layout, condition, options);
    return new CollectionReader(orders.layout).run(orders.view, query, async (scope, plan) => {
      const row = await readFirst({ ...scope, relations }, plan, { reverse: false });
      return [plan.lead === undefined ? 'parent' : 'related', row && recordOf(row)['id']];
    });
  };
  const byKey = { sort: { id: 'asc' } };
  expect(await firstId({ id: 7 }, byKey)).toEqual(['related', COUNT - 8]);
  await expect(firstId({ id: 7 }, byKey, 'parent')).rejects.toThrow('examines over 10000');
  // No index serves this condition, which only the last customer meets.
  const isLast = { country: 'FR', id: new Operator('gt', [COUNT - 2]) };
  const unindexed = new Operator('anyOf', [isLast, { isGone: true }]);
  expect(await firstId(unindexed, {})).toEqual(['parent', 0]);
  expect(await firstId(unindexed, { scan: true })).toEqual(['related', 0]);
});

it('a sort by a relation has the limit of a sort in memory', async () => {
  const options = {
    include: { revenue: relation('sumOf', orders, { customerId: 'id' }, 'cents') },
    sort: { revenue: 'desc' },
  };
  await expect(find(customers, {}, options).page(1)).rejects.toThrow(
    /sorts over 10000 records in memory; .*store the sorted value/,
  );
  expect((await find(customers, { country: 'DE' }, { ...options, scan: true }).page(2)).ids).toEqual([20_186, 20_172]);
});

it('a parent that several shares of the related records name counts once', async () => {
  const tags = new ArrayCollection(
    {},
    numbered(2_500, () => ({ isPublic: true })),
  );
  const posts = new ArrayCollection(
    { byTag: ['tagIds'] },
    numbered(3, (id) => ({ tagIds: [2 - id, 1_500, 2_400] })),
  );
  const condition = new Operator('has', [relation('many', tags, { id: 'tagIds' }, { where: { isPublic: true } })]);
  expect(await find(posts, condition).count()).toBe(3);
  expect(await find(posts, condition).all()).toEqual([0, 1, 2]);
  expect(await find(posts, condition, { sort: { tagIds: 'asc' } }).all()).toEqual([2, 1, 0]);
});

it('related records with too many joining values do not lead', async () => {
  const lists = new ArrayCollection(
    {},
    numbered(11, (id) => ({ ids: Array.from({ length: 10_000 }, (_, at) => 10_000 * id + at) })),
  );
  const condition = new Operator('has', [relation('many', lists, { ids: 'id' }), { lead: 'related' }]);
  await expect(find(orders, condition).count()).rejects.toThrow('leads with over 100000 joining values');
});

it('without a sort, any number of parents follow the related records, by an index that lacks the order of their keys', async () => {
  const busy = new ArrayCollection(
    { byCustomer: ['customerId', 'at'] },
    numbered(10_400, (id) => ({ customerId: 2 * (id % 2), at: -id })),
  );
  const few = new ArrayCollection(
    {},
    numbered(3, () => ({ country: 'DE' })),
  );
  const query = find(
    busy,
    new Operator('has', [relation('one', few, { id: 'customerId' }, { where: { country: 'DE' } })]),
  );
  expect((await query.page(3)).ids).toEqual([0, 1, 2]);
  expect(await query.all()).toHaveLength(10_400);
});
