import { inMemory, type MemoryCollections } from '@synod/sdk/testing';
import type { KeyvBridgeStore } from 'keyv';
import { SynodKeyvStore } from './keyv';

function storeOf({ synod }: MemoryCollections, namespace: string | undefined): SynodKeyvStore {
  return Object.assign(new SynodKeyvStore(synod, { timeoutMs: 500 }), { namespace });
}

async function entriesOf(store: SynodKeyvStore): Promise<Map<string, unknown>> {
  const entries = new Map<string, unknown>();
  for await (const [key, value] of store.iterator()) entries.set(key, value);
  return entries;
}

it(
  'keys of any length and form keep their own values, and an iteration returns their names',
  inMemory(async (client) => {
    const store = storeOf(client, 'a');
    const long = 'x'.repeat(5_000);
    const keys = ['', 'plain', `${long}1`, `${long}2\n`, '张'.repeat(400), '\ud83d', '\ud83e', '#1'];
    for (const [index, key] of keys.entries()) await store.set(key, `line\n${index}`);
    const values = keys.map((_, index) => `line\n${index}`);
    expect(await store.getMany(keys)).toEqual(values);
    expect(await entriesOf(store)).toEqual(new Map(keys.map((key, index) => [key, values[index]])));
    expect([await store.delete(`${long}1`), await store.delete(`${long}1`)]).toEqual([true, false]);
  }),
);

it(
  'a key that looks like the hash of a long key does not reach its value',
  inMemory(async (client) => {
    const store = storeOf(client, 'a');
    await store.set('x'.repeat(5_000), 'secret');
    const [entry] = await client.synod.kv.entries('keyv/a/').toArray();
    expect(await store.get(entry?.key.slice('keyv/a/'.length) ?? 'none')).toBeUndefined();
  }),
);

it.each([
  [1500.2, 1501],
  [0.3, 1],
  [-5, 1],
  [Infinity, undefined],
  [undefined, undefined],
])('the lifetime %p is stored as %p', (ttl, ttlMs) =>
  inMemory(async (client) => {
    await storeOf(client, 'a').set('k', 'v', ttl);
    const sent = client.requests.flatMap((request) => (request.kind === 'mutate' ? request.mutations : []));
    expect(sent.map((mutation) => mutation.ttlMs)).toEqual([ttlMs]);
  })(),
);

it.each([undefined, 'a'])('clearing the namespace %p leaves all others', (cleared) =>
  inMemory(async (client) => {
    const namespaces = [undefined, 'a', 'a/b', 'ab', 'a:b'];
    for (const namespace of namespaces) await storeOf(client, namespace).set('k', 'v');
    await storeOf(client, cleared).clear();
    for (const namespace of namespaces)
      expect((await entriesOf(storeOf(client, namespace))).size).toBe(namespace === cleared ? 0 : 1);
  })(),
);

it(
  'a get that fails is also emitted as an error',
  inMemory(async (client) => {
    const errors: unknown[] = [];
    const store = storeOf(client, 'a').on('error', (error) => errors.push(error));
    client.beginOutage();
    await expect(store.get('k')).rejects.toMatchObject({ kind: 'unavailable' });
    expect(errors).toMatchObject([{ kind: 'unavailable' }]);
  }),
);

it(
  'a store waits for the promise of a connection, and reports its failure at a call',
  inMemory(async ({ synod }) => {
    const store = new SynodKeyvStore(Promise.resolve(synod)) satisfies Omit<KeyvBridgeStore, 'namespace'>;
    await store.set('k', 'v');
    expect(await store.get('k')).toBe('v');
    await expect(new SynodKeyvStore(Promise.reject(new Error('planted'))).delete('k')).rejects.toThrow('planted');
  }),
);

it(
  'wrong arguments are refused with their names',
  inMemory(async (client) => {
    const { synod } = client;
    expect(() => new SynodKeyvStore('127.0.0.1:2379' as never)).toThrow('connect()');
    await expect(new SynodKeyvStore(Promise.resolve({}) as never).clear()).rejects.toThrow('connect()');
    expect(() => new SynodKeyvStore(synod, { ttl: 5 } as never)).toThrow('has no option ttl');
    expect(() => new SynodKeyvStore(synod, { prefix: '' })).toThrow('the prefix');
    expect(() => new SynodKeyvStore(synod, { timeoutMs: NaN })).toThrow('timeoutMs');
    await expect(storeOf(client, 'a').set('k', { value: 1 })).rejects.toThrow('serialize');
    await expect(storeOf(client, 'a').set('k', 'v', NaN)).rejects.toThrow('ttlMs is NaN');
  }),
);

it(
  'a key exists although the clock of this machine has passed its deadline',
  inMemory(async (client) => {
    // The time of this cluster is in 1970.
    const store = storeOf(client, 'a');
    await store.set('k', 'v', 60_000);
    // Keyv 6 reads the capabilities first, which adds its methods.
    expect(store.capabilities).toBeUndefined();
    expect(await (store as KeyvBridgeStore).has?.('k')).toBe(true);
  }),
);
