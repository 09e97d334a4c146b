// Plants three culprits beside a harmless user on a secure, replicated cluster. The tests run in their order.
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { TopRow } from '@synod/accounts';
import { eventually } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { connect, type Synod } from '@synod/sdk';
import type { TopView } from '../src/top/top-view';
import type { UsageView } from '../src/usage/usage-view';
import { Place, REPLICATED_STORE } from './test-cluster';

const SECRET = 'hunter2';
const ORDERS = 30_000;
const SCANS = 500;
const SCAN = 'count where coupon = ? using key';
const ADVICE = 'declare the index byCoupon: ["coupon"]';
const FILES = { count: 400, bytes: 50_000 };
const USERS = { sam: 'shop', cora: 'shop', hal: 'shop', fred: 'photos' };

let place: Place;
let certsDir: string;
const opened: Synod[] = [];

const times = <T>(count: number, each: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => each(at));

async function printed(line: string): Promise<string> {
  const { code, output } = await place.synod(line.split(' '), { env: { SYNOD_CERTS_DIR: certsDir } });
  if (code !== 0) throw new Error(`${line} ended with ${code}: ${output}`);
  return output;
}

/** Covers the last hour, so that no result depends on the speed of the machine. */
const top = async (flags = ''): Promise<TopView> =>
  JSON.parse(await printed(`top --json --last hour ${flags}`.trim())) as TopView;

const usage = async (flags = ''): Promise<UsageView> =>
  JSON.parse(await printed(`usage --json ${flags}`.trim())) as UsageView;

const order = (id: number) => ({ id, coupon: `c${id % 5_000}`, shop: id % 7, note: 'n'.repeat(id % 100) });

/** Compares the sizes of the two large tenants with the sum of their keys and values. */
async function expectSizes(): Promise<void> {
  const [data, indexes] = [(await usage()).rows, (await usage('--by index')).rows];
  const [files, orders] = ['files/', 'orders'].map((wanted) => data.find(({ name }) => name === wanted)!);
  // The key of a record has the collection's prefix, a mark and the id. An entry also has the index's id, and names the record.
  const [prefixBytes, numberBytes] = ['\0synod/c/@shop:orders/'.length, 9];
  const recordBytes = times(ORDERS, (id) => prefixBytes + 2 + numberBytes + JSON.stringify(order(id)).length);
  const pairs = [
    [files!.bytes, FILES.count * FILES.bytes],
    [files!.rows, FILES.count],
    [orders!.rows, ORDERS],
    [orders!.bytes - orders!.indexBytes, recordBytes.reduce((sum, bytes) => sum + bytes)],
    ...['byShop', 'byId'].map((name) => [indexes.find(({ index }) => index === name)!.rows, ORDERS]),
    [indexes.find(({ index }) => index === 'byShop')!.bytes, ORDERS * (prefixBytes + 8 + 3 * numberBytes)],
  ];
  expect(pairs.filter(([estimate, truth]) => Math.abs(estimate! / truth! - 1) > 0.2)).toEqual([]);
}

async function connectAs(user: keyof typeof USERS, name: string): Promise<Synod> {
  opened.push(await connect({ endpoints: [place.endpoint], certsDir, user, name, namespace: USERS[user] }));
  return opened.at(-1)!;
}

function logLines(message: string): object[] {
  const folder = path.join(place.data, 'logs');
  const lines = readdirSync(folder).flatMap((name) => readFileSync(path.join(folder, name), 'utf8').split('\n'));
  return lines.filter((line) => line.includes(message)).map((line) => JSON.parse(line) as object);
}

async function scan(name: string, count: number): Promise<void> {
  const orders = await (await connectAs('sam', name)).collection('orders');
  for (let at = 0; at < count; at++) await orders.find({ coupon: `${SECRET} ${at}` }, { scan: true }).count();
}

/** A query that loses its snapshot or its leader starts again, and the nodes count both starts and both answers. */
function expectScans({ shape, calls, rowsExamined, rowsReturned }: TopRow, count: number): void {
  expect(shape).toBe(SCAN);
  for (const counted of [calls, rowsReturned, rowsExamined / ORDERS]) {
    expect(counted).toBeGreaterThanOrEqual(count);
    expect(counted).toBeLessThanOrEqual(count + 3);
  }
}

async function contend(): Promise<void> {
  const synod = await connectAs('cora', 'checkout');
  const stock = await synod.collection<{ id: string; left: number }>('stock', { key: ['id'] });
  await stock.put({ id: SECRET, left: 1_000 });
  const sell = (id: string) =>
    synod.transaction(async (tx) => {
      const item = await stock.in(tx).get({ id: SECRET });
      await stock.in(tx).put({ id: SECRET, left: item!.left - 1 });
      tx.put(`receipts/${id}`, SECRET);
    });
  await Promise.all(
    times(8, async (seller) => {
      for (let sale = 0; sale < 10; sale++) await sell(`${seller}-${sale}`);
    }),
  );
}

async function fill(): Promise<void> {
  const { kv } = await connectAs('fred', 'uploader');
  for (let at = 0; at < FILES.count; at++) await kv.put(`files/${SECRET}-${at}`, randomBytes(FILES.bytes));
}

/** Makes the most calls, and waits behind the others. */
async function browse(): Promise<void> {
  const orders = await (await connectAs('hal', 'web')).collection('orders');
  for (let page = 0; page < 200; page++) await Promise.all(times(16, (at) => orders.get({ id: page + at })));
}

beforeAll(async () => {
  place = await Place.find();
  certsDir = (await place.start([...REPLICATED_STORE, '--shards=4', '--secure'])).certsDir ?? '';
  for (const name of ['shop', 'photos']) await printed(`role add ${name} --namespace ${name}`);
  for (const [user, role] of Object.entries(USERS))
    await Promise.all([printed(`user add ${user} --role ${role} --no-password`), printed(`certs add user ${user}`)]);
  await printed('settings --slow-query 0ms');
  const orders = await (
    await connectAs('hal', 'loader')
  ).collection('orders', { key: ['id'], indexes: { byShop: ['shop'], byId: ['shop', 'id'] } });
  for (let first = 0; first < ORDERS; first += 2_500) await orders.insertMany(times(2_500, (at) => order(first + at)));
  await Promise.all([scan('reports', SCANS), contend(), fill(), browse()]);
});

afterAll(async () => {
  await Promise.all(opened.map((synod) => synod.close()));
  await place.remove();
});

it('one command names the scan, the contended record and the tenant that fills the disk', async () => {
  const text = await printed('top --last hour');
  expect(text.split('\n').slice(2, 5)).toEqual([
    expect.stringMatching(/^most processor time .* user sam, application reports, namespace shop, collection orders$/),
    expect.stringMatching(/^most conflicts .* user cora, application checkout, namespace shop, collection stock$/),
    expect.stringMatching(/^most data written .* user fred, application uploader, namespace photos, keys files\/$/),
  ]);
  expect(text).toContain(ADVICE);
});

it('the rows have the true numbers, and no value', async () => {
  const view = await top('--limit 1000');
  expect(view.rows[0]).toMatchObject({ user: 'sam', shape: SCAN, advice: ADVICE });
  expectScans(view.rows[0]!, SCANS);
  expect(view.rows).toContainEqual(expect.objectContaining({ user: 'fred', shape: 'put', calls: FILES.count }));
  // The coordinator has sent these commits.
  expect(view.rows.filter(({ name }) => name === 'receipts/')).toMatchObject([{ user: 'cora', conflicts: 0 }]);
  expect(JSON.stringify(view)).not.toContain(SECRET);
});

it('the logs name the slow query and the contended collection, and no value', () => {
  const query = { user: 'sam', collection: 'orders', shape: SCAN, rowsExamined: ORDERS, advice: ADVICE };
  expect(logLines('slow query')).toContainEqual(
    expect.objectContaining({ ...query, plan: 'read all records, filter coupon = ?' }),
  );
  expect(logLines('repeated conflicts')).toContainEqual(expect.objectContaining({ user: 'cora', collection: 'stock' }));
  expect(logLines(SECRET)).toEqual([]);
});

it('a user without the right to operate sees only their own calls', async () => {
  const view = await top('--user fred');
  expect(view).toMatchObject({ ownOnly: true, rows: [{ user: 'fred' }], slowQueries: [] });
});

it('the usage names the tenant that fills the disk first, with sizes within a fifth of the truth', async () => {
  const text = await printed('usage');
  expect(text.split('\n')[3]).toMatch(/ photos +keys files\/$/);
  expect(text).not.toContain(SECRET);
  await expectSizes();
  expect((await usage('--by prefix --namespace shop')).rows).toMatchObject([{ name: 'receipts/', rows: 80 }]);
});

it('an index is unused until a query reads it, also one in a transaction', async () => {
  const unused = async () => (await usage()).unusedIndexes!.map(({ index }) => index).sort();
  const synod = await connectAs('hal', 'web');
  const notes = await synod.collection('notes', { key: ['id'], indexes: { byDay: ['day'] } });
  await notes.put({ id: 1, day: 1 });
  await notes.check();
  expect(await unused()).toEqual(['byDay', 'byId', 'byShop']);
  await notes.drop();
  const orders = await synod.collection('orders');
  await orders.find({ shop: 1 }, { index: 'byShop' }).first();
  expect(await unused()).toEqual(['byId']);
  await synod.transaction(async (tx) => {
    tx.put('visited', '');
    await orders.in(tx).find({ shop: 1 }, { index: 'byId' }).first();
  });
  expect(await unused()).toEqual([]);
});

it('a user without the right to operate sees only the size of their own data', async () => {
  expect(await usage('--user fred')).toMatchObject({ ownOnly: true, rows: [{ namespace: 'photos' }] });
});

it('calls by plain gRPC are charged to their users, and not to the nodes that forward them', async () => {
  const { nodes } = await opened[0]!.status();
  const at = (role: string) => nodes.find(({ service }) => service === role)!.address;
  const [coordinator, storage] = [at('txn-coordinator'), at('storage-shard')];
  const { CountRecords, GetRecord } = serviceDefinition('synod.store.v1.Store');
  const { Execute } = serviceDefinition('synod.txn.v1.TransactionCoordinator');
  const { Get } = serviceDefinition('synod.storage.v1.Storage');
  const calling = ['sam', 'cora'].map(async (user) => {
    const material = new TlsMaterial(clientTlsFiles(certsDir, user), silentLog);
    const channels = new GrpcChannels({}, channelTls(material));
    const named = { deadlineMs: 30_000, metadata: { 'synod-application': 'python' } };
    const inShop = { ...named, metadata: { ...named.metadata, 'synod-namespace': 'shop' } };
    const key = Buffer.from(`${user}/1`);
    await Promise.all([
      ...times(20, () => channels.callUnary(storage, Get, { key }, inShop)),
      channels.callUnary(coordinator, GetRecord, { collection: 'stock', key: '{"id":"x"}' }, inShop),
      channels.callUnary(coordinator, CountRecords, { query: { collection: 'stock' } }, inShop),
      channels.callUnary(coordinator, Execute, { then: [{ put: { key, value: key } }] }, inShop),
    ]).finally(() => [channels.close(), material.close()]);
  });
  await Promise.all(calling);
  const rows = (await top('--limit 1000')).rows.filter(({ application }) => application === 'python');
  for (const user of ['sam', 'cora']) {
    const own = rows.filter((row) => row.user === user).map(({ name, shape, calls }) => [`${name} ${shape}`, calls]);
    expect(Object.fromEntries(own)).toEqual({
      [`${user}/ get`]: 20,
      [`${user}/ commit`]: 1,
      'stock get': expect.any(Number) as unknown,
      'stock count using key': 1,
    });
  }
});

it('after a split, a scan is still one call with all its rows, and the sizes hold', async () => {
  const shards = async () =>
    JSON.parse(await printed('shards --json')) as { shards: { span?: { start?: { index?: string } } }[]; splits: [] };
  await printed('settings --split-size 1MB');
  await eventually('a cut among the records', async () =>
    (await shards()).shards.some(({ span }) => span?.start?.index === 'key'),
  );
  await printed('settings --split-size 1GB');
  await eventually('the end of the splits', async () => (await shards()).splits.length === 0);
  await scan('after the split', 30);
  const { rows } = await top('--limit 1000');
  expectScans(
    rows.find(({ application }) => application === 'after the split')!,
    30,
  );
  await expectSizes();
});
