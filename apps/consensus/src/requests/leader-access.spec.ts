import { ManualTime } from '@synod/metadata/testing';
import { silentLog, systemRandom, type Transport } from '@synod/runtime';
import { encodeCommand } from '../state/command-codec';
import { NOBODY } from '../state/auth/authority';
import { ClusterBench } from '../testing/cluster-bench';
import { get, put, txn } from '../testing/state-bench';
import { LeaderLinks } from './leader-link';

const SECOND = 1_000_000;

it('a lease does not expire while its renewal waits for a majority, but does afterwards', async () => {
  const bench = new ClusterBench();
  await bench.lead('n1');
  const { time, host } = bench;
  const { id } = await time.until(host.leases.grant(0n, 3n));
  await time.advance(2 * SECOND);
  jest
    .spyOn(host.group, 'readBarrier')
    .mockReturnValueOnce(
      new Promise((resolve) => time.after(3 * SECOND, () => resolve({ kind: 'ready', applied: 0 }))),
    );
  const renewal = host.leases.keepAlive(id);
  await time.advance(3 * SECOND);
  expect(await time.until(renewal)).toMatchObject({ ttlSeconds: 3n });
  await time.advance(4 * SECOND);
  expect(await time.until(host.leases.list())).toEqual([]);
});

it('a follower sends renewals and read barriers while its connection for commands is stuck', async () => {
  const time = new ManualTime();
  const transportOf = (send: () => boolean): Transport => ({
    connect: () => ({ send, close: jest.fn() }),
    serve: jest.fn(),
  });
  const urgent = jest.fn(() => true);
  const transports = { transport: transportOf(() => true), urgentTransport: transportOf(urgent) };
  const ports = { ...transports, clock: time, timers: time, random: systemRandom, log: silentLog };
  const links = new LeaderLinks(ports, new Map([['n1', 'n1:1']]), {
    cannotCall: () => false,
    suspect: () => undefined,
  });
  const ended = Promise.allSettled([
    links.ask('n1', { kind: 'propose', command: encodeCommand(put('k', 'v'), NOBODY) }, SECOND),
    links.ask('n1', { kind: 'keep-alive', lease: 1n }, SECOND),
    links.ask('n1', { kind: 'barrier' }, SECOND),
  ]);
  await time.settle();
  expect(urgent.mock.calls).toMatchObject([[{ body: { kind: 'keep-alive' } }], [{ body: { kind: 'barrier' } }]]);
  links.close();
  await ended;
});

it('a follower forwards transactions and grants together, except those that return values', async () => {
  const bench = new ClusterBench(['n1', 'n2']);
  await bench.lead('n2');
  const { host, time } = bench;
  await time.until(host.put(put('k', 'v'), 'client'));
  const answer = jest.spyOn(bench.member('n2').host.leaderOperations, 'answer');
  await time.until(
    Promise.all([
      host.txn(txn([], [put('k', '1')]), 'client'),
      host.leases.grant(0n, 5n),
      host.txn(txn([], [put('k', '2')]), 'client'),
      host.txn(txn([], [put('k', '3')], [txn([], [get('k')])]), 'client'),
    ]),
  );
  expect(answer.mock.calls.map(([{ kind }]) => kind)).toEqual(['propose-all', 'propose']);
});
