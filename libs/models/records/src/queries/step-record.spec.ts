import { planText, shapeOf } from '../plans/shape';
import { ArrayCollection } from '../testing/array-collection';
import { countMatches, Execution } from './execution';
import { aggregationOf } from '../totals/aggregation';
import { totalsOf } from './totals-of';

const INDEXES = { byStatus: ['status', 'at'] };
const recordsOf = (count: number, text = '') =>
  Array.from({ length: count }, (_, id) => ({ id, status: 'open', at: id, a: [1, 2], b: [3, 4], text }));

describe('the shape of a query', () => {
  const things = new ArrayCollection(INDEXES);

  it.each([
    [{}, 'using key'],
    [{ status: 'secret', at: { $gte: 4711 } }, 'where at >= ? and status = ? using byStatus'],
    [{ x: { $gt: 4711 }, y: { $lt: 4711 }, z: { $lte: 4711 } }, 'where x > ? and y < ? and z <= ? using key'],
    [{ x: { $gt: 1, $lt: 4711 } }, 'where x between ? using key'],
    [{ status: { $oneOf: ['secret', 'b', 'c'] } }, 'where status in ? using byStatus'],
    [{ x: { $startsWith: 'secret', $ignoreCase: true } }, 'where x startsWith ? in any case using key'],
    [{ x: { $contains: 'secret' }, y: { $not: 'secret' } }, 'where not (y = ?) and x contains ? using key'],
    [{ z: 1, $anyOf: [{ y: 'secret' }, { x: 4711 }, { x: 2 }] }, 'where (x = ? or y = ?) and z = ? using key'],
    [{ x: { $oneOf: [] } }, expect.stringMatching(/^where false/)],
    [{ 'a\n\tb': 'secret' }, 'where "a\\n\\tb" = ? using key'],
  ])('has no value of %j', (where, shape) => {
    const plan = things.plan(where);
    expect(shapeOf('', plan).trim()).toEqual(shape);
    expect(planText(plan)).not.toMatch(/secret|4711/);
  });

  it('has its sort, and its plan says what the index leaves to do', () => {
    const plan = things.plan({ status: 'open', total: { $gt: 5 } }, { sort: { total: 'desc' } });
    expect(shapeOf('find', plan)).toBe('find where status = ? and total > ? sort total desc using byStatus');
    expect(planText(plan)).toBe('read byStatus by status, filter total > ?; sort in memory by total, id');
  });
});

it('the last step of a count knows the cost of all its steps', async () => {
  const things = new ArrayCollection(INDEXES, recordsOf(700, 'x'.repeat(100_000)));
  await countMatches(things, things.plan({ owner: 'secret' }, { scan: true }));
  const { latestStep: last, work } = things;
  expect(work.steps).toBe(3);
  expect(last?.spent()).toEqual({ timeUs: 3_000, cpuUs: 300, examined: 700, returned: 1 });
  expect(last).toMatchObject({ goesOn: false, shape: 'count where owner = ? using key' });
  expect(last?.describe()).toEqual({
    plan: 'read all records, filter owner = ?',
    advice: 'declare the index byOwner: ["owner"]',
  });
});

it('each page of a loop is a call of its own', async () => {
  const things = new ArrayCollection(INDEXES, recordsOf(100));
  const loop = new Execution(things, things.plan({ status: 'open' }), { output: 'records', reverse: false });
  await loop.next(10);
  await loop.next(10);
  expect(things.latestStep).toMatchObject({ earlier: undefined, goesOn: false, examined: 10, returned: 10 });
});

it('the advice of a step names no index that its records would not fit', async () => {
  const things = new ArrayCollection(INDEXES, recordsOf(10));
  await totalsOf(things, things.plan({ a: 7, b: 7 }), aggregationOf({ by: ['status'], sum: ['at'] }));
  expect(things.latestStep?.shape).toBe('aggregate by(status) sum(at) where a = ? and b = ? using key');
  expect(things.latestStep?.describe().advice).toBe('declare the index byA: ["a"]');
});
