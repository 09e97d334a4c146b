import { encodeKeyLists, keyListPrefix, keyName } from '@synod/engine';
import { jobRowKey, Namespace } from '@synod/messages';
import { MemoryCluster, serveMemoryCoordinator } from '@synod/store-client/testing';
import type { AcceptedJob } from '../job';
import { removeOldRows } from './old-rows';
import { closeOutput, openOutput } from './output-gate';

/** Opens the output of a job over some old keys. */
async function bench(prefix: string, old: readonly string[]) {
  const cluster = new MemoryCluster();
  serveMemoryCoordinator(cluster, 'txn-coordinator-1', 'coordinator:1');
  const { time } = cluster;
  const client = cluster.client();
  const put = (keys: readonly string[]) => time.until(Promise.all(keys.map((key) => client.kv.put(key, 'value'))));
  const job = {
    output: { kind: 'store', prefix: Buffer.from(prefix).toString('base64') },
    settings: {},
  } as AcceptedJob;
  await put(old);
  await time.until(openOutput(client, 'job', () => Promise.resolve()));
  return {
    ...{ cluster, client, time, put },
    async write(names: readonly string[]) {
      await put(names.map((name) => prefix + name));
      for (const [part, list] of encodeKeyLists(names.map((name) => keyName(Buffer.from(name)))))
        await time.until(client.kv.put(jobRowKey('job', `${keyListPrefix(part)}/m0/0`), list));
    },
    replace: (heldMax?: number) => time.until(removeOldRows(client, 'job', job, heldMax)),
    stored: async (below = prefix) =>
      (await time.until(client.kv.scan({ prefix: below }))).rows.map(({ key }) => key.toString()),
  };
}

const numbered = (start: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${start}${1_000 + at}`);

it('a replaced prefix ends with exactly the results, also if they exceed the held keys', async () => {
  const results = [...numbered('k', 40), 'long'.repeat(40)];
  for (const heldMax of [undefined, 7]) {
    const job = await bench('out/', ['out', 'out0', ...numbered('out/k', 1_200)]);
    await job.write(results);
    await job.put(numbered('out/meanwhile', 20));
    await job.replace(heldMax);
    expect(await job.stored('out')).toEqual(['out', ...results.map((name) => `out/${name}`), 'out0']);
  }
});

it('a job without results empties its output', async () => {
  const job = await bench('out/', ['out/a', 'out/b']);
  await job.replace();
  expect(await job.stored()).toEqual([]);
});

it('the empty prefix loses neither the rows of jobs nor the keys of another namespace', async () => {
  const foreign = Namespace.of('shop').keys.add(Buffer.from('a')).toString();
  const job = await bench('', ['a', foreign]);
  await job.replace();
  expect(await job.stored()).toEqual([foreign, jobRowKey('job').toString()].sort());
});

it('a deposed master deletes nothing once its successor has closed the output', async () => {
  const job = await bench('out/', []);
  await job.write(['a', 'b']);
  const successor = job.cluster.client('other:0');
  const scan = job.client.reader.scan.bind(job.client.reader);
  jest
    .spyOn(job.client.reader, 'scan')
    .mockImplementationOnce((...request) => closeOutput(successor, 'job').then(() => scan(...request)));
  const error = await job.replace().catch((refusal: unknown) => refusal);
  expect(await job.stored()).toEqual(['out/a', 'out/b']);
  expect(error).toMatchObject({ kind: 'failed-precondition' });
});
