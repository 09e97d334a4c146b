// Relations, relevance, live queries and bulk changes through the command line and a coordinator's port, in a secure cluster.
import path from 'node:path';
import { eventually, LoggedProcess, WORKSPACE } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { type Collection, connect, type Synod } from '@synod/sdk';
import { Place, type ReadyLine } from './test-cluster';

const { LiveCount, UpdateRecords } = serviceDefinition('synod.store.v1.Store');
const GERMAN = '{"$has":{"$one":"customers","on":{"id":"customerId"},"where":{"country":"DE"}}}';
const REVENUE = '{"revenue":{"$sumOf":"orders","on":{"customerId":"id"},"field":"cents"}}';

let place: Place;
let ready: ReadyLine;
let synod: Synod;
let orders: Collection;

beforeAll(async () => {
  place = await Place.find();
  ready = await place.start(['--single', '--secure', '--shards', '4']);
  synod = await connect({ endpoints: [place.endpoint], certsDir: ready.certsDir ?? '' });
  const customers = await synod.collection('customers', { key: ['id'] });
  await customers.insertMany(['DE', 'FR', 'DE'].map((country, id) => ({ id, country })));
  await synod.collection('orders', { key: ['id'], indexes: { byCustomer: ['customerId'] } });
  orders = await synod.collection('orders');
});
beforeEach(async () => {
  const titles = ['a pot for green tea', 'cup', 'tea', 'green tea', 'mug', 'pan'];
  for (const [id, title] of titles.entries()) await orders.put({ id, customerId: id % 3, cents: id, title });
});
afterAll(async () => {
  await synod.close();
  await place.remove();
});

async function printed(...args: string[]): Promise<string> {
  return (await place.synod([...args, '--certs-dir', ready.certsDir ?? ''])).output;
}

const find = (...args: string[]): Promise<string> => printed('collection', 'find', ...args);
const idLines = (...ids: number[]): string => ids.map((id) => `{"id":${id}}\n`).join('');

it('find takes $has, --include, --skip and relevance', async () => {
  expect(await find('orders', GERMAN, '--count')).toBe('4\n');
  expect(await find('orders', GERMAN, '--sum', 'cents', '--json')).toContain('"sum":{"cents":10}');
  expect(
    await find('customers', '--include', REVENUE, '--sort', 'revenue:desc', '--select', 'id', '--skip', '1'),
  ).toMatch(/^\{"id":1,"revenue":5\}\n\{"id":0,"revenue":3\}\n/m);
  const search = ['{"title":{"$hasWords":"tea"}}', '--select', 'id'];
  expect(await find('orders', ...search, '--sort', 'relevance(title:2),id:desc')).toBe(idLines(2, 3, 0));
  expect(await find('orders', '--include', '{"by":{"":"customers"}}')).toContain('put it in single quotes');
});

it('--explain shows the relations, and which side leads', async () => {
  const planFor = (lead: string): Promise<string> =>
    find('orders', GERMAN.replace('"on"', `"lead":"${lead}","on"`), '--explain');
  expect(await planFor('related')).toMatch(/^has +customers; the related records lead\n {2}index +key$/m);
  expect(await planFor('parent')).toMatch(/^has +customers; the parent leads$/m);
  expect(await find('customers', '--include', REVENUE, '--explain')).toMatch(
    /^include +revenue: \$sumOf orders\n {2}index +byCustomer$/m,
  );
});

it('--live prints each change', async () => {
  const flags = [
    'collection',
    'find',
    'orders',
    GERMAN,
    '--select',
    'id',
    '--live',
    '--certs-dir',
    ready.certsDir ?? '',
  ];
  const program = path.join(WORKSPACE, 'bin/synod.cjs');
  const live = new LoggedProcess('synod', { program, flags, env: { SYNOD_ENDPOINTS: place.endpoint } });
  try {
    await live.logged('{"records":[{"id":0},{"id":2},{"id":3},{"id":5}]}');
    await orders.delete({ id: 2 });
    await live.logged('{"records":[{"id":0},{"id":3},{"id":5}]}');
  } finally {
    await live.end('SIGKILL');
  }
});

it('update and delete change nothing without --yes, or without --all for all records', async () => {
  const update = (...args: string[]) => printed('collection', 'update', 'orders', ...args);
  const remove = (...args: string[]) => printed('collection', 'delete', 'orders', ...args);
  const before = await orders.find({}).toArray();
  for (const output of [await update(GERMAN, '{"cents":0}'), await remove(GERMAN)])
    expect(output).toContain('confirm with --yes');
  for (const output of [await update('{}', '{"cents":0}', '--yes'), await remove('{}', '--yes')])
    expect(output).toContain('pass --all');
  expect(await remove('', '--yes', '--all')).toContain('is not JSON');
  expect(await update(GERMAN, '{"cents":0}', '--dry-run')).toMatch(/^\+ .*"cents":0.*^Would change 3 of 4 records/ms);
  expect(await orders.find({}).toArray()).toEqual(before);

  expect(await update(GERMAN, '{"cents":0}', '--yes')).toBe('Changed 3 of 4 records.\n');
  expect(await remove('{"cents":0}', '--yes', '--id', 'free')).toBe('Deleted 4 records.\n');
  expect(await remove('{"cents":0}', '--yes', '--id', 'free')).toContain('Nothing to do');
  expect(await find('orders', '--select', 'id')).toBe(idLines(1, 4));
});

it('the streams of a user need the right to the related collection, and end with it', async () => {
  for (const line of [
    'role add clerk --collection orders',
    'role add reader --read-collection customers',
    'user add ada --role clerk --role reader --no-password',
    'certs add user ada',
  ])
    await printed(...line.split(' '));
  const material = new TlsMaterial(clientTlsFiles(ready.certsDir ?? '', 'ada'), silentLog);
  const channels = new GrpcChannels({}, channelTls(material));
  const [node, query] = [ready.coordinators[0] ?? '', { collection: 'orders', condition: GERMAN }];
  const update = () =>
    Array.fromAsync(channels.callServerStream(node, UpdateRecords, { query, fields: '{"n":1}' }, {}));
  try {
    const counts: unknown[] = [];
    const follow = async (): Promise<void> => {
      for await (const { count } of channels.callServerStream(node, LiveCount, { query }, {})) counts.push(count);
    };
    const end = follow().catch((error: unknown) => error);
    await eventually('the first count', () => counts.length > 0);
    expect((await update()).at(-1)).toMatchObject({ progress: { changed: '4', done: true } });
    await orders.delete({ id: 0 });
    await eventually('the second count', () => counts.length > 1);

    await printed('role', 'remove', 'reader');
    const denied = { kind: 'permission-denied', message: expect.stringContaining('"customers"') as unknown };
    expect(await end).toMatchObject(denied);
    await expect(update()).rejects.toMatchObject(denied);
    expect(counts).toEqual(['4', '3']);
  } finally {
    channels.close();
    material.close();
  }
});
