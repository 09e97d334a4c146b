import { encodeRow, QueueKeys } from '@synod/queues';
import { aQueue } from '../testing/memory-queues';

const keys = new QueueKeys('mail');

it('an id finds its message through all its states, and no place is left at the end', async () => {
  const { synod, queues, settle, pass, sleep } = aQueue();
  const state = async () => (await settle(queues.get('mail', 'b')))?.state;
  for (const id of ['a', 'b']) await settle(queues.enqueue('mail', id, { id, group: 'g', idTtlMs: 1 }));
  const states = [await state()];
  let isBroken = true;
  queues.work('mail', { attemptsMax: 2, backoffMs: 4_000 }, async ({ id }) => {
    if (id === 'b' && isBroken) throw await sleep(2_000).then(() => new Error('down'));
  });
  for (const ms of [1_000, 2_000, 10_000]) {
    await pass(ms);
    states.push(await state());
  }
  isBroken = false;
  expect(await settle(queues.retry('mail', { id: 'b' }))).toBe(1);
  await pass();
  expect([...states, await state()]).toEqual(['waiting', 'running', 'delayed', 'dead', undefined]);
  expect(await settle(synod.stored.kv.entries(keys.places).toArray())).toEqual([]);
});

it('a cancel frees the id of a waiting message, and leaves a running one alone', async () => {
  const { queues, settle, pass, sleep } = aQueue();
  const send = () => settle(queues.enqueue('mail', 1, { id: 'a' }));
  const cancel = () => settle(queues.cancel('mail', 'a'));
  await send();
  expect([await cancel(), await cancel(), (await send()).duplicate]).toEqual([true, false, false]);
  queues.work('mail', () => sleep(5_000));
  await pass();
  expect([await cancel(), (await send()).duplicate]).toEqual([false, true]);
});

it('replacements debounce, and one that meets a running message runs after it', async () => {
  const { queues, settle, pass, sleep } = aQueue();
  const ran: unknown[] = [];
  queues.work('mail', ({ data }) => ran.push(data) && sleep(5_000));
  for (const [data, waitMs] of [
    [1, 500],
    [2, 500],
    [3, 2_000],
    [4, 10_000],
  ] as const) {
    await settle(queues.enqueue('mail', data, { id: 'a', replace: true, delayMs: 1_000 }));
    await pass(waitMs);
  }
  expect(ran).toEqual([3, 4]);
});

it('cancels in a transaction see its enqueues, keep a group going, and need the commit', async () => {
  const { synod, queues, settle, pass } = aQueue();
  for (const id of ['a', 'b', 'c']) await settle(queues.enqueue('mail', id, { id, group: 'g' }));
  const aborted = synod.transaction((tx) => tx.cancel('mail', 'c').then(() => Promise.reject(new Error('no'))));
  await expect(settle(aborted)).rejects.toThrow('no');
  const unawaited = synod.transaction(async (tx) => void tx.cancel('mail', 'c').catch(() => undefined));
  await expect(settle(unawaited)).rejects.toThrow('await it');
  const cancelled = synod.transaction((tx) => {
    tx.enqueue('mail', 'd', { id: 'd' });
    return Promise.all(['a', 'b', 'd', 'e'].map((id) => tx.cancel('mail', id)));
  });
  expect(await settle(cancelled)).toEqual([true, true, true, false]);
  const ran: unknown[] = [];
  queues.work('mail', ({ data }) => ran.push(data));
  await pass();
  expect(ran).toEqual(['c']);
});

it('calls with a given id read no range', async () => {
  const { client, queues, settle } = aQueue();
  const calls = async (): Promise<void> => {
    for (const id of ['a', 'a', 'b']) await queues.enqueue('mail', 1, { id, replace: true });
    await Promise.all([queues.get('mail', 'a'), queues.get('mail', 'c'), queues.peek('mail', { id: 'a' })]);
    await Promise.all([queues.cancel('mail', 'a'), queues.cancel('mail', 'c'), queues.purge('mail', { id: 'b' })]);
  };
  const rangeReads = () => client.requests.filter(({ kind }) => /list|scan/.test(kind)).length;
  await settle(calls());
  expect(rangeReads()).toBe(0);
  expect(await settle(queues.peek('mail'))).toEqual([]);
  expect(rangeReads()).toBeGreaterThan(0);
});

it('a purge by id deletes every message that has the id', async () => {
  const { synod, queues, settle, pass } = aQueue();
  const send = async () => {
    await settle(queues.enqueue('mail', 1, { id: 'a' }));
    await settle(synod.stored.kv.delete(keys.id('a')));
    await pass(10);
  };
  for (let count = 0; count < 3; count++) await send();
  await settle(queues.cancel('mail', 'a'));
  await send();
  expect(await settle(queues.purge('mail', { id: 'a' }))).toBe(3);
  expect(await settle(synod.stored.kv.entries(keys.prefix).toArray())).toEqual([]);
});

describe('a message that the index does not track', () => {
  it('is cancelled by the id that its enqueue made up', async () => {
    const { queues, settle, peek } = aQueue();
    const { id } = await settle(queues.enqueue('mail', 1));
    expect([await settle(queues.cancel('mail', id)), await peek()]).toEqual([true, []]);
  });

  it('is replaced if an earlier release has enqueued it', async () => {
    const { synod, queues, settle, peek } = aQueue();
    await settle(synod.stored.kv.put(keys.id('a'), ''));
    await settle(
      synod.stored.kv.put(
        keys.dueAt(5, 'n'),
        encodeRow({ id: 'a', name: 'n', enqueuedAtMs: 5, attempts: 0, data: '1' }),
      ),
    );
    await settle(queues.enqueue('mail', 2, { id: 'a', replace: true }));
    expect(await peek()).toMatchObject([{ data: 2 }]);
  });

  it('is found if an earlier worker has moved it, and a purge sweeps the place of one that it has finished', async () => {
    const { synod, queues, settle } = aQueue();
    for (const id of ['a', 'b']) await settle(queues.enqueue('mail', id, { id }));
    for (const { key, value } of await settle(synod.stored.kv.entries(keys.due).toArray())) {
      await settle(synod.stored.kv.delete(key));
      if (value.endsWith('"a"')) await settle(synod.stored.kv.put(keys.deadAt(7, 'n'), value));
    }
    expect(await settle(queues.get('mail', 'a'))).toMatchObject({ state: 'dead', data: 'a' });
    expect(await settle(queues.get('mail', 'b'))).toBeUndefined();
    await settle(queues.purge('mail'));
    expect(await settle(synod.stored.kv.entries(keys.places).toArray())).toEqual([]);
  });
});

it('a message with a new id needs no transaction, and its acknowledgement spares the place of a replacement', async () => {
  const { client, synod, queues, settle, pass, sleep } = aQueue();
  queues.work('mail', () => sleep(300));
  await pass(100);
  await settle(queues.enqueue('mail', 'x'.repeat(2_000), { id: 'a' }));
  await pass();
  expect(await settle(synod.stored.kv.get('synod/queues/mail/places/{ia}'))).toBeUndefined();
  expect(client.requests.filter((request) => request?.kind === 'commit-one-phase')).toEqual([]);
  await settle(queues.enqueue('mail', 1, { id: 'b' }));
  await pass(100);
  await settle(queues.enqueue('mail', 2, { id: 'b', replace: true, delayMs: 9_000 }));
  await pass();
  expect(await settle(queues.get('mail', 'b'))).toMatchObject({ data: 2 });
  expect(await settle(queues.counts('mail'))).toMatchObject({ running: 0, delayed: 1 });
});
