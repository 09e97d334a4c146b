import { jobRowKey } from '@synod/messages';
import { MemoryCluster } from '@synod/store-client/testing';
import { type AcceptedJob, bytesOf, type SizedSplit } from '../job';
import { clusterStore } from './cluster-store';

const JOB = {
  token: undefined,
  settings: {},
  input: { kind: 'files', glob: '/in' },
  output: { kind: 'store', prefix: '' },
} as AcceptedJob;
const KEYS = Array.from({ length: 100 }, (_, index) => `in/${100 + index}`);
const leading = () => Promise.resolve();

async function bench({ keys = KEYS } = {}) {
  const cluster = new MemoryCluster();
  const { time } = cluster;
  const client = cluster.client();
  await time.until(Promise.all(keys.map((key) => client.kv.put(key, 'text'))));
  const rows = { prefix: Buffer.from('in/'), readTs: cluster.nextTs(), token: undefined };
  const keysOf = ({ split }: SizedSplit) =>
    split.store!.ranges!.flatMap(({ shard, start, end }) =>
      keys.filter((text) => {
        const key = Buffer.from(text);
        return (
          client.routing.shardOf(key) === shard &&
          key.compare(bytesOf(start as string)) >= 0 &&
          key.compare(bytesOf(end as string)) < 0
        );
      }),
    );
  const stored = async () => (await time.until(client.kv.scan({}))).rows.map(({ key }) => key.toString());
  return { time, client, rows, keysOf, stored, store: clusterStore(client, () => cluster.client()) };
}

describe('the splits of an input', () => {
  it.each([
    [1, 100],
    [50, 20],
    [500, 2],
    [9_999, 1],
  ])('of %i bytes hold each row once in %i tasks', async (splitBytes, count) => {
    const { time, store, rows, keysOf } = await bench({ keys: ['in', ...KEYS, 'in0'] });
    const splits = await time.until(store.split(rows, () => splitBytes));
    expect(splits).toHaveLength(count);
    expect(splits.flatMap(keysOf).sort()).toEqual(KEYS);
  });

  it('cover rows that were deleted after the snapshot', async () => {
    const { time, client, store, rows, keysOf } = await bench();
    await time.until(Promise.all(KEYS.map((key) => client.kv.delete(key))));
    expect((await time.until(store.split(rows, () => 50))).flatMap(keysOf).sort()).toEqual(KEYS);
  });

  it('are refused if no key has a prefix that needs keys', async () => {
    const { time, store, rows } = await bench({ keys: ['other'] });
    const refused = store.split({ ...rows, needsKeys: true }, () => 50);
    await expect(time.until(refused)).rejects.toMatchObject({ kind: 'not-found' });
    expect(await time.until(store.split(rows, () => 50))).toMatchObject([{ bytes: 0 }]);
  });
});

describe('a closed output', () => {
  it('leaves no row of its job, and keeps the rows of other jobs', async () => {
    const tasks = Array.from({ length: 1_100 }, (_, index) => jobRowKey('a', `m${index}`).toString());
    const { time, store, stored } = await bench({ keys: tasks });
    for (const job of ['a', 'a', 'ab']) await time.until(store.openOutput(job, JOB, leading));
    await time.until(store.closeOutput('a', JOB));
    expect(await stored()).toEqual([jobRowKey('ab').toString()]);
  });

  it('stays closed if a master is deposed between its check of the term and its commit', async () => {
    const { time, store, stored } = await bench({ keys: [] });
    const confirm = jest
      .fn<Promise<void>, []>()
      .mockImplementationOnce(() => store.closeOutput('a', JOB))
      .mockRejectedValue(new Error('deposed'));
    await expect(time.until(store.openOutput('a', JOB, confirm))).rejects.toThrow('deposed');
    expect(await stored()).toEqual([]);
  });
});
