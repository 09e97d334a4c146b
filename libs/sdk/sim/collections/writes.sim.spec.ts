import { type AnyRecord, gte, not, recordType } from '@synod/sdk';
import { onCluster } from '@synod/simulator';
import { z } from 'zod';
import { INDEXES, onLayout, open } from './stock';

const KEY = { id: 1 };
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const failure = (kind: string, text = ''): object => ({ kind, message: expect.stringContaining(text) as unknown });

describe.each(['whole', 'split'])('a collection that is %s', (layout) => {
  const onStock = onLayout.bind(undefined, layout);

  it(
    'sells each piece once, and reads nothing if the leader can add',
    onStock(async (stock, { other, requests }) => {
      await stock.insert({ ...KEY, left: 20 });
      const handles = [stock, await other.collection('stock')];
      requests.length = 0;
      const ends = await Promise.allSettled(
        handles.flatMap((each) => range(15).map(() => each.increment(KEY, { left: -1 }, { if: { left: gte(1) } }))),
      );
      const lefts = ends.flatMap((end) => (end.status === 'fulfilled' ? (end.value['left'] as number) : []));
      expect(lefts.sort((a, b) => a - b)).toEqual(range(20));
      expect(ends.filter(({ status }) => status === 'rejected')).toMatchObject(
        range(10).map(() => ({ reason: failure('failed-precondition', 'does not match') })),
      );
      expect([requests.includes('increment'), requests.includes('get')]).toEqual([true, false]);
    }),
  );

  it(
    'moves the entries of an incremented record, which keep its deadline',
    onStock(async (stock, { sleep }) => {
      await stock.insertMany(
        [
          { id: 1, seat: 1 },
          { id: 2, seat: 2 },
        ],
        { ttlMs: 5_000 },
      );
      const expiresAt = (await stock.getEntry(KEY))?.expiresAt;
      await expect(stock.increment(KEY, { seat: 1 })).rejects.toMatchObject({
        kind: 'already-exists',
        details: { index: 'bySeat' },
      });
      await stock.increment(KEY, { seat: 2 });
      expect(await stock.findOne({ seat: 3 })).toEqual({ id: 1, seat: 3 });
      expect((await stock.getEntry(KEY))?.expiresAt).toEqual(expiresAt);
      await sleep(5_001);
      await expect(stock.increment(KEY, { n: 1 })).rejects.toMatchObject({ kind: 'not-found' });
      await sleep(3_000);
      expect(await stock.check()).toMatchObject({ records: 0, entries: 0 });
    }),
  );

  it(
    'keeps an index that another process has added, and notices a drop',
    onStock(async (stock, { other, synod }) => {
      await stock.insert({ ...KEY, n: 0 });
      const newer = await other.collection('stock', { key: ['id'], indexes: { byN: ['n'] } });
      for (const n of [1, 2]) {
        await stock.increment(KEY, { n: 1 });
        expect(await newer.find({ n }, { index: 'byN' }).count()).toBe(1);
      }
      await newer.drop();
      await expect(stock.increment(KEY, { n: 1 })).rejects.toMatchObject({ kind: 'not-found' });
      await synod.collection('stock', { key: ['id'], indexes: INDEXES });
    }),
  );

  it(
    'inserts all records or none, also if a transaction catches the error',
    onStock(async (stock, { synod }) => {
      await stock.insert({ id: 1, seat: 1 });
      for (const [last, index] of [
        [{ id: 1 }, 'key'],
        [{ id: 2 }, 'key'],
        [{ id: 3, seat: 1 }, 'bySeat'],
        [{ id: 3, seat: 2 }, 'bySeat'],
      ] as const) {
        const [records, refusal] = [[{ id: 2, seat: 2 }, last], { kind: 'already-exists', details: { index } }];
        await expect(stock.insertMany(records)).rejects.toMatchObject(refusal);
        await synod.transaction((tx) => expect(stock.in(tx).insertMany(records)).rejects.toMatchObject(refusal));
      }
      expect(await stock.find({}).count()).toBe(1);
      const records = range(1_100).map((at) => ({ id: at + 2, seat: at + 2 }));
      expect(await stock.insertMany(records)).toEqual(records);
      expect(await stock.getMany(records)).toEqual(records);
    }),
  );

  it(
    'lets concurrent upserts of a missing record all succeed',
    onStock(async (stock, { other }) => {
      const count = (record?: AnyRecord): AnyRecord => ({ seat: Number(record?.['seat'] ?? 0) + 1 });
      const handles = [stock, await other.collection('stock')];
      await Promise.all(handles.flatMap((each) => range(4).map(() => each.upsert(KEY, count))));
      expect(await stock.get(KEY)).toEqual({ id: 1, seat: 8 });
    }),
  );
});

it.each(['whole', 'split'])('an increment moves a record into and out of a partial unique index (%s)', (layout) =>
  onCluster(async (process) => {
    await open(process, layout);
    const indexes = { onSale: { fields: ['name'], unique: true, where: { left: gte(1) } } } as const;
    const stock = await process.synod.collection('stock', { key: ['id'], indexes });
    await stock.insertMany([0, 1].map((id) => ({ id, name: 'tea', left: id })));
    await expect(stock.increment({ id: 0 }, { left: 1 })).rejects.toMatchObject({ details: { index: 'onSale' } });
    await stock.increment({ id: 1 }, { left: -1 });
    expect(await stock.check()).toMatchObject({ entries: 2, problems: [] });
    await stock.increment({ id: 0 }, { left: 1 });
    expect(await stock.check()).toMatchObject({ entries: 3, problems: [] });
  })(),
);

it(
  'an increment adds to missing, nested, fractional and bigint fields',
  onCluster(async (process) => {
    const stock = await open(process);
    await stock.insert({ ...KEY, price: 0.5, big: 2n ** 70n, 'a.b': 1, at: new Date(5), stats: { likes: 1 } });
    const amounts = { price: 0.25, big: 1n, 'a.b': 1, 'stats.likes': -2, 'new.n': 3, '__proto__.n': 1, toString: 1 };
    const expected = {
      ...KEY,
      price: 0.75,
      big: 2n ** 70n + 1n,
      'a.b': 2,
      at: new Date(5),
      stats: { likes: -1 },
      new: { n: 3 },
      ['__proto__']: { n: 1 },
      toString: 1,
    };
    expect(await stock.increment(KEY, amounts)).toEqual(expected);
    expect(await stock.get(KEY)).toEqual(expected);
    expect('n' in {}).toBe(false);
  }),
);

it(
  'a bad increment names its fault, and changes no field',
  onCluster(async (process) => {
    const stock = await open(process);
    const record = await stock.insert({ ...KEY, n: 1, text: '1', nil: null, list: [1], top: Number.MAX_SAFE_INTEGER });
    const cases: [unknown, string, string][] = [
      [{ n: 1, text: 1 }, 'failed-precondition', '"text" is a string'],
      [{ nil: 1 }, 'failed-precondition', '"nil" is null'],
      [{ 'list.0': 1 }, 'failed-precondition', 'lies in an array'],
      [{ 'text.n': 1 }, 'failed-precondition', 'no object'],
      [{ n: 1n }, 'failed-precondition', 'is a number, and its amount is a bigint'],
      [{ top: 1 }, 'failed-precondition', '"top" would exceed'],
      [{ id: 1 }, 'invalid-argument', 'cannot change the key'],
      [{ 'seat.n': 1 }, 'invalid-argument', '"seat"'],
      [{ 'n.': 1 }, 'invalid-argument', 'empty name'],
      [{}, 'invalid-argument', 'has 0 fields'],
      ['n', 'invalid-argument', 'pass an object'],
      ...[undefined, null, NaN, Infinity, 2 ** 53, '1', { n: 1 }].map((n): [unknown, string, string] => [
        { n },
        'invalid-argument',
        '"n" has an amount',
      ]),
    ];
    for (const [amounts, kind, text] of cases) {
      await expect(stock.increment(KEY, amounts as never)).rejects.toMatchObject(failure(kind, text));
      await expect(
        process.synod.transaction((tx) => stock.in(tx).increment(KEY, amounts as never)),
      ).rejects.toMatchObject(failure(kind, text));
    }
    expect(await stock.get(KEY)).toEqual(record);
  }),
);

it(
  'no missing value and no object from a request drops a condition',
  onCluster(async (process) => {
    const stock = await open(process);
    const record = await stock.insert({ ...KEY, owner: 'ada' });
    const writes: ((options: object) => Promise<unknown>)[] = [
      (options) => stock.update(KEY, { n: 1 }, options),
      (options) => stock.increment(KEY, { n: 1 }, options),
      (options) => stock.delete(KEY, options),
    ];
    for (const write of writes) {
      for (const bad of [undefined, null, false, { owner: undefined }, { owner: { $not: null } }])
        await expect(write({ if: bad })).rejects.toMatchObject(failure('invalid-argument', 'collection stock'));
      await expect(write({ if: { owner: 'bob' } })).rejects.toMatchObject({ kind: 'failed-precondition' });
    }
    await expect(stock.put(KEY, { if: { owner: 'bob' } } as object)).rejects.toThrow('has no field if');
    expect(await stock.get(KEY)).toEqual(record);
    for (const write of writes) await write({ if: { owner: not(null) } });
    expect(await stock.delete(KEY, { if: { owner: 'ada' } })).toBe(false);
  }),
);

it(
  'of concurrent updates with one condition, one succeeds',
  onCluster(async (process) => {
    const stock = await open(process);
    await stock.insert(KEY);
    const ends = await Promise.allSettled(
      range(5).map((owner) => stock.update(KEY, { owner }, { if: { owner: null } })),
    );
    expect(ends.filter(({ status }) => status === 'fulfilled')).toMatchObject([{ value: await stock.get(KEY) }]);
  }),
);

it(
  'the leader adds for a handle that has only a type',
  onCluster(async ({ synod, requests }) => {
    const typed = await synod.collection('typed', { schema: recordType<{ id: number; n: number }>(), key: ['id'] });
    await typed.insert({ ...KEY, n: 0 });
    requests.length = 0;
    expect(await typed.increment(KEY, { n: 1 })).toEqual({ ...KEY, n: 1 });
    expect(requests).toContain('increment');
  }),
);

it(
  'the leader tests a field beside the key of an increment',
  onCluster(async (process) => {
    const stock = await open(process);
    await stock.increment(await stock.insert({ ...KEY, owner: 'ada', stats: { n: 0 } }), { 'stats.n': 1 });
    process.requests.length = 0;
    await expect(stock.increment({ ...KEY, owner: 'bob' }, { n: 1 })).rejects.toMatchObject(
      failure('failed-precondition', 'does not match the field "owner"'),
    );
    expect(await stock.increment({ ...KEY, owner: 'ada' }, { n: 1 })).toMatchObject({ n: 1, stats: { n: 1 } });
    expect([process.requests.includes('increment'), process.requests.includes('get')]).toEqual([true, false]);
  }),
);

it(
  'a transaction sees its own writes, and a snapshot sees none',
  onCluster(async (process) => {
    const [stock, { synod }] = [await open(process), process];
    const keys = [{ id: 2 }, { id: 3 }, KEY, KEY];
    const expected = [{ id: 2, n: 7 }, undefined, { id: 1, n: 3 }, { id: 1, n: 3 }];
    await synod.snapshot(async (snapshot) => {
      await synod.transaction(async (tx) => {
        const own = stock.in(tx);
        await own.insertMany([KEY, { id: 3 }]);
        await Promise.all(range(3).map(() => own.increment(KEY, { n: 1 })));
        await own.upsert({ id: 2 }, () => ({ n: 7 }));
        await own.delete({ id: 3 }, { if: { n: null } });
        expect(await own.getMany(keys, { lock: true })).toEqual(expected);
      });
      expect(await stock.in(snapshot).getMany(keys)).toEqual(keys.map(() => undefined));
    });
    expect(await stock.getMany(keys)).toEqual(expected);
  }),
);

it(
  'transactions and updates get their turn at a record that is incremented without a pause',
  onCluster(async (process) => {
    const stock = await open(process);
    await stock.insert(KEY);
    const rival = await process.other.collection('stock');
    const load = { isOn: true, count: 0 };
    const loops = range(8).map(async () => {
      for (; load.isOn; load.count++) await rival.increment(KEY, { n: 1 });
    });
    for (const step of range(3)) {
      await stock.update(KEY, { step });
      await process.synod.transaction((tx) => stock.in(tx).increment(KEY, { n: 1 }));
    }
    load.isOn = false;
    await Promise.all(loops);
    expect(await stock.get(KEY)).toEqual({ ...KEY, step: 2, n: load.count + 3 });
  }),
);

it(
  'an upsert runs the schema, and keeps the key and the deadline',
  onCluster(async ({ synod }) => {
    const schema = z.object({ id: z.number(), price: z.number().default(500), seen: z.boolean() });
    const goods = await synod.collection('goods', { schema, key: ['id'] });
    for (const options of [{ ttlMs: 60_000 }, {}])
      expect(await goods.upsert(KEY, (good) => ({ ...good, seen: true }), options)).toEqual({
        id: 1,
        price: 500,
        seen: true,
      });
    expect((await goods.getEntry(KEY))?.expiresAt).toBeDefined();
    for (const id of [1, 2])
      await expect(goods.upsert({ id }, () => ({ id: 3, price: 1, seen: true }))).rejects.toMatchObject({
        kind: 'invalid-argument',
      });
    for (const change of [{ seen: true }, () => undefined, () => Promise.resolve(KEY)])
      await expect(goods.upsert(KEY, change as never)).rejects.toMatchObject(failure('invalid-argument', 'upsert'));
  }),
);

it(
  'calls with lists take an empty one, and refuse a bad or a long one',
  onCluster(async (process) => {
    const stock = await open(process);
    expect([await stock.insertMany([]), await stock.getMany([])]).toEqual([[], []]);
    await expect(stock.insertMany([KEY, { seat: 1 }])).rejects.toThrow('at records[1]');
    await expect(stock.insertMany(KEY as never)).rejects.toThrow('pass an array');
    await expect(stock.getMany([1] as never)).rejects.toThrow('pass an object with id');
    await expect(stock.getMany(range(10_001).map((id) => ({ id })))).rejects.toThrow('at most 10000');
    await expect(stock.insertMany(range(10_001).map((id) => ({ id })))).rejects.toThrow('at most 10000');
    expect(await stock.find({}).count()).toBe(0);
  }),
);

it(
  'the compiler refuses the increments that would fail',
  onCluster(async ({ synod }) => {
    type Post = { id: number; title: string; big: bigint; stats?: { likes: number }; list: number[] } & (
      { kind: 'poll'; votes: number } | { kind: 'text' }
    );
    const posts = await synod.collection('posts', { schema: recordType<Post>(), key: ['id'] });
    await posts.upsert(KEY, () => ({ title: '', big: 0n, list: [], kind: 'poll', votes: 0 }));
    await posts.increment(KEY, { big: 1n, 'stats.likes': 1, votes: 1 }, { if: { kind: 'poll' } });
    const ends = await Promise.allSettled([
      // @ts-expect-error The field is a text.
      posts.increment(KEY, { title: 1 }),
      // @ts-expect-error The field is an array.
      posts.increment(KEY, { list: 1 }),
      // @ts-expect-error The field is a bigint.
      posts.increment(KEY, { big: 1 }),
      // @ts-expect-error The field is the key.
      posts.increment(KEY, { id: 1 }),
      // @ts-expect-error The condition compares a text with a number.
      posts.increment(KEY, { votes: 1 }, { if: { title: gte(1) } }),
    ]);
    expect(ends.filter(({ status }) => status === 'fulfilled')).toEqual([]);
  }),
);
