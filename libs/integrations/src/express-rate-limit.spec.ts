import { inMemory, type MemoryCollections } from '@synod/sdk/testing';
import { SynodRateLimitStore } from './express-rate-limit';

function storeOf({ synod, cluster }: MemoryCollections, prefix?: string): SynodRateLimitStore {
  cluster.oracleHasClock = true;
  const store = new SynodRateLimitStore(synod, { prefix });
  store.init({ windowMs: 60_000.5 });
  return store;
}

it(
  'the requests of two stores get different counts, and the window of the first',
  inMemory(async (client) => {
    const stores = [storeOf(client), storeOf(client)];
    const { resetTime } = await storeOf(client).increment('ada');
    await client.sleep(1_000);
    const hits = await Promise.all(stores.map((store) => store.increment('ada')));
    expect(resetTime).toEqual(expect.any(Date));
    expect(hits).toEqual([2, 3].map((totalHits) => ({ totalHits, resetTime })));
    expect(await storeOf(client).get('ada')).toEqual({ totalHits: 3, resetTime });
  }),
);

it(
  'a decrement keeps the window, creates no counter, and stops at zero',
  inMemory(async (client) => {
    const store = storeOf(client);
    await store.decrement('ada');
    expect(await store.get('ada')).toBeUndefined();
    const { resetTime } = await store.increment('ada');
    await store.decrement('ada');
    expect(await store.increment('ada')).toEqual({ totalHits: 1, resetTime });
    await Promise.all([store.decrement('ada'), store.decrement('ada')]);
    expect(await store.increment('ada')).toMatchObject({ totalHits: 1 });
  }),
);

it(
  'a decrement takes one request, and those of an ended window admit nobody to the next',
  inMemory(async (client) => {
    const store = storeOf(client);
    await store.increment('bob');
    const before = client.requests.length;
    await store.decrement('bob');
    // The client's probes of the round trip run beside its calls.
    expect(client.requests.slice(before).filter(({ kind }) => kind !== 'attest')).toMatchObject([{ kind: 'mutate' }]);
    const late = [1, 2, 3].map(() => store.decrement('ada'));
    const hits = await Promise.all([1, 2, 3, 4].map(() => store.increment('ada')));
    await Promise.all(late);
    expect(hits.map(({ totalHits }) => totalHits).sort()).toEqual([1, 2, 3, 4]);
  }),
);

it(
  'a reset concerns only its own key or prefix',
  inMemory(async (client) => {
    const [store, other] = [storeOf(client, 'a/'), storeOf(client, 'b/')];
    await Promise.all([store.increment('ada'), store.increment('bob'), other.increment('ada')]);
    await store.resetKey('ada');
    expect([await store.get('ada'), await store.get('bob')]).toMatchObject([undefined, { totalHits: 1 }]);
    await store.resetAll();
    expect([await store.get('bob'), await other.get('ada')]).toMatchObject([undefined, { totalHits: 1 }]);
  }),
);

it(
  'a long key and a number are counted, and a missing key is refused',
  inMemory(async (client) => {
    const store = storeOf(client);
    for (const key of ['x'.repeat(8_000), 7 as never])
      expect(await store.increment(key)).toMatchObject({ totalHits: 1 });
    await expect(store.increment(undefined as never)).rejects.toMatchObject({ kind: 'invalid-argument' });
    await expect(new SynodRateLimitStore(client.synod).increment('ada')).rejects.toThrow('rateLimit()');
  }),
);
