// Compares random joins and totals with the program sqlite3. SYNOD_QUERY_SEEDS=100 runs more seeds.
import { execFileSync } from 'node:child_process';
import { whereInstalled } from '@synod/harness';
import type { Collection } from '@synod/sdk';
import { World } from '@synod/simulation';
import { onCluster } from '@synod/simulator';
import { splitAtRandom } from './random-split';
import {
  BERLIN,
  INDEXES,
  type Question,
  randomJoin,
  randomShop,
  randomTotals,
  type Table,
  tablesOf,
} from './sql-questions';

const SEEDS = Array.from({ length: Number(process.env['SYNOD_QUERY_SEEDS'] ?? 2) }, (_, at) => at + 1);
const QUESTION_PAIRS = 10;

function askSqlite(statements: readonly string[]): unknown[] {
  const options = { input: `${statements.join(';\n')};\n`, env: { ...process.env, TZ: BERLIN }, maxBuffer: 64 << 20 };
  const lines = execFileSync('sqlite3', ['-bail', '-list', '-noheader', ':memory:'], options)
    .toString()
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line) as unknown);
}

whereInstalled('sqlite3', 'the comparison with SQLite', () => {
  describe.each(SEEDS)('seed %i', (seed) => {
    it(
      'joins and totals agree with SQLite: whole, split and in a transaction',
      onCluster(async (app) => {
        const draws = new World({ seed }).draws('test', 'sqlite');
        const records = randomShop(draws);
        const open = async (table: Table): Promise<Collection> => {
          const indexes = Object.fromEntries(Object.entries(INDEXES[table]).filter(() => draws.chance(2, 3)));
          const collection: Collection = await app.other.collection(table, { key: ['id'], indexes });
          await collection.insertMany(records[table]);
          return collection;
        };
        const shop = {
          customers: await open('customers'),
          orders: await open('orders'),
          products: await open('products'),
        };
        const compare = async (reads: Parameters<Question['ask']>[0], changes: string[] = []): Promise<void> => {
          const questions = Array.from({ length: QUESTION_PAIRS }, () => [
            randomJoin(draws, shop),
            randomTotals(draws),
          ]).flat();
          const expected = askSqlite([...tablesOf(records), ...changes, ...questions.map(({ sql }) => sql)]);
          for (const [at, { sql, ask }] of questions.entries())
            expect([sql, await ask(reads)]).toEqual([sql, expected[at]]);
        };

        await compare((table) => shop[table]);
        for (const table of ['customers', 'orders']) await splitAtRandom(app, table, draws);
        await compare((table) => shop[table]);
        await app.other.transaction(
          async (tx) => {
            await shop.customers.in(tx).find({ rank: 1 }).deleteMany();
            await shop.orders.in(tx).find({ rank: 2 }).updateMany({ customer: 3 });
            await compare(
              (table) => shop[table].in(tx),
              ['DELETE FROM customers WHERE rank = 1', 'UPDATE orders SET customer = 3 WHERE rank = 2'],
            );
          },
          { timeoutMs: 300_000 },
        );
      }),
    );
  });
});
