import { DiskFolder, saveBackup, totalsOf } from '@synod/backup';
import { jobRowKey } from '@synod/messages';
import { readStoreState, remainingMoves, StoreAdmin } from '@synod/metadata';
import { surveyRoot } from '@synod/routing';
import type { Client } from '@synod/sdk';
import { onCluster, type TestProcess } from '@synod/simulator';

const AUTO = { shards: 1, autoSplits: true };
const THREE_NODES = { ...AUTO, storage: 3 };
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const hashedShards = ({ store }: Client): number => store.routing.map.heirsOf(0).length;

async function fill(synod: Pick<Client, 'kv'>, prefix: string, count: number): Promise<void> {
  await Promise.all(range(count).map((at) => synod.kv.put(`${prefix}${at}`, 'x'.repeat(1_000))));
}

async function addNodes({ cluster, synod, sleep }: TestProcess, count: number): Promise<void> {
  await fill(synod, 'k', 50);
  for (let added = 0; added < count; added++) cluster.addStorage().start();
  await sleep(40_000);
  expect(synod.store.routing.nodes('storage-shard')).toHaveLength(3 + count);
}

it.each([
  ['a large shard splits until its parts are small enough', 'k', true, 4],
  ['one large hash tag causes no split', '{tag}', true, 1],
  ['a large shard stays whole without auto', 'k', false, 1],
])('%s', (_name, prefix, autoSplits, count) =>
  onCluster(
    async ({ synod, asOperator, sleep }) => {
      await new StoreAdmin(asOperator()).changeSettings({ splitBytes: 100_000 });
      await fill(synod, prefix, 300);
      await sleep(40_000);
      expect(hashedShards(synod)).toBe(count);
      expect(await synod.kv.entries({ prefix }).toArray()).toHaveLength(300);
    },
    { shards: 1, autoSplits },
  )(),
);

it.each<[string, number, (synod: Client, at: number) => Promise<unknown>]>([
  ['reads of many keys split a shard', 2, ({ kv }, at) => kv.get(`k${at}`)],
  ['reads of one tag cause no split', 1, ({ kv }, at) => kv.get(`{tag}${at}`)],
  ['lists cause no split', 1, ({ kv }, at) => kv.entries({ prefix: `k${at}` }).toArray()],
  [
    'transactions over several keys cause no split',
    1,
    (synod, at) =>
      synod.transaction((tx) => Promise.resolve(range(3).forEach((each) => tx.put(`k${at * each}/${at}`, 'v')))),
  ],
])('%s', (_name, count, operation) =>
  onCluster(async ({ synod, asOperator, sleep }) => {
    await new StoreAdmin(asOperator()).changeSettings({ splitLoad: 4 });
    for (const round of range(100))
      await Promise.all([sleep(1_000), ...range(6).map((at) => operation(synod, 6 * round + at))]);
    expect(hashedShards(synod)).toBe(count);
  }, THREE_NODES)(),
);

it(
  'two more nodes get their share at once',
  onCluster(async (process) => {
    await addNodes(process, 2);
    expect(hashedShards(process.synod)).toBe(8);
    expect(remainingMoves(await readStoreState(process.asOperator()))).toEqual([]);
    expect(await process.synod.status()).toMatchObject({ shards: 9, shardsWithLeader: 9 });
  }, THREE_NODES),
);

it(
  'more nodes cause no split without auto',
  onCluster(
    async (process) => {
      await addNodes(process, 2);
      expect(hashedShards(process.synod)).toBe(1);
    },
    { ...THREE_NODES, autoSplits: false },
  ),
);

it(
  'no split is ordered while moves are paused',
  onCluster(async (process) => {
    await new StoreAdmin(process.asOperator()).changeSettings({ paused: true });
    await addNodes(process, 2);
    expect((await readStoreState(process.asOperator())).descriptors).toEqual([]);
  }, THREE_NODES),
);

it.each([
  ['one more node gets its share after the grace time', false, 8, 512],
  ['a node that replaces another causes no split', true, 1, 4_096],
])('%s', (_name, drains, count, mebibytes) =>
  onCluster(async (process) => {
    const admin = new StoreAdmin(process.asOperator());
    await admin.changeSettings({ graceMs: 120_000 });
    await addNodes(process, 1);
    expect(hashedShards(process.synod)).toBe(1);
    const { store } = process.synod.store.routing;
    expect(store.splitLimits.splitBytes).toBe(4_096 * 2 ** 20);
    if (drains) await admin.drain('storage-1');
    await process.sleep(120_000);
    expect(store.splitLimits.splitBytes).toBe(mebibytes * 2 ** 20);
    expect(hashedShards(process.synod)).toBe(count);
  }, THREE_NODES)(),
);

it(
  'the survey of a root divides a large tag, whichever heir has it',
  onCluster(async (process) => {
    const { synod } = process;
    await addNodes(process, 2);
    await fill(synod, '{tag}', 200);
    expect(synod.store.routing.shardOf(Buffer.from('tag'))).not.toBe(0);
    const all = { shard: 0, start: Buffer.alloc(0), end: Buffer.alloc(0) };
    const pieces = await surveyRoot(synod.store.router, synod.store.routing.map, {
      ...all,
      limit: 1_000,
      pieceBytes: 25_000,
    });
    expect(pieces.filter(({ start }) => start.includes('{tag}')).length).toBeGreaterThanOrEqual(8);
    expect(pieces.reduce((sum, { bytes }) => sum + bytes, 0) / 250_000).toBeCloseTo(1, 1);
  }, THREE_NODES),
);

it(
  'one shard takes a burst of far more transactions than it admits at a time',
  onCluster(async ({ synod }) => {
    await Promise.all(
      range(4_000).map((at) => synod.transaction(async (tx) => tx.put(`k${at}`, (await tx.get(`k${at}`)) ?? 'v'))),
    );
    expect(await synod.kv.entries({ prefix: 'k' }).toArray()).toHaveLength(4_000);
  }, AUTO),
);

it(
  'a backup whose pieces start among the rows of a job omits these rows',
  onCluster(async ({ synod, cluster }) => {
    await fill(synod.stored, jobRowKey('j').toString(), 50);
    await fill(synod, 'k', 5);
    const vault = cluster.world.addNode('vault', () => ({}), { role: 'client' });
    vault.start();
    const folder = new DiskFolder(vault.disk.port(vault.incarnation!));
    expect(totalsOf(await saveBackup(synod.store, folder, { partBytes: 5_000 }))).toMatchObject({ keyCount: 5 });
  }, AUTO),
);

it(
  'a list counts as load of every hashed shard',
  onCluster(async ({ synod, cluster }) => {
    await fill(synod, 'k', 5);
    const loads = [0, 1].map((shard) =>
      jest.spyOn(cluster.storage[0]!.host!.replicas.hosts.get(shard)!.load, 'record'),
    );
    await synod.kv.entries({ prefix: 'k' }).toArray();
    expect(loads.map(({ mock }) => mock.calls.filter(([{ kind }]) => kind === 'list').length)).toEqual([1, 1]);
  }),
);
