// Compares random reports with the totals of an array. SYNOD_QUERY_SEEDS=100 runs more seeds.
import { type Collection, gte, oneOf } from '@synod/sdk';
import { type Draws, World } from '@synod/simulation';
import { onCluster } from '@synod/simulator';
import { expectedGroups, flattened, optionsOf, type Order, PERIODS, randomOrder, randomReport } from './random-reports';
import { splitAtRandom } from './random-split';

const SEEDS = Array.from({ length: Number(process.env['SYNOD_QUERY_SEEDS'] ?? 2) }, (_, at) => at + 1);
const REPORTS = 25;

async function compare(orders: Pick<ReturnType<Collection['in']>, 'find'>, records: Order[], draws: Draws) {
  for (let at = 0; at < REPORTS; at++) {
    const [report, first] = [randomReport(draws), draws.below(80)];
    const [condition, matching] = draws.pick([
      [{}, records],
      [{ id: gte(first) }, records.filter(({ id }) => id >= first)],
      [{ tags: oneOf(['x', 'y']) }, records.filter(({ tags }) => tags.some((tag) => tag !== 'z'))],
    ] as const);
    const groups = await orders.find(condition).aggregate(optionsOf(report));
    expect({ report, groups: groups.map(flattened) }).toEqual({ report, groups: expectedGroups(matching, report) });
  }
}

describe.each(SEEDS)('seed %i', (seed) => {
  it(
    'reports agree with an array: whole, split, in a snapshot and in a transaction',
    onCluster(
      async (process) => {
        const { other, warnings } = process;
        const draws = new World({ seed }).draws('test', 'reports');
        const orders: Collection = await other.collection('orders', { key: ['id'], indexes: { byTag: ['tags'] } });
        const records = Array.from({ length: 60 }, (_, id) => randomOrder(draws, id));
        await orders.insertMany(records);
        await compare(orders, records, draws);
        await splitAtRandom(process, 'orders', draws);
        await compare(orders, records, draws);
        await other.snapshot(async (before) => {
          await other.transaction(async (tx) => {
            const written = Array.from({ length: 20 }, (_, at) => randomOrder(draws, 50 + at));
            await Promise.all(written.map((record) => orders.in(tx).put(record)));
            await compare(orders.in(tx), [...records.slice(0, 50), ...written], draws);
          });
          await compare(orders.in(before), records, draws);
        });
        expect(warnings).toEqual([]);
      },
      { storage: seed % 2 === 0 ? 3 : 1 },
    ),
  );
});

it.each(['whole', 'after a split'])('a million different values in one group are counted exactly, %s', (form) =>
  onCluster(
    async (process) => {
      const visits: Collection = await process.synod.collection('visits', {
        key: ['id'],
        indexes: { bySite: ['site'] },
      });
      // Each record shares 50 values with the next one.
      const usersOf = (id: number): number[] => Array.from({ length: 1_050 }, (_, at) => (1_000 * id + at) % 1_000_000);
      for (let first = 0; first < 1_000; first += 100)
        await visits.insertMany(
          Array.from({ length: 100 }, (_, at) => ({ id: first + at, site: 'a', users: usersOf(first + at) })),
        );
      if (form !== 'whole') await splitAtRandom(process, 'visits', new World({ seed: 1 }).draws('test', 'reports'));
      const groups = await visits.find({ site: 'a' }).aggregate({ distinct: ['users'] });
      expect(groups).toEqual([{ group: {}, count: 1_000, distinct: { users: 1_000_000 } }]);
    },
    { storage: 5 },
  )(),
);

it(
  'nodes compute every kind of totals',
  onCluster(async ({ synod, requests }) => {
    const orders = await synod.collection('orders', { key: ['id'] });
    await orders.insert({ id: 1, at: new Date(0), tags: ['x'] });
    const top = { sum: ['id'], sort: { count: 'desc' }, limit: 1 };
    for (const options of [
      top,
      { each: 'tags' },
      { avg: ['id'] },
      { distinct: ['id'] },
      { by: [PERIODS.hour('at')] },
      { by: [PERIODS.day('at')] },
    ] as object[]) {
      requests.length = 0;
      expect(await orders.find({}).aggregate(options)).toMatchObject([{ count: 1 }]);
      expect(requests).toContain('query');
    }
  }),
);
