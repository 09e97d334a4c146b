import type { Synod } from './api/synod';
import { RetryLaterError } from './queues/handler-errors';
import { aQueue } from './testing/memory-queues';

const YEAR_MS = 366 * 86_400_000;
const REFUSED = { kind: 'failed-precondition', details: { reason: 'clock-skew' } };

/** Returns a client of a cluster whose time is four years ahead of its members' clocks, which are at the start of 1970. */
function aClusterAhead(): ReturnType<typeof aQueue> {
  const bench = aQueue();
  bench.client.cluster.oracleAheadMs = 4 * YEAR_MS;
  return bench;
}

const notes = (synod: Synod) => synod.collection('notes', { key: ['id'] });

describe.each<[string, (synod: Synod, at: Date) => Promise<unknown>]>([
  ['kv.put', ({ kv }, expiresAt) => kv.put('k', 'v', { expiresAt })],
  ['kv.insert', ({ kv }, expiresAt) => kv.insert('k', 'v', { expiresAt })],
  ['kv.renew', ({ kv }, expiresAt) => kv.renew('k', { expiresAt })],
  ['kv.increment', ({ kv }, expiresAt) => kv.increment('k', 1, { expiresAt })],
  ['tx.put', (synod, expiresAt) => synod.transaction((tx) => Promise.resolve(tx.put('k', 'v', { expiresAt })))],
  ['execute', (synod, expiresAt) => synod.execute({ then: [{ put: 'k', value: 'v', expiresAt }] })],
  ['the insert of a record', async (synod, expiresAt) => (await notes(synod)).insert({ id: 1 }, { expiresAt })],
  ['insertMany', async (synod, expiresAt) => (await notes(synod)).insertMany([{ id: 1 }], { expiresAt })],
  ['the put of a record', async (synod, expiresAt) => (await notes(synod)).put({ id: 1 }, { expiresAt })],
  ['an upsert', async (synod, expiresAt) => (await notes(synod)).upsert({ id: 1 }, () => ({ id: 1 }), { expiresAt })],
  [
    'an update in a transaction',
    async (synod, expiresAt) => {
      const collection = await notes(synod);
      await collection.put({ id: 1 });
      await synod.transaction((tx) => collection.in(tx).update({ id: 1 }, { text: '' }, { expiresAt }));
    },
  ],
  ['enqueue', ({ queues }, runAt) => queues.enqueue('mail', 1, { runAt })],
  ['enqueue in a group', ({ queues }, runAt) => queues.enqueue('mail', 1, { runAt, group: 'g' })],
  ['tx.enqueue', (synod, runAt) => synod.transaction((tx) => Promise.resolve(tx.enqueue('mail', 1, { runAt })))],
])('%s', (_, write) => {
  it('refuses a time that the cluster has passed or will reach early, and takes a later one', async () => {
    const { synod, settle } = aClusterAhead();
    for (const years of [2, 6])
      await expect(settle(write(synod, new Date(years * YEAR_MS)))).rejects.toMatchObject(REFUSED);
    await settle(write(synod, new Date(9 * YEAR_MS)));
  });
});

it("a deadline is refused that lies ahead only by the caller's clock", async () => {
  const { synod, settle, time, pass } = aQueue();
  await pass(3 * YEAR_MS);
  const put = (): Promise<void> => settle(synod.kv.put('k', 'v', { expiresAt: new Date(2 * YEAR_MS) }));
  await put();
  time.stepWall(-time.wallMs());
  await expect(put()).rejects.toThrow("ahead of this machine's clock");
});

it('a client notices within a second that the time has jumped', async () => {
  const { client, synod, settle, pass } = aQueue();
  const put = (): Promise<void> => settle(synod.kv.put('k', 'v', { expiresAt: new Date(2 * YEAR_MS) }));
  await put();
  client.cluster.oracleAheadMs = 4 * YEAR_MS;
  await pass(1_000);
  await expect(put()).rejects.toMatchObject(REFUSED);
});

it('a put does not overtake one that waits for the time', async () => {
  const { synod, settle, pass } = aQueue();
  await settle(synod.kv.put('k', 'first'));
  await pass(1_000);
  await settle(
    Promise.all([synod.kv.put('k', 'second', { expiresAt: new Date(YEAR_MS) }), synod.kv.put('k', 'third')]),
  );
  expect(await settle(synod.kv.get('k'))).toBe('third');
});

it('a time to live works while the cluster is ahead, and a transaction can keep its deadline', async () => {
  const { synod, settle } = aClusterAhead();
  await settle(synod.kv.put('k', 'old', { ttlMs: 60_000 }));
  await settle(synod.transaction(async (tx) => tx.put('k', 'new', { expiresAt: (await tx.getEntry('k'))?.expiresAt })));
  expect(await settle(synod.kv.get('k'))).toBe('new');
});

it('a new schedule is refused while the cluster would leave out its first run', async () => {
  const { queues, settle } = aClusterAhead();
  await expect(settle(queues.schedule('nightly', { cron: '@daily', queue: 'mail' }))).rejects.toMatchObject(REFUSED);
});

it('a retry at a time that the cluster has passed waits for as long as the handler means', async () => {
  const { synod, queues, enqueue, pass, peek, settle } = aClusterAhead();
  queues.work('mail', () => Promise.reject(new RetryLaterError('later', { runAt: new Date(3_600_000) })));
  await enqueue(1);
  await pass(10_000);
  const [message] = await peek();
  expect(message).toMatchObject({ state: 'delayed', attempts: 1 });
  // The cluster's time runs at half speed.
  expect(Math.round(((message?.dueAtMs ?? 0) - 4 * YEAR_MS) / 60_000)).toBe(30);
  await settle(synod.close());
});
