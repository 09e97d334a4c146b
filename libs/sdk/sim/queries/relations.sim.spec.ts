// Compares random relations with loops over arrays. SYNOD_QUERY_SEEDS=100 runs more seeds.
import {
  allOf,
  type AnyRecord,
  type Collection,
  countOf,
  many,
  one,
  type Relation,
  type Transaction,
} from '@synod/sdk';
import { type Draws, World } from '@synod/simulation';
import { onCluster, type TestProcess } from '@synod/simulator';
import { KEY, type Question, RandomQueries, type Sort, sorted, sortOption, valuesOf } from './random-queries';
import { splitAtRandom } from './random-splits';

const SEEDS = Array.from({ length: Number(process.env['SYNOD_QUERY_SEEDS'] ?? 2) }, (_, at) => at + 1);
const QUERIES = 8;
/** Fields of a related record, and those of its parent: whole and partial keys, unique and repeated values, arrays and paths. */
const JOINS: readonly Record<string, string>[] = [
  { team: 'team', id: 'code' },
  { team: 'tags', id: 'state' },
  { team: 'name' },
  { code: 'id' },
  { state: 'state' },
  { team: 'team', state: 'id' },
  { name: 'tags' },
  { tags: 'name' },
  { tags: 'tags', state: 'state' },
  { 'crew.who': 'team', 'crew.rank': 'state' },
  { name: 'crew.who' },
  { 'in.side': 'in.side' },
];

interface Table {
  readonly collection: Collection;
  readonly random: RandomQueries;
  readonly hasUniqueCode: boolean;
  records: AnyRecord[];
}

/** Options for the SDK, and their effect on a record. */
interface Shape {
  readonly options: { select?: string[]; include: Record<string, Relation> };
  readonly apply: (record: AnyRecord) => AnyRecord;
  readonly text: string;
}

class RandomRelations {
  /** Number of related records that the arrays have found. */
  found = 0;

  constructor(
    private readonly draws: Draws,
    readonly tables: readonly Table[],
  ) {}

  async compare(tx?: Transaction): Promise<void> {
    for (let at = 0; at < QUERIES; at++) {
      const table = this.pick(this.tables);
      const [{ condition, holds, sort, text }, shape] = [this.question(table), this.shape(2)];
      const options = { sort: sortOption(sort), ...shape.options };
      const query = tx ? table.collection.in(tx).find(condition, options) : table.collection.find(condition, options);
      const expected = sorted(table.records.filter(holds), sort).map(shape.apply);
      const label = `${text} ${shape.text}`;
      const [skip, limit] = [this.draws.below(12), 1 + this.draws.below(20)];
      expect([label, (await query.page({ skip, limit })).records]).toEqual([label, expected.slice(skip, skip + limit)]);
      const looped: unknown[] = [];
      for await (const record of query) looped.push(record);
      expect([label, looped]).toEqual([label, expected]);
    }
  }

  /** Follows a page through random writes of all collections. */
  async compareLive({ sleep }: TestProcess): Promise<void> {
    const [table, shape, end] = [this.pick(this.tables), this.shape(2), new AbortController()];
    let shown: unknown;
    const follow = async (): Promise<void> => {
      const query = table.collection.find({ team: 'a' }, { ...shape.options, sort: { id: 'asc' } });
      for await (const page of query.live({ skip: 1, limit: 4, signal: end.signal })) shown = page.records;
    };
    const following = follow();
    for (let at = 0; at < 2 * QUERIES; at++) {
      await this.write(this.pick(this.tables));
      await sleep(500);
      const parents = sorted(
        table.records.filter(({ team }) => team === 'a'),
        {},
      );
      expect([shape.text, shown]).toEqual([shape.text, parents.slice(1, 5).map(shape.apply)]);
    }
    end.abort();
    await following;
  }

  async write(table: Table, tx?: Transaction): Promise<void> {
    const [calls, record] = [
      tx ? table.collection.in(tx) : table.collection,
      table.random.record(this.draws.below(45)),
    ];
    const key = { team: record['team'], id: record['id'] };
    table.records = table.records.filter(({ team, id }) => team !== key.team || id !== key.id);
    if (this.draws.chance(1, 4)) {
      await calls.delete(key);
      return;
    }
    await calls.put(record);
    table.records.push(record);
  }

  private shape(levels: number): Shape {
    const relations = Array.from({ length: levels === 2 ? 3 : this.draws.below(levels + 1) }, () =>
      this.relation(levels),
    );
    const select = this.draws.chance(1, 2) ? ['id', 'name'] : undefined;
    return {
      options: {
        ...(select && { select }),
        include: Object.fromEntries(relations.map(({ relation }, at) => [`r${at}`, relation])),
      },
      apply: (record) => ({
        ...(select ? { id: record['id'], name: record['name'] } : record),
        ...Object.fromEntries(relations.map(({ valueFor }, at) => [`r${at}`, valueFor(record)])),
      }),
      text: `[${relations.map(({ text }) => text).join(', ')}]`,
    };
  }

  private relation(levels: number): { relation: Relation; valueFor: (parent: AnyRecord) => unknown; text: string } {
    const [table, on, kind] = [
      this.pick(this.tables),
      this.pick(JOINS),
      this.pick(['one', 'many', 'countOf'] as const),
    ];
    const { condition: where, holds, sort, text } = this.question(table);
    const [shape, limit] = [this.shape(levels - 1), this.pick([1, 2, 5, undefined])];
    // No two records share a code, but `one` believes that only of a unique index.
    const isUnique = on['id'] === 'code' || ('code' in on && (kind !== 'one' || table.hasUniqueCode));
    const across = ['team'];
    const options = { where, across, ...(!isUnique && { sort: sortOption(sort) }), ...shape.options };
    const relation = {
      one: one(table.collection, on, options),
      many: many(table.collection, on, { ...options, limit }),
      countOf: countOf(table.collection, on, { where, across, limit }),
    }[kind];
    const valueFor = (parent: AnyRecord): unknown => {
      const joins = (record: AnyRecord): boolean =>
        Object.entries(on).every(([field, own]) =>
          valuesOf(parent, own).some((value) => value !== null && valuesOf(record, field).includes(value)),
        );
      // Two paths through `crew` must find their values in the same member.
      const isRelated = (record: AnyRecord): boolean =>
        'crew.rank' in on ? [record['crew']].flat().some((member) => joins({ crew: [member] })) : joins(record);
      const related = sorted(table.records.filter(isRelated).filter(holds), sort).slice(0, kind === 'one' ? 1 : limit);
      this.found += related.length;
      if (kind === 'countOf') return related.length;
      return kind === 'many' ? related.map(shape.apply) : (related.map(shape.apply)[0] ?? null);
    };
    return {
      relation,
      valueFor,
      text: `${kind}(${table.collection.name} ${JSON.stringify([on, sort, limit])} ${text} ${shape.text})`,
    };
  }

  /** Returns a query with a definite order. Most random conditions match little, so half of the queries have none. */
  private question({ random }: Table): Question & { readonly sort: Sort } {
    const question = this.draws.chance(1, 2) ? random.query() : { condition: {} as never, holds: () => true, text: '' };
    const fields = this.pick([KEY, KEY, ['id'], ['state', 'name'], ['code']]);
    const order = {
      direction: this.pick(['asc', 'desc'] as const),
      ignoreCase: this.draws.chance(1, 5),
      nulls: this.pick([undefined, undefined, 'last'] as const),
    };
    return { ...question, sort: Object.fromEntries(fields.map((field) => [field, order])) };
  }

  private pick<T>(items: readonly T[]): T {
    return items[this.draws.below(items.length)] as T;
  }
}

async function prepare({ synod }: TestProcess, draws: Draws): Promise<RandomRelations> {
  const tables: Table[] = [];
  for (const name of ['left', 'right']) {
    const random = new RandomQueries(draws);
    const joined = JOINS.filter(() => draws.chance(1, 2)).map(
      (on, at) => [`j${at}`, { fields: Object.keys(on), unique: 'code' in on }] as const,
    );
    const indexes = { ...random.indexes, ...Object.fromEntries(joined) };
    const collection: Collection = await synod.collection(name, { key: KEY, indexes });
    const records = Array.from({ length: 40 }, (_, at) => random.record(at));
    await collection.insertMany(records);
    tables.push({ collection, random, hasUniqueCode: joined.some(([, { unique }]) => unique), records });
  }
  return new RandomRelations(draws, tables);
}

describe.each(SEEDS)('seed %i', (seed) => {
  it(
    'relations agree with arrays: whole, split, live, in a transaction and after its bulk changes',
    onCluster(
      async (process) => {
        const draws = new World({ seed }).draws('test', 'relations');
        const relations = await prepare(process, draws);
        await relations.compare();
        for (const { collection } of relations.tables) await splitAtRandom(process, draws, collection.name);
        await relations.compare();
        await relations.compareLive(process);
        const undo = new Error('undo');
        const work = async (tx: Transaction): Promise<void> => {
          for (const table of relations.tables) {
            const [own, updated, deleted] = [table.collection.in(tx), table.random.query(), table.random.query()];
            await own.find(allOf(updated.condition)).updateMany({ state: 2 });
            await own.find(allOf(deleted.condition)).deleteMany({ all: true });
            table.records = table.records
              .map((record) => (updated.holds(record) ? { ...record, state: 2 } : record))
              .filter((record) => !deleted.holds(record));
            for (let at = 0; at < 10; at++) await relations.write(table, tx);
          }
          await relations.compare(tx);
          throw undo;
        };
        await expect(process.synod.transaction(work, { timeoutMs: 300_000 })).rejects.toBe(undo);
        expect(relations.found).toBeGreaterThan(500);
      },
      { storage: seed % 2 === 0 ? 3 : 1 },
    ),
    120_000,
  );
});

it(
  'a query sees a related record that another shard has acknowledged',
  onCluster(async (process) => {
    const [a, b] = [
      await process.synod.collection('a', { key: ['id'] }),
      await process.synod.collection('b', { key: ['id'] }),
    ];
    await a.insert({ id: 9 });
    await b.insertMany([{ id: 1 }, { id: 2 }]);
    await splitAtRandom(process, new World({ seed: 1 }).draws('test', 'cuts'), 'b');
    await b.insert({ id: 9 });
    expect(await a.findOne({ id: 9 }, { include: { b: one(b, { id: 'id' }) } })).toEqual({ id: 9, b: { id: 9 } });
  }),
);
