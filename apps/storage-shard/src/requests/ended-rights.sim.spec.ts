import { Permit, Rights, type User } from '@synod/access';
import { guardOn, tenant } from '@synod/access/testing';
import { dispatchProtocol, noticeProtocol } from '@synod/messages';
import { World } from '@synod/simulation';
import { StorageCluster } from '../testing/storage-cluster';

const PROMISED_US = 2_000_000;

it.each<[string, User[]]>([
  ['permission-denied', [tenant('ada')]],
  ['unauthenticated', []],
])('a silent poll fails as %s, and a silent subscription ends', async (kind, remaining) => {
  const world = new World({ seed: 1 });
  const users: User[] = [{ kind: 'user', name: 'ada', rights: Rights.ALL }];
  const cluster = new StorageCluster(world, 1, undefined, undefined, (ports) => {
    const guard = guardOn(ports, users);
    return { admit: (caller, ...rest) => (caller?.token === undefined ? Permit.OPEN : guard.admit(caller, ...rest)) };
  });
  await cluster.ready();
  await world.run(() => cluster.leaderOf(0) !== undefined);
  await world.run(world.now + PROMISED_US);
  const address = `${cluster.leaderOf(0)?.host?.nodeId}:2500`;
  const { transport } = cluster.ports.get('s1')!;
  const [answers, notices]: [unknown[], unknown[]] = [[], []];
  const into = (list: unknown[]) => ({
    receive: (message: unknown) => void list.push(message),
    closed: () => undefined,
  });
  transport
    .connect(dispatchProtocol(), address, into(answers), 'ada')
    .send({ id: 1, body: { kind: 'take', queue: 'mail', worker: 'w', count: 1, holdMs: 1_000 } });
  const watches = transport.connect(noticeProtocol(), address, into(notices), 'ada');
  for (const [id, prefix] of ['lost/', 'r/'].entries())
    watches.send({ id, keys: { key: Buffer.from(prefix), isPrefix: true }, afterTs: 1n << 60n, clusterId: 'c1' });
  await world.run(world.now + PROMISED_US);
  expect([answers, notices]).toEqual([[], []]);

  users.splice(0, 1, ...remaining);
  await world.run(world.now + PROMISED_US);
  expect(answers).toMatchObject([{ body: { error: { kind } } }]);
  expect(notices).toEqual((remaining.length === 0 ? [0, 1] : [0]).map((id) => ({ id, ts: 0n })));
});
