import { randomBytes } from 'node:crypto';
import type { Synod } from '@synod/sdk';
import type { Redis } from 'ioredis';
import type { Pool } from 'pg';

export const VALUE_BYTES = 100;
const PAGE_ROWS = 20;
/** Number of keys that share the prefix of a list. */
const LIST_KEYS = 1_000;

/** Random bytes for benchmark values, so that no storage engine benefits from compression. */
const NOISE = randomBytes(8 << 20);

/** Client of each system that the benchmarks compare. */
export interface Clients {
  readonly synod: Synod;
  readonly redis: Redis;
  readonly postgres: Pool;
}

/** One operation on the key with the given index, for each system that offers the operation. */
type Workload = { readonly [S in keyof Clients]?: (client: Clients[S], index: number) => Promise<unknown> };

/** Operations that the benchmark can also run in other processes, which receive the name. */
export const WORKLOADS = {
  put: {
    synod: ({ kv }, index) => kv.put(keyOf(index), valueOf()),
    redis: (redis, index) => redis.set(keyOf(index), valueOf()),
  },
  'coordination.put': {
    synod: ({ coordination }, index) => coordination.put(keyOf(index), valueOf()),
    redis: (redis, index) => redis.set(keyOf(index), valueOf()),
  },
  get: {
    synod: ({ kv }, index) => kv.getBytes(keyOf(index)),
    redis: (redis, index) => redis.getBuffer(keyOf(index)),
  },
  'first 20 rows of a prefix': {
    synod: async ({ kv }, index) => {
      checkPage((await kv.entries({ prefix: prefixOf(index) }, { limit: PAGE_ROWS }).toArray()).length);
    },
    postgres: async (pool, index) => {
      const text = `SELECT key, value FROM entries WHERE key >= $1 AND key < $2 ORDER BY key LIMIT ${PAGE_ROWS}`;
      const prefix = prefixOf(index);
      checkPage((await pool.query(text, [prefix, `${prefix}~`])).rows.length);
    },
  },
} as const satisfies Record<string, Workload>;

export type WorkloadName = keyof typeof WORKLOADS;

/** Returns a function that runs one operation of a workload on a key that `draw` chooses. */
export function operationOf<S extends keyof Clients>(
  name: WorkloadName,
  system: S,
  client: Clients[S],
  draw: () => number,
): () => Promise<unknown> {
  const workload: Workload = WORKLOADS[name];
  const operation = workload[system];
  if (operation === undefined) throw new Error(`${system} has no operation ${name}`);
  return () => operation(client, draw());
}

/** Creates a table with the keys from `keyOf(0)` to `keyOf(count - 1)`. */
export async function fillTable(pool: Pool, count: number): Promise<void> {
  await pool.query(`CREATE TABLE entries (key text PRIMARY KEY, value bytea NOT NULL);
    INSERT INTO entries SELECT 'key/' || n / ${LIST_KEYS} || '/' || n, repeat('x', ${VALUE_BYTES})::bytea
    FROM generate_series(0, ${count - 1}) n; ANALYZE`);
}

export function keyOf(index: number): string {
  return `${prefixOf(index)}${index}`;
}

export function valueOf(size = VALUE_BYTES): Buffer {
  const start = Math.floor(Math.random() * (NOISE.length - size));
  return NOISE.subarray(start, start + size);
}

function prefixOf(index: number): string {
  return `key/${Math.floor(index / LIST_KEYS)}/`;
}

function checkPage(rows: number): void {
  if (rows !== PAGE_ROWS) throw new Error(`a page has ${rows} rows instead of ${PAGE_ROWS}`);
}
