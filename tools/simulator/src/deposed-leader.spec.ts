import { DEFAULT_LOG_LIMITS } from '@synod/groups';
import type { Synod } from '@synod/sdk';
import { World } from '@synod/simulation';
import { SimulatedCluster } from './simulated-cluster';

const SECOND_US = 1_000_000;
const KEYS = Array.from({ length: 24 }, (_, index) => `key/${index}`);

// Seeds seldom get here, because any write or lone read makes a leader without a majority step down within a second.
it.each([
  ['gets', ({ kv }: Synod) => Promise.all(KEYS.map((key) => kv.get(key)))],
  ['a snapshot', (synod: Synod) => synod.snapshot((snapshot) => Promise.all(KEYS.map((key) => snapshot.get(key))))],
])('a leader that does not know of its successor gives no old values to %s of several nodes', async (_, read) => {
  const world = new World({ seed: 1 });
  const shape = { consensus: 1, storage: 3, coordinators: 0, clients: 2, shards: 4, undisturbed: true };
  const cluster = new SimulatedCluster(world, { ...shape, logLimits: DEFAULT_LOG_LIMITS, sessionRetentionMs: 600_000 });
  const settle = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    const mark = (): void => void (isSettled = true);
    promise.then(mark, mark);
    expect(await world.run(() => isSettled)).toBe(true);
    return promise;
  };
  const ledBy = (index: number) =>
    cluster.storage[index]!.host!.statuses().filter(({ status }) => status.role === 'leader');
  cluster.start();
  await world.run(() => cluster.healthy);
  await world.run(world.now + 3 * SECOND_US);
  const [reader, writer] = cluster.clients.map(({ host }) => host!.client) as unknown as [Synod, Synod];
  await settle(Promise.all(KEYS.map((key) => reader.kv.put(key, 'old'))));
  await world.run(world.now + SECOND_US);

  // The leader of shard 0 has background work, and would notice the cut.
  const victim = [0, 1, 2].findLast((index) => ledBy(index).every(({ shard }) => shard !== 0)) as number;
  const { name } = cluster.storage[victim]!;
  const others = [...cluster.storage, cluster.clients[1]!].map((node) => node.name);
  world.network.cut(
    others.flatMap((other) => [
      { from: name, to: other },
      { from: other, to: name },
    ]),
  );
  await world.run(world.now + 2 * SECOND_US);
  await settle(Promise.all(KEYS.map((key) => writer.kv.put(key, 'new'))));
  expect(ledBy(victim)).not.toEqual([]);

  expect(await settle(read(reader))).toEqual(KEYS.map(() => 'new'));
});
