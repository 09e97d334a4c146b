import type { Synod } from '@synod/sdk';
import type { Pool } from 'pg';
import type { Draw } from './keys';

/** Returns the key of an account. Accounts 2n and 2n + 1 have the same hash tag, so they are on the same shard. */
export function keyOf(id: number): string {
  return `{${id >> 1}}/${id}`;
}

/** Draws two different accounts. */
export function pair(draw: Draw): [from: number, to: number] {
  const [from, to] = [draw(), draw()];
  return from === to ? pair(draw) : [from, to];
}

export function transferOnSynod(synod: Synod, [from, to]: readonly [number, number]): Promise<unknown> {
  return synod.transaction(async (tx) => {
    const [source, target] = await Promise.all([tx.get(keyOf(from)), tx.get(keyOf(to))]);
    tx.put(keyOf(from), String(Number(source) - 1));
    tx.put(keyOf(to), String(Number(target) + 1));
  });
}

/** Locks both rows with one statement, in the order of their ids, so that no deadlock occurs. */
export async function transferOnPostgres(pool: Pool, ids: readonly [number, number]): Promise<void> {
  const client = await pool.connect();
  await client.query('BEGIN');
  const lock = 'SELECT id, balance FROM accounts WHERE id = ANY($1) ORDER BY id FOR UPDATE';
  for (const { id, balance } of (await client.query<{ id: number; balance: number }>(lock, [ids])).rows)
    await client.query('UPDATE accounts SET balance = $2 WHERE id = $1', [id, balance + (id === ids[0] ? -1 : 1)]);
  await client.query('COMMIT');
  client.release();
}
