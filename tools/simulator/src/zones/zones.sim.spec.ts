import { calmBut, World } from '@synod/simulation';
import { startCluster } from '../counts/operations';
import { withDistance, zoneOf } from '../distance';

const SECOND_US = 1_000_000;

async function clusterAcross(roundTripUs: number) {
  const world = new World({ seed: 1, shape: withDistance(calmBut({}), roundTripUs) });
  const cluster = await startCluster(world, { coordinators: 3, clients: 2, shards: 4, undisturbed: true, roundTripUs });
  const until = async (condition: () => boolean) => expect(await world.run(condition, 60 * SECOND_US)).toBe(true);
  const settle = async <T>(promise: Promise<T>) => {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await until(() => isSettled);
    return promise;
  };
  /** Returns the zone of the oracle and of each shard's leader. */
  const leading = () =>
    [
      ...cluster.consensus.filter(({ host }) => host?.timestamps.isHolder),
      ...cluster.storage.flatMap((node) =>
        [...(node.host?.replicas.hosts.values() ?? [])].filter(({ leads }) => leads).map(() => node),
      ),
    ].map(({ name }) => zoneOf(name));
  return { world, cluster, until, settle, leading, kv: cluster.clients[1]!.host!.client.kv };
}

it.each([35_000, 300_000])(
  'at %d µs, all leaders move to the leader zone, leave it when it fails, and return',
  async (roundTripUs) => {
    const { cluster, until, settle, leading, kv } = await clusterAcross(roundTripUs);
    const leaderZone = leading()[0] === 'zone-3' ? 'zone-1' : 'zone-3';
    const allLead = () => leading().filter((zone) => zone === leaderZone).length === 5;
    await expect(settle(cluster.admin.changeSettings({ leaderZone: 'zone-9' }))).rejects.toThrow(
      'one of zone-1, zone-2, zone-3',
    );
    await settle(cluster.admin.changeSettings({ leaderZone }));
    await until(allLead);

    const machines = cluster.servers.filter(({ name }) => zoneOf(name) === leaderZone);
    for (const machine of machines) machine.kill('power');
    await settle(kv.put('key', 'during the outage'));
    await until(() => leading().length === 5);

    for (const machine of machines) machine.start();
    await until(allLead);
    expect(await settle(kv.get('key'))).toBe('during the outage');
    await settle(cluster.admin.changeSettings({ leaderZone: undefined }));
    await until(() => new Set(leading().slice(1)).size === 3);
  },
);

it('at 300 ms, a new node copies and compares its replicas, and no accept is sent twice', async () => {
  const { world, cluster, until, settle, kv } = await clusterAcross(300_000);
  const resent = () => world.probes.counts().get('paxos.accept-resent');
  await world.run(world.now + 10 * SECOND_US);
  const before = resent();
  await settle(Promise.all(Array.from({ length: 200 }, (_, index) => kv.put(`key/${index}`, 'x'.repeat(100)))));
  expect(resent()).toBe(before);
  cluster.addStorage().start();
  await until(() => cluster.storage[0]!.host!.groups.size === 2);
  expect(cluster.storage[3]!.host!.groups.size).toBe(2);
});

it('a client reads slightly old values from the replica in its zone', async () => {
  const { world, settle, kv } = await clusterAcross(120_000);
  const readAll = (prefix: string) =>
    settle(Promise.all(Array.from({ length: 40 }, (_, index) => kv.get(`${prefix}/${index}`, { maxAgeMs: 60_000 }))));
  await readAll('first');
  await world.run(world.now + SECOND_US);
  const startUs = world.now;
  await readAll('second');
  expect(world.now - startUs).toBeLessThan(60_000);
});
