import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Layout, planJobQuery, readQueryPart, recordOf, decodeDefinition } from '@synod/records';
import { UNLIMITED } from '@synod/runtime';
import { asc, type Client, type Collection, desc, hasWords, some } from '@synod/sdk';
import { SnapshotView } from '@synod/store-client';
import { onCluster } from '@synod/simulator';
import { hexRowsOf } from '../collections/stored-rows';

const layout = new Layout('posts');
const byText = { words: ['title', 'body'] };
const byMember = ['members.user', 'members.role'];
const byRank = [asc('pinned', { nulls: 'last' }), desc('title', { ignoreCase: true })];
const ADMIN = { members: some({ user: 'ada', role: 'admin' }) };
const POSTS = [
  { id: 1, pinned: true, title: 'Grüner Tee', body: ['绿茶 tea', 7], members: [{ user: 'ada', role: 'admin' }] },
  { id: 2, title: 'Tea team', body: 'x'.repeat(70), members: [{ user: 'ada' }, { user: 'bob', role: 'admin' }] },
];

const declare = (synod: Client, indexes: object = {}): Promise<Collection> =>
  synod.collection('posts', { key: ['id'], indexes: indexes as never });
const stored = async ({ store }: Client): Promise<Buffer> => (await store.direct.get(layout.prefix)).value as Buffer;
const isMarked = async (synod: Client): Promise<boolean> => (await stored(synod)).includes('"entersArrays":true');
const wordsFrom = (first: number, count: number): string =>
  Array.from({ length: count }, (_, at) => `w${first + at}`).join(' ');

it(
  'builds, increments and expiry keep every kind of index exact',
  onCluster(async ({ synod, sleep }) => {
    const posts = await declare(synod);
    await posts.insertMany(POSTS);
    await posts.insert({ ...POSTS[0], id: 3 }, { ttlMs: 5_000 });
    await declare(synod, {
      byText,
      byMember,
      byRank,
      byShelf: { fields: ['shelf'], words: ['title'], where: { views: 1 } },
    });
    for (const amounts of [{ views: 1 }, { shelf: 1 }, { likes: 1 }])
      for (const id of [1, 3]) await posts.increment({ id }, amounts, { if: { title: hasWords('tee'), ...ADMIN } });
    await expect(posts.increment({ id: 2 }, { views: 1 }, { if: ADMIN })).rejects.toThrow('match');
    expect(await posts.find({ shelf: 1, views: 1, title: hasWords('gruner') }, { index: 'byShelf' }).count()).toBe(2);
    await sleep(8_000);
    expect(await posts.check()).toEqual({ records: 2, entries: 18, problems: [] });
  }),
);

it(
  'live searches follow the writes',
  onCluster(async ({ synod }) => {
    const posts = await declare(synod, { byText, byMember, byRank });
    const queries = [
      posts.find(hasWords('TEE 茶', { fields: byText.words })),
      posts.find({ title: hasWords('gru', { prefix: true }) }),
      posts.find(ADMIN, { sort: { pinned: asc({ nulls: 'last' }) } }),
    ];
    const loops = queries
      .flatMap((query) => [query.live(), query.liveCount()])
      .map((loop) => loop[Symbol.asyncIterator]());
    const show = async (records: unknown[]) =>
      expect(await Promise.all(loops.map((loop) => loop.next()))).toMatchObject(
        queries.flatMap(() => [{ value: { records } }, { value: records.length }]),
      );
    await show([]);
    await posts.insertMany(POSTS);
    await show([{ id: 1 }]);
    await posts.put({ id: 1, title: 'Coffee' });
    await show([]);
    for (const loop of loops) await loop.return?.();
  }),
);

it(
  'a search without words deletes nothing, and a word index serves only searches',
  onCluster(async ({ synod }) => {
    const posts = await declare(synod, { byText });
    await posts.insertMany(POSTS);
    for (const text of ['', ' *?! ', '\u0301'])
      for (const index of [undefined, 'byText'])
        expect(await posts.find({ title: hasWords(text, { prefix: true }) }, { index }).deleteMany()).toEqual({
          visited: 0,
          changed: 0,
        });
    await expect(posts.find({}, { index: 'byText' }).count()).rejects.toThrow(
      'needs a condition with hasWords in body or title',
    );
    await expect(posts.findOne({ members: some({ role: null }) })).rejects.toThrow('"members.role" is null');
  }),
);

it(
  'the limits of an index are named, and a text at the limit can be replaced',
  onCluster(async ({ synod }) => {
    const posts = await declare(synod, {
      byText: { ...byText, fields: ['shelf'] },
      byMember,
      byLogin: { fields: ['logins.site', 'logins.name'], unique: true },
    });
    await posts.put({ id: 1, body: wordsFrom(0, 30_000) });
    await posts.put({ id: 1, body: wordsFrom(30_000, 30_000) });
    for (const [fields, text] of [
      [{ body: wordsFrom(0, 30_001) }, '30001 different words in body, title: the index byText allows 30000'],
      [{ shelf: [1] }, 'allows only among its words'],
      [{ members: Array.from({ length: 32 }, (_, at) => ({ user: at, role: at })) }, '1024 combinations of values'],
      [{ logins: [1, 2].map((at) => ({ site: at, name: at })) }, 'join both in one field'],
    ] as const)
      await expect(posts.put({ id: 2, ...fields })).rejects.toThrow(text);
    for (const [index, text] of [
      [{ words: [] }, '1 to 16 field names'],
      [{ ...byText, unique: true }, 'neither be unique'],
      [[desc()], "write desc('field', options) in an index"],
      [[desc('at', { nulls: 'end' as never })], 'wrong option'],
      [['members.user', desc('members.role')], 'give the new index another name'],
    ] as const)
      await expect(declare(synod, { byMember: index })).rejects.toThrow(text);
  }),
);

it(
  'the parts of a job divide the matches of a search',
  onCluster(async ({ synod }) => {
    const posts = await declare(synod, { byText });
    await posts.insertMany([0, 1, 2, 3, 4, 5].map((id) => ({ id, title: id % 2 ? 'green tea' : 'green' })));
    const where = '{"title":{"$hasWords":"green tea"}}';
    const {
      choice,
      spans: [span],
    } = planJobQuery(layout, decodeDefinition('posts', await stored(synod)), where);
    const view = new SnapshotView(synod.store.reader, await synod.store.timestamps.nextFor(UNLIMITED), () => UNLIMITED);
    const { rows } = await view.scan({ ...span!, reverse: false, keysOnly: true }, 10);
    const cut = span!.positionOf(rows[3]!.key);
    for (const [after, through, expected] of [
      ['', cut, [1, 3]],
      [cut, '', [5]],
    ] as const) {
      const ids: unknown[] = [];
      for await (const found of readQueryPart(view, layout, where, { choice, after, through }))
        ids.push(...found.map((row) => recordOf(row)['id']));
      expect(ids).toEqual(expected);
    }
  }),
);

/** Stops a build after its first batch, and leaves the definition as release 0.5.0 does. */
async function beginUnmarkedBuild(synod: Client): Promise<void> {
  const stop = new Error('stop');
  const onProgress = (): never => {
    throw stop;
  };
  await expect(synod.collection('posts', { key: ['id'], indexes: { byMember } }, { onProgress })).rejects.toBe(stop);
  expect(await isMarked(synod)).toBe(true);
  const unmarked = String(await stored(synod)).replace(',"entersArrays":true', '');
  await synod.store.transactions.run(async (tx) => {
    await tx.get(layout.prefix);
    tx.put(layout.prefix, unmarked);
  });
}

it(
  'nodes run searches, conditions on elements, and orders with a place for nulls',
  onCluster(async ({ synod }) => {
    const posts = await declare(synod);
    await posts.insertMany(POSTS);
    const scans = jest.spyOn(synod.store.reader, 'scan');
    const queries = [
      posts.find({ title: hasWords('tee') }),
      posts.find(ADMIN),
      posts.find({}, { sort: { pinned: asc({ nulls: 'last' }) } }),
    ];
    for (const query of queries) expect(await query.first()).toEqual(POSTS[0]);
    expect(scans).not.toHaveBeenCalled();
  }),
);

it(
  'a builder marks a build of release 0.5.0 before it goes on',
  onCluster(async ({ synod, other }) => {
    const early = Array.from({ length: 600 }, (_, at) => ({ id: -1 - at }));
    await (await declare(synod)).insertMany([...early, ...POSTS]);
    await beginUnmarkedBuild(synod);
    const stop = new Error('stop');
    const onProgress = (): never => {
      throw stop;
    };
    await expect(synod.collection('posts', { key: ['id'], indexes: { byMember } }, { onProgress })).rejects.toBe(stop);
    expect(await isMarked(synod)).toBe(true);
    await (await declare(other)).delete({ id: 2 });
    const [posts] = await Promise.all([declare(synod, { byMember }), declare(other, { byMember })]);
    expect(await isMarked(synod)).toBe(false);
    expect(await posts.check()).toEqual({ records: 601, entries: 601, problems: [] });
  }),
);

it(
  'a writer marks a build of release 0.5.0 that has passed its key',
  onCluster(async ({ synod, other }) => {
    await (await declare(other)).insertMany(Array.from({ length: 600 }, (_, at) => ({ id: 100 + at })));
    await beginUnmarkedBuild(synod);
    const posts = await declare(other);
    const stop = new Error('stop');
    const abandoned = other.transaction(async (tx) => {
      await posts.in(tx).insertMany(POSTS);
      await posts.in(tx).update({ id: 1 }, { views: 1 });
      throw stop;
    });
    await expect(abandoned).rejects.toBe(stop);
    expect(await isMarked(synod)).toBe(false);
    await Promise.all(POSTS.map((post) => posts.insert(post)));
    expect(await isMarked(synod)).toBe(true);
    const built = await declare(synod, { byMember });
    expect(await built.find(ADMIN, { index: 'byMember' }).count()).toBe(1);
    expect((await built.check()).problems).toEqual([]);
  }),
);

describe('the rows of format 4', () => {
  const sample = path.resolve(__dirname, '../../../models/records/testdata/collection-rows-4.json');
  const frozenRows = (): [string, string][] => JSON.parse(readFileSync(sample, 'utf8')) as [string, string][];
  const indexes = {
    byText,
    byRank,
    byMember: ['members.user', desc('members.role')],
    ofAda: { fields: ['pinned'], words: ['title'], where: { ...ADMIN, body: hasWords('te', { prefix: true }) } },
  };

  it(
    'are those that the SDK writes',
    onCluster(async ({ synod }) => {
      await (await declare(synod, indexes)).insertMany(POSTS);
      const rows = await hexRowsOf(synod, layout.prefix);
      expect(rows).toEqual(frozenRows());
    }),
  );

  it(
    'open whole, also by their own description',
    onCluster(async ({ synod }) => {
      await synod.store.spans.found(layout.prefix);
      await synod.store.transactions.run(async (tx) => {
        await tx.get(layout.prefix);
        for (const [key, value] of frozenRows()) tx.put(Buffer.from(key, 'hex'), Buffer.from(value, 'hex'));
      });
      const posts = await declare(synod, indexes);
      for (const { name, state, ...index } of (await posts.describe()).indexes) {
        expect(state).toBe('ready');
        await declare(synod, { [name]: index });
      }
      expect(await posts.find(hasWords('tea', { fields: byText.words })).toArray()).toEqual(POSTS);
      const { cursor } = await posts.find({}, { index: 'byRank' }).page({ limit: 1 });
      expect((await posts.find({}, { index: 'byRank' }).page({ after: cursor })).records).toEqual([POSTS[1]]);
      expect(await posts.check()).toEqual({ records: 2, entries: 18, problems: [] });
    }),
  );
});
