import type { Synod } from '../api/synod';
import type { ChangeBatch } from '../api/watches';
import { inMemory } from '../testing/memory-collections';
import { aQueue } from '../testing/memory-queues';

const OWN = ['s1', 'synod/mine', 'synod/queues', 'synod/queues0', 'synod/schedules0', 't'];
const REFUSAL = { kind: 'invalid-argument', details: { reason: 'reserved-key' } };
const keysOf = (entries: readonly { key: string }[]): string[] => entries.map(({ key }) => key);

describe.each([undefined, 'staging'])('in the namespace %s', (namespace) => {
  async function withMessages() {
    const { client, settle } = aQueue();
    const synod = namespace === undefined ? client.synod : client.connect(namespace);
    await settle(Promise.all(OWN.map((key) => synod.kv.put(key, ''))));
    await settle(synod.queues.enqueue('mail', 1, { id: 'a' }));
    await settle(synod.queues.schedule('nightly', { cron: '0 3 * * *', queue: 'reports' }));
    return { synod, settle };
  }

  it('a range deletion leaves messages and schedules, and does not count them', async () => {
    const { synod, settle } = await withMessages();
    expect(await settle(synod.kv.deleteRange('s'))).toBe(OWN.length - 1);
    expect(await settle(synod.kv.deleteRange('', { all: true }))).toBe(1);
    expect(await settle(synod.queues.peek('mail'))).toHaveLength(1);
    expect(await settle(synod.queues.schedules())).toHaveLength(1);
  });

  it.each([false, true])('no list shows the rows of queues, with reverse: %s', async (reverse) => {
    const { synod, settle } = await withMessages();
    const expected = reverse ? OWN.toReversed() : OWN;
    const paged: string[] = [];
    let after: string | undefined;
    do {
      const page = synod.kv.entries('', { limit: 1, reverse, after });
      paged.push(...keysOf(await settle(page.toArray())));
      after = page.cursor;
    } while (after !== undefined);
    expect(paged).toEqual(expected);
    expect(keysOf(await settle(synod.snapshot((now) => now.entries('', { reverse }).toArray())))).toEqual(expected);
    const afterOwnCancel = synod.transaction(async (tx) => {
      tx.enqueue('mail', 2);
      await tx.cancel('mail', 'a');
      return tx.entries('', { reverse }).toArray();
    });
    expect(keysOf(await settle(afterOwnCancel))).toEqual(expected);
  });

  it('a watch reports no rows of queues, in its snapshot or later', async () => {
    const { synod, settle } = await withMessages();
    const watch = synod.kv.watch('', { snapshot: true })[Symbol.asyncIterator]();
    const next = async (): Promise<string[]> => keysOf(((await settle(watch.next())).value as ChangeBatch).changes);
    expect(await next()).toEqual(OWN);
    await settle(synod.queues.enqueue('mail', 2));
    await settle(synod.kv.put('s2', ''));
    expect(await next()).toEqual(['s2']);
  });
});

describe.each(['synod/queues/mail/about', 'synod/schedules/a', '\0synod/n/a/k', '\0synod/c/a/', '\0synod/jobs/a'])(
  'the key %j',
  (key) => {
    const CALLS: ((synod: Synod) => Promise<unknown>)[] = [
      ({ kv }) => kv.get(key),
      ({ kv }) => kv.put(key, ''),
      ({ kv }) => kv.delete(key),
      ({ kv }) => kv.increment(key),
      ({ kv }) => kv.deleteRange(key),
      ({ kv }) => kv.entries(key).toArray(),
      ({ kv }) => kv.watch(key).ready,
      ({ kv }) => kv.watch({ key }).ready,
      ({ snapshot }) => snapshot((now) => now.get(key)),
      ({ transaction }) => transaction(async (tx) => tx.delete(key)),
      ({ execute }) => execute({ conditions: [{ key, exists: true }] }),
    ];
    it(
      'is refused by every call, before any write',
      inMemory(async ({ synod, requests }) => {
        for (const call of CALLS) await expect(call(synod)).rejects.toMatchObject(REFUSAL);
        expect(requests).toEqual([]);
      }),
    );
  },
);

it(
  'a range that begins among the rows of collections lists the keys after them',
  inMemory(async ({ synod, things }) => {
    await things({}, [{ id: 1 }]);
    await synod.kv.put('a', '');
    expect(keysOf(await synod.kv.entries({ start: '\0synod/c/' }).toArray())).toEqual(['a']);
  }),
);

it(
  'no coordination key, lock or election reaches another namespace or the metadata',
  inMemory(async ({ synod: { coordination, locks } }) => {
    for (const key of ['\0synod-n/a/k', '\0synod/cluster']) {
      const calls = [coordination.get(key), coordination.put(key, ''), coordination.delete(key)];
      const ranges = [coordination.list(key), coordination.watch(key), coordination.elect(key, ''), locks.acquire(key)];
      await Promise.all([...calls, ...ranges].map((call) => expect(call).rejects.toMatchObject(REFUSAL)));
    }
  }),
);
