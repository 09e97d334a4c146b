import type { storeV1 } from '@synod/messages';
import { type Fields, parseRecord } from '@synod/records';
import { SHED } from '@synod/runtime';
import {
  allOf,
  anyOf,
  asc,
  countOf,
  gte,
  has,
  hasWords,
  many,
  maxOf,
  minOf,
  not,
  one,
  oneOf,
  type Query,
  relevance,
  sumOf,
} from '@synod/sdk';
import { ANSWER_BYTES_MAX } from './plan';
import { ADA, aShop, GERMAN, grant } from './testing/shop';
import { onBench, refusal, type StoreBench } from './testing/store-bench';

type Shop = Awaited<ReturnType<typeof aShop>>;
type Request = Pick<storeV1.QueryRecordsRequest, 'sort' | 'select'> & { readonly include?: object };
type Row = [name: string, sdk: (shop: Shop) => unknown, collection: keyof Shop, condition: object, request?: Request];

const [up, down] = [{ id: 'customerId' }, { customerId: 'id' }] as const;
const ORDERS = { $many: 'orders', on: down };
const CUSTOMER = { $one: 'customers', on: up };
const TEA = { $hasWords: 'te', $fields: ['title', 'note'], $prefix: true };
const tea = hasWords('te', { fields: ['title', 'note'], prefix: true });
const german = ({ customers }: Shop) => one(customers, up, { where: { country: 'DE' } });

const TABLE: readonly Row[] = [
  ['all records', ({ orders }) => orders.find({}), 'orders', {}],
  [
    'operators, a sort and select',
    ({ orders }) =>
      orders.find(anyOf({ cents: gte(50) }, { customerId: oneOf([1, 2]) }), { sort: { at: 'desc' }, select: ['at'] }),
    'orders',
    { $anyOf: [{ cents: { $gte: 50 } }, { customerId: { $oneOf: [1, 2] } }] },
    { sort: [{ field: 'at', descending: true }], select: ['at'] },
  ],
  [
    'a sort in any case',
    ({ customers }) => customers.find({}, { sort: { name: asc({ ignoreCase: true }) } }),
    'customers',
    {},
    { sort: [{ field: 'name', ignoreCase: true }] },
  ],
  [
    'has of one, with select',
    (shop) => shop.orders.find(allOf({ status: 'open' }, has(german(shop))), { select: ['cents'] }),
    'orders',
    { status: 'open', ...GERMAN },
    { select: ['cents'] },
  ],
  ...(['parent', 'related'] as const).map((lead): Row => [
    `has with the lead ${lead}`,
    (shop) => shop.orders.find(has(german(shop), { lead })),
    'orders',
    { $has: { ...GERMAN.$has, lead } },
  ]),
  [
    'not has of many',
    ({ customers, orders }) => customers.find(not(has(many(orders, down)))),
    'customers',
    { $not: { $has: ORDERS } },
  ],
  [
    'has within has, in anyOf',
    (shop) => shop.customers.find(anyOf({ id: 8 }, has(many(shop.orders, down, { where: has(german(shop)) })))),
    'customers',
    { $anyOf: [{ id: 8 }, { $has: { ...ORDERS, where: GERMAN } }] },
  ],
  [
    'a sort by a field of one, with select',
    ({ customers, orders }) =>
      orders.find({}, { include: { by: one(customers, up) }, select: ['id'], sort: { 'by.name': 'desc' } }),
    'orders',
    {},
    { include: { by: CUSTOMER }, select: ['id'], sort: [{ field: 'by.name', descending: true }] },
  ],
  [
    'many with its options, on two levels',
    (shop) => {
      const options = { where: { status: 'sent' }, sort: { at: 'desc' }, limit: 2, select: ['at'] } as const;
      const latest = many(shop.orders, down, { ...options, include: { by: german(shop) } });
      return shop.customers.find({}, { include: { latest } });
    },
    'customers',
    {},
    {
      include: {
        latest: {
          ...ORDERS,
          ...{ where: { status: 'sent' }, sort: { at: 'desc' }, limit: 2, select: ['at'] },
          include: { by: GERMAN.$has },
        },
      },
    },
  ],
  [
    'totals, and a sort by one',
    ({ customers, orders }) => {
      const [count, revenue] = [countOf(orders, down), sumOf(orders, down, 'cents')];
      const include = { count, revenue, first: minOf(orders, down, 'at'), last: maxOf(orders, down, 'at') };
      return customers.find({}, { include, sort: { revenue: 'desc' } });
    },
    'customers',
    {},
    {
      include: {
        count: { $countOf: 'orders', on: down },
        revenue: { $sumOf: 'orders', on: down, field: 'cents' },
        first: { $minOf: 'orders', on: down, field: 'at' },
        last: { $maxOf: 'orders', on: down, field: 'at' },
      },
      sort: [{ field: 'revenue', descending: true }],
    },
  ],
  ['relevance', ({ orders }) => orders.find(tea, { sort: relevance() }), 'orders', TEA, { sort: [{ relevance: {} }] }],
  [
    'relevance with weights between fields, and has',
    (shop) =>
      shop.orders.find(allOf(tea, has(german(shop))), {
        sort: { status: 'asc', ...relevance({ title: 0, note: 3 }), at: 'desc' },
      }),
    'orders',
    { ...TEA, ...GERMAN },
    {
      sort: [{ field: 'status' }, { relevance: { weights: { title: 0, note: 3 } } }, { field: 'at', descending: true }],
    },
  ],
  [
    'relevance within a relation',
    ({ customers, orders }) =>
      customers.find({}, { include: { best: one(orders, down, { where: tea, sort: relevance({ title: 5 }) }) } }),
    'customers',
    {},
    { include: { best: { $one: 'orders', on: down, where: TEA, sort: { $relevance: { title: 5 } } } } },
  ],
];

const parsed = (texts: readonly string[]): Fields[] => texts.map((text) => parseRecord(text));

async function pageOf({ call }: StoreBench, request: storeV1.QueryRecordsRequest) {
  const { records, cursor, previous } = await call('QueryRecords', request);
  return { records: parsed(records.map(({ json }) => json)), cursor, previous };
}

it.each(TABLE)('the SDK and gRPC agree on %s', (_name, sdk, collection, condition, { include, ...shape } = {}) =>
  onBench(async (bench) => {
    const found = sdk(await aShop(bench)) as Query<Fields>;
    const query = { collection, condition: JSON.stringify(condition) };
    const request = { query, ...shape, include: JSON.stringify(include) ?? '' };
    const all = await found.toArray();
    expect(all.length).toBeGreaterThan(1);

    const { cursor: after = '' } = await found.page({ limit: 1 });
    const { previous: before = '' } = await found.page({ skip: all.length - 1 });
    for (const paging of [{}, { limit: 3, skip: 1 }, { limit: 3, reverse: true }, { after }, { before, skip: 1 }]) {
      const { records, cursor = '', previous = '' } = await found.page(paging);
      expect(await pageOf(bench, { ...request, ...paging })).toEqual({ records, cursor, previous });
      const live = bench.stream('LiveRecords', { ...request, ...paging });
      const first = (await live.next()).value!;
      expect({ ...first, records: parsed(first.records) }).toEqual({ records, cursor, previous });
      await live.return();
    }

    const counts = bench.stream('LiveCount', { query });
    const count = String(all.length);
    expect([await bench.call('CountRecords', { query }), (await counts.next()).value]).toMatchObject([
      { count },
      { count },
    ]);
    await counts.return();
    const { groups } = await bench.call('ReportRecords', { query, sum: ['id'], max: ['id'] });
    expect(parsed(groups)).toEqual(await found.aggregate({ sum: ['id'], max: ['id'] }));
  })(),
);

it(
  'a page with large relations ends early, and its cursors reach every record in both directions',
  onBench(async (bench) => {
    const { customers } = await aShop(bench);
    await customers.find({}).updateMany({ photo: 'é'.repeat(150_000) });
    const request = { query: { collection: 'orders' }, include: JSON.stringify({ by: CUSTOMER }) };
    const ids = { after: [] as unknown[], before: [] as unknown[] };
    let cursor = (await pageOf(bench, { query: request.query, limit: 1 })).cursor;
    for (const side of ['after', 'before'] as const) {
      for (let isLast = false; !isLast;) {
        const page = await pageOf(bench, { ...request, [side]: cursor });
        expect(Buffer.byteLength(JSON.stringify(page))).toBeLessThan(ANSWER_BYTES_MAX);
        for (const { customerId, by } of page.records) expect((by as Fields)['id']).toBe(customerId);
        const own = page.records.map(({ id }) => id);
        ids[side] = side === 'after' ? [...ids.after, ...own] : [...own, ...ids.before];
        const onward = side === 'after' ? page.cursor : page.previous;
        isLast = onward === '';
        cursor = isLast ? page.previous : onward;
      }
    }
    const all = Array.from({ length: 40 }, (_, id) => id);
    expect(ids.after).toEqual(all.slice(1));
    expect(ids.before.length).toBeGreaterThan(30);
    expect(ids.before).toEqual(all.slice(0, ids.before.length));
  }),
);

it(
  'a record whose relations cannot fit into an answer is refused with advice',
  onBench(async (bench) => {
    const { orders } = await aShop(bench);
    await orders.find({ customerId: 0 }).updateMany({ scan: 'x'.repeat(900_000) });
    const request = { query: { collection: 'customers' }, include: JSON.stringify({ orders: ORDERS }) };
    expect(await refusal(bench.call('QueryRecords', request))).toMatch(/^invalid-argument.*4 MiB.*a limit or a select/);
  }),
);

it(
  'the reads of a relation need room in the memory of the port',
  onBench(async (bench) => {
    const { orders } = await aShop(bench);
    const large = 'x'.repeat(200_000);
    await orders.update({ id: 0 }, { scan: large });
    const memory = {
      reserveNow(bytes: number): void {
        if (bytes >= large.length) throw SHED;
      },
    };
    const query = { collection: 'customers' };
    // A path with a dot makes the relation read whole records.
    const withHas = {
      ...query,
      condition: JSON.stringify({ $has: { $many: 'orders', on: { 'buyer.id': 'id' }, lead: 'related' } }),
    };
    const outcomes = [
      bench.call('QueryRecords', { query, include: JSON.stringify({ x: { ...ORDERS, select: ['id'] } }) }, { memory }),
      bench.call('QueryRecords', { query, include: JSON.stringify({ x: ORDERS }) }, { memory }),
      bench.call('QueryRecords', { query: withHas }, { memory }),
      bench.call('CountRecords', { query: withHas }, { memory }),
      bench.call('ReportRecords', { query: withHas }, { memory }),
    ];
    const kinds = (await Promise.all(outcomes.map(refusal))).map((text) => text.split(':')[0]);
    expect(kinds).toEqual(['no error', 'overloaded', 'overloaded', 'overloaded', 'overloaded']);
  }),
);

it(
  'even with scan, the joining values that lead have a limit',
  onBench(async (bench) => {
    await aShop(bench);
    const lists = await bench.synod.collection('lists', { key: ['id'] });
    const idsOf = (id: number) => Array.from({ length: 90_000 }, (_, at) => 90_000 * id + at);
    for (const id of [0, 1, 2]) await lists.put({ id, ids: idsOf(id) });
    const condition = JSON.stringify({ $has: { $many: 'lists', on: { ids: 'id' }, lead: 'related' } });
    const counting = bench.call('CountRecords', { query: { collection: 'orders', condition, scan: true } });
    expect(await refusal(counting)).toMatch(/^invalid-argument.*over 250000 joining values/);
  }),
);

it(
  "one caller's result with relations does not make another's write fail",
  onBench(async (bench) => {
    await aShop(bench);
    const include = JSON.stringify({ count: { $countOf: 'orders', on: down } });
    await bench.call('QueryRecords', { query: { collection: 'customers' }, include }, { at: 0 });
    const write = { collection: 'customers', put: '{"id":0,"count":5}' };
    expect(await refusal(bench.call('WriteRecord', { write }, { at: 0 }))).toBe('no error');
  }),
);

it(
  'every call needs the right to read each related collection, whether or not it exists',
  onBench(async (bench) => {
    await aShop(bench);
    grant(bench, { orders: 'read-write', customers: 'read' });
    const outcomesFor = ($many: string): Promise<string[]> => {
      const where = { $has: { $many, on: { id: 'id' } } };
      const query = { collection: 'orders', condition: JSON.stringify({ $not: { $has: { ...CUSTOMER, where } } }) };
      const including = { query: { collection: 'orders' }, include: JSON.stringify({ by: { ...CUSTOMER, where } }) };
      const unary = ['QueryRecords', 'CountRecords', 'AggregateRecords', 'ReportRecords'] as const;
      const streams = ['LiveRecords', 'LiveCount', 'UpdateRecords', 'DeleteRecords'] as const;
      const firstOf = (stream: AsyncGenerator<unknown, void>) => stream.next().then(() => stream.return());
      const calls = [
        ...unary.map((name) => bench.call(name, { query }, ADA)),
        ...streams.map((name) => firstOf(bench.stream(name, { query, fields: '{"n":1}' }, ADA))),
        bench.call('QueryRecords', including, ADA),
        firstOf(bench.stream('LiveRecords', including, ADA)),
      ];
      return Promise.all(calls.map(refusal));
    };
    await bench.synod.collection('secrets', { key: ['id'] });
    expect(new Set(await outcomesFor('customers'))).toEqual(new Set(['no error']));
    for (const name of ['secrets', 'absent'])
      for (const outcome of await outcomesFor(name))
        expect(outcome).toMatch(new RegExp(`^permission-denied.*read the collection "${name}"`));
  }),
);

it(
  'an error names the related collection that is missing',
  onBench(async (bench) => {
    await aShop(bench);
    const request = { query: { collection: 'orders' }, include: JSON.stringify({ x: { $one: 'absent', on: up } }) };
    await expect(bench.call('QueryRecords', request)).rejects.toMatchObject({
      details: { reason: 'collection-not-found', collection: 'absent' },
    });
  }),
);
