import * as fc from 'fast-check';
import { Namespace } from '@synod/messages';
import { jobKeys } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { Synod } from './api/synod';
import type { ChangeBatch } from './api/watches';
import { jobSpec } from './jobs/job-spec';
import { checkDroppable } from './namespace-drop';
import { collect, type MemoryClient } from './testing/memory-client';
import { inMemory } from './testing/memory-collections';
import { aQueue } from './testing/memory-queues';

/** One name begins with the other, and the keys lie on both sides of the prefix of namespaces. */
const NAMES = [undefined, 'a', 'ab'];
const KEYS = ['\0', '\0a', '\0synod/n', '\0synod/n0', '\0z', 'a', 'a/1', 'b', 'b/1', 'ÿ'];
const keysOf = (entries: readonly { key: string }[]) => entries.map(({ key }) => key);

async function paged({ kv }: Synod, range: object, reverse: boolean): Promise<string[]> {
  const keys: string[] = [];
  let after: string | undefined;
  do {
    const page = kv.entries(range, { limit: 2, reverse, after });
    keys.push(...keysOf(await page.toArray()));
    after = page.cursor;
  } while (after !== undefined);
  return keys;
}

it('lists and range deletions act on the keys of their own namespace, as on an array', async () => {
  const bound = fc.option(fc.constantFrom(...KEYS), { nil: undefined });
  const contents = fc.tuple(...NAMES.map(() => fc.subarray(KEYS)));
  const choices = [
    contents,
    fc.nat(NAMES.length - 1),
    bound,
    bound,
    fc.boolean(),
    fc.integer({ min: 1, max: 4 }),
  ] as const;
  const property = fc.property(...choices, (stored, chosen, start, end, reverse, pageRows) =>
    inMemory(async (memory) => {
      const clients = NAMES.map((name) => (name === undefined ? memory.synod : memory.connect(name)));
      await Promise.all(stored.flatMap((keys, at) => keys.map((key) => clients[at]!.kv.put(key, `${at}`))));
      const [synod, range] = [clients[chosen]!, { ...(start && { start }), ...(end && { end }) }];
      const inside = stored[chosen]!.filter((key) => key >= (start ?? '') && (end === undefined || key < end));
      const expected = reverse ? inside.toReversed() : inside;

      const entries = await synod.kv.entries(range, { reverse }).toArray();
      expect(entries.map(({ key, value }) => [key, value])).toEqual(expected.map((key) => [key, `${chosen}`]));
      expect(await paged(synod, range, reverse)).toEqual(expected);
      expect(keysOf(await synod.transaction((tx) => tx.entries(range, { reverse }).toArray()))).toEqual(expected);
      expect(keysOf(await synod.snapshot((now) => now.entries(range, { reverse }).toArray()))).toEqual(expected);

      expect(await synod.kv.deleteRange(range, { all: true })).toBe(inside.length);
      const left = await Promise.all(clients.map(async ({ kv }) => keysOf(await kv.entries().toArray())));
      expect(left).toEqual(
        stored.with(
          chosen,
          stored[chosen]!.filter((key) => !inside.includes(key)),
        ),
      );
    }, pageRows)(),
  );
  await fc.assert(property, { numRuns: 60 });
});

it.each([false, true])('a list steps over the keys of other namespaces, with reverse: %s', (reverse) =>
  inMemory(async (memory) => {
    const { synod, requests } = memory;
    const staging = memory.connect('staging');
    await Promise.all([synod.kv.put('\0', ''), synod.kv.put('z', '')]);
    const countRequests = async (keyCount: number) => {
      await Promise.all(Array.from({ length: keyCount }, (_, at) => staging.kv.put(`k${at}`, '')));
      requests.length = 0;
      expect(await collect(synod.kv.entries('', { reverse }))).toHaveLength(2);
      return requests.filter(({ kind }) => kind === 'list').length;
    };
    expect(await countRequests(50)).toBe(await countRequests(500));
  }, 5)(),
);

it(
  'every call on one key takes and returns the key without the prefix',
  inMemory(async (memory) => {
    const staging = memory.connect('staging');
    await memory.synod.kv.put('k', 'default');
    expect(await staging.kv.insert('k', '1')).toBe(true);
    await staging.kv.put('k', '2');
    expect(await staging.kv.compareAndSet('k', '2', '3')).toBe(true);
    expect(await staging.kv.getEntry('k')).toMatchObject({ key: 'k', value: '3' });
    await staging.transaction(async (tx) => {
      expect(await tx.getEntry('k')).toMatchObject({ key: 'k', keyBytes: Buffer.from('k'), value: '3' });
      tx.put('k', 'x');
    });
    // oxlint-disable-next-line no-thenable
    const { entries } = await staging.execute({ conditions: [{ key: 'k', equals: 'x' }], then: [{ get: 'k' }] });
    expect(entries).toMatchObject([{ key: 'k', value: 'x' }]);
    await expect(staging.kv.getJson('k')).rejects.toThrow(/^the value of "k" is not JSON/);
    await staging.kv.delete('k');
    expect(await memory.synod.kv.get('k')).toBe('default');
  }),
);

it(
  'a namespace refuses an empty key, and a key that its prefix makes too long',
  inMemory(async (memory) => {
    const { kv } = memory.connect('staging');
    await kv.put('k'.repeat(1_007), '');
    await expect(kv.put('k'.repeat(1_008), '')).rejects.toThrow('the key has 1008 bytes: at most 1007');
    await expect(kv.put('', '')).rejects.toThrow('the key is empty');
    await expect(kv.deleteRange('')).rejects.toThrow('pass { all: true }');
  }),
);

it(
  'a watch of all keys reports only those of its namespace',
  inMemory(async (memory) => {
    const [staging, other] = [memory.connect('staging'), memory.connect('other')];
    const clients = [other, staging, memory.synod];
    for (const [at, { kv }] of clients.entries()) await kv.put(`old-${at}`, '');
    const watches = [staging, memory.synod].map(({ kv }) => kv.watch('', { snapshot: true })[Symbol.asyncIterator]());
    const next = () =>
      Promise.all(watches.map(async (watch) => keysOf(((await watch.next()).value as ChangeBatch).changes)));
    expect(await next()).toEqual([['old-1'], ['old-2']]);
    const changed = next();
    for (const [at, { kv }] of clients.entries()) await kv.put(`new-${at}`, '');
    expect(await changed).toEqual([['new-1'], ['new-2']]);
  }),
);

it(
  'a transaction in a namespace fails if its function returns before its reads',
  inMemory(async (memory) => {
    const running = memory.connect('staging').transaction(async (tx) => void tx.get('k').catch(() => undefined));
    await expect(running).rejects.toThrow('returned while its reads still ran');
  }),
);

it(
  'collections of one name are separate, and no name reaches into another namespace',
  inMemory(async (memory) => {
    const clients = [memory.synod, memory.connect('a'), memory.connect('ab')];
    for (const [at, synod] of clients.entries()) {
      const things = await synod.collection('things', {
        key: ['id'],
        indexes: { byN: { fields: ['n'], unique: true } },
      });
      await synod.collection(`z${at}`, { key: ['id'] });
      await synod.transaction((tx) => things.in(tx).insert({ id: at, n: 1 }));
    }
    for (const [at, synod] of clients.entries()) {
      expect((await synod.collections()).map(({ name }) => name)).toEqual(['things', `z${at}`]);
      expect(await (await synod.collection('things')).find({ n: 1 }).toArray()).toEqual([{ id: at, n: 1 }]);
      await expect(synod.collection('@a:things')).rejects.toThrow('the name of a collection has 1 to 64');
    }
  }),
);

it('queues and schedules of one name are separate', async () => {
  const { client, synod, settle, pass } = aQueue();
  const staging = client.connect('staging');
  await settle(synod.queues.enqueue('mail', 'default', { id: '1' }));
  await settle(staging.transaction(async (tx) => tx.enqueue('mail', 'staging', { id: '1' })));
  await settle(staging.queues.schedule('nightly', { cron: '0 3 * * *', queue: 'reports' }));
  staging.queues.work<string>('mail', ({ data, transaction }) => transaction((tx) => tx.put('sent', data)));
  await pass();

  expect(await settle(staging.kv.get('sent'))).toBe('staging');
  expect(await settle(synod.kv.get('sent'))).toBeUndefined();
  expect(await settle(synod.queues.list())).toMatchObject([{ name: 'mail', waiting: 1 }]);
  expect(await settle(staging.queues.list())).toMatchObject([{ name: 'mail', waiting: 0 }, { name: 'reports' }]);
  expect(await settle(synod.queues.schedules())).toEqual([]);
  expect(await settle(synod.queues.unschedule('nightly'))).toBe(false);
  expect(await settle(staging.queues.schedules())).toMatchObject([{ name: 'nightly', queue: 'reports' }]);
});

it('a job names its places in the store with the prefixes of its namespace', () => {
  const staging = Namespace.of('staging');
  const spec = jobSpec({ program: 'wordcount', input: 'collection:notes', output: 'store:counts/' }, staging);
  expect(String(spec.store?.prefix)).toBe('\0synod/c/@staging:notes/r');
  expect(String(spec.storeOutput?.prefix)).toBe('\0synod/n/staging/counts/');
  expect(JSON.parse(spec.settings ?? '')).toEqual({ namespace: 'staging' });
  expect(() => jobSpec({ program: 'wordcount', input: 'collection:@staging:notes', output: 'store:a/' })).toThrow(
    'the name of a collection',
  );
});

describe('the check before a drop', () => {
  const UNKNOWN = /may be unfinished, so nothing was dropped; start a MapReduce master/;
  const journalJob = ({ cluster }: MemoryClient) => {
    const key = Buffer.concat([jobKeys.running, Buffer.from('j/submitted')]);
    return cluster.coordination.transaction({
      compare: [],
      success: [{ kind: 'put', key, value: Buffer.from('={}') }],
      failure: [],
    });
  };

  it(
    'passes without a master only while the journal has no unfinished job',
    inMemory(async (client) => {
      const shop = client.connect('shop');
      await checkDroppable(shop);
      await journalJob(client);
      await expect(checkDroppable(shop)).rejects.toThrow(UNKNOWN);
    }),
  );

  it(
    'refuses without a master if the user may not read the journal',
    inMemory(async (client) => {
      const shop = client.connect('shop');
      await shop.store.routing.ready();
      jest.spyOn(shop.etcd, 'range').mockRejectedValue(new SynodError('permission-denied', 'not root'));
      await expect(checkDroppable(shop)).rejects.toThrow(UNKNOWN);
    }),
  );

  it(
    'follows the count of the master, and refuses if no master answers',
    inMemory(async (client) => {
      const shop = client.connect('shop');
      await journalJob(client);
      const count = jest.spyOn(shop.masters, 'countRunning').mockResolvedValue({ count: 0, jobId: '' });
      await checkDroppable(shop);
      count.mockResolvedValue({ count: 1, jobId: 'j' });
      await expect(checkDroppable(shop)).rejects.toThrow('mr cancel j');
      count.mockResolvedValue({ count: 1, jobId: '' });
      await expect(checkDroppable(shop)).rejects.toThrow('ask its owner');
      count.mockRejectedValue(new SynodError('unavailable', 'no answer'));
      await expect(checkDroppable(shop)).rejects.toThrow('start a MapReduce master');
    }),
  );

  it(
    'refuses a user who sees only some collections',
    inMemory(async (client) => {
      const shop = client.connect('shop');
      const grant = (rest: string) =>
        jest.spyOn(shop.store.router, 'send').mockResolvedValue({
          kind: 'identity',
          user: 'tess',
          collectionPrefixes: [Buffer.concat([shop.namespace.collections, Buffer.from(rest)])],
        });
      grant('');
      await checkDroppable(shop);
      grant('orders/');
      await expect(checkDroppable(shop)).rejects.toThrow('may not see all collections');
    }),
  );
});
