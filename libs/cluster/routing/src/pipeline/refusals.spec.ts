import { oracleProtocol, type TimestampRequest, type TimestampResponse } from '@synod/messages';
import { callWithin, type Effect, serveRequests, SynodError } from '@synod/runtime';
import { FailoverClient } from './send/failover-client';
import { ShardBatcher } from './batch/shard-batcher';
import { MemoryNodes } from '../testing';

/** Starts a test server that accepts only `valid.token`. A request's `count` field sets the delay of its answer, in milliseconds. */
function served(login: () => string) {
  const cluster = new MemoryNodes();
  const { time } = cluster;
  const valid = { token: 'old' };
  serveRequests<TimestampRequest, TimestampResponse>(
    cluster.ports('server:1'),
    oracleProtocol(),
    async (request, caller) => {
      const count = request.kind === 'timestamps' ? request.count : 0;
      if (caller?.token !== valid.token) throw new SynodError('unauthenticated', 'expired');
      await new Promise<void>((resolve) => time.after(count * 1_000, resolve));
      return { kind: 'timestamps', first: 1n, count };
    },
    { inflightMax: 10 },
  );
  const tokens = { token: 'old', renewToken: async (): Promise<string> => (tokens.token = login()) };
  const protocol = oracleProtocol();
  const requests = { ...protocol.requests };
  const client = new FailoverClient<TimestampRequest, TimestampResponse>(
    { ...cluster.ports('client:1'), tokens },
    { ...protocol, requests },
  );
  const target = { name: 'server', candidates: () => ['server:1'], led: false, leader: undefined };
  const ask = (count: number, effect: Effect = 'once') => {
    requests.timestamps = { ...requests.timestamps, effect };
    return client.ask(target, { kind: 'timestamps', count }, callWithin(time, 5e6), { tryTimeoutUs: 100_000 });
  };
  return { time, valid, ask };
}

const failing = (error: SynodError) => (): never => {
  throw error;
};

it('a client replaces an expired token without disturbing its requests in progress', async () => {
  const { time, valid, ask } = served(() => 'new');
  const slow = ask(50);
  await time.advance(5_000);
  valid.token = 'new';
  expect(await time.until(Promise.all([slow, ask(1)]))).toMatchObject([{ count: 50 }, { count: 1 }]);
});

let issued = 0;
it.each([
  ['has no password', () => 'old', 'unauthenticated'],
  ['gets only useless tokens', () => `token ${issued++}`, 'unauthenticated'],
  ['has a wrong password', failing(new SynodError('invalid-argument', 'wrong')), 'unauthenticated'],
  ['cannot reach the login', failing(new SynodError('unavailable', 'down')), 'unavailable'],
])('a client that %s gives up, and a lost earlier copy stays unknown', async (_case, login, kind) => {
  const { time, valid, ask } = served(login);
  const repeated = ask(500, 'idempotent').catch((error: unknown) => error);
  await time.advance(5_000);
  valid.token = 'new';
  await expect(time.until(ask(1))).rejects.toMatchObject({ kind });
  expect(await time.until(repeated)).toMatchObject({ kind: 'outcome-unknown' });
});

it('a read fails with the answer of the node, although the answer to an earlier copy was lost', async () => {
  const { time, valid, ask } = served(() => 'old');
  const read = ask(500, 'read').catch((error: unknown) => error);
  await time.advance(5_000);
  valid.token = 'new';
  expect(await time.until(read)).toMatchObject({ kind: 'unauthenticated' });
});

it('a forbidden call does not fail or reorder the other calls of its batch', async () => {
  const cluster = new MemoryNodes();
  const { router } = cluster.client();
  const ran: number[] = [];
  const batcher = new ShardBatcher<number, number>(cluster.ports('client:1'), router, {
    send: async ({ operations }) => {
      if (operations.includes(4)) throw new SynodError('permission-denied', 'not 4');
      // The shard stops early, as it does with large values.
      ran.push(...operations.slice(0, 2));
      return operations.slice(0, 2);
    },
  });
  const calls = [0, 1, 2, 3, 4, 5].map((call) =>
    batcher.run(Buffer.from('k'), call, 1, callWithin(cluster.time, 1e6)).catch(() => 'denied'),
  );
  expect(await cluster.time.until(Promise.all(calls))).toEqual([0, 1, 2, 3, 'denied', 5]);
  expect(ran).toEqual([0, 1, 2, 3, 5]);
});
