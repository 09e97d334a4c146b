import { writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import path from 'node:path';
import { type BenchQueue, bullQueue, synodQueue } from '../queue/contenders';
import { fill } from '../store/keys';
import type { Peer, Postgres } from '../store/peers';
import { postgresPeer } from './file-rows';
import type { Work } from './meter';
import type { Row } from './round';
import { runProgram, type SingleProcess } from './single-process';

const CALLS = 5;
const MESSAGES = 1_000;
const SALES = 'city,cents\nOslo,250\nLima,100\nOslo,50\n';

/** Returns the rows that measure the start of a command. */
export async function commandRows(
  cluster: SingleProcess,
  postgres: Postgres | undefined,
  folder: string,
): Promise<Row[]> {
  const sales = path.join(folder, 'sales.csv');
  await writeFile(sales, SALES);
  await cluster.synod.collection('small', { key: ['id'] });
  const sql = (table: string): string => `SELECT city, sum(cents) AS cents FROM ${table} GROUP BY city`;
  const calls = { count: CALLS, unit: 'call', warmsUp: true } as const;
  const rows: Row[] = [
    {
      name: 'one command',
      ...calls,
      ours: () => runProgram(cluster.command('collection', 'find', 'small')),
      peer: postgresPeer(postgres, 'psql', '-c', 'select 1'),
    },
  ];
  const duckDb = duckDbPeer(sql(`'${sales}'`));
  if (duckDb !== undefined)
    rows.push({
      name: 'synod sql on three rows',
      ...calls,
      ours: () => runProgram(cluster.command('sql', sql('sales'), '--table', `sales=${sales}`)),
      peer: duckDb,
    });
  return rows.map(({ ours, peer, ...rest }) => ({
    ...rest,
    ours: repeated(ours),
    peer: peer && { ...peer, work: repeated(peer.work) },
  }));
}

/** Returns the row in which a worker with one slot drains a queue. `cleanup` receives the peer's connections. */
export async function queueRow(
  cluster: SingleProcess,
  redis: Peer | undefined,
  cleanup: AsyncDisposableStack,
): Promise<Row> {
  const ours = synodQueue(cluster.synod, 'bulk');
  const theirs = redis && bullQueue(redis.port, 'bulk');
  cleanup.defer(async () => void (await theirs?.close?.()));
  // There are messages for the warm-up too, and for those that a closing worker has taken.
  for (const queue of theirs ? [ours, theirs] : [ours]) await fill(3 * MESSAGES, () => queue.enqueue(), 32);
  return {
    name: 'drain a queue with one slot',
    count: MESSAGES,
    unit: 'message',
    warmsUp: true,
    ours: () => drain(ours),
    peer: redis && theirs && { name: 'BullMQ', server: redis, work: () => drain(theirs) },
  };
}

async function drain(queue: BenchQueue): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  let count = 0;
  const close = await queue.work(1, () => {
    if (++count === MESSAGES) resolve();
  });
  await promise;
  await close();
}

/** Returns a peer that runs a query in a new Node process; undefined if DuckDB is not installed, which Synod's SQL needs too. */
function duckDbPeer(sql: string): Row['peer'] {
  const code = `require(process.argv[1]).DuckDBInstance.create().then((db) => db.connect()).then((c) => c.runAndReadAll(process.argv[2]))`;
  try {
    const command = [process.execPath, '-e', code, createRequire(__filename).resolve('@duckdb/node-api'), sql];
    return { name: 'DuckDB', server: { processes: () => [] }, work: () => runProgram(command) };
  } catch {
    return undefined;
  }
}

function repeated(work: Work): Work {
  return () => fill(CALLS, work, 1);
}
