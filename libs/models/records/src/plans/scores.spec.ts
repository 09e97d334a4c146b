import { Draws } from '@synod/simulation';
import { conditionOf, Operator } from '../conditions/operators';
import { recordOf } from '../layout';
import { Ordering, RELEVANCE } from '../ordering';
import { readPage } from '../queries/page';
import type { Fields } from '../record-json';
import { ArrayCollection } from '../testing/array-collection';
import { tokensIn } from '../words/word-rule';
import { relevanceOf, scoreOf } from './scores';

const WORDS = { byWords: { fields: [], words: ['body', 'title'] } };
const search = (text: string, prefix = false) => ({ $hasWords: text, $fields: ['title', 'body'], $prefix: prefix });
const byRelevance = (weights: object = {}) => ({ sort: { [RELEVANCE]: new Ordering('relevance', [weights]) } });

function score(text: string, record: Fields, { prefix = false, weights = {} } = {}) {
  const condition = conditionOf(new Operator('hasWords', [text, { fields: ['title', 'body'], prefix }]));
  return scoreOf(relevanceOf([weights], condition)!, record);
}

async function allPages(things: ArrayCollection, where: Fields, options: object, limit: number) {
  const ids: unknown[] = [];
  let after: string | undefined;
  do {
    const page = await readPage(things, things.plan(where, options), {
      limit,
      after,
      reverse: false,
      bytesMax: Infinity,
    });
    ids.push(...page.rows.map((row) => recordOf(row)['id']));
    after = page.cursor;
  } while (after !== undefined);
  return ids;
}

it.each([
  ['a word that occurs more often', 'tea', 'tea and tea', 'tea and jam'],
  ['a shorter text', 'tea', 'green tea', 'green tea from the hills'],
  ['words that stand closer', 'green tea', 'green tea in a cup', 'green cup in a tea'],
  ['words in the typed order', 'green tea', 'green tea', 'tea green'],
  ['Chinese without a gap', '红色连衣裙', '纯棉红色连衣裙', '红色纯棉连衣裙'],
])('%s scores higher', (_, text, better, worse) => {
  expect(score(text, { title: better })).toBeGreaterThan(score(text, { title: worse }));
});

it('a whole word scores higher than one that only has the prefix', () => {
  const scoreFor = (title: string) => score('tea', { title }, { prefix: true });
  expect(scoreFor('tea')).toBeGreaterThan(scoreFor('teapot'));
  expect(scoreFor('teapot')).toBeGreaterThan(scoreFor('pot'));
});

it('a weight multiplies the score of its field, and a searched field without one counts once', () => {
  const weights = { title: 3 };
  expect(score('tea', { title: 'tea' }, { weights })).toBe(3 * score('tea', { body: 'tea' }, { weights }));
});

// A cursor holds a score, so a change of the formula would make pages repeat or skip.
it('the scores are frozen', () => {
  const record = { title: 'Thé vert, green TEA', body: ['A tea, green.', 'Teapots 绿茶'] };
  expect(score('green tea', record, { prefix: true, weights: { title: 2.5 } })).toBe(5.811220118023573);
  expect(score('绿茶', record)).toBe(1.607305537068617);
});

it('the score equals that of a plain formula on random texts', () => {
  const draws = new Draws(1, 'test', 'records');
  const parts = ['tea', 'Teapot', 'green', 'GRÜN', 'grun', 'x', '绿', '茶', ' ', ' ', ' ', '-', '7'];
  const textOf = (length: number) => Array.from({ length }, () => parts[draws.below(parts.length)]).join('');
  for (let round = 0; round < 2_000; round++) {
    const [text, title] = [`tea ${textOf(4)}`, textOf(30)];
    const tokens = tokensIn(title);
    const places = [...new Set(tokensIn(text))].map((term) => [...tokens.keys()].filter((at) => tokens[at] === term));
    const expected = places.reduce((sum, own, at) => {
      const distances = own.flatMap((a) => (places[at + 1] ?? []).map((b) => (b > a ? b - a : a - b + 1)));
      return sum + (own.length / (own.length + (0.5 + Math.sqrt(tokens.length) / 8)) + 0.5 / Math.min(...distances));
    }, 0);
    expect([text, title, score(text, { title })]).toEqual([text, title, expected]);
  }
});

it.each([false, true])(
  'pages by relevance neither repeat nor skip, whatever reads them; prefix: %s',
  async (prefix) => {
    const draws = new Draws(2, 'test', 'records');
    const textOf = (length: number) =>
      Array.from({ length }, () => ['green', 'tea', 'teapot', 'cup'][draws.below(4)]).join(' ');
    const records = Array.from({ length: 120 }, (_, id) => ({ id, title: textOf(2), body: textOf(draws.below(4)) }));
    const weights = { title: 3 };
    const matches = (record: Fields) =>
      /green/.test(JSON.stringify(record)) && (prefix ? /tea/ : /tea\b/).test(JSON.stringify(record));
    const scoreFor = (record: Fields) => score('green tea', record, { prefix, weights });
    const expected = records.filter(matches).sort((a, b) => scoreFor(b) - scoreFor(a) || b.id - a.id);
    const spread = new ArrayCollection(WORDS, records);
    spread.split();
    for (const things of [new ArrayCollection({}, records), new ArrayCollection(WORDS, records), spread])
      for (const select of [{}, { select: ['id'] }])
        expect(await allPages(things, search('green tea', prefix), { ...byRelevance(weights), ...select }, 7)).toEqual(
          expected.map(({ id }) => id),
        );
  },
);

it.each([WORDS, {}])(
  'a page of a search sorts any number of matches, and keeps only the best; indexes: %j',
  async (indexes) => {
    const records = Array.from({ length: 10_400 }, (_, id) => ({
      id,
      title: id === 77 ? 'order order' : 'order',
      at: -id,
    }));
    const things = new ArrayCollection(indexes, records);
    const first = async (options: object) => {
      const request = { limit: 1, reverse: false, bytesMax: Infinity };
      return (await readPage(things, things.plan(search('ord', true), options), request)).rows.map(
        (row) => recordOf(row)['id'],
      );
    };
    expect([
      await first(byRelevance()),
      await first({ sort: { id: 'desc' } }),
      await first({ sort: { at: 'desc' } }),
    ]).toEqual([[77], [10_399], [0]]);
    expect(things.work.answerBytes).toBeLessThan(5_000);
    expect(things.warnings).toEqual([]);
  },
);

it('a cursor by relevance belongs to its weights', async () => {
  const things = new ArrayCollection(
    WORDS,
    [1, 2].map((id) => ({ id, title: 'tea' })),
  );
  const page = (weights: object, after?: string) =>
    readPage(things, things.plan(search('tea'), byRelevance(weights)), {
      limit: 1,
      after,
      reverse: false,
      bytesMax: Infinity,
    });
  await expect(page({ title: 2 }, (await page({ title: 3 })).cursor)).rejects.toThrow('not a cursor of this query');
});

it('without a searched word, relevance sorts nothing', () => {
  const things = new ArrayCollection(WORDS);
  for (const where of [{}, search('?!'), { $not: search('tea') }])
    expect(things.plan(where, byRelevance()).order).toEqual([]);
});

it.each([{ title: -1 }, { title: NaN }, { title: '3' }, { title: Infinity }, ['title']])(
  'the weights %j are refused',
  (weights) => {
    expect(() => new ArrayCollection({}).plan(search('tea'), byRelevance(weights))).toThrow(/weight/);
  },
);
