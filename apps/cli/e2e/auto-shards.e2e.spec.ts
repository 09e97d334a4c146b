import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '@synod/harness';
import { outlineShards, readStoreState } from '@synod/metadata';
import { connect, type Synod } from '@synod/sdk';
import { operating } from './elastic/operated-cluster';
import { Place } from './test-cluster';

const GROUPS = ['a', 'b', 'c', 'd'];
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

async function printed(place: Place, ...args: string[]): Promise<string> {
  const { code, output } = await place.synod(args);
  if (code !== 0) throw new Error(`synod ${args.join(' ')} ended with ${code}: ${output}`);
  return output;
}

/** Sends numbered messages and watched writes. Returns a function that stops, and checks that all have arrived in order. */
async function startMessages(synod: Synod): Promise<() => Promise<void>> {
  const handled: { group: string; round: number }[] = [];
  const worker = synod.queues.work<(typeof handled)[number]>(
    'mail',
    { concurrency: 4 },
    ({ data }) => void handled.push(data),
  );
  const watch = synod.kv.watch('sent/');
  await watch.ready;
  const seen: string[] = [];
  let [round, isOver] = [0, false];
  const send = async (): Promise<void> => {
    for (; !isOver; round++) {
      await Promise.all(
        GROUPS.map((group) => synod.queues.enqueue('mail', { group, round }, { group, id: group + round })),
      );
      await Promise.all([synod.kv.put(`sent/${round}`, ''), pause(100)]);
    }
    await synod.kv.put('sent/end', '');
  };
  const follow = async (): Promise<void> => {
    for await (const { changes } of watch) {
      seen.push(...changes.map(({ key }) => key));
      if (seen.at(-1) === 'sent/end') return;
    }
  };
  const ended = Promise.all([send(), follow()]);
  ended.catch(() => undefined); // The returned function reports the error.
  return async () => {
    isOver = true;
    await ended;
    expect(seen).toEqual([...range(round), 'end'].map((each) => `sent/${each}`));
    await eventually('all messages', () => handled.length >= GROUPS.length * round);
    await worker.close();
    for (const group of GROUPS)
      expect(handled.filter((each) => each.group === group).map((each) => each.round)).toEqual(range(round));
  };
}

it(
  'an auto cluster grows from three nodes to five under load, and ends balanced with nothing lost',
  () =>
    operating({ shards: 'auto', mode: 'secure' }, async (cluster, load, client) => {
      const hashed = async () => outlineShards(await readStoreState(client.etcd)).filter(({ slots }) => slots);
      const enqueueLate = () =>
        Promise.all(range(20).map((at) => client.queues.enqueue('late', at, { id: `id${at}` })));
      await Promise.all(range(2_000).map((at) => client.kv.put(`old/${at}`, 'x'.repeat(500))));
      await enqueueLate();
      const checkMessages = await startMessages(client);
      await load.progress();
      expect(await hashed()).toHaveLength(1);

      await cluster.addStorage();
      await cluster.addStorage();
      await cluster.synod('moves', '--wait');

      const shards = await hashed();
      expect(shards.map(({ slots: [first, end] = [0, 0] }) => end - first)).toEqual(Array(8).fill(2_048));
      for (const id of cluster.ids('storage-shard')) {
        const held = shards.filter(({ report }) => report.members.some(({ nodeId }) => nodeId === id));
        expect([4, 5, 6]).toContain(held.length);
      }
      await eventually('one or two leaders on each node', async () => {
        const { balance } = JSON.parse(await cluster.synod('shards', '--json')) as { balance: { leaders: number }[] };
        return balance.every(({ leaders }) => leaders === 1 || leaders === 2);
      });
      await cluster.healthy();
      await checkMessages();
      await enqueueLate();
      expect(await client.queues.counts('late')).toMatchObject({ waiting: 20 });
      expect(await client.kv.entries({ prefix: 'old/' }).toArray()).toHaveLength(2_000);
    }),
  240_000,
);

it('a backup of one shard restores into an auto cluster that splits meanwhile, and from there into sixteen shards', async () => {
  const value = `word ${' '.repeat(30_000)}`;
  const keys = range(600).map((at) => `doc/${1_000 + at}`);
  const places: Place[] = [];
  try {
    for (const shards of ['1', 'auto', '16']) {
      const [source, place] = [places.at(-1), await Place.find()];
      places.push(place);
      await place.start(['--single', '--shards', shards]);
      await printed(place, 'settings', '--split-size', '7MB');
      await using synod = await connect({ endpoints: [place.endpoint] });
      if (source !== undefined) await printed(place, 'backup', 'restore', path.join(source.folder, 'backup'));
      else await Promise.all([synod.queues.enqueue('mail', 1), ...keys.map((key) => synod.kv.put(key, value))]);
      if (shards === 'auto') await eventually('three splits', async () => (await synod.status()).shards >= 5);
      expect(JSON.parse(await printed(place, 'shards', '--json'))).toMatchObject({ autoSplits: shards === 'auto' });
      const entries = await synod.kv.entries({ prefix: 'doc/' }).toArray();
      expect(entries.filter((entry) => entry.value === value).map(({ key }) => key)).toEqual(keys);
      expect(await synod.queues.counts('mail')).toMatchObject({ waiting: 1 });
      await printed(place, 'backup', 'save', path.join(place.folder, 'backup'));

      const output = path.join(place.folder, 'counts');
      await printed(
        place,
        'jobs',
        'run',
        'wordcount',
        '--input',
        'store:doc/',
        '--output',
        output,
        '--split-size',
        '2MB',
      );
      expect(
        readdirSync(output)
          .map((part) => readFileSync(path.join(output, part), 'utf8'))
          .join(''),
      ).toBe('word\t600\n');
    }
  } finally {
    for (const place of places) await place.remove();
  }
}, 240_000);
