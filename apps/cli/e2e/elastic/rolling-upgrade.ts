import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '@synod/harness';
import type { Synod } from '@synod/sdk';
import { STORE_VERSION } from '@synod/runtime';
import { type OperatedCluster, operating, type Release } from './operated-cluster';
import { OrderLoad } from './order-load';
import { PREVIOUS_RELEASE } from './previous-release';
import { SteadyLoad } from './steady-load';

/** Nodes that restart together, as those of one machine do. The only master shows each release to both workers. */
const FIRST = ['consensus-1', 'storage-shard-1', 'txn-coordinator-1', 'mapreduce-master-1'];
const SECOND = ['consensus-2', 'storage-shard-2'];
const THIRD = ['consensus-3', 'storage-shard-3', 'txn-coordinator-2'];
const JOB_KEYS = Array.from({ length: 200 }, (_, index) => `input/${index}`);

/**
 * Upgrades a cluster of the previous release, steps back with a majority, and finalizes. Applications with both SDKs work all the time.
 * @param ballastCount number of values of 100 kB. With 500, each shard has several chunks for a copy, and several parts for a comparison.
 */
export function rollingUpgrade(mode: 'plain' | 'secure', ballastCount: number): Promise<void> {
  const shape = { 'mapreduce-master': 1, 'mapreduce-worker': 2 };
  return operating({ release: 'previous', mode, shape }, async (cluster, load, client) => {
    await using older = await cluster.previous.sdk().connect(cluster.connectOptions);
    const olderLoad = new SteadyLoad(older, 'older/');
    const orders = await OrderLoad.start(client, 'present');
    const olderOrders = await OrderLoad.start(older, 'previous');
    const roll = async (ids: readonly string[], release: Release): Promise<void> => {
      await cluster.restart(ids, release);
      await cluster.healthy();
      await Promise.all([load, olderLoad, orders, olderOrders].map((each) => each.progress()));
    };
    const finalize = (): Promise<string> => cluster.synod('upgrade', 'finalize');
    const ballast = Array.from({ length: ballastCount }, (_, index) => `ballast/${index}`);
    for (const key of ballast) await client.kv.put(key, key.padEnd(100_000));
    await Promise.all(JOB_KEYS.map((key) => client.kv.put(key, 'word'.padEnd(100))));
    await expect(finalize()).rejects.toThrow('its nodes run an earlier release');

    await roll([...FIRST, 'mapreduce-worker-1'], 'present');
    await countOnBothWorkers(cluster, client, 'new-master');
    const job = await older.jobs.run('wordcount', { input: 'store:input/', output: 'store:words/' });
    await job.done();
    expect(await client.kv.get('words/word')).toBe(String(JOB_KEYS.length));

    // Replicas move from nodes of both releases.
    await cluster.addStorage();
    await cluster.synod('moves', '--wait');
    await roll(SECOND, 'present');
    await roll(THIRD, 'present');

    // The step back. Two nodes are a majority, so the previous release must understand all that the present one has logged.
    await roll(FIRST, 'previous');
    await roll(SECOND, 'previous');
    await countOnBothWorkers(cluster, client, 'old-master');
    for (const key of ballast) expect((await client.kv.get(key))?.trim()).toBe(key);

    await roll(FIRST, 'present');
    await expect(
      cluster.synod('upgrade', 'finalize', '--endpoints', cluster.connectOptions.endpoints[0]!),
    ).rejects.toThrow('still runs on consensus-2, mapreduce-worker-2, storage-shard-2');
    await roll([...SECOND, 'mapreduce-worker-2'], 'present');

    // The older SDK holds the last step back, and is refused after it.
    await expect(finalize()).rejects.toThrow(`(Synod ${PREVIOUS_RELEASE} or earlier)`);
    await olderLoad.verify();
    await olderOrders.verify();
    expect([orders.handledCount, olderOrders.handledCount]).not.toContain(0);
    const people = await client.collection('people', { key: ['id'] });
    await people.insertMany([1, 2, 3].map((id) => ({ id: `private-${id}` })));
    const firstCursor = async (): Promise<string> => (await people.find({}).page({ limit: 1 })).cursor ?? '';
    const after = await firstCursor();
    expect((await (await older.collection('people')).find({}).page({ after })).records).toHaveLength(2);
    await older.close();
    expect(await finalize()).toContain(`store version ${STORE_VERSION}`);
    await eventually(
      'encrypted cursors',
      async () => !Buffer.from(await firstCursor(), 'base64url').includes('private'),
    );
    expect((await people.find({}).page({ after })).records).toHaveLength(2);
    await load.progress();
    await using late = await cluster.previous.sdk().connect(cluster.connectOptions);
    const calls = [
      () => late.kv.get('late'),
      () => late.kv.put('late', ''),
      () => late.transaction(async (tx) => tx.put('late', '')),
      () => late.queues.enqueue('late', ''),
      async () => (await late.collection('orders')).insert({ id: 'late' }),
    ];
    for (const call of calls) await expect(call()).rejects.toThrow('the cluster has finalized an upgrade');
    await countOnBothWorkers(cluster, client, 'finalized');
    if (mode === 'plain') {
      const options = { input: 'store:input/', output: path.join(cluster.folder, 'late') };
      await expect(late.jobs.run('wordcount', options)).rejects.toThrow('only from the account that runs it');
    }
    await late.close();

    for (const id of ['consensus-1', 'storage-shard-1'])
      await expect(cluster.restart([id], 'previous')).rejects.toThrow(/does not start: .*format/);
    await cluster.restart(['consensus-1', 'storage-shard-1'], 'present');
    await cluster.healthy();
    await orders.progress();
    await orders.verify();
  });
}

/** Counts the input in a job whose map tasks wait until each of the two workers runs one. */
async function countOnBothWorkers({ folder }: OperatedCluster, client: Synod, name: string): Promise<void> {
  const [program, workers] = [path.join(folder, `${name}.ts`), path.join(folder, name)];
  mkdirSync(workers);
  writeFileSync(
    program,
    `import { readdirSync, writeFileSync } from 'node:fs';
    import { defineJob } from 'synod/jobs';
    export default defineJob({
      map({ emit }) {
        writeFileSync('${workers}/' + process.ppid, '');
        while (readdirSync('${workers}').length < 2) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
        emit('rows', 1);
      },
      reduce: 'sum',
    });`,
  );
  await (await client.jobs.run(program, { input: 'store:input/', output: `store:${name}/`, splitBytes: 1_000 })).done();
  expect(await client.kv.get(`${name}/rows`)).toBe(String(JOB_KEYS.length));
}
