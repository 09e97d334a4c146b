import { Draws } from '@synod/simulation';
import { recordOf } from '../layout';
import { planOf } from '../plans/planner';
import type { Relation } from '../plans/query';
import type { Fields } from '../record-json';
import { linkCondition, linkOf } from '../relations/links';
import { RelationCall, selectionOf } from '../relations/relation';
import type { RowView } from '../row-view';
import { ArrayCollection, type Indexes } from '../testing/array-collection';
import { Totals } from '../totals/totals';
import { groupsOf, type LinkGroup } from './link-groups';
import { goalOf, type LinkReader } from './link-reader';
import { readLinks } from './read-links';

const INDEXES: readonly Indexes[] = [
  {},
  { byParent: ['parent'] },
  { byRank: ['parent', 'rank'], byKind: ['kind'] },
  { ofFirst: { fields: ['parent'], where: '{"parent":{"$lte":3}}' }, byRank: ['rank'] },
  { carrying: { fields: ['parent'], stores: ['rank', 'kind'] } },
];

function relationOf(children: ArrayCollection, kind: Relation['kind'], ...operands: unknown[]) {
  const found = new RelationCall(kind, children.layout, null, { parent: 'id' }, ...operands);
  return selectionOf(children.layout, {}, { include: { found } }).include[0] as Relation;
}

function readersOf(relation: Relation, parents: readonly Fields[]) {
  const { output } = goalOf(relation);
  return parents.map((parent) => {
    const totals = typeof output === 'object' ? new Totals(output) : undefined;
    const ids: unknown[] = [];
    const reader: LinkReader = {
      link: linkOf(relation, parent)!,
      count: 0,
      add: (row, parsed) => (totals ? totals.add(parsed as Fields) : void ids.push(recordOf(row)['id'])),
      merge: (subtotals) => subtotals.forEach((subtotal) => totals?.merge(subtotal)),
    };
    return Object.assign(reader, { result: () => [reader.count, ids, totals?.result()] });
  });
}

function grouped(children: ArrayCollection, relation: Relation, readers: readonly LinkReader[]) {
  const query = { ...relation.query, condition: linkCondition(relation, readers[0]!.link) };
  return groupsOf(children.layout, planOf(children.layout, children.definition, query), relation, readers);
}

it.each(Array.from({ length: 40 }, (_, seed) => seed))(
  'all ways to read a relation agree, with seed %i',
  async (seed) => {
    const draws = new Draws(seed, 'test', 'records');
    const pick = <T>(items: readonly T[]) => items[draws.below(items.length)] as T;
    const ids = () => (draws.chance(1, 4) ? [draws.below(8), draws.below(8)] : draws.below(8));
    const records = Array.from({ length: 150 }, (_, id) => ({
      id,
      parent: ids(),
      rank: draws.below(5),
      kind: pick(['a', 'b']),
    }));
    const children = new ArrayCollection(INDEXES[seed % INDEXES.length]!, records);
    const where = pick([{}, { kind: 'a' }]);
    const limit = pick([1, 3, 100]);
    const relation = pick([
      relationOf(children, 'many', { where, limit, sort: { rank: pick(['asc', 'desc']) } }),
      relationOf(children, 'many', { where, limit, sort: { id: 'desc' }, select: ['id'] }),
      relationOf(children, 'countOf', { where, limit }),
      relationOf(children, pick(['sumOf', 'minOf', 'maxOf']), 'rank', { where }),
    ]);
    const parents = Array.from({ length: 10 }, () => ({ id: ids() }));
    const resultsBy = async (view: RowView, way?: LinkGroup<never>['way']) => {
      const readers = readersOf(relation, parents);
      const groups = grouped(children, relation, readers).map((group) => ({ ...group, way: way ?? group.way }));
      await readLinks({ view, layout: children.layout }, relation, groups);
      return readers.map(({ result }) => result());
    };
    const withoutNodes: RowView = {
      read: (keys) => children.view.read(keys),
      scan: (...args) => children.view.scan(...args),
    };
    const expected = await resultsBy(withoutNodes, 'apart');
    expect(expected.some(([count]) => (count as number) > 0)).toBe(true);
    for (const view of [children.view, withoutNodes])
      for (const way of ['apart', 'together', undefined] as const) expect(await resultsBy(view, way)).toEqual(expected);
    children.split();
    for (const way of ['apart', 'together'] as const) expect(await resultsBy(children.view, way)).toEqual(expected);
  },
);

it.each([
  [{ byParent: ['parent'] }, [['apart', 'byParent', 4]]],
  [{ byParent: { fields: ['parent'], unique: true } }, [['together', 'byParent', 4]]],
  [{}, [['together', undefined, 4]]],
  [
    { ofFirst: { fields: ['parent'], where: '{"parent":{"$lte":2}}' }, ofAll: ['parent'] },
    [
      ['apart', 'ofFirst', 2],
      ['apart', 'ofAll', 2],
    ],
  ],
] as [Indexes, unknown[]][])('with the indexes %j, four parents form the groups %j', (indexes, expected) => {
  const children = new ArrayCollection(indexes);
  const relation = relationOf(children, 'many');
  const readers = readersOf(relation, [{ id: 1 }, { id: 3 }, { id: 2 }, { id: 4 }]);
  const groups = grouped(children, relation, readers);
  expect(groups.map(({ way, plan, parents }) => [way, plan.sources[0]?.index?.name, parents.length])).toEqual(expected);
});
