import { randomUUID } from 'node:crypto';
import { shardOf } from '@synod/consistent-hashing';
import type { Synod } from '@synod/sdk';
import type { Pool, PoolClient } from 'pg';
import { closedLoop } from '../measure';
import { ClientProcesses, type Target } from './client-processes';
import { Comparison, type Side } from './comparison';
import { fill, uniform, zipf, type Draw } from './keys';
import { type Postgres, startPostgres } from './peers';
import { startBothSettings, type NamedCluster } from './synod-cluster';
import { keyOf, pair, transferOnPostgres, transferOnSynod } from './transfers';

const ACCOUNTS = 100_000;
const CLIENTS = [1, 32];
const POPULAR_ACCOUNTS = 10;
const FROM_PROCESSES = `transfer among ${POPULAR_ACCOUNTS} accounts, 32 in flight, 4 processes`;
/** Duration of the warm-up. V8 needs this long to optimize eight processes on two cores. */
const WARM_UP_SECONDS = 30;

/**
 * Benchmarks Synod (three replicas) against unreplicated PostgreSQL. Each transaction reads and updates two accounts. PostgreSQL runs on
 * one server, or on two with PREPARE TRANSACTION.
 */
export async function txnArea(say: (text: string) => void, only: RegExp, accounts = ACCOUNTS): Promise<string> {
  const comparison = new Comparison(say, only);
  const servers = [await startPostgres(), await startPostgres()].filter((server) => server !== undefined);
  if (servers.length === 0) say('without PostgreSQL: needs postgres (Debian: postgresql)');
  const clusters = await startBothSettings(say);
  const [fixed] = clusters;
  const onBoth = (work: (synod: Synod) => Promise<unknown>): Side[] =>
    clusters.map((cluster) => ({ name: cluster.name, system: cluster, operation: () => work(cluster.synod) }));
  const [first, second] = servers.map(({ pool }) => pool);
  const system = { processes: () => servers.flatMap((server) => server.processes()) };
  const oneShard = (draw: Draw) => [
    first && { name: 'postgres', system, operation: () => onOneServer(first, neighbours(draw)) },
    ...onBoth((synod) => onSynod(synod, neighbours(draw))),
  ];
  const transfers = (draw: Draw) => [
    first && { name: 'postgres', system, operation: () => transferOnPostgres(first, pair(draw)) },
    ...onBoth((synod) => transferOnSynod(synod, pair(draw))),
  ];
  try {
    const { shards } = await fixed.synod.status();
    const twoShards = (draw: Draw) => [
      first &&
        second && { name: '2 × postgres', system, operation: () => onTwoServers([first, second], apart(draw, shards)) },
      { name: fixed.name, system: fixed, operation: () => onSynod(fixed.synod, apart(draw, shards)) },
    ];
    say('filling and warming up');
    for (const { pool } of servers) {
      await pool.query(`CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL);
        CREATE TABLE orders (id uuid PRIMARY KEY, item text NOT NULL);
        CREATE TABLE counter AS SELECT 0 AS orders;
        INSERT INTO accounts SELECT generate_series(0, ${accounts - 1}), 0; ANALYZE`);
    }
    const any = uniform(accounts);
    for (const { synod } of clusters) {
      await fill(accounts, (id) => synod.kv.put(keyOf(id), '0'));
      await closedLoop(32, WARM_UP_SECONDS, () => onSynod(synod, apart(any, shards)));
    }
    for (const count of CLIENTS) await comparison.run(`transfer, ${count} in flight`, count, transfers(any));
    const popular = transfers(uniform(POPULAR_ACCOUNTS));
    await comparison.run(`transfer among ${POPULAR_ACCOUNTS} accounts, 32 in flight`, 32, popular);
    if (only.test(FROM_PROCESSES)) await compareFromProcesses(comparison, servers[0], clusters);
    await comparison.run('orders that share a counter, 32 in flight', 32, [
      first && { name: 'postgres', system, operation: () => orderOnPostgres(first) },
      ...onBoth((synod) => orderOnSynod(synod)),
    ]);
    for (const count of CLIENTS) {
      await comparison.run(`one shard, ${count} in flight`, count, oneShard(any));
      await comparison.run(`two shards, ${count} in flight`, count, twoShards(any));
    }
    await comparison.run('one shard, 32 in flight, Zipf', 32, oneShard(zipf(accounts)));
    return comparison.toString();
  } finally {
    await Promise.all([...clusters, ...servers].map((running) => running.remove()));
  }
}

/** Compares transfers among the popular accounts, which come from four processes. */
async function compareFromProcesses(
  comparison: Comparison,
  postgres: Postgres | undefined,
  clusters: readonly NamedCluster[],
): Promise<void> {
  const clients = new ClientProcesses(4);
  const sideOf = (name: string, system: Side['system'], target: Target) => ({
    name,
    system: { processes: () => [...clients.processes(), ...system.processes()] },
    load: (inflight: number, seconds: number) =>
      clients.run({ target, workload: 'transfer', keys: POPULAR_ACCOUNTS, inflight, seconds }),
  });
  const sides = clusters.map((each) => sideOf(each.name, each, { system: 'synod', endpoints: each.endpoints }));
  if (postgres !== undefined) sides.unshift(sideOf('postgres', postgres, { system: 'postgres', port: postgres.port }));
  try {
    // The new processes must compile their code first.
    for (const { load } of sides) await load(32, WARM_UP_SECONDS / 3);
    await comparison.run(FROM_PROCESSES, 32, sides);
  } finally {
    await clients.remove();
  }
}

/** Draws two accounts on the same shard. */
function neighbours(draw: Draw): number[] {
  const even = draw() & ~1;
  return [even, even + 1];
}

/** Draws two accounts on different shards. */
function apart(draw: Draw, shards: number): number[] {
  const ids = [draw(), draw()];
  const [a, b] = ids.map((id) => shardOf(Buffer.from(keyOf(id)), shards));
  return a === b ? apart(draw, shards) : ids;
}

function orderOnSynod(synod: Synod): Promise<unknown> {
  const key = `orders/${randomUUID()}`;
  return synod.transaction((tx) => {
    tx.put(key, 'book');
    tx.increment('orders');
    return Promise.resolve();
  });
}

/** Uses one statement, because the order reads nothing. */
function orderOnPostgres(pool: Pool): Promise<unknown> {
  const text = "WITH placed AS (INSERT INTO orders VALUES ($1, 'book')) UPDATE counter SET orders = orders + 1";
  return pool.query(text, [randomUUID()]);
}

function onSynod(synod: Synod, ids: readonly number[]): Promise<unknown> {
  return synod.transaction((tx) =>
    Promise.all(ids.map(keyOf).map(async (key) => tx.put(key, String(Number(await tx.get(key)) + 1)))),
  );
}

async function onOneServer(pool: Pool, ids: readonly number[]): Promise<void> {
  const client = await pool.connect();
  await client.query('BEGIN');
  for (const id of ids) await readModifyWrite(client, id);
  await client.query('COMMIT');
  client.release();
}

let preparedCount = 0;

async function onTwoServers(pools: readonly Pool[], ids: readonly number[]): Promise<void> {
  const name = `t${preparedCount++}`;
  const prepare = async (pool: Pool, index: number): Promise<PoolClient> => {
    const client = await pool.connect();
    await client.query('BEGIN');
    await readModifyWrite(client, ids[index] ?? 0);
    await client.query(`PREPARE TRANSACTION '${name}'`);
    return client;
  };
  const clients = await Promise.all(pools.map(prepare));
  await Promise.all(clients.map((client) => client.query(`COMMIT PREPARED '${name}'`)));
  for (const client of clients) client.release();
}

async function readModifyWrite(client: PoolClient, id: number): Promise<void> {
  const read = { name: 'read', text: 'SELECT balance FROM accounts WHERE id = $1 FOR UPDATE', values: [id] };
  const balance = (await client.query<{ balance: number }>(read)).rows[0]?.balance ?? 0;
  await client.query({
    name: 'write',
    text: 'UPDATE accounts SET balance = $2 WHERE id = $1',
    values: [id, balance + 1],
  });
}
