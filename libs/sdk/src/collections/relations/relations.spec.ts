import type { Collection } from '../../api/collections';
import type { AnyRecord } from '../../api/declarations';
import type { Relation } from '../../api/relations';
import type { Synod } from '../../api/synod';
import { lazyClient } from '../../lazy/lazy-client';
import { collect } from '../../testing/memory-client';
import { inMemory, type MemoryCollections, numbered } from '../../testing/memory-collections';
import { traced } from '../../traced';
import { gte, lt } from '../operators';
import { countOf, many, one } from './builders';

type Blog = Record<'users' | 'posts' | 'comments', Collection>;

/** Post n has the author n and n % 4 comments. */
async function blog(synod: Synod, postCount = 4): Promise<Blog> {
  const users = await synod.collection('users', { key: ['id'] });
  const posts = await synod.collection('posts', { key: ['id'] });
  const comments = await synod.collection('comments', { key: ['id'], indexes: { byPost: ['postId'] } });
  const ids = Array.from({ length: postCount }, (_, id) => id);
  await users.insertMany(ids.map((id) => ({ id, name: `u${id}` })));
  await posts.insertMany(ids.map((id) => ({ id, authorId: id, title: `p${id}` })));
  await comments.insertMany(
    ids.flatMap((postId) => [0, 1, 2].slice(0, postId % 4).map((n) => ({ id: 10 * postId + n, postId, by: n }))),
  );
  return { users, posts, comments };
}

function listOf({ users, comments }: Blog): { select: string[]; include: Record<string, Relation> } {
  const writer = one(users, { id: 'by' }, { select: ['name'] });
  return {
    select: ['title'],
    include: {
      author: one(users, { id: 'authorId' }),
      latest: many(comments, { postId: 'id' }, { sort: { id: 'desc' }, limit: 2, select: ['id'], include: { writer } }),
      replies: countOf(comments, { postId: 'id' }),
    },
  };
}

const POST_3 = {
  title: 'p3',
  author: { id: 3, name: 'u3' },
  latest: [
    { id: 32, writer: { name: 'u2' } },
    { id: 31, writer: { name: 'u1' } },
  ],
  replies: 3,
};

async function requestsOf(client: MemoryCollections, call: () => Promise<unknown>): Promise<string[]> {
  const before = client.requests.length;
  await call();
  return client.requests
    .slice(before)
    .map((request: { kind: string } | undefined) => request?.kind ?? 'watch')
    .filter((kind) => ['query', 'read', 'list', 'scan'].includes(kind));
}

it(
  'every read of a query includes the related records',
  inMemory(async ({ synod }) => {
    const all = await blog(synod);
    const [{ posts }, options] = [all, listOf(all)];
    const query = posts.find({ id: 3 }, options);
    const results = [
      (await query.page()).records,
      [await query.first()],
      await query.toArray(),
      await collect(query),
      (await collect(query.entries())).map(({ record }) => record),
      await synod.snapshot((snapshot) => posts.in(snapshot).find({ id: 3 }, options).toArray()),
      await synod.transaction((tx) => collect(posts.in(tx).find({ id: 3 }, options))),
    ];
    for (const result of results) expect(result).toEqual([POST_3]);
    expect(await posts.findOne({ id: 3 }, { include: options.include })).toEqual({ ...POST_3, id: 3, authorId: 3 });
    expect(await posts.findOne({ id: 9 }, { include: options.include })).toBeUndefined();
  }),
);

it(
  'a page takes one request for each relation, however many records it has',
  inMemory(async (client) => {
    const all = await blog(client.synod, 300);
    const query = all.posts.find({}, listOf(all));
    await query.page({ limit: 4 });
    for (const limit of [4, 300])
      expect(await requestsOf(client, () => query.page({ limit }))).toEqual(Array(5).fill('query'));
  }),
);

it(
  'no leader chooses the snapshot of a query with relations',
  inMemory(async ({ synod, requests }) => {
    const all = await blog(synod);
    requests.length = 0;
    await all.posts.find({}, listOf(all)).page();
    const snapshots = requests.flatMap((request) =>
      request.kind === 'query' ? (request.newest ?? request.readTs) : [],
    );
    expect([...new Set(snapshots)].map((snapshot) => typeof snapshot)).toEqual(['bigint']);
  }),
);

it(
  'a field without a value matches nothing, and stored objects are no conditions',
  inMemory(async (client) => {
    const refs = [{}, { ref: null }, { ref: [] }, { ref: { $gte: 0 } }, { ref: 'gone' }];
    const things = await client.things(
      {},
      refs.map((ref, id) => ({ id, ...ref, ...(id === 0 && { n: 1 }) })),
    );
    const include = {
      a: one(things, { n: 'ref' }, { sort: { id: 'asc' } }),
      b: many(things, { n: 'ref' }),
      c: countOf(things, { n: 'ref' }),
    };
    expect(await things.find({}, { select: [], include }).toArray()).toEqual(
      refs.map(() => ({ a: null, b: [], c: 0 })),
    );
  }),
);

it(
  'parents of one record get a copy each, which may replace the joining field',
  inMemory(async (client) => {
    const things = await client.things({}, [
      { id: 1, boss: 1 },
      { id: 2, boss: 1 },
    ]);
    const [a, b] = await things.find({}, { include: { boss: one(things, { id: 'boss' }) } }).toArray();
    expect([a?.boss, b?.boss]).toEqual([
      { id: 1, boss: 1 },
      { id: 1, boss: 1 },
    ]);
    expect(a?.boss).not.toBe(b?.boss);
  }),
);

it(
  'a transaction includes its own writes',
  inMemory(async ({ synod }) => {
    const all = await blog(synod);
    const found = await synod.transaction(async (tx) => {
      await all.users.in(tx).delete({ id: 3 });
      await all.comments.in(tx).insert({ id: 33, postId: 3 });
      return all.posts.in(tx).find({ id: 3 }, listOf(all)).first();
    });
    expect(found).toEqual({
      title: 'p3',
      author: null,
      latest: [{ id: 33, writer: null }, POST_3.latest[0]],
      replies: 4,
    });
  }),
);

it(
  'a live page follows the records of all levels, and reads nothing for other writes',
  inMemory(async (client) => {
    const all = await blog(client.synod);
    const { users, posts, comments } = all;
    const pages = posts.find({ id: 3 }, listOf(all)).live()[Symbol.asyncIterator]();
    const next = async (): Promise<unknown> => ((await pages.next()).value as { records: AnyRecord[] }).records[0];
    expect(await next()).toEqual(POST_3);
    const waiting = next();
    const others = async (): Promise<void> => {
      await users.update({ id: 0 }, { name: 'other' });
      await comments.insert({ id: 99, postId: 1 });
      await client.sleep(2_000);
    };
    expect(await requestsOf(client, others)).not.toContain('query');
    await users.update({ id: 2 }, { name: 'Ada' });
    expect(await waiting).toMatchObject({ latest: [{ writer: { name: 'Ada' } }, {}] });
    await comments.delete({ id: 30 });
    expect(await next()).toMatchObject({ replies: 2 });
    await posts.update({ id: 3 }, { authorId: 8 });
    expect(await next()).toMatchObject({ author: null });
    await users.insert({ id: 8 });
    expect(await next()).toMatchObject({ author: { id: 8 } });
    await pages.return?.();
  }),
);

it(
  'live pages with different relations share no result',
  inMemory(async ({ synod }) => {
    const { posts, comments } = await blog(synod);
    const loops = [{}, { limit: 1 }, { where: { by: gte(1) } }].map((options) =>
      posts
        .find({ id: 3 }, { include: { n: countOf(comments, { postId: 'id' }, options) } })
        .live()
        [Symbol.asyncIterator](),
    );
    expect(await Promise.all(loops.map((loop) => loop.next()))).toMatchObject(
      [3, 1, 2].map((n) => ({ value: { records: [{ n }] } })),
    );
    for (const loop of loops) await loop.return?.();
  }),
);

it(
  'lazy and traced collections can be related, and a lazy one is declared before the snapshot',
  inMemory(async ({ synod, time }) => {
    await blog(synod);
    const withSpans = traced(synod, { begin: () => undefined, within: (_span, work) => work() });
    const lazy = lazyClient({ clock: time, timers: time, warn: () => undefined }, () => Promise.resolve(withSpans));
    const all = {
      users: await withSpans.collection('users'),
      posts: lazy.lazyCollection('posts'),
      comments: lazy.lazyCollection('comments'),
    };
    expect(await all.posts.find({ id: 3 }, listOf(all)).first()).toEqual(POST_3);
    const undeclared = (name: string): Collection => lazy.lazyCollection(name, { key: ['id'] });
    const counting = (name: string): { include: Record<string, Relation> } => ({
      include: { n: countOf(undeclared(name), { id: 'id' }) },
    });
    expect(await all.posts.findOne({ id: 1 }, counting('likes'))).toMatchObject({ n: 0 });
    const stars = counting('stars');
    expect(await lazy.transaction((tx) => all.posts.in(tx).findOne({ id: 1 }, stars))).toMatchObject({ n: 0 });
  }),
);

it(
  'a relation stays within its connection and namespace',
  inMemory(async (client) => {
    const [outer, inner] = [await blog(client.synod, 1), await blog(client.connect('shop'))];
    expect(await inner.posts.find({ id: 3 }, listOf(inner)).first()).toEqual(POST_3);
    await expect(inner.posts.find({}, listOf(outer)).page()).rejects.toThrow(
      '"author" names a collection of another connection',
    );
  }),
);

it(
  'explain shows each relation, and advises a missing index',
  inMemory(async ({ synod }) => {
    const { users, posts, comments } = await blog(synod);
    const written = many(posts, { authorId: 'id' }, { include: { n: countOf(comments, { postId: 'id' }) } });
    const plan = (await users.find({}, { include: { written } }).explain()).include?.['written'];
    expect(plan?.advice).toContain('authorId');
    expect(plan?.include).toMatchObject({
      n: {
        kind: 'countOf',
        collection: 'comments',
        reads: [{ index: 'byPost', ranges: ['postId = "<posts.id>"'] }],
        advice: undefined,
      },
    });
  }),
);

it(
  'a relation notices that its index was dropped',
  inMemory(async ({ synod }) => {
    const all = await blog(synod);
    const query = all.posts.find({ id: 3 }, listOf(all));
    await query.first();
    await (await synod.collection('comments')).dropIndex('byPost');
    expect(await query.first()).toEqual(POST_3);
  }),
);

it(
  'wrong relations are refused',
  inMemory(async (client) => {
    const things = await client.things();
    const self = one(things, { id: 'id' });
    const find = (include: unknown) => (): unknown => things.find({}, { include: include as never });
    for (const a of [true, undefined, { 'synod.relation': {} }, { ...self }])
      expect(find({ a })).toThrow('needs one, many, countOf or a total');
    expect(find(['a'])).toThrow('pass an object');
    expect(find({ ['__proto__']: self })).toThrow('only fields at the top');
    expect(find(Object.fromEntries(numbered(17).map((_, at) => [at, self])))).toThrow('over 16 relations');
    const nested = (levels: number): Relation =>
      levels === 1 ? self : one(things, { id: 'id' }, { include: { a: nested(levels - 1) } });
    expect(find({ a: nested(4) })).not.toThrow();
    expect(find({ a: nested(5) })).toThrow('over 4 levels');
    for (const on of [{}, { id: 1 }, { id: gte('a') }, 'id'])
      expect(() => many(things, on as never)).toThrow('many needs 1 to 8 fields');
    expect(() => many(things, { id: 'id' }, { take: 1 } as never)).toThrow('no option "take"');
    expect(() => many(things, { id: 'id' }, { where: undefined } as never)).toThrow('a condition is undefined');
    expect(() => many(things, { id: 'id' }, { limit: 0 })).toThrow('an integer from 1');
    expect(() => one({ name: 'things' } as Collection, { id: 'id' })).toThrow('takes a collection first');
    await expect(things.find({ id: 1 }, { include: { self } }).deleteMany()).rejects.toThrow('takes no include');
  }),
);

it(
  'too many included records are refused, but a loop reads them in parts',
  inMemory(async (client) => {
    const things = await client.things();
    await things.insertMany(numbered(400).map(({ id }) => ({ id, club: 1 })));
    const query = things.find({}, { include: { peers: many(things, { club: 'club' }) } });
    expect((await query.page({ limit: 250 })).records).toHaveLength(250);
    for (const call of [() => query.page({ limit: 251 }), () => query.toArray()])
      await expect(call()).rejects.toThrow('over 100000 included records, at the relation "peers"');
    expect((await collect(query)).map(({ id, peers }) => [id, peers.length])).toEqual(
      numbered(400).map(({ id }) => [id, 400]),
    );
    await things.update({ id: 1 }, { text: 'x'.repeat(500_000) });
    const large = things.find({ id: lt(200) }, { include: { first: one(things, { id: 'club' }) } });
    await expect(large.toArray()).rejects.toThrow('over 64 MiB of included records');
  }),
);

it(
  'a condition and a report refuse the name of a relation, unless it is the joining field',
  inMemory(async ({ synod }) => {
    const { users, posts, comments } = await blog(synod);
    const include = { n: countOf(comments, { postId: 'id' }), authorId: one(users, { id: 'authorId' }) };
    for (const call of [
      () => posts.find({ n: gte(1) }, { include }).toArray(),
      () => posts.find({ 'authorId.name': 'u1' }, { include }).toArray(),
      () => posts.find({}, { include }).aggregate({ sum: ['n'] }),
    ])
      await expect(Promise.resolve().then<unknown>(call)).rejects.toThrow('names the relation');
    expect(await posts.find({ authorId: 1 }, { include }).toArray()).toMatchObject([{ authorId: { name: 'u1' } }]);
  }),
);

it.each([{}, { byLine: ['lines.album', 'lines.no'] }])(
  'two joining paths never combine the elements of an array: %j',
  (indexes) =>
    inMemory(async ({ synod }) => {
      const tracks = await synod.collection('tracks', { key: ['album', 'no'] });
      const orders = await synod.collection('orders', { key: ['id'], indexes: indexes as never });
      await tracks.insertMany([1, 2].flatMap((album) => [1, 2].map((no) => ({ album, no }))));
      await orders.insertMany([
        { id: 1, lines: [1, 2].map((at) => ({ album: at, no: at })) },
        { id: 2, lines: { album: 1, no: 1 } },
        { id: 3, 'lines.album': 2, 'lines.no': 2 },
      ]);
      const on = { 'lines.album': 'album', 'lines.no': 'no' };
      const sold = await tracks.find({}, { include: { n: countOf(orders, on), in: many(orders, on) } }).toArray();
      expect(sold.map(({ n, in: found }) => [n, found.length])).toEqual([2, 0, 0, 2].map((n) => [n, n]));
      const include = { tracks: many(tracks, { album: 'lines.album', no: 'lines.no' }) };
      await expect(orders.findOne({ id: 1 }, { include })).rejects.toThrow('can join only one field');
      expect((await orders.findOne({ id: 2 }, { include }))?.tracks).toEqual([{ album: 1, no: 1 }]);
    })(),
);
