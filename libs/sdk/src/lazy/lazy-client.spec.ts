import { pause, SynodError, UNLIMITED } from '@synod/runtime';
import type { LazySynod } from '../api/lazy';
import { gte } from '../collections/operators';
import { collect } from '../testing/memory-client';
import { inMemory, type MemoryCollections } from '../testing/memory-collections';
import { lazyClient } from './lazy-client';

const DIAL_US = 100_000;

/** Returns a lazy client whose dials take time, and fail while `isDown`. */
function lazyOf(client: MemoryCollections) {
  const { time } = client;
  const state = { dials: 0, isDown: false, warnings: [] as string[] };
  const ports = { clock: time, timers: time, warn: (_name: string, text: string) => void state.warnings.push(text) };
  const synod: LazySynod = lazyClient(ports, async (signal) => {
    state.dials++;
    await pause(ports, { ...UNLIMITED, signal }, DIAL_US);
    signal.throwIfAborted();
    if (state.isDown) throw new SynodError('unavailable', 'no member answers');
    return client.synod;
  });
  return { synod, state };
}

it(
  'handles and queries dial nothing, and the first calls share one dial',
  inMemory(async (client) => {
    const { synod, state } = lazyOf(client);
    const notes = synod.lazyCollection('notes', { key: ['id'], indexes: { byRank: ['rank'] } });
    const query = notes.find({ rank: gte(1) });
    const entries = synod.kv.entries('k');
    await client.sleep(1_000);
    expect([notes.name, state.dials, synod.metrics().cache.hits]).toEqual(['notes', 0, 0]);
    await Promise.all([notes.put({ id: 1, rank: 1 }), notes.put({ id: 2, rank: 0 }), synod.kv.put('k', 'v')]);
    expect([await collect(query), await collect(query), await query.count()]).toEqual([
      [{ id: 1, rank: 1 }],
      [{ id: 1, rank: 1 }],
      1,
    ]);
    expect([await entries.toArray(), state.dials]).toMatchObject([[{ value: 'v' }], 1]);
  }),
);

it(
  'a call after a failed dial dials again, and the failed write never takes effect',
  inMemory(async (client) => {
    const { synod, state } = lazyOf(client);
    const notes = synod.lazyCollection('notes', { key: ['id'] });
    state.isDown = true;
    await expect(notes.put({ id: 1 })).rejects.toThrow('no member answers');
    await expect(collect(synod.kv.entries('k'))).rejects.toThrow('no member answers');
    state.isDown = false;
    await notes.put({ id: 2 });
    expect(await notes.find({}).toArray()).toEqual([{ id: 2 }]);
  }),
);

it(
  'a write that gives up while it waits for the connection is never sent',
  inMemory(async (client) => {
    const { synod } = lazyOf(client);
    const abort = new AbortController();
    const aborted = synod.kv.put('a', '', { signal: abort.signal });
    abort.abort(new Error('planted'));
    await expect(aborted).rejects.toThrow('planted');
    await expect(synod.kv.put('b', '', { timeoutMs: 10 })).rejects.toMatchObject({ kind: 'unavailable' });
    await client.sleep(1_000);
    expect(await synod.kv.entries().toArray()).toEqual([]);
  }),
);

it(
  'a call keeps its arguments as they were, although the caller changes them while it waits',
  inMemory(async (client) => {
    const { synod } = lazyOf(client);
    const notes = synod.lazyCollection('notes', { key: ['id'] });
    const [bytes, record] = [Buffer.from('a'), { id: 1, tags: ['a'], at: new Date(1) }];
    const writes = [synod.kv.put('k', bytes), notes.put(record)];
    bytes.write('b');
    record.tags.push('b');
    record.at.setTime(2);
    await Promise.all(writes);
    expect([await synod.kv.get('k'), await notes.get({ id: 1 })]).toEqual([
      'a',
      { id: 1, tags: ['a'], at: new Date(1) },
    ]);
  }),
);

it(
  'a transaction or a snapshot may be the first to use a collection',
  inMemory(async (client) => {
    const { synod } = lazyOf(client);
    const written = synod.lazyCollection('written', { key: ['id'] });
    await synod.transaction((tx) => written.in(tx).insert({ id: 1 }));
    const read = synod.lazyCollection('read', { key: ['id'], indexes: { byRank: ['rank'] } });
    synod.lazyCollection('missing');
    const counts = await synod.snapshot((snapshot) =>
      Promise.all([written.in(snapshot).find({}).count(), read.in(snapshot).find({ rank: 1 }).count()]),
    );
    expect(counts).toEqual([1, 0]);
  }),
);

it(
  'a transaction does not commit while a write that it has not awaited waits for its collection',
  inMemory(async (client) => {
    const { synod } = lazyOf(client);
    const notes = synod.lazyCollection('notes', { key: ['id'] });
    const careless = synod.transaction(async (tx) => {
      tx.put('k', 'v');
      notes
        .in(tx)
        .put({ id: 1 })
        .catch(() => undefined);
    });
    await expect(careless).rejects.toMatchObject({ kind: 'failed-precondition' });
    expect([await synod.kv.get('k'), await notes.get({ id: 1 })]).toEqual([undefined, undefined]);
  }),
);

it(
  'the first call may be a watch or a live query, and each ends when its consumer leaves or its signal aborts',
  inMemory(async (client) => {
    const { synod } = lazyOf(client);
    const query = synod.lazyCollection('notes', { key: ['id'] }).find({});
    const abort = new AbortController();
    const [left, aborted, live] = [query.live(), query.live({ signal: abort.signal }), query.live()].map((pages) =>
      pages[Symbol.asyncIterator](),
    );
    const ends = [left!.next(), aborted!.next()];
    void left?.return?.();
    abort.abort();
    expect(await Promise.all(ends)).toMatchObject([{ done: true }, { done: true }]);
    const watch = synod.kv.watch('k');
    await watch.ready;
    await synod.kv.put('k', 'v');
    expect(await watch[Symbol.asyncIterator]().next()).toMatchObject({ value: { changes: [{ value: 'v' }] } });
    expect(await live?.next()).toMatchObject({ value: { records: [] } });
    const pending = live?.next();
    await client.sleep(1_000);
    await live?.return?.();
    expect(await pending).toMatchObject({ done: true });
  }),
);

it(
  'a worker waits for the cluster and reports the failures, and one that is closed meanwhile never starts',
  inMemory(async (client) => {
    const { synod, state } = lazyOf(client);
    const work = jest.spyOn(client.synod.queues, 'work').mockReturnValue({ close: () => Promise.resolve() } as never);
    state.isDown = true;
    expect(() => synod.queues.work('mail', { concurrency: 0 }, () => undefined)).toThrow('concurrency');
    const errors: unknown[] = [];
    synod.queues.work('mail', { onError: (error) => errors.push(error) }, () => undefined);
    const closed = synod.queues.work('other', () => undefined);
    await client.sleep(1_500);
    await closed.close();
    expect([errors.length, state.warnings]).toEqual([2, [expect.stringContaining('no member answers')]]);
    state.isDown = false;
    await client.sleep(3_000);
    expect(work.mock.calls.map(([queue]) => queue)).toEqual(['mail']);
  }),
);

it(
  'close ends a dial, and later calls dial nothing',
  inMemory(async (client) => {
    const { synod, state } = lazyOf(client);
    const waiting = expect(synod.kv.get('k')).rejects.toMatchObject({ kind: 'failed-precondition' });
    await synod.close();
    await waiting;
    await expect(synod.status()).rejects.toMatchObject({ kind: 'failed-precondition' });
    expect(state.dials).toBe(1);
  }),
);
