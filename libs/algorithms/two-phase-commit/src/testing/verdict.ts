import type { Key } from '../types';
import { type Client, type Plan, type Scope, type Shard, shardOf, type State } from './model-state';

/** Yields the violations that clients can observe in a final state. */
export function* verdict({ plans }: Scope, { shards, clients }: State): Iterable<string> {
  const versionsOf = (key: Key) => (shards[shardOf(key)] as Shard).rows.versions(key);
  if (!shards.every(({ rows }) => rows.quiet)) yield 'a lock is left behind';
  for (const { client, phase, ts, after, seen } of clients) {
    const { name, writes } = plans[client] as Plan;
    const written = writes.flatMap(versionsOf).filter(({ value }) => value === name);
    if (phase !== 'acknowledged') {
      if (phase !== 'aborted') yield 'a client is stuck';
      else if (written.length > 0) yield 'an aborted write is visible';
      continue;
    }
    if (after.some((other) => (clients[other] as Client).ts >= ts)) yield 'real time is violated';
    if (written.filter(({ commitTs }) => commitTs === ts).length < writes.length) yield 'an acknowledged write is lost';
    if (written.length > writes.length) yield 'a write is applied twice';
    for (const { key, version } of seen) {
      const missed = versionsOf(key).some(({ commitTs }) => version < commitTs && commitTs < ts);
      if (missed) yield 'a read is not the newest at its place';
    }
  }
}
