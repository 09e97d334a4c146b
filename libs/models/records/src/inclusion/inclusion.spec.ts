import { CollectionReader } from '../collection-reader';
import { conditionText } from '../conditions/condition';
import { conditionOf } from '../conditions/operators';
import type { Fields } from '../record-json';
import { ArrayCollection, type Indexes } from '../testing/array-collection';
import { encodeElement, NULL, unpacked } from '../tuple';
import { Inclusion, joinedRecord } from './inclusion';
import { decodeLinks, encodeLinks } from '../queries/link-steps';
import { reachOf } from '../relations/links';
import type { Relation, Selection } from '../plans/query';
import { RelationCall, selectionOf } from '../relations/relation';
import { relationsBy } from './related-steps';

const PARENTS = new ArrayCollection({});
const BY_PARENT = { byParent: ['parent'] };

function childrenOf(parentCount: number, count: number, more: Fields = {}): Fields[] {
  return Array.from({ length: count }, (_, id) => ({ id, parent: id % parentCount, rank: -id, ...more }));
}

function selecting(kind: Relation['kind'], on: object, options?: object): Selection {
  return selectionOf(
    PARENTS.layout,
    {},
    { include: { found: new RelationCall(kind, PARENTS.layout, null, on, options) } },
  );
}

/** Returns the result of a relation for the parents whose ids count from 0. */
async function include(
  children: ArrayCollection,
  parentCount: number,
  kind: Relation['kind'],
  options?: object,
): Promise<unknown[]> {
  const selection = selecting(kind, { parent: 'id' }, options);
  const rows = [...PARENTS.rowsOf(Array.from({ length: parentCount }, (_, id) => ({ id }))).values()].slice(1);
  const reader = new CollectionReader(children.layout, undefined, children.warn);
  const joined = await new Inclusion(
    PARENTS.layout,
    relationsBy((_target, read) => read(reader, children.view)),
  ).join(selection, rows);
  return joined.map((row) => joinedRecord(selection, row)['found']);
}

it('a relation with a limit reads only the first children of popular parents, in one step', async () => {
  const children = new ArrayCollection(BY_PARENT, childrenOf(2, 5_000));
  const found = await include(children, 3, 'many', { sort: { id: 'desc' }, limit: 2, select: ['id'] });
  expect(found).toEqual([[{ id: 4_998 }, { id: 4_996 }], [{ id: 4_999 }, { id: 4_997 }], []]);
  expect(children.work).toMatchObject({ steps: 1, rows: 10 });
  expect(children.latestStep).toMatchObject({
    shape: 'include find where parent = ? sort id desc using byParent',
    examined: 4,
    returned: 4,
  });
});

it('one step counts for a thousand parents', async () => {
  const children = new ArrayCollection(BY_PARENT, childrenOf(2_000, 4_000));
  expect(await include(children, 2_000, 'countOf')).toEqual(Array(2_000).fill(2));
  expect(children.work.steps).toBe(2);
});

it('one step counts the children of a popular parent too', async () => {
  const children = new ArrayCollection(BY_PARENT, childrenOf(2, 5_000));
  expect(await include(children, 3, 'countOf')).toEqual([2_500, 2_500, 0]);
  expect(children.work.steps).toBe(1);
});

it('a few children that no index sorts come in order', async () => {
  const children = new ArrayCollection(BY_PARENT, childrenOf(2, 6));
  expect(await include(children, 2, 'many', { sort: { rank: 'asc' }, select: ['id'] })).toEqual([
    [{ id: 4 }, { id: 2 }, { id: 0 }],
    [{ id: 5 }, { id: 3 }, { id: 1 }],
  ]);
});

it('a node ends a large answer early, and the client gets the rest', async () => {
  const children = new ArrayCollection(BY_PARENT, childrenOf(6, 36, { text: 'x'.repeat(500_000) }));
  const found = (await include(children, 6, 'many')) as Fields[][];
  expect(found.map((records) => records.map(({ id }) => id))).toEqual(
    [0, 1, 2, 3, 4, 5].map((at) => [0, 6, 12, 18, 24, 30].map((id) => id + at)),
  );
  expect(children.work.steps).toBe(12);
});

it('parents use a partial index only if it has their children', async () => {
  const indexes = { ofFirst: { fields: ['parent'], where: '{"parent":0}' }, ...BY_PARENT };
  const children = new ArrayCollection(indexes, childrenOf(5, 10));
  expect(await include(children, 5, 'countOf')).toEqual([2, 2, 2, 2, 2]);
  expect(children.work.steps).toBe(2);
});

it('without an index, all parents share one pass, with the usual advice', async () => {
  const some = new ArrayCollection({}, childrenOf(1_000, 2_000));
  expect(await include(some, 50, 'countOf')).toEqual(Array(50).fill(2));
  // The records, the sample for the advice, and the definition at the client and at the node.
  expect(some.work.rows).toBe(2_000 + 200 + 2);
  expect(some.warnings).toEqual([expect.stringMatching(/examines 1000 or more.*index.*parent/)]);
  const more = new ArrayCollection({}, childrenOf(1_000, 11_000));
  await expect(include(more, 2, 'many')).rejects.toThrow(/examines over 10000.*index.*parent/);
  expect(await include(more, 2, 'countOf', { scan: true })).toEqual([11, 11]);
});

it('without an index, the children beyond a limit count as wasted work', async () => {
  await expect(include(new ArrayCollection({}, childrenOf(1, 13_000)), 2, 'many', { limit: 1 })).rejects.toThrow(
    'examines over 10000',
  );
});

it('a sort of many children in memory names the index that would spare it', async () => {
  const children = new ArrayCollection(BY_PARENT, childrenOf(2, 2_000));
  expect(await include(children, 2, 'one', { sort: { rank: 'asc' } })).toMatchObject([{ id: 1_998 }, { id: 1_999 }]);
  expect(children.warnings[0]).toMatch(/sorts 1000 or more.*parent.*rank/);
});

it('only a field of the key passes its value on to all related records', () => {
  const relation = selecting('many', { team: 'tenant', tag: 'tags' }).include[0] as Relation;
  expect(conditionText(reachOf(relation, conditionOf({ tenant: 'a', tags: 'b' }), ['tenant']))).toBe('{"team":"a"}');
});

it('a node reads the links that a client has encoded', () => {
  const values = [
    [[1, 'a\0b'], [new Date(5)]],
    [[-7n], [true, new Uint8Array([0, 1]), 'ü']],
  ];
  const links = values.map((link) => link.map((list) => list.map((value) => encodeElement(value, ''))));
  expect(decodeLinks(encodeLinks(['a', 'b'], links))).toEqual({ fields: ['a', 'b'], values });
});

it('a node refuses malformed links', () => {
  const one = encodeElement(1, '');
  const linksOf = (fields: string[], tuple: string): object => ({ fields, tuple: unpacked(tuple).toString('base64') });
  const pair = one + NULL + one + NULL;
  expect(decodeLinks(linksOf(['a', 'b'], pair)).values).toEqual([[[1], [1]]]);
  const tuples = ['', NULL, NULL + NULL, one, one + NULL, pair + one, pair + one + NULL, '?', one.slice(0, 4)];
  const malformed = [
    null,
    { fields: ['a'] },
    linksOf([], pair),
    linksOf([...'abcdefghi'], (one + NULL).repeat(9)),
    linksOf(['a'], one.repeat(10_001) + NULL),
    ...tuples.map((tuple) => linksOf(['a', 'b'], tuple)),
  ];
  for (const links of malformed) expect(() => decodeLinks(links)).toThrow('malformed or too large');
});

it('one pass counts for the parents with few children, and leaves the others to their walks', async () => {
  const sizes = [3, 0, 2, 500, 1];
  const records = sizes.flatMap((size, parent) =>
    Array.from({ length: size }, (_, at) => ({
      id: 1_000 * parent + at,
      parent,
      tags: parent === 2 ? ['a', 'b'] : 'a',
    })),
  );
  for (const indexes of [
    BY_PARENT,
    { byTags: ['parent', 'tags'] },
    { down: { fields: ['parent'], descending: ['parent'] } },
  ] as Indexes[]) {
    const children = new ArrayCollection(indexes, records);
    expect(await include(children, 5, 'countOf')).toEqual(sizes);
    expect(await include(children, 5, 'countOf', { limit: 2 })).toEqual([2, 0, 2, 2, 1]);
  }
});
