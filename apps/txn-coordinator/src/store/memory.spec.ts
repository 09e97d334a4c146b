import { SHED } from '@synod/runtime';
import { onBench, refusal } from './testing/store-bench';

const LARGE = 'x'.repeat(100_000);
const nearlyFull = {
  reserveNow(bytes: number): void {
    if (bytes >= LARGE.length) throw SHED;
  },
};

it(
  'a call whose reads find no room has no effect',
  onBench(async ({ call, synod }) => {
    await synod.kv.put('large', LARGE);
    await synod.queues.enqueue('mail', LARGE);
    const then = [{ put: { key: 'written', text: '1' } }, { get: 'large' }];
    expect(await refusal(call('Execute', { then }, { memory: nearlyFull }))).toMatch(/^overloaded/);
    expect(await synod.kv.get('written')).toBeUndefined();
    const take = { queue: 'mail', waitMs: 20_000 };
    expect(await refusal(call('Take', take, { memory: nearlyFull }))).toMatch(/^overloaded/);
    expect((await call('Take', take)).messages).toMatchObject([{ attempt: 1 }]);
  }),
);

it(
  'the values of JSON are counted before they are parsed, and text is not taken for them',
  onBench(async ({ call }) => {
    await call('DeclareCollection', { collection: 'books', key: ['id'] });
    const put = (json: string) => ({ writeRecord: { collection: 'books', put: json } });
    const objects = '{},'.repeat(210_000);
    const outcomes = [];
    for (const then of [
      [put(objects), put(objects)],
      [put('1,'.repeat(600_000))],
      [
        put(JSON.stringify({ id: 1, text: `"${'['.repeat(500_000)}` })),
        { put: { key: 'a', text: '['.repeat(500_000) } },
      ],
    ])
      outcomes.push(await refusal(call('Execute', { then })));
    expect(outcomes).toEqual([
      expect.stringContaining('420000 objects and arrays'),
      expect.stringContaining('more values than fit'),
      'no error',
    ]);
  }),
);

it(
  'the groups of totals count while they are collected',
  onBench(async ({ call, synod }) => {
    await (
      await synod.collection('books', { key: ['id'] })
    ).insertMany(Array.from({ length: 300 }, (_, id) => ({ id })));
    const totals = (by: string[]) =>
      refusal(call('AggregateRecords', { query: { collection: 'books' }, by }, { memory: nearlyFull }));
    expect([await totals([]), await totals(['id'])]).toEqual(['no error', expect.stringMatching(/^overloaded/)]);
  }),
);

it(
  'a page needs room only for the records that it reads',
  onBench(async ({ call, synod }) => {
    const books = await synod.collection('books', { key: ['id'] });
    await books.insertMany([{ id: 1 }, { id: 2 }, { id: 3, text: LARGE }]);
    const page = (limit: number) =>
      refusal(call('QueryRecords', { query: { collection: 'books' }, limit }, { memory: nearlyFull }));
    expect([await page(1), await page(3)]).toEqual(['no error', expect.stringMatching(/^overloaded/)]);
  }),
);

it(
  'a record and the entries of a list count before they are converted',
  onBench(async ({ call, synod }) => {
    await (await synod.collection('books', { key: ['id'] })).insertMany([{ id: 1 }, { id: 2, text: LARGE }]);
    await Promise.all([synod.kv.put('small', '1'), synod.kv.put('large', LARGE)]);
    const get = (key: string) => refusal(call('GetRecord', { collection: 'books', key }, { memory: nearlyFull }));
    const list = (prefix: string) => refusal(call('ListKeys', { prefix }, { memory: nearlyFull }));
    const outcomes = ['no error', expect.stringMatching(/^overloaded/)];
    expect([await get('{"id":1}'), await get('{"id":2}')]).toEqual(outcomes);
    expect([await list('small'), await list('large')]).toEqual(outcomes);
  }),
);

it(
  'a result counts before it is converted, also if the call has waited for it',
  onBench(async ({ call, synod }) => {
    await synod.queues.enqueue('echo', LARGE, { id: 'a', resultTtlMs: 60_000, delayMs: 1_000 });
    const get = () => refusal(call('GetResult', { queue: 'echo', id: 'a', waitMs: 20_000 }, { memory: nearlyFull }));
    const waiting = get();
    synod.queues.work('echo', ({ data }) => data);
    expect(await waiting).toMatch(/^overloaded/);
    expect(await get()).toMatch(/^overloaded/);
    expect((await call('GetResult', { queue: 'echo', id: 'a' })).result).toBe(JSON.stringify(LARGE));
  }),
);

it(
  'large totals are collected for one call at a time',
  onBench(async ({ call, synod }) => {
    const books = await synod.collection('books', { key: ['id'] });
    const tagsOf = (id: number) => Array.from({ length: 1_000 }, (_, at) => 1_000 * id + at);
    await books.insertMany(Array.from({ length: 70 }, (_, id) => ({ id, tags: tagsOf(id) })));
    const totals = (by: string) =>
      refusal(call('AggregateRecords', { query: { collection: 'books', scan: true }, by: [by] }, { at: 0 }));
    const [small, ...large] = await Promise.all(['id', 'tags', 'tags'].map(totals));
    expect(large.sort()).toEqual(['no error', expect.stringMatching(/^overloaded.*large totals/)]);
    expect([small, await totals('tags')]).toEqual(['no error', 'no error']);
  }),
);
