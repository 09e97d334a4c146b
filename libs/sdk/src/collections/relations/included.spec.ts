import { type JoinedRow, Layout, type OpenCollection, type Selection } from '@synod/records';
import type { Collection } from '../../api/collections';
import type { AnyRecord } from '../../api/declarations';
import type { Relation } from '../../api/relations';
import type { Synod } from '../../api/synod';
import { inMemory } from '../../testing/memory-collections';
import { SelectedResults } from '../selected';
import { countOf, many, one } from './builders';
import { IncludedResults } from './included';

const POST = { id: 1, author: 'ada', editor: 'gone', readers: ['ada'], likes: 7, title: 'Old' };
const KEY = { id: 1 };
const REFUSAL = 'holds the result of a relation';

async function blog(synod: Synod): Promise<Record<'users' | 'posts', Collection>> {
  const users = await synod.collection('users', { key: ['id'] });
  const posts = await synod.collection('posts', { key: ['id'] });
  await Promise.all([users.put({ id: 'ada', secret: 'x' }), posts.put(POST)]);
  return { users, posts };
}

it.each<[string, (users: Collection) => Record<string, Relation>]>([
  ['a record', (users) => ({ writer: one(users, { id: 'author' }) })],
  ['a record in place of its id', (users) => ({ author: one(users, { id: 'author' }) })],
  ['null in place of an id', (users) => ({ editor: one(users, { id: 'editor' }) })],
  ['records in place of their ids', (users) => ({ readers: many(users, { id: 'readers' }) })],
  ['no records', (users) => ({ editors: many(users, { id: 'editor' }) })],
  ['a count', (users) => ({ n: countOf(users, { id: 'readers' }) })],
  ['a count in place of a number', (users) => ({ likes: countOf(users, { id: 'readers' }) })],
])('neither a result that includes %s nor its copy can be stored', (_what, includeOf) =>
  inMemory(async ({ synod }) => {
    const { users, posts } = await blog(synod);
    const post = (await posts.findOne(KEY, { include: includeOf(users) })) as AnyRecord;
    for (const write of [
      () => posts.put(post),
      () => posts.put({ ...post, title: 'New' }),
      () => posts.put(JSON.parse(JSON.stringify(post)) as AnyRecord),
      () => posts.update(KEY, { ...post, title: 'New' }),
      () => posts.update(KEY, () => post),
      () => posts.update(KEY, () => ({ ...post, title: 'New' })),
      () => posts.upsert(KEY, () => ({ ...post })),
      () => posts.find(KEY).updateMany(() => post),
      () => users.insert(post),
      () => users.insertMany([post]),
      () => synod.transaction((tx) => posts.in(tx).put({ ...post })),
    ])
      await expect(write()).rejects.toThrow(REFUSAL);
    expect(await posts.get(KEY)).toEqual(POST);
    expect(await posts.delete(post)).toBe(true);
  })(),
);

it(
  'a copy with another key, a related record with relations of its own and a live result are refused too',
  inMemory(async ({ synod }) => {
    const { users, posts } = await blog(synod);
    const include = { writer: one(users, { id: 'author' }, { include: { n: countOf(posts, { author: 'id' }) } }) };
    for await (const { records } of posts.find(KEY, { include }).live()) {
      await expect(posts.insert({ ...records[0], id: 2 })).rejects.toThrow(REFUSAL);
      await expect(users.put({ ...records[0]?.writer })).rejects.toThrow(REFUSAL);
      break;
    }
  }),
);

it(
  'a result can be stored without its relations, and so can a related record and a value copied on purpose',
  inMemory(async ({ synod }) => {
    const { users, posts } = await blog(synod);
    const include = {
      author: one(users, { id: 'author' }),
      editor: one(users, { id: 'editor' }),
      n: countOf(users, { id: 'readers' }),
    };
    const { n, author, ...rest } = (await posts.findOne(KEY, { include }))!;
    expect(await posts.put({ ...rest, author: author?.['id'], editor: 'gone' })).toEqual(POST);
    await users.put(author!);
    await posts.insert({ id: 2, editor: null, n: 0, signedBy: author });
    const updated = await posts.update(KEY, { editor: null, n });
    expect(await posts.put(updated)).toEqual({ ...POST, editor: null, n: 1 });
  }),
);

it(
  'a number of the application is no copy of a count with the same name',
  inMemory(async ({ synod }) => {
    const { users, posts } = await blog(synod);
    await posts.findOne(KEY, { include: { n: countOf(users, { id: 'readers' }) } });
    expect(await posts.update(KEY, (post) => ({ ...post, n: 5 }))).toEqual({ ...POST, n: 5 });
  }),
);

it('a connection remembers 10,000 results, and forgets older ones even if all have one key', () => {
  const [included, layout] = [new IncludedResults(new SelectedResults()), new Layout('posts')];
  const selection = { include: [{ name: 'n', kind: 'countOf' }] } as unknown as Selection;
  const place = layout.recordPlace(['id'], KEY);
  const row = { key: layout.keyAt(place) };
  for (let count = 0; count < 25_000; count++)
    included.recordOf(selection, { row, parsed: { ...KEY }, related: [{ count }] } as unknown as JoinedRow);
  const put = (n: number) => () => included.refuseCopy({ layout } as OpenCollection, { ...KEY, n }, place, undefined);
  expect(put(15_000)).toThrow(REFUSAL);
  expect(put(0)).not.toThrow();
});
