import { CollectionReader } from './collection-reader';
import type { Definition, Index } from './definition';
import { encodeDraft } from './draft';
import { Layout } from './layout';
import type { Fields } from './record-json';
import { plannedEntries, planRows } from './write-plan';

const layout = new Layout('things');
const BY_N: Index = { id: 1, name: 'byN', fields: ['n'], unique: true, state: 'building' };
const definitionOf = (index: Index): Definition => ({ key: ['id'], indexes: [index], nextId: 2 });

it('the planned entries of a build check the definition, the record and each unique value', () => {
  const definition = definitionOf(BY_N);
  const { place, json } = encodeDraft(layout, definition, { id: 1, n: [2, 3] });
  const row = { key: layout.keyAt(place), value: layout.recordValue(json, []), version: 7n };
  const collection = { layout, reader: new CollectionReader(layout), declared: definition };
  const plan = plannedEntries(collection, { definition, version: 5n, value: Buffer.of() }, BY_N, row);
  expect(plan?.writes).toHaveLength(2);
  expect(plan?.checks).toEqual([
    { key: layout.prefix, version: 5n },
    { key: row.key, version: 7n },
    ...(plan?.writes ?? []).map(({ key }) => ({ key, version: 0n })),
  ]);
});

describe('an update', () => {
  /** Returns the number of entries that an update writes or deletes. */
  function entryCount(index: Partial<Index>, before: Fields, after: Fields): number {
    const definition = definitionOf({ ...BY_N, state: 'ready', ...index });
    const draft = encodeDraft(layout, definition, { id: 1, ...after });
    return planRows(layout, definition, draft.place, { id: 1, ...before }, { draft }).writes.length - 1;
  }

  it.each<[Partial<Index>, Fields, Fields, number]>([
    [{}, { n: new Date(1) }, { n: new Date(1), m: 1 }, 0],
    [{}, { n: new Date(1) }, { n: new Date(2) }, 2],
    [{}, { n: new Date(1) }, { n: 1 }, 2],
    [{ fields: ['n.m'] }, { n: { m: 1 } }, { n: { m: 2 } }, 2],
    [{ where: '{"m":1}' }, { n: 1, m: 1 }, { n: 1, m: 2 }, 1],
  ])('changes only the entries whose values have changed: case %#', (index, before, after, count) => {
    expect(entryCount(index, before, after)).toBe(count);
  });

  it('is refused if the record still does not fit an index that is being built', () => {
    expect(() => entryCount({ state: 'building' }, { n: {} }, { n: {}, m: 1 })).toThrow('indexes sort text');
  });
});
