import * as fc from 'fast-check';
import { checkName, INDEX_FIELDS_MAX, INDEXES_MAX } from '../definition';
import { recordOf } from '../layout';
import { Execution, explainQuery } from '../queries/execution';
import { readPage } from '../queries/page';
import { parseSort } from '../query-text';
import type { Fields } from '../record-json';
import { ArrayCollection, type Indexes } from '../testing/array-collection';
import { adviceFor } from './advice';
import type { Plan } from './planner';

const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const NEWEST = { sort: { at: 'desc' } };
const PAGE = { limit: 10, reverse: false, bytesMax: Infinity };

async function advised(things: ArrayCollection, where: Fields, options?: object): Promise<string | undefined> {
  return (await explainQuery(things.view, things.layout, things.plan(where, options))).advice;
}

/** Does what an advice says, as a person would. */
function followed(advice: string, indexes: Indexes, options: object): [Indexes, object] {
  const declared = { ...indexes };
  let index: string | undefined;
  for (const step of advice.split(' and ')) {
    const [, name, text] = /^declare the index ([^:]+): (.*)$/.exec(step) ?? [];
    if (name === undefined || text === undefined) {
      index = /^pass \{ index: '(.*)' \} to find$/.exec(step)?.[1];
      expect(index).toBeDefined();
      continue;
    }
    const descending = [...text.matchAll(/desc\("(.*?)"\)/g)].map(([, field]) => field as string);
    const json = text.replace(/desc\((.*?)\)/g, '$1').replace(/(fields|ignoreCase):/g, '"$1":');
    const given = JSON.parse(json) as Indexes[string];
    const fields = Array.isArray(given) ? given : given.fields;
    checkName(name, 'an index');
    expect(declared).not.toHaveProperty([name]);
    expect(new Set(fields).size).toBe(fields.length);
    expect(fields.length).toBeLessThanOrEqual(INDEX_FIELDS_MAX);
    expect(fields).not.toContain('-minus');
    declared[name] = descending.length === 0 ? given : { ...(!Array.isArray(given) && given), fields, descending };
  }
  return [declared, index === undefined ? options : { ...options, index }];
}

/** Reads all matches, and measures the wasted work. */
async function measured(things: ArrayCollection, plan: Plan) {
  const result = await new Execution(things, plan, { output: 'records', reverse: false }).step(1_000);
  expect(result.resume).toBeUndefined();
  return { ids: result.matches.map(({ row }) => recordOf(row)['id']).sort(), rejected: result.rejected };
}

it('following the advice is possible, keeps the results, and lowers the work', async () => {
  const plain = ['a', 'b', 'c', 'in.side', 'ǰ'];
  const fields = [...plain, 'tags', 'labels', 'lines.n', 'long', 'mixed', '-minus'];
  const records = upTo(150).map((id) => {
    const digit = (place: number): number => Math.floor((id * 7_919) / 3 ** place) % 3;
    return {
      id,
      a: digit(0),
      b: digit(1),
      c: digit(2),
      in: { side: digit(3) },
      ǰ: digit(4),
      tags: [digit(5), digit(11)],
      labels: id % 2 === 0 ? [] : [digit(6)],
      lines: [{ n: digit(7) }],
      long: id === 149 ? 'x'.repeat(2_000) : digit(8),
      mixed: id === 0 ? {} : digit(9),
      '-minus': digit(10),
    };
  });
  const test = fc.constantFrom<unknown>(0, 1, { $oneOf: [0, 2] }, { $gt: 0 }, { $not: 1 });
  const branch = fc.dictionary(fc.constantFrom(...fields), test, { minKeys: 1, maxKeys: 4, noNullPrototype: true });
  const where = fc.oneof(branch, branch, fc.record({ $anyOf: fc.tuple(branch, branch) }));
  const sort = fc.dictionary(fc.constantFrom(...fields), fc.constantFrom('asc', 'desc'), { maxKeys: 2 });
  const indexes = fc.dictionary(
    fc.constantFrom('byA', 'byA2', 'byB', 'byTags'),
    fc.uniqueArray(fc.constantFrom(...plain, 'tags'), { minLength: 1, maxLength: 2 }),
    { maxKeys: 3 },
  );
  const seen = { filter: 0, sort: 0, rejectedBefore: 0, rejectedAfter: 0 };
  await fc.assert(
    fc.property(indexes, where, sort, async (declared, condition, order) => {
      const things = new ArrayCollection(declared, records);
      const plan = things.plan(condition, { sort: order });
      const sample = records.map((record) => ({ place: things.layout.recordPlace(['id'], record), record }));
      const before = await measured(things, plan);
      for (const cost of ['filter', 'sort'] as const) {
        const advice = adviceFor(things.layout, plan, cost, sample);
        if (advice === undefined) continue;
        const [more, options] = followed(advice, declared, { sort: order });
        // This throws if a record does not fit an index.
        const better = new ArrayCollection(more, records);
        const next = better.plan(condition, options);
        const after = await measured(better, next);
        expect(after.ids).toEqual(before.ids);
        seen[cost]++;
        if (cost === 'sort') expect(next.presortedCount).toBeGreaterThan(plan.presortedCount);
        else {
          expect(next.choice).not.toEqual(plan.choice);
          expect(next.sources.every(({ depth }) => depth > 0)).toBe(true);
          // Without statistics, one field can be more selective than two others, and branches can cover all values of a field.
          const readsAll = plan.sources.length === 1 && plan.sources[0]?.depth === 0;
          if (readsAll && !('$anyOf' in condition)) expect(after.rejected).toBeLessThan(before.rejected);
          seen.rejectedBefore += before.rejected;
          seen.rejectedAfter += after.rejected;
        }
      }
    }),
    { numRuns: 300 },
  );
  expect(Math.min(seen.filter, seen.sort)).toBeGreaterThan(50);
  expect(seen.rejectedAfter).toBeLessThan(seen.rejectedBefore / 2);
});

it.each<[string, Fields, Fields, object, string | undefined]>([
  ['a second array', { tags: [], labels: [] }, { labels: 1, tags: 1 }, {}, 'byLabels: ["labels"]'],
  ['a path through nested arrays', { lines: [[{ n: 1 }]] }, { 'lines.n': 1, shop: 1 }, {}, 'byShop: ["shop"]'],
  ['its only field', { lines: [{ n: {} }] }, { 'lines.n': 1 }, {}, undefined],
  ['an object', { address: {} }, { address: null, n: { $gt: 1 } }, {}, 'byN: ["n"]'],
  ['a sort by a second array', { tags: [], at: [] }, { tags: 1 }, NEWEST, 'byTags: ["tags"]'],
  [
    'values beyond 10,000 combinations',
    {},
    { a: { $oneOf: upTo(6_000) }, b: { $oneOf: [1, 2] } },
    NEWEST,
    'byAAt: ["a", "at"]',
  ],
])('advice leaves out %s', async (_, fields, where, options, index) => {
  const things = new ArrayCollection({}, [{ id: 1, ...fields }]);
  expect(await advised(things, where, options)).toBe(index && `declare the index ${index}`);
});

it('advice names at most 16 fields, and a sort keeps its place among them', () => {
  const things = new ArrayCollection({});
  const plan = things.plan(Object.fromEntries(upTo(20).map((at) => [`f${at}`, 1])), NEWEST);
  for (const cost of ['filter', 'sort'] as const) {
    const [indexes] = followed(adviceFor(things.layout, plan, cost, []) ?? '', {}, {});
    expect(Object.values(indexes).flat()).toHaveLength(INDEX_FIELDS_MAX);
    expect(Object.values(indexes).flat().includes('at')).toBe(cost === 'sort');
  }
});

it('advice names no 65th index', async () => {
  const indexes = (count: number): Indexes => Object.fromEntries(upTo(count).map((at) => [`i${at}`, [`f${at}`]]));
  expect(await advised(new ArrayCollection(indexes(INDEXES_MAX - 1)), { a: 1 })).toBe('declare the index byA: ["a"]');
  expect(await advised(new ArrayCollection(indexes(INDEXES_MAX)), { a: 1 })).toBeUndefined();
});

describe('among 11,000 records with two arrays', () => {
  const things = new ArrayCollection(
    {},
    upTo(11_000).map((id) => ({ id, labels: [id], tags: [id] })),
  );
  const query = (id: number): Plan => things.plan({ labels: id, tags: id });
  const ADVICE = 'declare the index byLabels: ["labels"], or';

  it('the error names an index with one of them', async () => {
    await expect(readPage(things, query(10_999), PAGE)).rejects.toThrow(ADVICE);
  });

  it('a warning reads its sample only once', async () => {
    const plan = things.plan({ id: { $lt: 2_000 }, labels: 1, tags: 1 });
    const rowsOfPage = async (): Promise<number> => {
      things.work.rows = 0;
      await readPage(things, plan, PAGE);
      return things.work.rows;
    };
    expect((await rowsOfPage()) - (await rowsOfPage())).toBe(200);
    expect(things.warnings.slice(-2)).toEqual([0, 1].map(() => expect.stringContaining('["labels", "id"]') as string));
  });

  it('a transaction takes the sample from the records that it has examined', async () => {
    const { read, scan } = things.view as Required<typeof things.view>;
    const view = { read, scan: jest.fn(scan), isWritable: true };
    await expect(readPage({ layout: things.layout, view }, query(10_999), PAGE)).rejects.toThrow(ADVICE);
    expect(view.scan.mock.calls.filter(([{ reverse }]) => reverse)).toEqual([]);
  });
});

it.each<[Fields, string, string]>([
  [{ title: { $hasWords: 'secret' } }, 'id', 'byWords: { words: ["title"] }'],
  [
    { shop: 1, $hasWords: 'secret', $fields: ['title', 'body'] },
    'id',
    'byShopWords: { fields: ["shop"], words: ["body", "title"] }',
  ],
  [{ lines: { $some: { n: 1 } } }, 'id', 'byLinesNId: ["lines.n", "id"]'],
  [{}, 'pinned,at:desc', 'byPinnedAt: ["pinned", desc("at")]'],
  [{}, 'due:nulls-last', `byDue: [asc("due", { nulls: 'last' })]`],
  [{}, 'title:desc:ignore-case', 'byTitle: { fields: ["title"], ignoreCase: ["title"] }'],
])('the advice for %j by %s names the index %s', async (where, sort, index) => {
  const things = new ArrayCollection({}, [{ id: 1, lines: [{ n: 1 }, { n: 2 }], body: 'long '.repeat(500) }]);
  expect(await advised(things, where, { sort: parseSort(sort) })).toBe(`declare the index ${index}`);
});
