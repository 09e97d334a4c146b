// Fills one namespace of a secure cluster beyond its quota, and tries every door. The tests run in their order.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import type { Quota } from '@synod/metadata';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { type Collection, connect, type Synod } from '@synod/sdk';
import { Place } from './test-cluster';

const FILES = { count: 60, bytes: 50_000 };
const MESSAGES = 30;
const REFUSAL = { kind: 'no-space', details: { reason: 'quota-exceeded', namespace: 'photos' } };
const REFUSAL_TEXT = 'the namespace photos has used up its quota of 2 MiB';
const COPY_JOB = `import { defineJob } from 'synod/jobs';
  export default defineJob({ map: ({ key, emit }) => emit(key, 'seen') });`;
const STORE = serviceDefinition('synod.store.v1.Store');

let place: Place;
let certsDir: string;
let photos: Synod;
let shop: Synod;
let albums: Collection<{ id: number; owner: string; views: number }>;
let material: TlsMaterial;
let channels: GrpcChannels;

const times = <T>(count: number, each: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => each(at));
const inNamespace = (name: string) => ({ deadlineMs: 30_000, metadata: { 'synod-namespace': name } });
const addressOf = async (role: string) =>
  (await photos.status()).nodes.find(({ service }) => service === role)!.address;

async function printed(line: string, expectedCode = 0): Promise<string> {
  const options = { cwd: place.folder, env: { SYNOD_CERTS_DIR: certsDir } };
  const { code, output } = await place.synod(line.split(' '), options);
  if (code !== expectedCode) throw new Error(`${line} ended with ${code}: ${output}`);
  return output;
}

async function isRefused(): Promise<boolean> {
  try {
    await photos.kv.put('probe', '');
    return false;
  } catch (error) {
    expect(error).toMatchObject(REFUSAL);
    return true;
  }
}

async function start(): Promise<void> {
  certsDir = (await place.start(['--single', '--shards=4', '--secure'])).certsDir ?? '';
}

beforeAll(async () => {
  place = await Place.find();
  await start();
  photos = await connect({ endpoints: [place.endpoint], certsDir, namespace: 'photos' });
  shop = await connect({ endpoints: [place.endpoint], certsDir, namespace: 'shop' });
  material = new TlsMaterial(clientTlsFiles(certsDir, 'root'), silentLog);
  channels = new GrpcChannels({}, channelTls(material));
  albums = await photos.collection('albums', { key: ['id'], indexes: { byOwner: ['owner'] } });
  await albums.insertMany(times(20, (id) => ({ id, owner: `owner ${id % 2}`, views: 0 })));
  for (let at = 0; at < MESSAGES; at++)
    await photos.queues.enqueue('resize', at, [{}, { group: 'one' }, { id: `${at}`, resultTtlMs: 60_000 }][at % 3]);
  await photos.queues.enqueue('by hand', 1);
});

afterAll(async () => {
  channels.close();
  material.close();
  await Promise.all([photos.close(), shop.close()]);
  await place.remove();
});

it('a namespace takes writes up to its quota, and then refuses them', async () => {
  expect(await printed('namespace quota photos --size 2MiB')).toMatch(/photos has a quota of 2 MiB.\nIt holds about/);
  expect(await printed('namespace quota shop --size 1GiB')).toContain('It holds no data');
  await Promise.all(times(FILES.count, (at) => photos.kv.put(`files/${at}`, randomBytes(FILES.bytes))));
  await eventually('the refusal', isRefused);
  const { usedBytes } = JSON.parse(await printed('namespace quota photos --json')) as Quota;
  expect(usedBytes).toBeGreaterThan(2 << 20);
  expect(await printed('namespace quota')).toMatch(/photos +2 MiB +1\d\d % +full.*\nshop +1 GiB +0 %\n$/);
});

it.each<[string, () => Promise<unknown>]>([
  ['a put', () => photos.kv.put('a', 'b')],
  ['an increment', () => photos.kv.increment('count')],
  ['an insert', () => albums.insert({ id: 100, owner: 'ada', views: 0 })],
  ['an update', () => albums.update({ id: 1 }, { owner: 'ada' })],
  ['the increment of a record', () => albums.increment({ id: 1 }, { views: 1 })],
  ['a change of many records', () => albums.find({ owner: 'owner 1' }).updateMany({ views: 1 })],
  ['an enqueue', () => photos.queues.enqueue('resize', 0)],
  ['an enqueue into a group', () => photos.queues.enqueue('resize', 0, { group: 'one', id: 'new' })],
  [
    'a transaction on all shards',
    () => photos.transaction(async (tx) => times(20, (at) => tx.put(`spread/${at}`, ''))),
  ],
])('the SDK refuses %s', async (_, write) => {
  await expect(write()).rejects.toMatchObject({
    ...REFUSAL,
    message: expect.stringContaining(REFUSAL_TEXT) as unknown,
  });
});

it('the refused build of an index says that the index stays, and a drop removes it', async () => {
  await expect(photos.collection('albums', { key: ['id'], indexes: { byViews: ['views'] } })).rejects.toMatchObject({
    ...REFUSAL,
    message: expect.stringContaining('the index byViews stays half built') as unknown,
  });
  expect(await albums.dropIndex('byViews')).toBe(true);
});

it('gRPC refuses the full namespace, and serves another one in the same batches', async () => {
  const [coordinator, storage] = [await addressOf('txn-coordinator'), await addressOf('storage-shard')];
  const enqueue = (name: string) =>
    channels.callUnary(coordinator, STORE.Enqueue, { message: { queue: 'mixed', data: '1' } }, inNamespace(name));
  const results = await Promise.allSettled(times(100, (at) => enqueue(at % 2 === 0 ? 'photos' : 'shop')));
  expect(results).toMatchObject(times(100, (at) => (at % 2 === 0 ? { reason: REFUSAL } : { status: 'fulfilled' })));
  const { Execute } = serviceDefinition('synod.txn.v1.TransactionCoordinator');
  const { Mutate } = serviceDefinition('synod.storage.v1.Storage');
  const key = Buffer.from('raw');
  const limits = { deadlineMs: 30_000, metadata: { 'synod-namespace': 'photos' } };
  await expect(
    channels.callUnary(coordinator, Execute, { then: [{ put: { key, value: key } }] }, limits),
  ).rejects.toMatchObject(REFUSAL);
  expect(await channels.callUnary(storage, Mutate, { mutations: [{ key, put: key }] }, limits)).toMatchObject({
    results: [{ written: false, error: { kind: REFUSAL.kind, ...REFUSAL.details } }],
  });
});

it('the command line and a job are refused, and nothing of any refused write is stored', async () => {
  writeFileSync(path.join(place.folder, 'job.ts'), COPY_JOB);
  writeFileSync(path.join(place.folder, 'albums.jsonl'), '{"id":200,"owner":"ada"}\n');
  for (const line of [
    'kv put a b',
    'collection import albums albums.jsonl',
    'mr run job.ts --input store:files/ --output store:copies/',
  ])
    expect(await printed(`${line} --namespace photos`, 1)).toContain(REFUSAL_TEXT);
  const keys = [];
  for await (const { key } of photos.kv.entries('')) if (!/^(files\/|probe)/.test(key)) keys.push(key);
  expect(keys).toEqual([]);
  expect(await albums.find({}).toArray()).toEqual(times(20, (id) => ({ id, owner: `owner ${id % 2}`, views: 0 })));
});

it('workers empty a queue, with retries, groups, results and a dead letter', async () => {
  const done = new Set<number>();
  const options = { concurrency: 4, attemptsMax: 2, backoffMs: 1 };
  const worker = photos.queues.work<number>('resize', options, ({ data, attempt }) => {
    if (data === 4 || (attempt === 1 && data < 10)) throw new Error('not yet');
    done.add(data);
    return data;
  });
  await eventually('the end of the queue', async () => {
    const { waiting, delayed, running, dead } = await photos.queues.counts('resize');
    return done.size === MESSAGES - 1 && waiting + delayed + running === 0 && dead === 1;
  });
  await worker.close();
  expect(await printed('queue purge resize --results --yes --namespace photos')).toBe(
    `Deleted ${MESSAGES / 3} results.\n`,
  );
  const coordinator = await addressOf('txn-coordinator');
  const { messages } = await channels.callUnary(
    coordinator,
    STORE.Take,
    { queue: 'by hand', count: 1, waitMs: 20_000 },
    inNamespace('photos'),
  );
  await channels.callUnary(
    coordinator,
    STORE.Acknowledge,
    { queue: 'by hand', receipt: messages[0]!.receipt },
    inNamespace('photos'),
  );
  expect(await isRefused()).toBe(true);
});

it('the doctor and the accounts name the namespace, and a tenant sees no other one', async () => {
  expect(await printed('doctor')).toContain('The namespace photos has about');
  expect(await printed('top --last hour')).toMatch(/most refusals .* namespace photos/);
  await printed('role add shop --namespace shop');
  await Promise.all([printed('user add sam --role shop --no-password'), printed('certs add user sam')]);
  expect(await printed('namespace quota --user sam')).not.toContain('photos');
  expect(await printed('namespace quota shop --size 2GiB --user sam', 1)).toContain('--operate');
});

it('the quota outlives a restart', async () => {
  place.cluster.kill('SIGTERM');
  await place.cluster.ended();
  await start();
  expect(await isRefused()).toBe(true);
});

it('deletions go on, and lift the refusal', async () => {
  await albums.delete({ id: 0 });
  await albums.find({ owner: 'owner 1' }).deleteMany();
  await photos.kv.deleteRange({ prefix: 'files/' });
  await eventually('room', async () => !(await isRefused()));
});

it('a lower quota takes effect without a write, and a removed one ends', async () => {
  await printed('namespace quota photos --size 1kB');
  await eventually('the refusal', isRefused);
  await printed('namespace quota photos --remove');
  await eventually('room', async () => !(await isRefused()));
  expect(await printed('namespace quota photos', 1)).toContain('has no quota');
});
