import { deepStrictEqual, strictEqual } from 'node:assert';
import { whole } from '../measure';
import { startMongo } from '../mongodb';
import { Comparison, type Side } from '../store/comparison';
import { fill, uniform } from '../store/keys';
import { startSynod } from '../store/synod-cluster';
import { type BlogCollection, type BlogStore, mongoBlog, synodBlog } from './post-stores';
import {
  BEST,
  Blog,
  COMMON_WORD,
  COUNTRIES,
  occurrences,
  PAGE,
  RANKED_WORDS,
  rareWord,
  type Text,
  WORDS,
} from './posts';

type Contender = Pick<Side, 'name' | 'system'> & { readonly store: BlogStore };

/** A side of a row, with a comparison of whole answers. The measured operation checks only their length, which costs no time. */
type CheckedSide = Side & { readonly check: () => Promise<void> };

const FILL = { batch: 100, inflight: 8 } as const;
const CHECKED_ANSWERS = 10;
const ROWS = [
  { title: 'page of 20 with an author and a count', reads: ['authors', 'posts', 'comments'], sidesOf: pageSides },
  { title: 'page of 20 whose has keeps one in ten', reads: ['authors', 'posts'], sidesOf: hasSides },
  { title: `best ${BEST} of 5,000 matches`, reads: ['texts'], sidesOf: rankedSides },
  { title: 'search for a rare and a common word', reads: ['texts'], sidesOf: searchSides },
  { title: `insert of ${WORDS.inserted} words`, reads: ['texts'], sidesOf: insertSides },
] as const;

/** Benchmarks relations against MongoDB's `$lookup`, and words against its text index. */
export async function blogRows(say: (text: string) => void, only: RegExp, count = 100_000): Promise<string> {
  const rows = ROWS.map((row) => ({
    ...row,
    runs: [16, 1].map((inflight) => ({ inflight, name: `blog, ${row.title}, ${inflight} in flight` })),
  })).filter(({ runs }) => runs.some(({ name }) => only.test(name)));
  if (rows.length === 0) return '';
  const comparison = new Comparison(say, only, { rounds: 3, seconds: 2 });
  const blog = new Blog(count);
  const [mongo, cluster] = await Promise.all([startMongo(), startSynod(say)]);
  try {
    const contenders: Contender[] = [{ name: 'synod', system: cluster, store: await synodBlog(cluster.synod) }];
    if (mongo === undefined) say('without MongoDB: needs mongod');
    else contenders.unshift({ name: 'MongoDB', system: mongo, store: await mongoBlog(mongo.client) });
    for (const collection of new Set(rows.flatMap(({ reads }) => reads))) {
      const startMs = performance.now();
      await Promise.all(contenders.map(({ store }) => load(blog, store, collection)));
      say(`loaded the ${collection} in ${whole((performance.now() - startMs) / 1_000)} s`);
    }
    for (const { runs, sidesOf } of rows) {
      const sides = contenders.flatMap((contender) => sidesOf(blog, contender));
      for (const { check } of sides) await fill(CHECKED_ANSWERS, check, 1);
      for (const { name, inflight } of runs) await comparison.run(name, inflight, sides);
    }
    return comparison.toString();
  } finally {
    await Promise.all([cluster.remove(), mongo?.remove()]);
  }
}

function pageSides(blog: Blog, { store, ...side }: Contender): CheckedSide[] {
  const anyTopic = uniform(blog.topicCount);
  const check = async (): Promise<void> => {
    const topic = anyTopic();
    deepStrictEqual(await store.page(topic), blog.page(topic));
  };
  return [{ ...side, check, operation: async () => strictEqual((await store.page(anyTopic())).length, PAGE) }];
}

function hasSides(blog: Blog, { store, ...side }: Contender): CheckedSide[] {
  const [anyCountry, anyPost] = [uniform(COUNTRIES), uniform(blog.count / 2)];
  const anyLateId = (): number => blog.count - 1 - anyPost();
  const check = async (): Promise<void> => {
    const [country, lastId] = [anyCountry(), anyLateId()];
    deepStrictEqual(await store.postsFrom(country, blog.post(lastId).at), blog.postsFrom(country, lastId));
  };
  const operation = async (): Promise<void> =>
    strictEqual((await store.postsFrom(anyCountry(), blog.post(anyLateId()).at)).length, PAGE);
  return [{ ...side, check, operation }];
}

function rankedSides(blog: Blog, { store, ...side }: Contender): CheckedSide[] {
  const anyWord = uniform(RANKED_WORDS.length);
  const expected = RANKED_WORDS.map((word) => blog.bestCounts(word));
  const check = async (): Promise<void> => {
    const at = anyWord();
    const word = RANKED_WORDS[at] as string;
    deepStrictEqual(
      (await store.best(word)).map((text) => occurrences(text, word)),
      expected[at],
    );
  };
  return [
    {
      ...side,
      check,
      operation: async () => strictEqual((await store.best(RANKED_WORDS[anyWord()] as string)).length, BEST),
    },
  ];
}

function searchSides(blog: Blog, { store, name, system }: Contender): CheckedSide[] {
  const anyRare = uniform(blog.rareWordCount);
  const lengths = Array.from({ length: blog.rareWordCount }, (_, rare) => blog.matches(rare).length);
  const sideOf = (title: string, search: (rare: string, common: string) => Promise<Text[]>): CheckedSide => ({
    name: title,
    system,
    check: async () => {
      const rare = anyRare();
      const found = await search(rareWord(rare), COMMON_WORD);
      deepStrictEqual(
        found.sort((a, b) => a._id - b._id),
        blog.matches(rare),
      );
    },
    operation: async () => {
      const rare = anyRare();
      strictEqual((await search(rareWord(rare), COMMON_WORD)).length, lengths[rare]);
    },
  });
  const plain = sideOf(name, (...words) => store.search(words.sort()));
  return store.searchByRare ? [plain, sideOf(`${name}, told the rare word`, store.searchByRare)] : [plain];
}

function insertSides(blog: Blog, { store, ...side }: Contender): CheckedSide[] {
  let nextId = blog.count;
  const check = async (): Promise<void> => {
    const text = blog.text(nextId++);
    await store.insert(text);
    deepStrictEqual(await store.search([rareWord(text._id)]), [text]);
  };
  return [{ ...side, check, operation: () => store.insert(blog.text(nextId++)) }];
}

function load(blog: Blog, store: BlogStore, collection: BlogCollection): Promise<void> {
  const method = ({ authors: 'author', posts: 'post', comments: 'comments', texts: 'text' } as const)[collection];
  const insert = async (batch: number): Promise<void> => {
    const records = Array.from({ length: FILL.batch }, (_, at) => blog[method](batch * FILL.batch + at)).flat();
    if (records.length > 0) await store.load(collection, records);
  };
  return fill((collection === 'authors' ? blog.authorCount : blog.count) / FILL.batch, insert, FILL.inflight);
}
