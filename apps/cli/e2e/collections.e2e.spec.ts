import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { serviceDefinition, type storeV1 } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { type Collection, connect, gte, oneOf, type Synod } from '@synod/sdk';
import { Place, type ReadyLine, REPLICATED_STORE } from './test-cluster';

const { ListCollections, GetRecord, QueryRecords } = serviceDefinition('synod.store.v1.Store');
const DEADLINE = { deadlineMs: 60_000 };
const COUNT = 1_200;
const orderOf = (id: number) => ({ id, cents: BigInt(id), at: new Date(Date.UTC(2030 + (id % 2), 0)) });
const jsonOf = (id: number): string =>
  `{"id":${id},"cents":{"$bigint":"${id}"},"at":{"$date":"2031-01-01T00:00:00.000Z"}}`;
const LATE = '{"at":{"gte":{"$date":"2031-01-01T00:00:00Z"}}}';

type Request = storeV1.Query & Omit<storeV1.QueryRecordsRequest, 'query'>;

const channels = new GrpcChannels();
let place: Place;
let ready: ReadyLine;
let synod: Synod;
let orders: Collection;

beforeAll(async () => {
  place = await Place.find();
  ready = await place.start(REPLICATED_STORE);
  synod = await connect({ endpoints: ready.consensus });
  await synod.collection('orders', { key: ['id'] });
  orders = await synod.collection('orders');
  await Promise.all(
    Array.from({ length: COUNT }, (_, id) => orders.insert(orderOf(id), id === 0 ? { ttlMs: 1e9 } : {})),
  );
  await synod.collection('orders', { key: ['id'], indexes: { byTime: ['at'] } });
});
afterAll(async () => {
  await synod.close();
  channels.close();
  await place.remove();
});

async function printed(...args: string[]): Promise<string> {
  return (await place.synod(['collection', ...args])).output;
}

function fileWith(name: string, text: string): string {
  const file = path.join(place.folder, name);
  writeFileSync(file, text);
  return file;
}

it('gRPC lists, gets and finds, and continues at a cursor of the SDK', async () => {
  const node = ready.coordinators[0] as string;
  expect(await channels.callUnary(node, ListCollections, {}, DEADLINE)).toMatchObject({
    collections: [{ name: 'orders', key: ['id'], indexes: [{ name: 'byTime', fields: ['at'] }], buildingIndexes: [] }],
  });
  const get = (collection: string, key: string) => channels.callUnary(node, GetRecord, { collection, key }, DEADLINE);
  expect((await get('orders', '{"id":1}')).record?.json).toBe(jsonOf(1));
  expect((await get('orders', '{"id":-1}')).record).toBeFalsy();
  await expect(get('orders', 'id=1')).rejects.toThrow('key is not JSON');
  await expect(get('nothing', '{}')).rejects.toThrow('does not exist');
  const { cursor = '' } = await orders.find({ at: gte(orderOf(1).at) }, { index: 'byTime' }).page({ limit: 1 });
  const page = await channels.callUnary(
    node,
    QueryRecords,
    {
      query: { collection: 'orders', index: 'byTime', condition: LATE.replace('gte', '$gte') },
      limit: 2,
      after: cursor,
    },
    DEADLINE,
  );
  expect(page.records.map(({ json }) => json)).toEqual([3, 5].map(jsonOf));
});

it('synod collection lists, finds and checks', async () => {
  expect(await printed('list')).toMatch(/^orders +byTime +at +no +ready$/m);
  expect(await printed('find', 'orders', 'byTime', LATE, '--limit', '1', '--reverse')).toContain(jsonOf(COUNT - 1));
  expect(await printed('find', 'orders', 'byTime', LATE, '--count')).toBe('600\n');
  expect(await printed('check', 'orders')).toBe('1200 records and 1200 index rows agree\n');
});

describe('a condition on any field', () => {
  const SOME = '{"id":{"$oneOf":[1,2,3,4,5]}}';
  const find = (...args: string[]): Promise<string> => printed('find', 'orders', ...args);
  const query = ({ collection = 'orders', condition = '', scan = false, index = '', ...paging }: Request) => {
    const request = { query: { collection, condition, scan, index }, ...paging };
    return channels.callUnary(ready.coordinators[0] as string, QueryRecords, request, DEADLINE);
  };

  it('synod collection find sorts, selects, and pages in both directions', async () => {
    const args = [SOME, '--sort', 'at:desc,id', '--select', 'id', '--limit', '2'];
    const first = JSON.parse(await find(...args, '--json')) as { records: unknown; cursor: string };
    expect(first.records).toEqual([{ id: 1 }, { id: 3 }]);
    const second = await find(...args, '--after', first.cursor);
    expect(second.match(/^\{.*/gm)).toEqual(['{"id":5}', '{"id":2}']);
    expect(JSON.parse(await find(...args, '--json', '--before', /--before (\S+)/.exec(second)?.[1] ?? ''))).toEqual(
      first,
    );
  });

  it('synod collection find prints counts, totals and plans', async () => {
    expect(await find(SOME, '--count')).toBe('5\n');
    expect(await find(SOME, '--by', 'at', '--sum', 'id')).toMatch(
      /^at +COUNT +SUM\(id\)\n.*2030\S+ +2 +6\n.*2031\S+ +3 +9\n$/,
    );
    const top = ['--each', 'id', '--avg', 'id', '--sort', 'count:desc', '--limit', '1'];
    expect(await find(SOME, '--by', 'monthOf(at,Asia/Shanghai)', ...top)).toMatch(
      /^at +COUNT +AVG\(id\)\n"2031-\d\d" +3 +3\n$/,
    );
    expect(await find(SOME, '--distinct', 'at,id')).toMatch(/^COUNT +DISTINCT\(at\) +DISTINCT\(id\)\n5 +2 +5\n$/);
    expect(await find(SOME, '--by', 'hourOf(at,+05:30)', '--distinct', 'id', '--sort', 'distinct.id:desc')).toMatch(
      /\n"2031\S+:00\+05:30" +3 +3\n"2030\S+:00\+05:30" +2 +2\n$/,
    );
    expect(JSON.parse(await find(SOME, '--sum', 'cents', '--min', 'id', '--max', 'id', '--json'))).toEqual([
      { group: {}, count: 5, sum: { cents: { $bigint: '15' } }, min: { id: 1 }, max: { id: 5 } },
    ]);
    const late = LATE.replace('gte', '$gte');
    expect(await find(late, '--sort', 'cents', '--explain')).toMatch(
      /^index +byTime\n +range +at >= 2031.*\nsort +in memory, by cents, id\n/,
    );
    expect(JSON.parse(await find(late, '--index', 'key', '--explain', '--json'))).toMatchObject({
      reads: [{ index: 'key', ranges: [] }],
    });
    expect(await find('{"id":{"$gt":1}}', '--sort', 'at', '--explain')).toMatch(/^advice +pass --index byTime$/m);
  });

  it.each([
    [[LATE], '"gte" is no operator'],
    [['{"id":1e-999}'], 'would become 0'],
    [[SOME, '{"id":1}'], 'pass one condition'],
    [['byTime', LATE, '--sort', 'id'], 'name an index with --index'],
    [[SOME, '--sum', 'id', '--select', 'id'], 'cannot be used with'],
  ])('synod collection find refuses %j', async (args, message) => {
    expect(await find(...args)).toContain(message);
  });

  it('gRPC sorts, selects, and pages in both directions from a cursor of the SDK', async () => {
    const { cursor = '' } = await orders
      .find({ id: oneOf([1, 2, 3, 4, 5]) }, { sort: { cents: 'desc' } })
      .page({ limit: 3 });
    const request = { condition: SOME, sort: [{ field: 'cents', descending: true }], select: ['id'], limit: 2 };
    const last = await query({ ...request, after: cursor });
    expect(last).toMatchObject({ records: [{ json: '{"id":2}' }, { json: '{"id":1}' }], cursor: '' });
    expect((await query({ ...request, before: last.previous })).records).toMatchObject([
      { json: '{"id":4}', version: String((await orders.getEntry({ id: 4 }))?.version) },
      { json: '{"id":3}' },
    ]);
    expect((await query({ sort: [{ field: 'at' }], limit: 200 })).records).toHaveLength(200);
    expect((await query({ sort: request.sort, limit: 200 })).records).toHaveLength(100);
    await expect(query({ ...request, after: cursor, before: cursor })).rejects.toThrow('not both');
    await expect(query({ condition: LATE })).rejects.toMatchObject({ kind: 'invalid-argument' });
    await expect(query({ index: 'byNothing' })).rejects.toMatchObject({ kind: 'not-found' });
  });

  it('a wasteful query names the flag or the field that allows it', async () => {
    const logs = await synod.collection('logs', { key: ['id'] });
    for (let from = 0; from < 11_000; from += 1_000)
      await synod.transaction((tx) =>
        Promise.all(Array.from({ length: 1_000 }, (_, at) => logs.in(tx).put({ id: from + at, n: from + at }))),
      );
    const condition = '{"n":10999}';
    expect(await find(condition)).toMatch(/^warning: .*1000 or more.*or pass --scan\n$/);
    expect(await printed('find', 'logs', condition)).toMatch(/examines over 10000.*byN.*or pass --scan/);
    expect(await printed('find', 'logs', condition, '--scan')).toBe('{"id":10999,"n":10999}\n');
    await expect(query({ collection: 'logs', condition })).rejects.toThrow('or set scan');
    expect((await query({ collection: 'logs', condition, scan: true })).records).toHaveLength(1);
  });
});

it('an export imports whole, and a file with one bad line writes nothing', async () => {
  const exported = await printed('export', 'orders', '--records-only');
  expect(exported).toContain('"$expiresAt"');
  expect(await printed('import', 'copy', fileWith('bad.jsonl', `${exported}{}`), '--key-fields', 'id')).toMatch(
    /line 1201: .*"id" is missing/,
  );
  await expect(synod.collection('copy')).rejects.toThrow('does not exist');
  const file = fileWith('orders.jsonl', exported);
  expect(await printed('import', 'copy', file, '--key-fields', 'id')).toBe('1200 records written\n');
  await (await synod.collection('copy')).delete({ id: 5 });
  expect(await printed('import', 'copy', file, '--keep-existing')).toBe('1 record written, 1199 kept as they were\n');
  expect(await printed('import', 'copy', file)).toBe('0 records written, 1200 stored already\n');
  await (await synod.collection('copy')).update({ id: 1100 }, { isNewer: true });
  await (await synod.collection('copy')).delete({ id: 5 });
  for (const flags of [[], ['--dry-run']])
    expect(await printed('import', 'copy', file, ...flags)).toMatch(/the record \{"id":1100\}.* exists.*--replace/);
  expect(await (await synod.collection('copy')).get({ id: 5 })).toBeUndefined();
  expect(await printed('import', 'copy', file, '--replace')).toBe('1200 records written\n');
  expect(await printed('export', 'copy', '--records-only')).toBe(exported);
});

it('an export enters another collection only with --from', async () => {
  const [cats, dogs] = await Promise.all(['cats', 'dogs'].map((name) => synod.collection(name, { key: ['id'] })));
  await cats!.put({ id: 1 });
  const file = fileWith('cats.jsonl', await printed('export', 'cats'));
  for (const flags of [[], ['--replace'], ['--dry-run'], ['--from', 'cows']])
    expect(await printed('import', 'dogs', file, ...flags)).toMatch(/export of the collection "cats".*--from "cats"/);
  expect(await dogs!.find({}).count()).toBe(0);
  expect(await printed('import', 'cats', file)).toBe('0 records written, 1 stored already\n');
  expect(await printed('import', 'dogs', file, '--from', 'cats')).toBe('1 record written\n');
});

it('a copy keeps its unique index, refuses keys of another type, and is dropped only with --yes', async () => {
  const indexes = { byMail: { fields: ['mail'], unique: true } };
  await (await synod.collection('people', { key: ['id'], indexes })).put({ id: 1, mail: 'a' });
  const exported = fileWith('people.jsonl', await printed('export', 'people', '--declaration'));
  expect(await printed('import', 'twins', exported, '--from', 'people')).toBe('1 record written\n');
  const csv = fileWith('people.csv', 'id,mail\n2,a\n');
  expect(await printed('import', 'twins', csv)).toContain('stored records have number');
  const typed = ['import', 'twins', csv, '--types', 'id:number'];
  expect(await printed(...typed)).toMatch(/line 2: .*byMail.*0 records written/);

  expect(await printed('drop-index', 'twins', 'byMail')).toContain('confirm with --yes');
  expect(await printed('drop-index', 'twins', 'byMail', '--yes')).toContain('Dropped the index');
  expect(await printed(...typed, '--dry-run')).toContain('1 record checked');
  expect(await printed('drop', 'twins')).toContain('confirm with --yes');
  const twins = await synod.collection('twins');
  expect([(await twins.describe()).indexes, await twins.find({}).count()]).toEqual([[], 1]);
  expect(await printed('drop', 'twins', '--yes')).toContain('Dropped the collection');
  await expect(synod.collection('twins')).rejects.toThrow('does not exist');
});

it('a job reads the records with their types, in several splits', async () => {
  const program = fileWith(
    'years.ts',
    `import { defineJob } from 'synod/jobs';
    export default defineJob({
      map: ({ key, data, emit }) => emit(String(data.at.getUTCFullYear()), key === '[' + data.id + ']' ? Number(data.cents * 2n) : 0),
      reduce: 'sum',
    });`,
  );
  const job = await synod.jobs.run(program, { input: 'collection:orders', output: 'store:years/', splitBytes: 30_000 });
  await job.done();
  expect([await synod.kv.get('years/2030'), await synod.kv.get('years/2031')]).toEqual(['718800', '720000']);
});
