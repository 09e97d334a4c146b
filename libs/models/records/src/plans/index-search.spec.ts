import { recordOf } from '../layout';
import { readPage } from '../queries/page';
import type { Fields } from '../record-json';
import { ArrayCollection } from '../testing/array-collection';
import { indexSearchOf } from './index-search';
import { planOf } from './planner';
import { queryOf } from './query';

const things = new ArrayCollection(
  {
    byTime: ['tenant', 'at'],
    byLatest: { fields: ['tenant', 'at'], descending: ['at'] },
    byName: { fields: ['name'], ignoreCase: ['name'], where: '{"gone":null}' },
    byTag: ['tags'],
  },
  [
    { id: 1, tenant: 'a', at: 3, name: 'ada', tags: ['y', 'z'] },
    { id: 2, tenant: 'a', at: 1, name: 'Bob', tags: ['z', 'x'] },
    { id: 3, tenant: 'a', at: 2, name: 'ADA', gone: true },
    { id: 4, tenant: 'b', at: 0, name: 'Ada' },
  ],
);

async function idsOf(index: string, values: Fields): Promise<unknown[]> {
  const { condition, options } = indexSearchOf({ name: 'things', ...things.definition }, index, values);
  const plan = planOf(things.layout, things.definition, queryOf(things.layout, condition, options));
  const request = { limit: 10, reverse: false, bytesMax: Infinity };
  const { rows } = await readPage(things, plan, request);
  return rows.map((row) => recordOf(row)['id']);
}

it.each<[string, Fields, number[]]>([
  ['key', {}, [1, 2, 3, 4]],
  ['key', { id: { gt: 1, lte: 3 } }, [2, 3]],
  ['byTime', {}, [2, 3, 1, 4]],
  ['byTime', { tenant: 'a', at: { gte: 2 } }, [3, 1]],
  ['byTime', { tenant: {} }, [2, 3, 1, 4]],
  ['byLatest', { tenant: 'a' }, [1, 3, 2]],
  ['byName', {}, [1, 4, 2]],
  ['byName', { name: 'aDa' }, [1, 4]],
  ['byName', { name: { startsWith: 'B' } }, [2]],
  ['byName', { name: { gte: 'B' } }, [2]],
  ['byTag', { tags: { gte: 'x' } }, [2, 1]],
  ['byTag', { tags: 'z' }, [1, 2]],
])('a search of %s for %j lists its range in the order of the index', async (index, values, ids) => {
  expect(await idsOf(index, values)).toEqual(ids);
});

it.each<[string, Fields, string]>([
  ['byAge', { age: 1 }, 'there is no index "byAge"'],
  ['byTime', { at: 1 }, 'the index byTime cannot select by "at"'],
  ['byTime', { tenant: { gt: 'a' }, at: 1 }, 'the index byTime cannot select by "at"'],
  ['key', { id: { $gt: 1 } }, 'has the bound "$gt"'],
  ['key', { id: { gt: 1, gte: 2 } }, 'two bounds on the same side'],
  ['key', { id: { startsWith: 'a', lt: 'b' } }, 'no other bound'],
])('a search of %s for %j is refused', async (index, values, problem) => {
  await expect(idsOf(index, values)).rejects.toThrow(problem);
});
