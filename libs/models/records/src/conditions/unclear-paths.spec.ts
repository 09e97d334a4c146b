import { amountsOf, incremented } from '../increment';
import { checkIndexPaths } from '../index-paths';
import { Layout, recordOf } from '../layout';
import { countMatches, rehearse } from '../queries/execution';
import { readPage } from '../queries/page';
import { aggregationOf } from '../totals/aggregation';
import { totalsOf } from '../queries/totals-of';
import type { Fields } from '../record-json';
import { ArrayCollection } from '../testing/array-collection';
import { matches } from './condition';
import { parseCondition } from './condition-json';
import { DOUBTS } from './unclear-paths';

async function ids(things: ArrayCollection, where: Fields, options?: object): Promise<unknown[]> {
  const { rows } = await readPage(things, things.plan(where, options), {
    limit: 10,
    reverse: false,
    bytesMax: Infinity,
  });
  return rows.map((row) => recordOf(row)['id']);
}

const totals = (fields: Fields, ...records: Fields[]) => {
  const things = new ArrayCollection(
    {},
    records.map((record, id) => ({ id, ...record })),
  );
  return totalsOf(things, things.plan({}), aggregationOf(fields));
};

describe.each<[string, Fields, keyof typeof DOUBTS]>([
  ['lines.0', { lines: ['pen'] }, 'element'],
  ['lines.0', { lines: [{ 0: 'pen' }] }, 'element'],
  ['lines.-1', { lines: ['pen'] }, 'element'],
  ['lines.1.product', { lines: [{}, { product: 'pen' }] }, 'element'],
  ['boxes.lines.0', { boxes: [{}, { lines: [null] }] }, 'element'],
  ['lines.length', { lines: ['pen'] }, 'element'],
  ['lines.length', { lines: [{ product: 'pen' }] }, 'element'],
  ['lines.$.product', { lines: [{ product: 'pen' }] }, 'element'],
  ['lines.*', { lines: ['pen'] }, 'element'],
  ['lines[0]', { lines: ['pen'] }, 'element'],
  ['cart.lines[0].product', { cart: { lines: [{ product: 'pen' }] } }, 'element'],
  ['rows.n', { rows: [[{ n: 1 }]] }, 'nested'],
  ['a.b', { 'a.b': 1, a: { b: 2 } }, 'dotted'],
  ['a.0', { 'a.0': null, a: [1] }, 'dotted'],
  ['a.b.c', { 'a.b': { c: 1 } }, 'dotted'],
  ['hits.example.com', { hits: { 'example.com': 1 } }, 'dotted'],
  ['hits.example.com', { hits: [{ 'example.com': 1, example: { com: 2 } }] }, 'dotted'],
])('the path %s in %j', (path, fields, doubt) => {
  const record = { id: 7, ...fields };
  const things = new ArrayCollection({}, [record]);
  const refusal = {
    kind: 'invalid-argument',
    message: `collection things: the field "${path}" ${DOUBTS[doubt]} (at the record {"id":7})`,
  };

  it('is refused in a condition, a sort and totals', async () => {
    for (const test of [null, 'pen', { $not: null }, { $contains: 'p' }]) {
      await expect(ids(things, { [path]: test })).rejects.toMatchObject(refusal);
      await expect(countMatches(things, things.plan({ [path]: test }))).rejects.toMatchObject(refusal);
      expect(() => matches(parseCondition(JSON.stringify({ [path]: test })), record)).toThrow(DOUBTS[doubt]);
    }
    await expect(ids(things, {}, { sort: { [path]: 'asc' } })).rejects.toMatchObject(refusal);
    for (const option of ['by', 'sum', 'min', 'max'])
      await expect(totalsOf(things, things.plan({}), aggregationOf({ [option]: [path] }))).rejects.toMatchObject(
        refusal,
      );
  });

  it('is refused in an increment', () => {
    expect(() => incremented(things.layout, { key: Buffer.alloc(0) }, record, amountsOf({ [path]: 1 }))).toThrow(
      doubt === 'dotted' ? DOUBTS.dotted : `the field "${path}" lies in an array`,
    );
  });
});

it.each<[string, Fields, unknown]>([
  ['byYear.2024', { byYear: { 2024: 5 } }, 5],
  ['stars.0', { stars: { 0: 5 } }, 5],
  ['years.2024', { years: [{ 2023: 4 }, { 2024: 5 }] }, 5],
  ['lines.0', { lines: [] }, null],
  ['lines.1', { lines: ['pen'] }, null],
  ['parts.length', { parts: [{}, { length: 5 }] }, 5],
  ['rights.*', { rights: [{ '*': 5 }] }, 5],
  ['form[0]', { 'form[0]': 5, form: [1] }, 5],
  ['rows.n', { rows: [[1], { n: 5 }] }, 5],
  ['a.b', { 'a.b': 5 }, 5],
  ['a.b', { 'a.b': 5, a: { c: 1 } }, 5],
  ['a.b', { 'a.b': 5, a: { b: 5 } }, 5],
  ['a.b.c', { 'a.b': 1, a: { b: { c: 5 }, 'b.cd': 1 } }, 5],
])('the path %s in %j has one reading', async (path, fields, value) => {
  const things = new ArrayCollection({}, [{ id: 7, ...fields }]);
  expect(await ids(things, { [path]: value }, { sort: { [path]: 'asc' } })).toEqual([7]);
  expect(await ids(things, { [path]: 6 })).toEqual([]);
});

it('a record is not refused if the rest of the condition decides, whichever index is read', async () => {
  const things = new ArrayCollection({ byShop: ['shop'] }, [
    { id: 1, shop: 'a', lines: [] },
    { id: 2, shop: 'b', lines: ['pen'] },
  ]);
  for (const index of ['key', 'byShop']) {
    expect(await ids(things, { shop: 'a', 'lines.0': null }, { index })).toEqual([1]);
    expect(await ids(things, { shop: 'a' }, { index, sort: { 'lines.0': 'asc' } })).toEqual([1]);
    expect(await ids(things, { $anyOf: [{ shop: 'b' }, { 'lines.0': null }] }, { index })).toEqual([1, 2]);
    await expect(ids(things, { $not: { shop: 'b', 'lines.0': null } }, { index })).rejects.toThrow('{"id":2}');
  }
});

describe('an index that holds unclear records', () => {
  const where = '{"lines.0":null}';
  const things = new ArrayCollection({ empty: { fields: ['n'], where }, byAB: ['a.b'] }, [
    { id: 1, n: 1, lines: ['pen'], 'a.b': 1, a: { b: 2 } },
  ]);

  it('does not answer for a position', async () => {
    const plan = things.plan({ 'lines.0': null });
    expect(plan.sources).toMatchObject([{ index: { name: 'empty' }, filter: { parts: [] } }]);
    await expect(countMatches(things, plan)).rejects.toThrow(DOUBTS.element);
    await expect(ids(things, { 'lines.0': null })).rejects.toThrow(DOUBTS.element);
  });

  it('lets no page and no bulk change use a name with a dot', async () => {
    await expect(ids(things, { 'a.b': 1 })).rejects.toThrow(DOUBTS.dotted);
    await expect(ids(things, {}, { sort: { 'a.b': 'asc' } })).rejects.toThrow(DOUBTS.dotted);
    await expect(rehearse(things, things.plan({ 'a.b': 1 }, { scan: true }))).rejects.toThrow(DOUBTS.dotted);
  });
});

it('a count by a nested field reads only the index', async () => {
  const things = new ArrayCollection({ byYear: ['byYear.2024'] }, [{ id: 1, byYear: { 2024: 5 } }]);
  expect(await countMatches(things, things.plan({ 'byYear.2024': 5 }))).toBe(1);
  // The definition, and the entry.
  expect(things.work.rows).toBe(2);
});

it('an index refuses a record that it would hide from a query, unless the stored record is unclear too', () => {
  const layout = new Layout('things');
  const record = { lines: ['pen'], a: { 'b.c': 1 } };
  const check = (fields: string[], where?: string, before?: Fields) => () =>
    checkIndexPaths(layout, { name: 'some', unique: false, fields, ...(where && { where }) }, record, before);
  expect(check(['a.b.c'])).toThrow(`${DOUBTS.dotted}; or do without the index some`);
  expect(check(['n'], '{"a.b.c":null}')).toThrow(DOUBTS.dotted);
  expect(check(['n'], '{"lines.0":"pen"}', { lines: [] })).toThrow(DOUBTS.element);
  expect(check(['n'], '{"lines.0":"pen"}', { lines: ['desk'] })).not.toThrow();
  expect(check(['n'], '{"lines.0":null}')).not.toThrow();
  expect(check(['a.b.c'], '{"n":1}')).not.toThrow();
});

it('an increment refuses a name that stands for two equal fields, and keeps one that stands for one', () => {
  const add = (record: Fields) => incremented(new Layout('things'), { key: Buffer.alloc(0) }, record, { 'a.0': 1 });
  expect(() => add({ 'a.0': 1, a: { 0: 1 } })).toThrow(DOUBTS.dotted);
  expect([add({ 'a.0': 1 }).record, add({ a: { 0: 1 } }).record]).toEqual([{ 'a.0': 2 }, { a: { 0: 2 } }]);
});

describe('totals', () => {
  const lines = [
    { product: 'desk', quantity: 1, currency: 'EUR' },
    { product: 'pen', quantity: 100, currency: 'EUR' },
  ];

  it.each<[Fields, Fields, string]>([
    [{ by: ['lines.product'], sum: ['lines.quantity'] }, { lines }, 'lines'],
    [{ by: ['lines.product'], min: ['lines.quantity'] }, { lines }, 'lines'],
    [{ by: ['lines.product', 'lines.quantity'] }, { lines }, 'lines'],
    [{ by: ['scores'], max: ['scores'] }, { scores: [1, 2] }, 'scores'],
    [{ by: ['boxes.lines.product'], sum: ['boxes.lines.quantity'] }, { boxes: [{ lines }] }, 'boxes.lines'],
    [{ by: ['boxes.label'], sum: ['boxes.lines.quantity'] }, { boxes: [{ label: 'a', lines }, {}] }, 'boxes'],
  ])('refuse %j, which would mix the elements of an array', async (fields, record, array) => {
    await expect(totals(fields, record)).rejects.toThrow(`both come from the array "${array}"`);
  });

  it.each<[Fields, Fields, number[]]>([
    [{ sum: ['lines.quantity'] }, { lines }, [101]],
    [{ by: ['lines.product'], sum: ['total'] }, { lines, total: 7 }, [7, 7]],
    [{ by: ['tags'], sum: ['lines.quantity'] }, { lines, tags: ['a', 'b'] }, [101, 101]],
    [{ by: ['lines.currency'], sum: ['lines.quantity'] }, { lines }, [101]],
    [{ by: ['lines.currency', 'lines.product'], sum: ['total'] }, { lines, total: 7 }, [7, 7]],
    [{ by: ['lines.product'], sum: ['lines.quantity'] }, { lines: lines.slice(1) }, [100]],
    [{ by: ['box.tags'], sum: ['box.weight'] }, { box: { tags: ['a', 'b'], weight: 3 } }, [3, 3]],
  ])('take %j, which has one reading', async (fields, record, sums) => {
    expect((await totals(fields, record)).flatMap(({ sum }) => Object.values(sum ?? {}))).toEqual(sums);
  });
});
