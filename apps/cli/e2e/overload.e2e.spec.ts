import { eventually } from '@synod/harness';
import { fixedPorts } from '@synod/launcher';
import { storageProtocol } from '@synod/messages';
import { dialCluster, FailoverClient } from '@synod/routing';
import { connect, openClient, type Synod, type SynodError } from '@synod/sdk';
import { Place, type ReadyLine, REPLICATED_STORE } from './test-cluster';

const times = <T>(count: number, make: (index: number) => T) =>
  Array.from({ length: count }, (_, index) => make(index));

let place: Place;
let ready: ReadyLine;
let bystander: Synod;
let crowd: Synod[];

beforeAll(async () => {
  place = await Place.find();
  ready = await place.start(REPLICATED_STORE);
  bystander = await connect({ endpoints: ready.consensus });
  crowd = await Promise.all(times(10, () => connect({ endpoints: ready.consensus })));
});
afterAll(async () => {
  await Promise.all([bystander, ...crowd].map((each) => each.close()));
  await place.remove();
});

function page(node: number, name: string): Promise<Response> {
  return fetch(`http://127.0.0.1:${fixedPorts(place.portBase)('storage-shard', node).http}/${name}`);
}

async function total(metric: string): Promise<number> {
  const pages = await Promise.all(ready.storage.map(async (_, node) => (await page(node, 'metrics')).text()));
  const samples = pages.join('\n').matchAll(new RegExp(`^${metric}\\S* (\\d+)$`, 'gm'));
  return [...samples].reduce((sum, [, value]) => sum + Number(value), 0);
}

/** Waits for a load. Fails if a get of another client or a health check fails meanwhile. */
async function beside<T>(load: Promise<T>): Promise<T> {
  let isOver = false;
  void Promise.allSettled([load]).then(() => (isOver = true));
  for (let count = 0; !isOver; count++) {
    await bystander.kv.get(`unrelated/${count}`);
    const health = await page(count % ready.storage.length, 'healthz');
    await health.text();
    expect(health.status).toBe(200);
  }
  return load;
}

it('200 watches on ten connections receive 4,000 puts, which the nodes send about once for each connection', async () => {
  const watches = times(200, (index) => crowd[index % 10]!.kv.watch('feed/'));
  await Promise.all(watches.map((watch) => watch.ready));
  const counts = watches.map(async (watch) => {
    let count = 0;
    for await (const { changes } of watch) if ((count += changes.length) >= 4_000) break;
    return count;
  });
  await beside(
    Promise.all([...counts, ...times(4_000, (index) => crowd[0]!.kv.put(`feed/${index}`, 'x'.repeat(100)))]),
  );
  expect(new Set(await Promise.all(counts))).toEqual(new Set([4_000]));
  expect(await total('synod_store_watch_changes_total')).toBeLessThan(2 * 10 * 4_000);
});

it('a node refuses a flood of pages, serves others meanwhile, and the doctor names the cause', async () => {
  await Promise.all(times(1_000, (index) => bystander.kv.put(`{rows}/${index}`, 'x')));
  const client = await openClient({ endpoints: ready.consensus });
  const link = await dialCluster({ endpoints: ready.consensus });
  const streams = new FailoverClient(link.ports, storageProtocol());
  try {
    const [start, end] = [Buffer.from('{rows}/'), Buffer.from('{rows}0')];
    await client.kv.get(start);
    const { routing, router, timestamps } = client.store;
    const shard = routing.shardOf(start);
    const scan = { kind: 'scan', shard, start, end, limit: 1_000, readTs: await timestamps.next() } as const;
    const answers = times(4_000, () =>
      streams
        .askAt(router.leaderOf(shard)!, scan, 60e6)
        .catch((error: SynodError) => error)
        .then(({ kind }) => kind),
    );
    expect(new Set(await beside(Promise.all(answers)))).toEqual(new Set(['scan', 'overloaded']));
  } finally {
    streams.close();
    link.release();
    await client.close();
  }
  expect(await total('synod_requests_shed_total')).toBeGreaterThan(0);
  await eventually('the end of the overload', async () => (await total('synod_overloaded')) === 0);
  expect((await place.synod(['doctor'])).output).toMatch(/was overloaded[^]*Storage\/scan\s+from\s+127\.0\.0\.1:\d+/);
});
