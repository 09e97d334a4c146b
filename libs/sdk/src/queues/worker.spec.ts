import type { Mutation } from '@synod/messages';
import { decodeRow, encodeRow, QueueKeys, type Row } from '@synod/queues';
import { aQueue } from '../testing/memory-queues';

it('a worker runs waiting and new messages in their order, and none runs again', async () => {
  const { time, synod, enqueue, pass } = aQueue();
  const ran: unknown[] = [];
  const work = () => synod.queues.work('mail', { concurrency: 1 }, ({ data }) => ran.push(data));
  await enqueue(1, 2);
  const worker = work();
  await pass();
  await enqueue(3);
  await pass();
  await time.until(worker.close());
  work();
  await pass();
  expect(ran).toEqual([1, 2, 3]);
  expect(await time.until(synod.queues.counts('mail'))).toMatchObject({ running: 0, dead: 0 });
});

it('a worker runs no more messages at once than its concurrency', async () => {
  const { synod, enqueue, pass } = aQueue();
  const ends: (() => void)[] = [];
  await enqueue(1, 2, 3, 4);
  synod.queues.work('mail', { concurrency: 2 }, () => new Promise<void>((end) => ends.push(end)));
  await pass();
  expect(ends).toHaveLength(2);
  ends[0]?.();
  await pass();
  expect(ends).toHaveLength(3);
});

it('a message whose last attempt fails becomes a dead letter, and the next one runs', async () => {
  const { time, synod, enqueue, pass } = aQueue();
  const ran: unknown[] = [];
  await enqueue(1, 2);
  synod.queues.work('mail', { attemptsMax: 1, onError: () => undefined }, ({ data }) => {
    if (data === 1) throw new Error('no such address');
    ran.push(data);
  });
  await pass();
  expect(ran).toEqual([2]);
  expect(await time.until(synod.queues.counts('mail'))).toMatchObject({ running: 0, dead: 1 });
});

it('a worker that closes at once leaves no lease and counts no attempt, at whichever step it is', async () => {
  for (let steps = 0; steps < 40; steps++) {
    const { queues, enqueue, settle, pass, peek } = aQueue();
    await enqueue(1, 2, 3, 4, 5, 6);
    let count = 0;
    const closed = new Promise((resolve) => {
      const worker = queues.work('mail', { concurrency: 2 }, async () => {
        if (++count !== 2) return;
        let ready = Promise.resolve();
        for (let step = 0; step < steps; step++) ready = ready.then(() => undefined);
        void ready.then(() => resolve(worker.close({ timeoutMs: 0 })));
      });
    });
    await settle(closed);
    await pass();
    expect((await peek()).filter(({ attempts }) => attempts > 0)).toEqual([]);
  }
});

describe('an acknowledgement and the next lease', () => {
  /** Returns a queue with a backlog of numbers on one shard, and the batches of writes that follow. */
  async function aBacklog() {
    const queue = aQueue();
    const { client, synod, settle } = queue;
    await settle(synod.transaction(async (tx) => [...Array(12).keys()].forEach((n) => tx.enqueue('mail', n))));
    const nameOf = (mutation: Mutation): string[] => {
      if (mutation.kind !== 'compare-and-set' || mutation.expected === undefined) return [];
      const { data, lease } = decodeRow({ value: mutation.expected.toString() }) as Row;
      return [`${lease === undefined ? 'lease' : 'acknowledge'} ${data}`];
    };
    const batches = (): string[] =>
      client.requests.flatMap((request) =>
        request?.kind === 'mutate' ? request.mutations.flatMap(nameOf).join() : [],
      );
    return { ...queue, batches };
  }

  it('share a request, but the last acknowledgement waits for no message', async () => {
    const { queues, pass, batches, peek } = await aBacklog();
    queues.work('mail', () => undefined);
    await pass(200);
    expect(batches().slice(-3)).toEqual(['acknowledge 9,lease 10', 'acknowledge 10,lease 11', 'acknowledge 11']);
    expect(await peek()).toEqual([]);
  });

  it('have their own outcomes if the next message is gone', async () => {
    const { synod, queues, pass, batches, peek } = await aBacklog();
    const next = (await peek())[9]!;
    const ran: unknown[] = [];
    queues.work('mail', ({ data }) => ran.push(data) && data === 8 && queues.cancel('mail', next.id));
    await pass();
    expect(batches()).toContain('acknowledge 8,lease 9');
    expect(ran).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 10, 11]);
    expect(synod.metrics().queues['mail']).toMatchObject({ acknowledged: 11, leasesLost: 0 });
  });

  it('do not both happen in a worker that closes', async () => {
    const { queues, pass, batches } = await aBacklog();
    const worker = queues.work('mail', ({ data }) => void (data === 8 && worker.close()));
    await pass();
    expect(batches().slice(-2)).toEqual(['acknowledge 7,lease 8', 'acknowledge 8']);
  });

  it('cost the next message no attempt if the worker closes meanwhile', async () => {
    const { time, queues, pass, batches, peek } = await aBacklog();
    const worker = queues.work('mail', ({ data }) => void (data === 8 && time.after(1, () => void worker.close())));
    await pass();
    expect(batches()).toContain('acknowledge 8,lease 9');
    expect(await peek()).toMatchObject([9, 10, 11].map((data) => ({ data, state: 'waiting', attempts: 0 })));
  });
});

// Invariant `leases-fit-the-slots`.
it('a worker with one slot leases at most one message beside an acknowledgement that waits', async () => {
  const { client, synod, queues, settle, pass } = aQueue();
  await settle(
    synod.transaction(async (tx) => [...Array(12).keys()].forEach((n) => tx.enqueue('mail', n, { group: `g${n}` }))),
  );
  // The acknowledgement of a group's message is a transaction, and a lease is none.
  const { network } = client.cluster;
  const { fate } = network;
  network.fate = (way) =>
    (way.message as { body?: { kind?: string } }).body?.kind?.startsWith('commit') ? 'lost' : fate(way);
  const ran: unknown[] = [];
  queues.work('mail', ({ data }) => ran.push(data));
  await pass(500);
  expect(ran).toEqual([0, 1]);
});

it('two workers start a burst roughly in order after a quiet stretch', async () => {
  const { synod, queues, enqueue, settle, pass, sleep } = aQueue();
  const started: number[] = [];
  const work = () => queues.work<number>('mail', ({ data }) => data >= 0 && started.push(data) && sleep(20));
  work();
  work();
  for (let n = 0; n < 100; n++) {
    await enqueue(-1);
    await pass(100);
  }
  await settle(synod.transaction(async (tx) => [...Array(100).keys()].forEach((n) => tx.enqueue('mail', n))));
  await pass(5_000);
  expect(started).toHaveLength(100);
  expect(started.reduce((sum, n, place) => sum + Math.abs(n - place), 0) / 100).toBeLessThan(8);
});

it.each([2, 9])(
  'a last attempt after a crash runs beside no suspect of another queue with %i attempts',
  async (attemptsMax) => {
    const { synod, queues, settle, pass, sleep } = aQueue();
    const events: string[] = [];
    const row = { id: 'i', name: 'n', enqueuedAtMs: 0, attempts: 1, lapsed: true, data: '1' } as const;
    for (const queue of ['a', 'b'])
      await settle(synod.stored.kv.put(new QueueKeys(queue).dueAt(0, 'n'), encodeRow(row)));
    const handler = async () => {
      events.push('start');
      await sleep(500);
      events.push('end');
    };
    queues.work('a', { attemptsMax }, handler);
    queues.work('b', { attemptsMax: 2 }, handler);
    await pass(2_000);
    expect(events).toEqual(['start', 'end', 'start', 'end']);
  },
);

it('a group goes before a younger backlog, and its waiting messages count for the lag', async () => {
  const { queues, enqueue, settle, pass, sleep } = aQueue();
  const ran: unknown[] = [];
  for (const data of ['a', 'b', 'c']) await settle(queues.enqueue('mail', data, { group: 'g' }));
  await pass(60_000);
  await enqueue(...Array(20).keys());
  queues.work('mail', ({ data }) => ran.push(data) && sleep(200));
  await pass(100);
  expect((await settle(queues.counts('mail'))).lagMs).toBeGreaterThanOrEqual(60_000);
  await pass(10_000);
  expect(ran.slice(0, 6)).toContain('c');
});

it('a dead letter keeps the causes of its error, also after a long stack and in a cycle', async () => {
  const { queues, enqueue, pass, peek } = aQueue();
  const refused = new Error('connection refused');
  const error = new Error('x'.repeat(3_000), { cause: new AggregateError([refused], 'all addresses failed') });
  refused.cause = error;
  await enqueue(1);
  queues.work('mail', { attemptsMax: 1 }, () => Promise.reject(error));
  await pass();
  const text = (await peek())[0]?.error;
  expect(text).toMatch(
    /^Error: x+\nCaused by: AggregateError: all addresses failed.*Caused by: Error: connection refused/s,
  );
  expect(text?.length).toBeLessThanOrEqual(2_000);
});
