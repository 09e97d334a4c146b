import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { slotOf } from '@synod/consistent-hashing';
import { eventually, type Finished } from '@synod/harness';
import type { Bound } from '@synod/records';
import { type Collection, connect, type Synod } from '@synod/sdk';
import { onTerminal, Place } from './test-cluster';

interface Shards {
  readonly shards: readonly { slots: object; pending: boolean; span: { start: Bound | null } | null }[];
  readonly splits: readonly object[];
}

const KEYS = Array.from({ length: 400 }, (_, index) => `k/${1_000 + index}`);
const ORDERS = KEYS.map((_, id) => ({ id, name: `n${1_000 + id}`.padEnd(100, '.') }));
const keyIn = (first: number, end: number): string =>
  KEYS.find((key) => first <= slotOf(Buffer.from(key)) && slotOf(Buffer.from(key)) < end) as string;
/** Keys in the two halves of shard 0. */
const [KEPT, MOVED] = [keyIn(0, 512), keyIn(512, 1_024)];

let place: Place;
let certsDir: string;
let synod: Synod;
let orders: Collection;

const at = (name: string): string => path.join(place.folder, name);
const run = (line: string): Promise<Finished> => place.synod([...line.split(' '), '--certs-dir', certsDir]);
const keysOf = async ({ kv }: Synod): Promise<string[]> => (await kv.entries('k/').toArray()).map(({ key }) => key);
const shards = async (): Promise<Shards> => JSON.parse(await succeed('shards --json')) as Shards;

async function succeed(line: string): Promise<string> {
  const { code, output } = await run(line);
  if (code !== 0) throw new Error(output);
  return output;
}

/** Counts the rows of an input in a job whose first tasks stand still during `split`. Its other tasks are planned before, and read after. */
async function countAcross(input: string, split: () => Promise<void>): Promise<number> {
  const [name = ''] = input.split(':');
  const [program, begun, resumed] = [at(`${name}.ts`), at(`${name}-begun`), at(`${name}-resumed`)];
  writeFileSync(
    program,
    `import { existsSync, writeFileSync } from 'node:fs';
    import { defineJob } from 'synod/jobs';
    export default defineJob({
      map({ emit }) {
        if (!existsSync('${begun}')) writeFileSync('${begun}', '');
        while (!existsSync('${resumed}')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
        emit('rows', 1);
      },
      reduce: 'sum',
    });`,
  );
  const job = await synod.jobs.run(program, { input, output: `store:${name}/`, splitBytes: 5_000 });
  await eventually('the first task', () => existsSync(begun));
  await split().finally(() => writeFileSync(resumed, ''));
  await job.done();
  return Number(await synod.kv.get(`${name}/rows`));
}

beforeAll(async () => {
  place = await Place.find();
  ({ certsDir = '' } = await place.start(['--single', '--shards=16', '--secure']));
  synod = await connect({ endpoints: [place.endpoint], certsDir });
  await synod.collection('orders', { key: ['id'], indexes: { byName: ['name'] } });
  orders = await synod.collection('orders');
  await Promise.all([
    ...KEYS.map((key) => synod.kv.put(key, 'v'.repeat(100))),
    ...ORDERS.map((each) => orders.insert(each)),
  ]);
});

afterAll(async () => {
  await synod.close();
  await place.remove();
});

// The tests follow one cluster through its life, in this order.
describe('splits in a secure cluster', () => {
  it('a collection splits by size under a running job', async () => {
    const count = await countAcross('collection:orders', async () => {
      expect(await succeed('settings --split-size 50kB --split-load 20000')).toMatch(/48.8 KiB.*\n--split-load +20000/);
      await eventually('cuts in the index and among the records', async () => {
        const cuts = (await shards()).shards.map(({ span, pending }) => !pending && span?.start?.index);
        return cuts.includes('byName') && cuts.includes('key');
      });
    });
    expect(count).toBe(ORDERS.length);
    expect(await succeed('shards')).toMatch(/^16 +… – orders byName \["n1\d*"\]…/m);
  });

  it('a record expires together with an index entry on another shard', async () => {
    await orders.insert({ id: 1e6, name: 'a' }, { ttlMs: 1_000 });
    await eventually('the expiry', async () => (await orders.get({ id: 1e6 })) === undefined);
    expect(await succeed('collection check orders')).toBe('400 records and 400 index rows agree\n');
  });

  it('synod shards split orders nothing without consent, or if one of the shards cannot split', async () => {
    const args = ['shards', 'split', '1', '--endpoints', place.endpoint, '--certs-dir', certsDir];
    const [asked, piped, ordered] = await Promise.all([
      onTerminal(args, { input: 'n\n' }),
      run('shards split 1'),
      run('shards split 1 16 --yes'),
    ]);
    expect(asked.text).toMatch(/cannot be undone.*Split 1 shard\?.*nothing was split/s);
    expect(piped.output).toContain('confirm with --yes');
    expect(ordered.output).toContain('shard 16 holds collections');
    expect([asked.code, piped.code, ordered.code]).toEqual([1, 2, 1]);
  });

  it('hashed shards split under a running job, and an open watch goes on', async () => {
    const watch = synod.kv.watch('k/');
    await watch.ready;
    const count = await countAcross('store:k/', async () => {
      expect(await succeed('shards split 0 15 0 --yes')).toContain('shard 0 has given the slots 512–1023 to shard');
    });
    expect(count).toBe(KEYS.length);
    expect((await shards()).shards.slice(0, 2)).toMatchObject([{ slots: { end: 512 } }, { slots: { end: 2_048 } }]);
    for (const key of [MOVED, KEPT]) await synod.kv.put(key, 'new');
    const changed: string[] = [];
    for await (const { changes } of watch) {
      changed.push(...changes.map(({ key }) => key));
      if (changed.includes(KEPT)) break;
    }
    expect(changed).toEqual([MOVED, KEPT]);
  });

  it('a backup of the cluster and one of its stopped folder restore every row', async () => {
    await succeed(`backup save ${at('online')}`);
    place.cluster.kill('SIGTERM');
    await place.cluster.ended();
    const saved = await place.synod([
      'backup',
      'save',
      at('offline'),
      '--data-dir',
      path.join(place.data, 'storage-shard-1'),
    ]);
    expect(saved.output).not.toContain('error');
    for (const backup of ['online', 'offline']) {
      const fresh = await Place.find();
      try {
        await fresh.start(['--single', '--shards=16']);
        const restore = ['backup', 'restore', at(backup)];
        if (backup === 'online')
          expect((await fresh.synod(restore)).err).toContain('the saved cluster checked its users');
        expect(await fresh.synod([...restore, '--allow-open-cluster'])).toMatchObject({ code: 0 });
        await using restored = await connect({ endpoints: [fresh.endpoint] });
        expect([await keysOf(restored), await restored.kv.get(MOVED)]).toEqual([KEYS, 'new']);
        expect(await (await restored.collection('orders')).find({}, { index: 'byName' }).toArray()).toEqual(ORDERS);
      } finally {
        await fresh.remove();
      }
    }
  });
});
