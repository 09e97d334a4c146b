import { onCluster, type TestProcess } from './quiet-cluster';

const SHAPE = { consensus: 3, storage: 3, coordinators: 2, shards: 8 };
const WRITERS = 8;

/** Stalls every server again and again, each at its own moments. Returns a function that ends the stalls. */
function starve({ cluster, sleep }: TestProcess, stallMs: number, runMs: number) {
  let isOver = false;
  const stalls = cluster.servers.map(async (node, index) => {
    for (let count = 0; !isOver; count++) {
      await sleep(runMs);
      node.pause();
      await sleep(Math.round(stallMs * (1 - ((count * (index + 3) + index) % 11) / 20)));
      node.resume();
    }
  });
  return async () => {
    isOver = true;
    await Promise.all(stalls);
  };
}

/** Runs transactions that never conflict, and writes of coordination keys. */
async function work({ cluster, synod, sleep }: TestProcess, seconds: number) {
  const endUs = cluster.world.now + seconds * 1_000_000;
  const { leaderChanges } = cluster.watcher;
  const counts = { commits: 0, repeats: 0, failures: [] as string[] };
  const transact = async (writer: number) => {
    let attempts = 0;
    await synod.transaction(async (txn) => {
      if (attempts++ > 0) counts.repeats++;
      await txn.get(`a/${writer}/${cluster.world.now}`);
      for (const name of 'abc') txn.put(`${name}/${writer}/${cluster.world.now}`, '');
    });
    counts.commits++;
  };
  const repeat = async (call: () => Promise<unknown>) => {
    for (; cluster.world.now < endUs; await sleep(500))
      await call().catch((error: unknown) => counts.failures.push(String(error)));
  };
  await Promise.all([
    ...Array.from({ length: WRITERS }, (_, writer) => repeat(() => transact(writer))),
    repeat(() => synod.coordination.put('key', '')),
  ]);
  return { ...counts, elections: cluster.watcher.leaderChanges - leaderChanges };
}

describe.each([
  [1_600, 200],
  [2_500, 1_000],
])('nodes that stall for up to %i ms, and then run for %i ms', (stallMs, runMs) => {
  it(
    'are soon no longer taken for dead',
    onCluster(async (process) => {
      await work(process, 1);
      const end = starve(process, stallMs, runMs);
      await work(process, 30);
      const counts = await work(process, 60);
      await end();
      expect(counts).toMatchObject({ elections: 0, failures: [] });
      // A connection that is seldom used forgets that its node is slow.
      expect(counts.repeats).toBeLessThan(counts.commits / 10);
    }, SHAPE),
    120_000,
  );
});
