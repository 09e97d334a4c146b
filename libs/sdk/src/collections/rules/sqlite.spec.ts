// Seeded transactions run on Synod and on SQLite with foreign keys. Both must accept the same ones, and then hold the same records.
import { DatabaseSync } from 'node:sqlite';
import { Draws } from '@synod/simulation';
import type { Collection } from '../../api/collections';
import type { AnyRecord } from '../../api/declarations';
import type { Transaction } from '../../api/transactions';
import { inMemory, type MemoryCollections } from '../../testing/memory-collections';
import { anyOf, gte } from '../operators';
import { ref } from './ref';

const SEEDS = 12;
const TRANSACTIONS = 250;
const ACTIONS = { restrict: 'NO ACTION', cascade: 'CASCADE', setNull: 'SET NULL' } as const;
type Action = keyof typeof ACTIONS;

/** Tables in the order of their declaration. A reference is its parent with the columns that name the parent's key. */
const TABLES = {
  teams: { key: ['id'], references: { parentId: ['teams', ['parentId']], leadId: ['users', ['leadOrg', 'leadId']] } },
  users: { key: ['org', 'id'], references: { teamId: ['teams', ['teamId']] } },
  posts: { key: ['id'], references: { userId: ['users', ['org', 'userId']], teamId: ['teams', ['teamId']] } },
  votes: { key: ['postId', 'id'], references: { postId: ['posts', ['postId']] } },
} as const satisfies Record<string, { key: string[]; references: Record<string, [string, string[]]> }>;
type Table = keyof typeof TABLES;
const NAMES = Object.keys(TABLES) as Table[];

const keyOf = (table: Table): readonly string[] => TABLES[table].key;
const referencesOf = (table: Table) => Object.entries<readonly [Table, readonly string[]]>(TABLES[table].references);
const columnsOf = (table: Table) => [
  ...new Set([...keyOf(table), ...referencesOf(table).flatMap(([, [, own]]) => own), 'n']),
];

interface Statement {
  readonly sql: string;
  readonly values: unknown[];
  readonly call: (collection: ReturnType<typeof scoped>) => Promise<unknown>;
  readonly table: Table;
}

function scoped(collection: Collection, tx: Transaction | undefined) {
  return (tx === undefined ? collection : collection.in(tx)) as Collection;
}

async function declare({ synod }: MemoryCollections, random: Draws) {
  const database = new DatabaseSync(':memory:');
  const collections = {} as Record<Table, Collection>;
  for (const table of NAMES) await synod.collection(table, { key: keyOf(table) });
  for (const table of NAMES) {
    const constraints = [`PRIMARY KEY (${keyOf(table).join()})`, 'CHECK (n >= 0)'];
    const references: Record<string, ReturnType<typeof ref>> = {};
    for (const [name, [parent, own]] of referencesOf(table)) {
      const actions: Action[] = keyOf(table).includes(name)
        ? ['restrict', 'cascade']
        : ['restrict', 'cascade', 'setNull'];
      const onDelete = actions[random.below(actions.length)] as Action;
      const on = Object.fromEntries(keyOf(parent).map((field, at) => [field, own[at] as string]));
      references[name] = ref(parent, on, { onDelete, ...(onDelete === 'setNull' && { clear: own }) });
      constraints.push(
        `FOREIGN KEY (${own.join()}) REFERENCES ${parent} ON DELETE ${ACTIONS[onDelete]} DEFERRABLE INITIALLY DEFERRED`,
      );
    }
    database.exec(
      `CREATE TABLE ${table} (${columnsOf(table)
        .map((name) => `${name} INT`)
        .join()}, ${constraints.join()})`,
    );
    const checks = { notNegative: { n: anyOf(null, gte(0)) } };
    collections[table] = await synod.collection(table, { key: keyOf(table), checks, references });
  }
  return { database, collections };
}

function drawStatement(random: Draws): Statement {
  const table = NAMES[random.below(NAMES.length)] as Table;
  const [key, columns] = [keyOf(table), columnsOf(table)];
  const draw = (column: string): number | null => {
    if (column === 'n') return random.below(12) - 1;
    if (!key.includes(column) && random.below(4) === 0) return null;
    return random.below(/org/i.test(column) ? 2 : 3);
  };
  const drawRecord = (): AnyRecord => Object.fromEntries(columns.map((column) => [column, draw(column)]));
  const record = drawRecord();
  const own = Object.fromEntries(key.map((field) => [field, record[field]]));
  const where = `WHERE ${key.map((field) => `${field} = ${Number(own[field])}`).join(' AND ')}`;
  const insert = (count: number) =>
    `INSERT INTO ${table} VALUES ${Array(count)
      .fill(`(${columns.map(() => '?').join()})`)
      .join()}`;
  const others = columns.filter((column) => !key.includes(column));
  const column = others[random.below(others.length)] as string;
  const ifExists = (change: (each: Collection) => Promise<unknown>) => async (each: Collection) =>
    (await each.get(own)) && change(each);
  const kind = random.below(10);
  const values = Object.values(record);
  if (kind < 2) return { table, sql: insert(1), values, call: (each) => each.insert(record) };
  if (kind < 5) {
    const sql = `${insert(1)} ON CONFLICT DO UPDATE SET ${others.map((name) => `${name} = excluded.${name}`).join()}`;
    return { table, sql, values, call: (each) => each.put(record) };
  }
  if (kind === 5) {
    const records = [record, drawRecord()];
    return { table, sql: insert(2), values: records.flatMap(Object.values), call: (each) => each.insertMany(records) };
  }
  if (kind === 6) {
    const call = ifExists((each) => each.update(own, { [column]: record[column] }));
    return { table, sql: `UPDATE ${table} SET ${column} = ? ${where}`, values: [record[column]], call };
  }
  if (kind === 7) {
    const call = ifExists((each) => each.update(own, (stored) => ({ ...stored, n: Number(stored['n']) - 4 })));
    return { table, sql: `UPDATE ${table} SET n = n - 4 ${where}`, values: [], call };
  }
  return { table, sql: `DELETE FROM ${table} ${where}`, values: [], call: (each) => each.delete(own) };
}

function runInSqlite(database: DatabaseSync, statements: readonly Statement[]): string {
  try {
    database.exec('BEGIN');
    for (const { sql, values } of statements) database.prepare(sql).run(...(values as number[]));
    database.exec('COMMIT');
    return 'accepted';
  } catch (error) {
    database.exec('ROLLBACK');
    // The extended result codes of a check, a foreign key and a primary key.
    const causes: Record<number, string> = { 275: 'check', 787: 'reference', 1555: 'key' };
    return causes[(error as { errcode: number }).errcode] ?? String(error);
  }
}

const CAUSES: Record<string, string> = {
  'check-failed': 'check',
  'parent-missing': 'reference',
  'record-referenced': 'reference',
  'record-exists': 'key',
};

it.each(Array.from({ length: SEEDS }, (_, seed) => seed + 1))(
  'writes and deletions are accepted and refused as by SQLite: seed %i',
  (seed) =>
    inMemory(async (client) => {
      const random = new Draws(seed, 'workload', 'rules');
      const { database, collections } = await declare(client, random);
      const seen = new Set<string>();
      for (let count = 0; count < TRANSACTIONS; count++) {
        const statements = Array.from({ length: Math.max(1, random.below(6) - 1) }, () => drawStatement(random));
        const run = async (tx?: Transaction) => {
          for (const { table, call } of statements) await call(scoped(collections[table], tx));
        };
        const outcome = await (statements.length === 1 ? run() : client.synod.transaction(run)).then(
          () => 'accepted',
          (error: Error & { details?: { reason?: string } }) => CAUSES[error.details?.reason ?? ''] ?? error.message,
        );
        const expected = runInSqlite(database, statements);
        seen.add(expected);
        // One statement may break both a check and the key, and either error is right.
        const merged = (cause: string) => (cause === 'key' || cause === 'check' ? 'key or check' : cause);
        const step = statements.map(({ sql, values }) => `${sql} ${JSON.stringify(values)}`);
        expect({ count, step, outcome: merged(outcome) }).toEqual({ count, step, outcome: merged(expected) });
        for (const table of NAMES) {
          const rows = database.prepare(`SELECT * FROM ${table} ORDER BY ${keyOf(table).join()}`).all();
          const records = await collections[table].find({}).toArray();
          expect({ count, step, table, records }).toEqual({
            count,
            step,
            table,
            records: rows.map((row) => ({ ...row })),
          });
        }
      }
      expect(seen).toEqual(new Set(['accepted', 'check', 'reference', 'key']));
      for (const table of NAMES) expect((await collections[table].check()).problems).toEqual([]);
      database.close();
    })(),
  60_000,
);
