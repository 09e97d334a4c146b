import { Rights, type User } from '@synod/access';
import { guardOn, tenant } from '@synod/access/testing';
import { collectionPrefix, type storeV1 } from '@synod/messages';
import { onBench, refusal, type StoreBench } from './testing/store-bench';

const collection = 'books';
const key = '{"id":1}';

async function declare({ call }: StoreBench, ...records: object[]): Promise<void> {
  const indexes = [{ name: 'byIsbn', fields: ['isbn'], unique: true }];
  await call('DeclareCollection', { collection, key: ['id'], indexes });
  for (const record of records) await call('WriteRecord', { write: { collection, insert: JSON.stringify(record) } });
}

it(
  'the SDK and gRPC read the same dates, bigints and bytes, and share the indexes',
  onBench(async (bench) => {
    const { call, synod } = bench;
    await declare(bench);
    const json =
      '{"id":1,"isbn":"a","at":{"$date":"2030-01-31T12:00:00.000Z"},"n":{"$bigint":"9007199254740993"},"b":{"$bytes":"AQI="}}';
    await call('WriteRecord', { write: { collection, put: json } });
    const books = await synod.collection(collection);
    const record = { id: 1, isbn: 'a', at: new Date('2030-01-31T12:00Z'), n: 2n ** 53n + 1n, b: Uint8Array.of(1, 2) };
    expect(await books.findOne({ isbn: 'a' })).toEqual(record);
    expect((await call('GetRecord', { collection, key })).record?.json).toBe(json);
    expect(await refusal(call('WriteRecord', { write: { collection, insert: '{"id":2,"isbn":"a"}' } }))).toMatch(
      /^already-exists/,
    );
    expect(await books.check()).toEqual({ records: 1, entries: 1, problems: [] });
  }),
);

it.each(['', 'id'])('each kind of write changes what it says, with the request id "%s"', (id) =>
  onBench(async (bench) => {
    await declare(bench, { id: 1, a: 1 });
    let count = 0;
    const write = async (fields: storeV1.RecordWrite) => {
      const requestId = id && id + count++;
      return (await bench.call('WriteRecord', { requestId, write: { collection, ...fields } })).written;
    };
    expect(await write({ key, update: '{"b":2}', ifMatches: '{"a":1}' })).toMatchObject({
      json: '{"id":1,"a":1,"b":2}',
    });
    expect(await write({ key, upsert: '{"a":3}' })).toMatchObject({ json: '{"id":1,"a":3,"b":2}' });
    expect(await write({ key: '{"id":2}', upsert: '{"a":3}' })).toMatchObject({ json: '{"id":2,"a":3}' });
    const { version = '' } = (await bench.call('GetRecord', { collection, key })).record ?? {};
    expect(await write({ put: key, ifVersion: version })).toMatchObject({ json: key });
    expect(await refusal(write({ delete: key, ifVersion: version }))).toMatch(/^failed-precondition.*has changed/);
    expect(await refusal(write({ delete: key, ifMatches: '{"a":3}' }))).toMatch(/^failed-precondition.*does not match/);
    expect([await write({ delete: key }), await write({ delete: key })]).toMatchObject([
      { deleted: true },
      { deleted: false },
    ]);
    expect(await refusal(write({ key, update: '{"a":1}' }))).toMatch(/^not-found/);
  })(),
);

it(
  'a field beside the key is a condition',
  onBench(async (bench) => {
    await declare(bench, { id: 1, owner: 'ada' });
    const [own, foreign] = ['{"id":1,"owner":"ada"}', '{"id":1,"owner":"eve"}'];
    const write = (fields: storeV1.RecordWrite): Promise<unknown> =>
      bench.call('WriteRecord', { write: { collection, ...fields } });
    const changes = [{ update: '{"n":1}' }, { upsert: '{"n":1}' }];
    for (const fields of [{ delete: foreign }, ...changes.map((change) => ({ key: foreign, ...change }))])
      expect(await refusal(write(fields))).toMatch(/^failed-precondition.*does not match the field "owner"/);
    for (const other of [foreign, '{"id":1,"owner":{"$not":null}}'])
      expect((await bench.call('GetRecord', { collection, key: other })).record).toBeNull();
    expect((await bench.call('GetRecord', { collection, key: own })).record?.json).toBe(own);
    const inOslo = '{"id":3,"place.city":"Oslo"}';
    await expect(write({ key: inOslo, upsert: '{"n":1}' })).rejects.toThrow('lacks the field "place.city"');
    expect(await write({ key: inOslo, upsert: '{"place":{"city":"Oslo"}}' })).toMatchObject({
      written: { json: '{"id":3,"place":{"city":"Oslo"}}' },
    });
    expect(await write({ key: '{"id":2,"owner":"eve"}', upsert: '{"n":1}' })).toMatchObject({
      written: { json: '{"id":2,"owner":"eve","n":1}' },
    });
    expect(await write({ delete: own })).toMatchObject({ written: { deleted: true } });
  }),
);

it.each<[storeV1.RecordWrite, string]>([
  [{}, 'needs one of insert'],
  [{ delete: '' }, 'delete is not JSON'],
  [{ delete: '{}' }, '"id"'],
  [{ delete: key, ifMatches: '' }, 'if_matches is not JSON'],
  [{ delete: key, ifMatches: '{"owner":{}}' }, 'neither a value nor an operator'],
  [{ delete: '{"id":2}', key }, 'delete takes no key'],
  [{ put: key, ifMatches: '{"owner":"eve"}' }, 'put takes no if_matches'],
  [{ key, upsert: '{}', ifVersion: 1 }, 'upsert takes no if_version'],
  [{ update: key }, 'key is missing'],
  [{ key, update: '{"id":2}' }, 'id'],
  [{ put: '{"id":1,"n":9007199254740993}' }, 'more digits than a number holds'],
  [{ put: '{"id":1,"n":1e999}' }, 'range of a double'],
  [{ put: '{"id":1,"at":{"$date":"2030-02-30T00:00:00Z"}}' }, 'no valid $date'],
  [{ put: key, ttlMs: 0 }, 'ttl_ms'],
])('the write %j is refused, and changes nothing', (fields, text) =>
  onBench(async (bench) => {
    await declare(bench, { id: 1, owner: 'ada' });
    const error = await refusal(bench.call('WriteRecord', { write: { collection, ...fields } }));
    expect(error).toMatch(/^invalid-argument/);
    expect(error).toContain(text);
    expect((await bench.call('GetRecord', { collection, key })).record?.json).toBe('{"id":1,"owner":"ada"}');
  })(),
);

it(
  'a page of large records ends at about 2 MiB, and the cursors reach every record once',
  onBench(async (bench) => {
    await declare(bench, ...Array.from({ length: 7 }, (_, id) => ({ id, text: 'x'.repeat(900_000) })));
    const pages: number[][] = [];
    for (let after: string | undefined; after !== '';) {
      const page = await bench.call('QueryRecords', { query: { collection }, after: after ?? '' });
      pages.push(page.records.map(({ json }) => (JSON.parse(json) as { id: number }).id));
      after = page.cursor;
    }
    expect(pages).toEqual([[0, 1, 2], [3, 4, 5], [6]]);
  }),
);

it(
  'counts and totals follow the condition, and keep bigints exact',
  onBench(async (bench) => {
    const big = { $bigint: '9007199254740993' };
    await declare(bench, { id: 1, by: 'a', n: big }, { id: 2, by: 'a', n: big }, { id: 3, by: 'b', n: big });
    const query = { collection, condition: '{"id":{"$lt":3}}' };
    expect(await bench.call('CountRecords', { query })).toEqual({ count: '2' });
    expect(await bench.call('CountRecords', { query, limit: 1 })).toEqual({ count: '1' });
    expect(await bench.call('AggregateRecords', { query, by: ['by'], sum: ['n'] })).toEqual({
      groups: ['{"group":{"by":"a"},"count":2,"sum":{"n":{"$bigint":"18014398509481986"}}}'],
    });
    expect(await refusal(bench.call('CountRecords', {}))).toBe('invalid-argument: query is missing');
  }),
);

it(
  'a report has periods, elements, averages and top groups',
  onBench(async (bench) => {
    await declare(bench, { id: 1, at: { $date: '2030-01-31T20:00:00Z' }, prices: [0.1, 0.2] }, { id: 2, prices: [9] });
    const report = (by: object) =>
      bench.call('ReportRecords', {
        query: { collection },
        each: 'prices',
        by: [{ field: 'at', ...by }],
        avg: ['prices'],
        sort: [{ field: 'count', descending: true }],
        limit: 1,
      });
    expect(await report({ period: 'month', timeZone: 'Asia/Shanghai' })).toEqual({
      groups: ['{"group":{"at":"2030-02"},"count":2,"avg":{"prices":0.15}}'],
    });
    for (const by of [{ period: 'quarter' }, { timeZone: 'UTC' }])
      expect(await refusal(report(by))).toBe('invalid-argument: by[0].period must be hour, day, week, month or year');
  }),
);

it(
  'a report counts distinct values that are together much larger than an answer may be',
  onBench(async (bench) => {
    await declare(bench, { id: 0 });
    const records = await bench.synod.collection(collection);
    for (let id = 1; id <= 10; id++)
      await records.insert({ id, users: Array.from({ length: 60_000 }, (_, at) => 60_000 * id + at) });
    expect(await bench.call('ReportRecords', { query: { collection }, distinct: ['users'] })).toEqual({
      groups: ['{"group":{},"count":11,"distinct":{"users":600000}}'],
    });
  }),
);

it(
  'a report has hours, years and distinct counts',
  onBench(async (bench) => {
    const at = { $date: '2030-12-31T20:00:00Z' };
    await declare(bench, { id: 1, at, tags: ['a', 'b'] }, { id: 2, at, tags: ['b', 'c', null] });
    for (const [period, name] of [
      ['hour', '2031-01-01T01:00+05:30'],
      ['year', '2031'],
    ] as const) {
      const by = [{ field: 'at', period, timeZone: 'Asia/Kolkata' }];
      expect(await bench.call('ReportRecords', { query: { collection }, by, distinct: ['tags'] })).toEqual({
        groups: [`{"group":{"at":"${name}"},"count":2,"distinct":{"tags":3}}`],
      });
    }
  }),
);

it(
  'a collection that is dropped and declared with another key works at once',
  onBench(async (bench) => {
    await declare(bench, { id: 1 }, { id: 2 });
    await (await bench.synod.collection(collection)).drop();
    expect(await refusal(bench.call('GetRecord', { collection, key }))).toMatch(/^not-found/);
    await bench.synod.collection(collection, { key: ['name'] });
    for (const at of [0, 1]) await bench.call('WriteRecord', { write: { collection, put: '{"name":"a"}' } }, { at });
  }),
);

it(
  'a path that can be read in two ways is refused in queries, conditions and writes',
  onBench(async (bench) => {
    const { call } = bench;
    const record = { id: 1, lines: [{ n: 1 }, { n: 2 }], stats: { views: 1 }, 'address.city': 'Oslo' };
    await declare(bench, record);
    const condition = '{"lines.0":null}';
    const write = (fields: storeV1.RecordWrite) => call('WriteRecord', { write: { collection, ...fields } });
    for (const refused of [
      () => call('QueryRecords', { query: { collection, condition } }),
      () => call('QueryRecords', { query: { collection }, sort: [{ field: 'lines.0' }] }),
      () => call('CountRecords', { query: { collection, condition } }),
      () => call('Execute', { conditions: [{ record: { collection, key }, matches: condition }] }),
      () => write({ delete: key, ifMatches: condition }),
    ])
      expect(await refusal(refused())).toMatch(/^invalid-argument.*"lines.0" can mean a position/);
    expect(
      await refusal(call('AggregateRecords', { query: { collection }, by: ['lines.n'], sum: ['lines.n'] })),
    ).toMatch(/^invalid-argument.*both come from the array "lines"/);
    for (const given of [key, '{"id":2}'])
      expect(await refusal(write({ key: given, upsert: '{"stats.views":2}' }))).toMatch(
        /^invalid-argument.*"stats.views" looks like a path/,
      );
    expect(await refusal(write({ key, upsert: '{"$set":{"n":2}}' }))).toMatch(/^invalid-argument.*an operator/);
    expect((await write({ key, upsert: '{"address.city":"Rome"}' })).written?.json).toBe(
      JSON.stringify({ ...record, 'address.city': 'Rome' }),
    );
  }),
);

it(
  'ListCollections shows the collections of its namespace as they can be declared, and their unfinished builds',
  onBench(async (bench) => {
    const { call, synod } = bench;
    expect(await call('ListCollections', {})).toEqual({ collections: [] });
    await declare(bench, { id: 1, isbn: 'a' });
    const byName = {
      name: 'byName',
      fields: ['name'],
      where: '{"gone":null}',
      ignoreCase: ['name'],
      descending: ['name'],
    };
    await call('DeclareCollection', { collection: 'authors', key: ['id'], indexes: [byName] });
    await call('DeclareCollection', { collection: 'drafts', key: ['id'] }, { namespace: 'staging' });
    const onProgress = (): never => {
      throw new Error('stopped');
    };
    const building = synod.collection(collection, { key: ['id'], indexes: { byYear: ['year'] } }, { onProgress });
    await expect(building).rejects.toThrow('stopped');
    const { collections } = await call('ListCollections', {});
    expect(collections).toMatchObject([
      { name: 'authors', key: ['id'], indexes: [byName], buildingIndexes: [], restoring: false },
      { name: 'books', indexes: [{ name: 'byIsbn', unique: true }, { name: 'byYear' }], buildingIndexes: ['byYear'] },
    ]);
    for (const { name, key, indexes } of collections)
      await call('DeclareCollection', { collection: name, key, indexes });
    expect((await call('ListCollections', {}, { namespace: 'staging' })).collections).toMatchObject([
      { name: 'drafts' },
    ]);
  }),
);

it(
  'ListCollections shows only the collections that its caller may read',
  onBench(async (bench) => {
    const { call } = bench;
    for (const name of ['books', 'secrets']) await call('DeclareCollection', { collection: name, key: ['id'] });
    const rights = new Rights([{ kind: 'store', prefix: collectionPrefix('books'), use: 'read' }]);
    const users: User[] = [{ kind: 'user', name: 'ada', rights }, tenant('bob')];
    bench.guard = guardOn(bench.cluster.ports('guard:0'), users);
    expect((await call('ListCollections', {}, { user: 'ada' })).collections).toMatchObject([{ name: 'books' }]);
    expect(await refusal(call('ListCollections', {}, { user: 'bob' }))).toMatch(/^permission-denied/);
  }),
);
