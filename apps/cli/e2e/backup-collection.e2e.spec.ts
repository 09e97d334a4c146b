import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { restoreCollection } from '@synod/backup';
import { builtProgram, eventually, type Finished, LoggedProcess } from '@synod/harness';
import { Layout } from '@synod/records';
import { rangeOf } from '@synod/routing';
import { type AnyRecord, type Client, type Collection, gte, openClient } from '@synod/sdk';
import { namedTarget } from '../src/session';
import { Place } from './test-cluster';

const DECLARATION = { key: ['id'], indexes: { byCity: ['city'], byCode: { fields: ['code'], unique: true } } };
const ORDERS = Array.from({ length: 1_500 }, (_, id) => ({ id, code: `c${id}`, city: id % 7 }));
const WHOLE = '1500 records and 3000 index rows agree\n';

let place: Place;
let certsDir: string;
let synod: Client;
let orders: Collection;
let follower: LoggedProcess;
let beforeTs: bigint;

const run = (line: string): Promise<Finished> =>
  place.synod(line.split(' '), { cwd: place.folder, env: { SYNOD_CERTS_DIR: certsDir } });
const recordsOf = async (name: string): Promise<AnyRecord[]> => (await synod.collection(name)).find({}).toArray();

async function printed(line: string, expectedCode = 0): Promise<string> {
  const { code, output } = await run(line);
  if (code !== expectedCode) throw new Error(`${line} ended with ${code}: ${output}`);
  return output;
}

/** Waits until the followed folder has the present moment, and returns that moment. */
async function savedMoment(): Promise<bigint> {
  const ts = await synod.store.timestamps.next();
  await synod.kv.put('mark', '');
  await eventually('the follower to save the moment', async () => {
    const { windows } = JSON.parse(await printed('backup status vault --json')) as {
      windows: { throughTimestamp: string }[];
    };
    return BigInt(windows.at(-1)!.throughTimestamp) >= ts;
  });
  return ts;
}

/** Leaves a restore that has written some records. A signal could not stop the command at a known point. */
async function interruptRestore(name: string): Promise<void> {
  const { store } = synod;
  const from = new Layout('orders');
  const { rows, readTs: timestamp } = await store.firstPage(rangeOf({ prefix: from.prefix }), { limit: 1 });
  const stray = { key: from.keyAt(from.recordPlace(['id'], { id: -1 })), value: from.recordValue('{"id":-1}', []) };
  async function* pages() {
    yield { rows: [...rows, stray], fraction: 0 };
    throw new Error('stopped');
  }
  const restoring = restoreCollection(store, { from, to: new Layout(name), open: async () => ({ timestamp, pages }) });
  await expect(restoring).rejects.toThrow('stopped');
}

beforeAll(async () => {
  place = await Place.find();
  ({ certsDir = '' } = await place.start(['--single', '--shards=16', '--secure']));
  synod = await openClient(await namedTarget({ endpoints: place.endpoint, certsDir }));
  await synod.collection('orders', DECLARATION);
  orders = await synod.collection('orders');
  await Promise.all(ORDERS.slice(0, 1_000).map((order) => orders.insert(order)));
  const connection = ['--endpoints', place.endpoint, '--certs-dir', certsDir];
  follower = new LoggedProcess('follower', {
    program: builtProgram('cli'),
    flags: ['backup', 'follow', path.join(place.folder, 'vault'), '--interval', '100ms', ...connection],
    folder: place.folder,
  });
  await follower.logged('is current');
  await Promise.all(ORDERS.slice(1_000).map((order) => orders.insert(order, { ttlMs: 1e9 })));
  await printed('backup save saved');
  beforeTs = await savedMoment();
});

afterAll(async () => {
  await follower.end('SIGTERM');
  await synod.close();
  await place.remove();
});

// The tests follow one cluster through its life, in this order.
describe('the restore of one collection', () => {
  it('brings back the moment before a deletion, and the follower saves the copy', async () => {
    await orders.find({ id: gte(900) }, { index: 'key' }).deleteMany();
    await savedMoment();
    expect(await printed(`backup restore vault --at ${beforeTs} --collection orders --as orders-before`)).toMatch(
      /^Restored 1500 records of orders as of \S+Z into the collection orders-before\.\n$/,
    );
    expect(await recordsOf('orders')).toEqual(ORDERS.slice(0, 900));
    await savedMoment();
    await printed('backup restore vault --collection orders-before --as again');
    expect(await recordsOf('again')).toEqual(ORDERS);
    expect(await printed('collection check again')).toBe(WHOLE);
  });

  it.each([
    ['saved --collection orders', 1, 'never overwrites'],
    ['saved --collection order', 1, 'it has "orders".'],
    ['saved --as x', 2, '--as needs --collection'],
    ['saved --collection=', 1, 'the name of a collection'],
    ['saved --collection orders --as=', 1, 'the name of a collection'],
    ['saved --collection orders --as x --at 2020-01-01T00:00Z', 1, '--at needs a folder'],
  ])('refuses %s', async (args, code, text) => {
    expect(await printed(`backup restore ${args}`, code)).toContain(text);
  });

  it('needs the right to the new name, and no other', async () => {
    await printed('role add clerk --collection mine --read-collection shown');
    await printed('user add clerk --role clerk --no-password');
    await printed('certs add user clerk');
    const restore = 'backup restore saved --collection orders --user clerk --as';
    expect(await printed(`${restore} shown`, 1)).toContain('may not write the collection "shown"');
    await printed(`${restore} mine`);
    expect(await printed('collection check mine --user clerk')).toBe(WHOLE);
  });

  it('is marked after an interruption, until it is repeated or dropped', async () => {
    await Promise.all(['half', 'junk'].map(interruptRestore));
    expect(await printed('collection list')).toMatch(/^half +key +id +yes +restoring$/m);
    expect(await printed('collection export half', 1)).toContain('its restore is unfinished');
    expect(await printed('backup restore saved --collection orders --as half')).toContain('Replaced an unfinished');
    expect(await recordsOf('half')).toEqual(ORDERS);
    await printed('collection drop junk --yes');
    expect(await printed('collection list')).not.toMatch(/junk|restoring/);
  });

  it('builds the indexes that were not ready, and fails for one with duplicates', async () => {
    const indexes = { late: ['code'], unfit: { fields: ['city'], unique: true } };
    const onProgress = (): never => {
      throw new Error('stopped');
    };
    await expect(synod.collection('again', { key: ['id'], indexes }, { onProgress })).rejects.toThrow('stopped');
    const output = await printed(`backup restore vault --at ${await savedMoment()} --collection again --as built`, 1);
    expect(output).toContain('Built the index late');
    expect(output).toMatch(/error: the records are restored, but the index unfit .*have the same city/);
    expect(await printed('collection check built')).toBe('1500 records and 4500 index rows agree\n');
  });

  it('brings a dropped collection back onto split shards, under an open watch', async () => {
    for (const name of ['orders-before', 'again', 'mine', 'half', 'built']) await (await synod.collection(name)).drop();
    await printed('settings --split-size 50kB');
    const layout = new Layout('orders');
    const last = layout.keyAt(layout.recordPlace(['id'], { id: 899 }));
    const { routing } = synod.store;
    await eventually('a cut in the collection', () => routing.shardOf(layout.prefix) !== routing.shardOf(last));
    await orders.drop();
    const watch = orders.watch();
    await watch.ready;
    await printed('backup restore saved --collection orders');
    const seen: AnyRecord[] = [];
    for await (const { changes } of watch)
      if (seen.push(...changes.map(({ record }) => record!)) >= ORDERS.length) break;
    expect(seen.sort((a, b) => Number(a['id']) - Number(b['id']))).toEqual(ORDERS);
    expect(await printed('collection check orders')).toBe(WHOLE);
    await expect(orders.insert({ id: -1, code: 'c1499' })).rejects.toMatchObject({ details: { index: 'byCode' } });
  });
});

it('a job refuses a half-restored collection', async () => {
  await interruptRestore('part');
  const program = path.join(place.folder, 'count.ts');
  const source = "export default defineJob({ map: ({ emit }) => emit('rows', 1), reduce: 'sum' });";
  writeFileSync(program, `import { defineJob } from 'synod/jobs';\n${source}`);
  const count = async (name: string): Promise<unknown> =>
    (await synod.jobs.run(program, { input: `collection:${name}`, output: `store:${name}/` })).done();
  await expect(count('part')).rejects.toThrow('its restore is unfinished');
  await count('orders');
  expect(await synod.kv.get('orders/rows')).toBe('1500');
});
