import { recordOf } from '../layout';
import { explain } from '../plans/explain';
import type { Fields } from '../record-json';
import type { RowView } from '../row-view';
import { ArrayCollection } from '../testing/array-collection';
import { countMatches } from './execution';
import { readPage } from './page';

const IDS = Array.from({ length: 12_000 }, (_, id) => id);
const RARE = IDS.filter((id) => id % 200 === 199);
const things = new ArrayCollection(
  { byText: { fields: [], words: ['body', 'title'] } },
  IDS.map((id) => ({
    id,
    title: id % 2 === 0 ? 'even' : 'odd',
    body: RARE.includes(id) ? 'aardvark common zebra zebu' : 'common',
  })),
);
const search = (text: string, $prefix = false): Fields => ({ $hasWords: text, $fields: ['body', 'title'], $prefix });

beforeEach(() => void (things.work.rows = 0));

describe.each([false, true])('with reverse %p', (reverse) => {
  it.each([
    search('common aardvark'),
    search('common zebra'),
    search('common zeb', true),
    search('zebra comm', true),
    search('zeb', true),
  ])('a page of %j reads few entries of the common word', async (where) => {
    const { rows } = await readPage(things, things.plan(where), { limit: 20, reverse, bytesMax: Infinity });
    expect(rows.map((row) => recordOf(row)['id'])).toEqual((reverse ? RARE.toReversed() : RARE).slice(0, 20));
    expect(things.work.rows).toBeLessThan(where['$prefix'] === true ? 450 : 100);
  });
});

it.each([
  ['a count of two words reads few entries of the common one', search('common zebra')],
  ['a count of a word and a prefix reads few entries of the common word', search('common zeb', true)],
])('%s', async (_name, where) => {
  expect(await countMatches(things, things.plan(where))).toBe(RARE.length);
  expect(things.work.rows).toBeLessThan(600);
});

it('a record with two words of a prefix counts once', async () => {
  expect(await countMatches(things, things.plan(search('zeb', true)))).toBe(RARE.length);
});

it('common words that never meet, or stand in another field, reject no record', async () => {
  for (const where of [
    search('even odd'),
    search('even od', true),
    { title: { $hasWords: 'common' } },
    { body: { $hasWords: 'zebra odd' } },
  ])
    expect(await countMatches(things, things.plan(where))).toBe(0);
  expect(things.warnings).toEqual([]);
});

it('a transaction soon scans only the rarest word', async () => {
  const starts: Buffer[] = [];
  const scan: RowView['scan'] = (range, limit) => {
    starts.push(range.start);
    return things.view.scan(range, Math.min(limit, 100));
  };
  const view: RowView = { isWritable: true, read: (keys) => things.view.read(keys), scan };
  expect(await countMatches({ view, layout: things.layout }, things.plan(search('common odd')))).toBe(6_000);
  expect(starts.filter((start) => start.includes('common'))).toHaveLength(8);
});

it('words with the same long beginning are told apart', async () => {
  const long = 'ж'.repeat(2_000);
  const few = new ArrayCollection({ byText: { fields: [], words: ['title'] } }, [
    { id: 1, title: `${long}a` },
    { id: 2, title: `${long}b ${long}c` },
  ]);
  expect(await countMatches(few, few.plan({ title: { $hasWords: `${long}c` } }))).toBe(1);
  expect(await countMatches(few, few.plan({ title: { $hasWords: long, $prefix: true } }))).toBe(2);
});

it('explain shows the words of a search, and its shape does not', async () => {
  const plan = things.plan({ ...search('Common Zeb', true), crew: { $some: { name: 'Ada' } } });
  expect(explain(things.layout, plan).reads[0]?.ranges).toEqual([
    'body or title has the word "common"',
    'body or title has a word that starts with "zeb"',
  ]);
  await countMatches(things, plan);
  expect(things.latestStep?.shape).toBe('count where body+title hasWords ? and crew some (name = ?) using byText');
  expect(things.latestStep?.describe().plan).toBe(
    'read byText by words, filter body+title hasWords ? and crew some (name = ?)',
  );
});

describe('beside an index that narrows the query', () => {
  const records = Array.from({ length: 10_400 }, (_, id) => ({ id, customer: id % 2_000, at: -id, text: 'my order' }));
  const things = new ArrayCollection(
    { byCustomer: ['customer', 'at'], byWords: { fields: [], words: ['text'] } },
    records,
  );

  it.each([
    ['order', false, 1_500],
    ['my order', false, 1_000],
    ['my ord', true, 4_000],
    // The entries of a lone prefix cannot be looked up by key, but they spare their records.
    ['ord', true, 10_600],
  ])('a search for %j reads few records, at a node and in a transaction; prefix: %s', async (text, prefix, rowsMax) => {
    const plan = things.plan({ customer: 7, text: { $hasWords: text, $prefix: prefix } });
    const rows: RowView = { read: (keys) => things.view.read(keys), scan: (...args) => things.view.scan(...args) };
    for (const view of [things.view, { ...rows, isWritable: true }]) {
      things.work.rows = 0;
      expect(await countMatches({ view, layout: things.layout }, plan)).toBe(6);
      expect(things.work.rows).toBeLessThan(rowsMax);
    }
  });

  it('the records that a word index finds never count as wasted', async () => {
    expect(await countMatches(things, things.plan({ missing: 1, text: { $hasWords: 'order' } }))).toBe(0);
    expect(things.warnings).toEqual([]);
  });
});
