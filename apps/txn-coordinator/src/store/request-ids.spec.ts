import { NAMESPACE_MARKS, type StorageRequest } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import type { Numbered } from '@synod/runtime';
import { onBench, refusal, type StoreBench } from './testing/store-bench';

const claim = { requestId: 'r', then: [{ get: 'n' }, { put: { key: 'n', text: '1' } }, { get: 'n' }] };
/** Answer to `claim` if the key was missing. */
const FIRST = {
  succeeded: true,
  results: [{}, {}, { kind: 'entry', entry: expect.objectContaining({ text: '1' }) as unknown }],
};

/** Row of format 1 for `claim`, without a user or a namespace. */
const FROZEN = {
  key: '\0synod/n/.requests/{r5nM6Xc-ZXK62t5YddvM8bQLymvV0mON9XjsnDKHhIE}/0',
  value: '0101e7adfdd3e60f00b0457cbd70fa49c0c9b7dec90e8e4037b416ad19a22b2b1d9b080112001200120a0a080a016e1a01312800',
};

async function rowsOf({ synod }: StoreBench): Promise<{ key: string; value: string }[]> {
  const { rows } = await synod.store.firstPage(rangeOf({ prefix: NAMESPACE_MARKS.keys.first }), { limit: 100 });
  return rows.map(({ key, value }) => ({ key: key.toString(), value: value.toString('hex') }));
}

it(
  'copies of a request that race at two coordinators take effect once, and all get one answer',
  onBench(async ({ call, synod }) => {
    const answers = await Promise.all(Array.from({ length: 6 }, () => call('Execute', claim)));
    await synod.kv.put('n', 'later');
    answers.push(await call('Execute', claim));
    for (const answer of answers) expect(answer).toEqual(FIRST);
    expect(await synod.kv.get('n')).toBe('later');
  }),
);

it(
  'blind writes that race under one id take effect once',
  onBench(async ({ call, synod }) => {
    const request = { requestId: 'r', message: { queue: 'mail', data: '1' } };
    const answers = await Promise.all(Array.from({ length: 4 }, () => call('Enqueue', request)));
    const ids = (await synod.queues.peek('mail')).map(({ id }) => id);
    expect(ids).toEqual([...new Set(answers.map(({ enqueued }) => enqueued?.id))]);
    expect(ids).toHaveLength(1);
  }),
);

it(
  'a repeat takes the branch of the first request, even if that wrote nothing',
  onBench(async ({ call, synod }) => {
    const request = { ...claim, conditions: [{ key: 'open', exists: true }] };
    expect((await call('Execute', request)).succeeded).toBe(false);
    await synod.kv.put('open', '');
    expect((await call('Execute', request)).succeeded).toBe(false);
  }),
);

it(
  'the same id with another request or method is refused',
  onBench(async ({ call, synod }) => {
    await call('Execute', claim);
    const others = [
      call('Execute', { ...claim, then: [{ get: 'n' }, { put: { key: 'n', text: '' } }, { get: 'n' }] }),
      call('Execute', { ...claim, then: [...claim.then.slice(0, 2), { delete: 'n' }] }),
      call('Execute', { requestId: 'r', else: claim.then }),
      call('Enqueue', { requestId: 'r', message: { queue: 'mail', data: '1' } }),
    ].map(refusal);
    for (const other of others)
      expect(await other).toMatch(/^invalid-argument: request_id was used for another request/);
    expect([await synod.kv.get('n'), await synod.queues.peek('mail')]).toEqual(['1', []]);
    expect(await refusal(call('Execute', { ...claim, requestId: 'x'.repeat(201) }))).toContain('at most 200');
  }),
);

it(
  'a request that has failed does not use up its id, and a repeat is answered after its collection is dropped',
  onBench(async ({ call, synod }) => {
    const request = { requestId: 'r', write: { collection: 'books', insert: '{"id":1}' } };
    expect(await refusal(call('WriteRecord', request))).toMatch(/^not-found/);
    const books = await synod.collection('books', { key: ['id'] });
    const first = await call('WriteRecord', request);
    await books.drop();
    expect(await call('WriteRecord', request)).toEqual(first);
  }),
);

it(
  'an answer that is larger than a value comes back whole',
  onBench(async ({ call, synod }) => {
    await synod.kv.put('large', 'x'.repeat(1 << 20));
    const request = { ...claim, then: [...claim.then, { get: 'large' }, { get: 'large' }, { get: 'large' }] };
    const first = await call('Execute', request);
    await synod.kv.delete('large');
    expect(await call('Execute', request)).toEqual(first);
  }),
);

it(
  'each namespace has its own ids, and no list shows their rows',
  onBench(async ({ call, synod }) => {
    for (const caller of [{}, { namespace: 'a' }, { namespace: 'b' }]) {
      await call('Execute', claim, caller);
      expect((await call('ListKeys', {}, caller)).entries).toMatchObject([{ key: 'n', text: '1' }]);
    }
    expect(await synod.kv.entries().toArray()).toHaveLength(1);
    expect(await refusal(call('ListKeys', {}, { namespace: '.requests' }))).toMatch(
      /^invalid-argument: synod-namespace/,
    );
  }),
);

it(
  'the row of a request expires after an hour, and a transaction that only reads has none',
  onBench(async (bench) => {
    const lifetimes = new Set<number | undefined>();
    bench.cluster.network.fate = ({ direction, message }) => {
      const { body } = message as Partial<Numbered<StorageRequest>>;
      if (direction === 'up' && body !== undefined && 'writes' in body)
        for (const { key, ttlMs } of body.writes) if (key.includes('.requests')) lifetimes.add(ttlMs);
      return 'delivered';
    };
    await bench.call('Execute', { requestId: 'reads', then: [{ get: 'n' }] });
    expect(await rowsOf(bench)).toEqual([]);
    await bench.call('Execute', claim);
    expect([...lifetimes]).toEqual([3_600_000]);
  }),
);

describe('the frozen row of format 1', () => {
  it(
    'is what a coordinator writes',
    onBench(async (bench) => {
      await bench.call('Execute', claim);
      expect(await rowsOf(bench)).toEqual([FROZEN]);
    }),
  );

  it(
    'answers a repeat, and a newer format makes the outcome unknown',
    onBench(async ({ call, synod }) => {
      await synod.stored.kv.put(FROZEN.key, Buffer.from(FROZEN.value, 'hex'));
      expect(await call('Execute', claim)).toEqual(FIRST);
      await synod.stored.kv.put(FROZEN.key, Buffer.from(`02${FROZEN.value.slice(2)}`, 'hex'));
      expect(await refusal(call('Execute', claim))).toMatch(/^outcome-unknown/);
      expect(await synod.kv.get('n')).toBeUndefined();
    }),
  );
});
