import { Rights, type User } from '@synod/access';
import { guardOn, tenant } from '@synod/access/testing';
import { onBench, refusal, type StoreBench } from './testing/store-bench';

const PROMISED_MS = 2_000;
const ADA = { user: 'ada' };

/** Gives all rights to the user Ada. Returns the list of users, which the test may change. */
function withUsers(bench: StoreBench): User[] {
  const users: User[] = [{ kind: 'user', name: 'ada', rights: Rights.ALL }];
  bench.guard = guardOn(bench.cluster.ports('guard:0'), users);
  return users;
}

describe.each<[string, User[]]>([
  ['permission-denied', [tenant('ada')]],
  ['unauthenticated', []],
])('a caller who would now get %s', (kind, remaining) => {
  it(
    'stops waiting for a message or a result, and takes no later message',
    onBench(async (bench) => {
      const { call, pass, synod } = bench;
      const users = withUsers(bench);
      await synod.queues.enqueue('reports', 1, { id: 'r', resultTtlMs: 60_000 });
      const ended: string[] = [];
      for (const wait of [
        call('Take', { queue: 'mail', waitMs: 50_000 }, ADA),
        call('GetResult', { queue: 'reports', id: 'r', waitMs: 50_000 }, ADA),
      ])
        void refusal(wait).then((text) => ended.push(text.split(':')[0]!));
      await pass(15_000);
      expect(ended).toEqual([]);

      users.splice(0, 1, ...remaining);
      await pass(PROMISED_MS);
      expect(ended).toEqual([kind, kind]);
      await synod.queues.enqueue('mail', 'secret');
      await pass(1_000);
      expect(await synod.queues.counts('mail')).toMatchObject({ waiting: 1, running: 0 });
    }),
  );
});

it(
  'a Take that is cut off after its lease has committed reports an unknown outcome',
  onBench(async (bench) => {
    const { call, pass, synod } = bench;
    const users = withUsers(bench);
    await synod.queues.enqueue('mail', 1);
    const host = bench.hosts[0]!;
    const run = host.run.bind(host);
    jest.spyOn(host, 'run').mockImplementation((...all) => run(...all).finally(() => pass(10_000)));
    const taking = refusal(call('Take', { queue: 'mail', waitMs: 50_000 }, { ...ADA, at: 0 }));
    await pass(PROMISED_MS);
    users.pop();
    expect(await taking).toMatch(/^outcome-unknown: .*may have taken effect/);
    expect(await synod.queues.counts('mail')).toMatchObject({ running: 1 });
  }),
);
