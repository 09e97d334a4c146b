import { Scheduler, SHED } from '@synod/runtime';
import { calmBut, World } from '@synod/simulation';
import { StorageCluster } from '../testing/storage-cluster';

afterEach(() => jest.restoreAllMocks());

it('the load of a shard includes the requests that its leader refuses', async () => {
  const cluster = new StorageCluster(new World({ seed: 1, shape: calmBut({}) }), 2);
  await cluster.ready();
  jest.spyOn(Scheduler.prototype, 'admit').mockImplementation((_, starter) => starter.refuse(SHED));
  const keys = Array<Buffer>(1_000).fill(Buffer.from(cluster.keyOf(0)));
  for (const endUs = cluster.world.now + 25e6; cluster.world.now < endUs;)
    await expect(cluster.ask({ kind: 'get', shard: 0, wait: false, keys })).rejects.toMatchObject({
      kind: 'overloaded',
    });
  expect(cluster.routing.reportOf(0)?.load).toBeGreaterThan(500);
});
