import { recordOf } from '../layout';
import { partsOf } from '../plans/parts';
import { fitsOneStep, type Plan } from '../plans/planner';
import type { Fields } from '../record-json';
import { ArrayCollection, type Indexes } from '../testing/array-collection';
import type { QueryScope } from './execution';
import { type FoundPage, type PageRequest, readPage } from './page';

const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const among = (count: number): Fields => ({ $oneOf: upTo(count) });
const NEWEST = { sort: { at: 'desc' } };

function page(scope: QueryScope, plan: Plan, request: Partial<PageRequest> = {}): Promise<FoundPage> {
  return readPage(scope, plan, { limit: 10, reverse: false, bytesMax: Infinity, ...request });
}

const idsOf = ({ rows }: FoundPage): unknown[] => rows.map((row) => recordOf(row)['id']);

describe('a feed among 24,000 posts', () => {
  const posts = new ArrayCollection(
    { older: ['author'], byAuthor: ['author', 'at'], byGroup: ['group', 'at'] },
    upTo(24_000).map((id) => ({ id, author: id % 2_000, group: id % 7, at: id })),
  );
  const newest = (holds: (id: number) => boolean): number[] => upTo(24_000).filter(holds).slice(-10).reverse();

  it.each([
    [1_000, 1],
    [1_001, 2],
    [10_000, 10],
  ])('of %i authors takes %i steps', async (count, steps) => {
    posts.work.steps = 0;
    expect(idsOf(await page(posts, posts.plan({ author: among(count) }, NEWEST)))).toEqual(
      newest((id) => id % 2_000 < count),
    );
    expect([posts.work.steps, posts.warnings]).toEqual([steps, []]);
  });

  it('of 501 authors or some groups comes', async () => {
    const plan = posts.plan({ $anyOf: [{ author: among(501) }, { group: among(4) }] }, NEWEST);
    expect(idsOf(await page(posts, plan))).toEqual(newest((id) => id % 2_000 < 501 || id % 7 < 4));
    expect(posts.warnings).toEqual([]);
  });

  it('comes in a transaction, which runs its steps itself', async () => {
    const { read, scan } = posts.view as Required<typeof posts.view>;
    const scope = { layout: posts.layout, view: { read, scan, isWritable: true } };
    expect(idsOf(await page(scope, posts.plan({ author: among(1_001) }, NEWEST)))).toEqual(
      newest((id) => id % 2_000 < 1_001),
    );
  });
});

describe('a filter of a feed', () => {
  // The 1,001st author is alone in a part, and has only drafts.
  const drafts = upTo(12_000).map((at) => ({ id: -1 - at, author: 1_000, at, isDraft: true }));
  const feedWith = (at: number): Promise<FoundPage> => {
    const posts = new ArrayCollection({ byAuthor: ['author', 'at'] }, [
      ...drafts,
      ...upTo(20).map((id) => ({ id, author: id, at: at + id })),
    ]);
    return page(posts, posts.plan({ author: among(1_001), isDraft: null }, NEWEST));
  };

  it('passes a part without matches only as far as the page goes', async () => {
    expect(idsOf(await feedWith(9_000))).toEqual(upTo(20).slice(10).reverse());
  });

  it('still fails if the page lies beyond 10,000 rejected records', async () => {
    await expect(feedWith(0)).rejects.toThrow('examines over 10000 records that do not match');
  });
});

const RECORDS = upTo(900).map((id) => ({
  id,
  author: (id * 37) % 1_500,
  readers: [(id * 11) % 1_500, (id * 13 + 700) % 1_500],
  name: `${id % 2 === 0 ? 'N' : 'n'}${(id * 7) % 1_500}`,
  group: id % 40,
  at: (id * 17) % 50,
  days: [id % 9, 20 + (id % 5)],
  title: (id * 29) % 13,
}));
const BY_AUTHOR = { byAuthor: ['author', 'at'] };

it.each<[string, Indexes, Fields, Fields, 'divided' | 'whole']>([
  ['many values', BY_AUTHOR, { author: among(1_400) }, { at: 'desc' }, 'divided'],
  ['a filter and a range', BY_AUTHOR, { author: among(1_400), at: { $gt: 9 }, title: 3 }, { at: 'asc' }, 'divided'],
  ['a rest that is sorted in memory', BY_AUTHOR, { author: among(1_400) }, { at: 'desc', title: 'asc' }, 'divided'],
  ['an array', { byReader: ['readers', 'at'] }, { readers: among(1_400) }, { at: 'asc' }, 'divided'],
  [
    'two fields',
    { byBoth: ['group', 'author', 'at'] },
    { group: among(30), author: among(100) },
    { at: 'desc' },
    'divided',
  ],
  [
    'texts in any case',
    { byName: { fields: ['name', 'at'], ignoreCase: ['name'] } },
    { name: { $oneOf: upTo(1_400).map((at) => `n${at}`) } },
    { at: 'desc' },
    'divided',
  ],
  [
    'branches',
    { ...BY_AUTHOR, byGroup: ['group', 'at'] },
    { $anyOf: [{ author: among(700) }, { group: among(9) }] },
    { at: 'desc' },
    'divided',
  ],
  [
    'bounds within a branch and beside it',
    { ...BY_AUTHOR, byGroup: ['group', 'at'] },
    { days: { $gt: 10 }, $anyOf: [{ author: among(700), days: { $lt: 5 } }, { group: among(9) }] },
    { at: 'desc' },
    'whole',
  ],
  [
    'a sort by the merged array',
    { byReader: ['readers', 'at'] },
    { readers: among(1_400) },
    { at: 'asc', readers: 'asc' },
    'whole',
  ],
])('the pages of a wide merge with %s equal those of a sort in memory', async (_, indexes, where, sort, way) => {
  const things = new ArrayCollection(indexes, RECORDS);
  const plan = things.plan(where, { sort });
  expect([fitsOneStep(plan), partsOf(plan) ? 'divided' : 'whole']).toEqual([false, way]);
  const expected = idsOf(await page(things, things.plan(where, { sort, index: 'key' }), { limit: 1_000 }));
  expect(expected.length).toBeGreaterThan(20);
  for (const reverse of [false, true]) {
    const request = { limit: Math.ceil(expected.length / 3.5), reverse };
    let found = await page(things, plan, request);
    const forth = idsOf(found);
    while (found.cursor !== undefined)
      forth.push(...idsOf((found = await page(things, plan, { ...request, after: found.cursor }))));
    const back = idsOf(found);
    while (found.previous !== undefined)
      back.unshift(...idsOf((found = await page(things, plan, { ...request, before: found.previous }))));
    expect([forth, back]).toEqual([0, 1].map(() => (reverse ? expected.toReversed() : expected)));
  }
});

it('a group that is larger than a step is sorted as a whole, and has the usual limit', async () => {
  const sort = { at: 'desc', title: 'asc' };
  const feedOf = (count: number, text: string): Promise<FoundPage> => {
    const posts = new ArrayCollection(
      BY_AUTHOR,
      upTo(count).map((id) => ({ id, author: id % 1_001, at: 0, title: -id, text })),
    );
    return page(posts, posts.plan({ author: among(1_001) }, { sort }), { limit: 3 });
  };
  expect(idsOf(await feedOf(1_001, 'x'.repeat(40_000)))).toEqual([1_000, 999, 998]);
  await expect(feedOf(11_000, 'x'.repeat(3_000))).rejects.toThrow('sorts over 10000 records in memory');
});
