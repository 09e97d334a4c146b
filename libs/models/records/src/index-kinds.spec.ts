import { decodeDefinition, encodeDefinition, type Index, lacksArrayMarks } from './definition';
import { recordOf } from './layout';
import { readPage } from './queries/page';
import type { Fields } from './record-json';
import { ArrayCollection } from './testing/array-collection';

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

it('an index that is being built is stored with the mark that release 0.5.0 needs', () => {
  const index: Index = { id: 1, name: 'byMember', fields: ['members.user'], unique: false, state: 'building' };
  const unmarked = { key: ['id'], indexes: [index], nextId: 2 };
  const stored = decodeDefinition('things', encodeDefinition(unmarked));
  expect(stored.indexes).toEqual([{ ...index, entersArrays: true }]);
  expect([unmarked, stored].map(lacksArrayMarks)).toEqual([true, false]);
});
