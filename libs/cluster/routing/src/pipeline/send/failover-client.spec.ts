import { oracleProtocol, type TimestampRequest, type TimestampResponse } from '@synod/messages';
import { callWithin, serveRequests, SynodError } from '@synod/runtime';
import { MemoryNodes } from '../../testing';
import { FailoverClient } from './failover-client';

const SECOND_US = 1_000_000;

it('a call reaches a leader soon after its restart, and all calls share one probe', async () => {
  const cluster = new MemoryNodes();
  const { time, network } = cluster;
  const received: TimestampRequest[] = [];
  for (const address of ['leader:1', 'follower:1'])
    serveRequests<TimestampRequest, TimestampResponse>(
      cluster.ports(address),
      oracleProtocol(),
      async (request) => {
        if (address === 'follower:1') throw new SynodError('not-leader', 'follows', { hint: 'leader:1' });
        received.push(request);
        return { kind: 'timestamps', first: 1n, count: 1 };
      },
      { inflightMax: 100 },
    );
  const probe = { kind: 'timestamps', count: 1 } as const;
  const request = { kind: 'timestamps', count: 2 } as const;
  const client = new FailoverClient(cluster.ports('client:1'), oracleProtocol(), undefined, probe);
  const target = { name: 'group', candidates: () => ['leader:1', 'follower:1'], led: true, leader: undefined };

  network.kill('leader:1');
  const calls = Array.from({ length: 3 }, () =>
    client.ask(target, request, callWithin(time, SECOND_US), { tryTimeoutUs: SECOND_US }),
  );
  await time.advance(SECOND_US / 10);
  network.revive('leader:1');
  await time.until(Promise.all(calls));
  expect(received).toMatchObject([probe, request, request, request]);
});

it.each([
  ['ends the requests on a connection that has fallen silent', SECOND_US / 2, 'rejected'],
  ['lets a connection that has just answered finish its requests', 0, 'fulfilled'],
])('the news of a restart %s', async (_, silenceUs, status) => {
  const cluster = new MemoryNodes();
  const { time } = cluster;
  serveRequests<TimestampRequest, TimestampResponse>(
    cluster.ports('node:1'),
    oracleProtocol(),
    async () => ({ kind: 'timestamps', first: 1n, count: 1 }),
    { inflightMax: 100 },
  );
  const client = new FailoverClient(cluster.ports('client:1'), oracleProtocol());
  const ask = () => client.askAt('node:1', { kind: 'timestamps', count: 1 }, SECOND_US);
  await time.until(ask());
  await time.advance(silenceUs);
  const before = ask();
  client.reconnect('node:1');
  expect(await time.until(Promise.allSettled([before, ask()]))).toMatchObject([{ status }, { status: 'fulfilled' }]);
});
