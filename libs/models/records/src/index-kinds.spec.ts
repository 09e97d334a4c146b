import { CollectionReader } from './collection-reader';
import { encodeDefinition, type Index } from './definition';
import { Layout, recordOf } from './layout';
import { readPage } from './queries/page';
import type { Fields } from './record-json';
import { ArrayCollection } from './testing/array-collection';
import { mutationOf } from './write-plan';

async function idsOf(things: ArrayCollection, where: Fields, options?: object) {
  const { rows } = await readPage(things, things.plan(where, options), {
    limit: 100,
    reverse: false,
    bytesMax: Infinity,
  });
  return rows.map((row) => recordOf(row)['id']);
}

it('a search needs all its words', async () => {
  const texts = ['green', 'tea', 'green tea', 'green', 'tea', 'tea green', 'green', 'tea'];
  const things = new ArrayCollection(
    { byText: { fields: [], words: ['title'] } },
    texts.map((title, id) => ({ id, title })),
  );
  expect(await idsOf(things, { title: { $hasWords: 'green tea' } })).toEqual([2, 5]);
});

it('some finds its values in one element, although the index combines them', async () => {
  const things = new ArrayCollection({ byMember: ['members.user', 'members.role'] }, [
    { id: 1, members: [{ user: 'ada', role: 'admin' }] },
    { id: 2, members: [{ user: 'ada' }, { user: 'bob', role: 'admin' }] },
  ]);
  expect(await idsOf(things, { members: { $some: { user: 'ada', role: 'admin' } } })).toEqual([1]);
});

it('equal values of a descending index come with the highest key first', async () => {
  const things = new ArrayCollection(
    { byRank: { fields: ['pinned', 'at'], descending: ['at'] } },
    [1, 2, 3].map((id) => ({ id, pinned: true, at: id === 3 ? 0 : 5 })),
  );
  expect(await idsOf(things, {}, { sort: { pinned: 'asc', at: 'desc' } })).toEqual([2, 1, 3]);
});

it('a write during a build without the mark of arrays needs a transaction', () => {
  const index: Index = { id: 1, name: 'byMember', fields: ['members.user'], unique: false, state: 'building' };
  const definition = { key: ['id'], indexes: [index], nextId: 2 };
  const layout = new Layout('things');
  const deletionUnder = (value: Buffer): unknown => {
    const reader = new CollectionReader(layout);
    reader.definitionIn({ value, version: 1n });
    return mutationOf({ layout, reader }, layout.recordPlace(['id'], { id: 1 }), undefined, { draft: undefined });
  };
  expect(deletionUnder(Buffer.from(JSON.stringify({ format: 1, ...definition })))).toBeUndefined();
  expect(deletionUnder(encodeDefinition(definition))).toBeDefined();
});
