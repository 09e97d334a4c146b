import type { storeV1 } from '@synod/messages';
import { onBench, refusal } from './testing/store-bench';

const collection = 'stock';
const tea = { collection, key: '{"id":"tea"}' };

it(
  'keys, records and messages commit together, or not at all',
  onBench(async ({ call, synod }) => {
    const stock = await synod.collection(collection, { key: ['id'] });
    await stock.put({ id: 'tea', left: 1 });
    const then = [
      { put: { key: 'sold', text: '0' } },
      { increment: { key: 'sold' } },
      { enqueue: { queue: 'mail', data: '1' } },
      { writeRecord: { ...tea, increment: '{"left":-1}', ifMatches: '{"left":{"$gt":0}}' } },
      { get: 'sold' },
      { getRecord: tea },
    ];
    expect((await call('Execute', { then })).results).toMatchObject([
      {},
      {},
      { enqueued: { duplicate: false } },
      { written: { json: '{"id":"tea","left":0}' } },
      { entry: { text: '1', version: '0' } },
      { record: { json: '{"id":"tea","left":0}' } },
    ]);
    expect(await refusal(call('Execute', { then }))).toMatch(/^failed-precondition: then\[3\]: collection stock/);
    expect([await synod.kv.get('sold'), (await synod.queues.peek('mail')).length]).toEqual(['1', 1]);
  }),
);

it(
  'each kind of condition chooses the branch',
  onBench(async ({ call, synod }) => {
    const stock = await synod.collection(collection, { key: ['id'] });
    await Promise.all([stock.put({ id: 'tea', left: 1 }), synod.kv.put('k', '')]);
    const [ofKey, ofRecord] = [await synod.kv.getEntry('k'), await stock.getEntry({ id: 'tea' })];
    const none = { collection, key: '{"id":"none"}' };
    const cases: [storeV1.Condition, boolean][] = [
      [{ key: 'k', exists: true }, true],
      [{ key: 'k', exists: false }, false],
      [{ key: 'k', equals: '' }, true],
      [{ key: 'none', equals: '' }, false],
      [{ key: 'k', version: String(ofKey?.version) }, true],
      [{ key: 'k', version: 1 }, false],
      [{ key: 'none', version: 0 }, false],
      [{ record: none, exists: false }, true],
      [{ record: tea, version: String(ofRecord?.version) }, true],
      [{ record: tea, version: 1 }, false],
      [{ record: tea, matches: '{"left":1}' }, true],
      [{ record: tea, matches: '{"left":2}' }, false],
      [{ record: none, matches: '{"left":null}' }, false],
    ];
    for (const [condition, holds] of cases) {
      const { succeeded, results } = await call('Execute', { conditions: [condition], else: [{ get: 'k' }] });
      expect([condition, succeeded, results.length]).toEqual([condition, holds, holds ? 0 : 1]);
    }
  }),
);

it.each<[storeV1.ExecuteRequest, string]>([
  [{}, 'the transaction has no conditions and no operations'],
  [{ conditions: [{ key: 'k' }] }, 'conditions[0]: a key needs one of'],
  [{ conditions: [{ exists: true }] }, 'conditions[0]: a condition needs one of'],
  [{ conditions: [{ record: tea, equals: '' }] }, 'conditions[0]: a record needs one of'],
  [{ else: [{}] }, 'else[0]: the operation is empty'],
  [{ then: [{ put: { key: 'k' } }] }, 'then[0]: put needs one of text and bytes'],
  [{ then: [{ delete: '' }] }, 'then[0]: the key is empty'],
  [{ then: [{ increment: { key: 'k', by: '9007199254740993' } }] }, 'then[0]: by is'],
  [{ then: Array.from({ length: 1_001 }, () => ({ get: 'k' })) }, 'then has 1001 entries'],
])('malformed transaction %# is refused with the place of its mistake', (request, text) =>
  onBench(async ({ call }) => {
    expect(await refusal(call('Execute', request))).toContain(`invalid-argument: ${text}`);
  })(),
);

it(
  'a transaction whose answer no client would accept writes nothing',
  onBench(async ({ call, synod }) => {
    // The size in bytes is three times the length.
    await synod.kv.put('large', '€'.repeat(349_000));
    const then = [{ put: { key: 'k', text: 'v' } }, ...Array.from({ length: 5 }, () => ({ get: 'large' }))];
    expect(await refusal(call('Execute', { then }))).toMatch(/^invalid-argument: the answer would have over/);
    expect(await synod.kv.get('k')).toBeUndefined();
    const conditions = Array.from({ length: 17 }, () => ({ key: 'large', exists: true }));
    expect(await refusal(call('Execute', { conditions }))).toMatch(/^invalid-argument: the transaction reads over/);
  }),
);

it(
  'a list returns keys and values that are not UTF-8 as bytes, and its pages end at about 2 MiB',
  onBench(async ({ call, synod }) => {
    const odd = Buffer.of(0x61, 0xff);
    await synod.kv.put(odd, odd);
    const [entry] = (await call('ListKeys', { prefix: 'a' })).entries;
    expect(entry).toMatchObject({ name: 'keyBytes', keyBytes: odd, value: 'bytes', bytes: odd });
    for (const key of ['b1', 'b2', 'b3']) await synod.kv.put(key, 'x'.repeat(1 << 20));
    const first = await call('ListKeys', { prefix: 'b' });
    const second = await call('ListKeys', { prefix: 'b', after: first.cursor });
    expect([first, second].map(({ entries }) => entries.map(({ key }) => key))).toEqual([['b1', 'b2'], ['b3']]);
    expect(second.cursor).toBe('');
  }),
);
