import { parseCondition } from './conditions/condition-json';
import { restrictionOf } from './conditions/implication';
import { rangeWith } from './conditions/ranges';
import { directed, directedRanges, undirected } from './direction';
import { recordOf } from './layout';
import { readPage } from './queries/page';
import { parseSort } from './query-text';
import { stringifyRecord } from './record-json';
import { ArrayCollection } from './testing/array-collection';
import { encodeElement, splitTuple } from './tuple';

const TEXTS = ['', '\0', 'a', 'a\0', 'a\x01', 'ab', 'b', '😀'];
const VALUES = [
  false,
  true,
  -1,
  0,
  1,
  -256n,
  0n,
  255n,
  new Date(0),
  ...TEXTS,
  Uint8Array.of(),
  Uint8Array.of(255),
  Uint8Array.of(255, 0),
];
const ELEMENTS = [null, ...VALUES].map((value) => encodeElement(value, ''));
const TESTS = [
  null,
  ...VALUES.flatMap((value) => ['$equals', '$gt', '$gte', '$lt', '$lte'].map((name) => ({ [name]: value }))),
  ...TEXTS.map(($startsWith) => ({ $startsWith })),
];

it.each([{ isDescending: true }, { nullsHigh: true }, { isDescending: true, nullsHigh: true }])(
  'every range keeps its values in the direction %j',
  (direction) => {
    expect(splitTuple(ELEMENTS.map((element) => directed(element, direction)).join('')).map(undirected)).toEqual(
      ELEMENTS,
    );
    for (const v of TESTS.flatMap((test) => [test, { $not: test }])) {
      const ranges =
        restrictionOf(parseCondition(stringifyRecord({ v })), { field: 'v', ignoreCase: false })?.ranges ?? [];
      const stored = ranges.flatMap((range) => directedRanges(range, direction));
      for (const next of ['', '\x01', '\xfe']) {
        const found = ELEMENTS.flatMap((element) =>
          stored.filter((range) => rangeWith([range], directed(element, direction) + next)).map(() => element),
        );
        expect([v, found]).toEqual([v, ELEMENTS.filter((element) => rangeWith(ranges, element))]);
      }
    }
  },
);

describe('a table', () => {
  const things = new ArrayCollection(
    {
      byRank: { fields: ['pinned', 'at'], descending: ['at'] },
      byName: { fields: ['name'], ignoreCase: ['name'], nullsHigh: ['name'] },
    },
    Array.from({ length: 100 }, (_, id) => ({ id, pinned: id % 2, at: id >> 2, name: ['B', 'a', 'b'][id] ?? null })),
  );
  const page = (sort: string, after?: string) =>
    readPage(things, things.plan({}, { sort: parseSort(sort) }), {
      limit: 2,
      reverse: false,
      bytesMax: Infinity,
      after,
    });

  it.each([
    ['pinned,at:desc', [98, 96, 94, 92]],
    ['pinned:desc,at', [1, 3, 5, 7]],
    ['name:ignore-case:nulls-last', [1, 0, 2, 3]],
    ['name:desc:nulls-first:ignore-case', [99, 98, 97, 96]],
  ])('by %s reads only its pages', async (sort, ids) => {
    things.work.rows = 0;
    const first = await page(sort);
    const second = await page(sort, first.cursor);
    expect([...first.rows, ...second.rows].map((row) => recordOf(row)['id'])).toEqual(ids);
    expect(things.work.rows).toBeLessThan(20);
  });

  it('does not follow an index with another place for nulls', async () => {
    expect((await page('name:ignore-case')).rows.map((row) => recordOf(row)['id'])).toEqual([3, 4]);
  });

  it('refuses the cursor of a sort with other options', async () => {
    const { cursor } = await page('name');
    for (const sort of ['name:ignore-case', 'name:nulls-last'])
      await expect(page(sort, cursor)).rejects.toThrow('not a cursor of this query');
  });
});
