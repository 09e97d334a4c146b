import { SynodError } from '@synod/runtime';
import { gte, ref, type Transaction, type TransactionOptions } from '@synod/sdk';
import { sleep } from '@synod/simulator';
import { SECOND_US, started } from './calm-cluster';

const COUNT = 24;
/** Number of pairs among the calls of a crowd, without the first pair. */
const PAIRS = COUNT / 2 - 1;

/** Starts a cluster whose first client runs transactions that all count on one key. */
async function crowded() {
  const cluster = await started();
  const { client, until } = cluster;
  /** Returns the results or errors of the transactions, and the number of commits that have written the counter. */
  async function crowd(work: (tx: Transaction, n: number, call: number) => unknown, options?: TransactionOptions) {
    const watch = client.kv.watch({ key: 'n' });
    await until(watch.ready);
    const run = (_: unknown, call: number): Promise<unknown> =>
      client.transaction(async (tx) => {
        const n = Number((await tx.get('n')) ?? 0) + 1;
        tx.put('n', String(n));
        return (await work(tx, n, call)) ?? n;
      }, options);
    const ends = await until(Promise.allSettled(Array.from({ length: COUNT }, run)));
    await until(client.kv.put('n', 'end'));
    const values: unknown[] = [];
    const follow = async (): Promise<void> => {
      for await (const { changes } of watch) {
        values.push(...changes.map(({ value }) => value).filter((value) => value !== 'end'));
        if (changes.at(-1)?.value === 'end') return;
      }
    };
    await until(follow());
    return { ends: ends.map((end): unknown => (end.status === 'fulfilled' ? end.value : end.reason)), values };
  }
  return { ...cluster, crowd };
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

describe('transactions of one connection that wait for one key', () => {
  it('share commits, and a watch reports the last value of each', async () => {
    const { crowd, expiries } = await crowded();
    const { ends, values } = await crowd(() => undefined);
    expect(new Set(ends)).toEqual(new Set(upTo(COUNT)));
    expect(values.length).toBeLessThanOrEqual(4);
    expect(values.at(-1)).toBe(String(COUNT));
    expect(expiries()).toBe(0);
  });

  it('commit one by one without shareCommit', async () => {
    const { crowd } = await crowded();
    expect((await crowd(() => undefined, { shareCommit: false })).values).toEqual(upTo(COUNT).map(String));
  });

  it('get a version of its own for each value', async () => {
    const { crowd } = await crowded();
    const { ends } = await crowd(async (tx, n) => {
      const entry = await tx.getEntry('last');
      tx.put('last', String(n));
      return entry?.version ?? 'none';
    });
    expect(new Set(ends).size).toBe(COUNT);
  });

  it('keep a unique index exact', async () => {
    const { crowd, client, until } = await crowded();
    const indexes = { bySeat: { fields: ['seat'], unique: true } } as const;
    const guests = await until(client.collection('guests', { key: ['id'], indexes }));
    const { ends, values } = await crowd(async (tx, n) => {
      const seated = guests.in(tx);
      if (n > 1) await seated.update({ id: n - 1 }, { seat: n - 1 });
      await seated.insert({ id: n, seat: 0 });
      return seated.insert({ id: -n, seat: n - 1 }).catch((error: unknown) => error);
    });
    expect(ends).toMatchObject(upTo(COUNT).map(() => ({ kind: 'already-exists' })));
    expect(values.length).toBeLessThan(COUNT / 2);
    expect(await until(guests.find({ seat: 0 }).toArray())).toEqual([{ id: COUNT, seat: 0 }]);
  });

  it('find the records of all earlier ones with a query', async () => {
    const { crowd, client, until } = await crowded();
    const guests = await until(client.collection('guests', { key: ['id'] }));
    const { ends } = await crowd(async (tx, n) => {
      await guests.in(tx).insert({ id: n });
      return (await guests.in(tx).find({}).count()) - n;
    });
    expect(ends).toEqual(upTo(COUNT).map(() => 0));
  });

  it('enqueue each message once', async () => {
    const { crowd, client, until } = await crowded();
    const { values } = await crowd((tx, n) => {
      tx.enqueue('mails', n);
      tx.enqueue('mails', n, { id: `mail-${n}` });
    });
    expect(values.length).toBeLessThan(COUNT / 2);
    expect(await until(client.queues.counts('mails'))).toMatchObject({ waiting: 2 * COUNT });
  });

  it('drop a message whose id an earlier one has taken', async () => {
    const { crowd, client, until } = await crowded();
    await crowd((tx, n) => tx.enqueue('mails', n, { id: `pair-${n >> 1}` }));
    expect(await until(client.queues.counts('mails'))).toMatchObject({ waiting: COUNT / 2 + 1 });
  });

  it('add all their increments, and only the one whose increment fails writes nothing', async () => {
    const { crowd, client, until, valueOf } = await crowded();
    await until(client.kv.put('text', 'no number'));
    const { ends } = await crowd((tx, n) => {
      tx.increment('sum', 2);
      if (n === COUNT) tx.increment('text');
    });
    expect(ends.filter((end) => typeof end !== 'number')).toMatchObject([{ kind: 'failed-precondition' }]);
    expect(await valueOf('sum')).toBe(2 * (COUNT - 1));
  });

  it.each([
    ['stays', undefined],
    ['expires', { ttlMs: 60_000 }],
  ])('take effect once for each request id, whose key %s', async (_, expiry) => {
    const { crowd, valueOf } = await crowded();
    const { ends, values } = await crowd(async (tx, n, call) => {
      const key = `requests/${call >> 1}`;
      const answer = await tx.get(key);
      if (answer !== undefined) return answer;
      tx.increment('charges');
      tx.put(key, `charge ${n}`, expiry);
      return `charge ${n}`;
    });
    expect(await valueOf('charges')).toBe(COUNT / 2);
    expect(ends).toEqual(ends.map((_end, call) => ends[call ^ 1]));
    expect(values.length).toBeLessThan(expiry === undefined ? COUNT / 4 : COUNT);
  });

  it.each([
    ['restrict', 'delete', 'parent-missing', [0, 0]],
    ['restrict', 'insert', 'record-referenced', [PAIRS, PAIRS]],
    ['cascade', 'delete', 'parent-missing', [0, 0]],
    ['cascade', 'insert', 'done', [0, 0]],
    ['setNull', 'insert', 'done', [0, PAIRS]],
  ] as const)('leave no orphan with %s, if the %s comes first', async (onDelete, first, secondEnd, counts) => {
    const { crowd, client, until } = await crowded();
    const references = { customer: ref('customers', { id: 'customerId' }, { onDelete }) };
    const customers = await until(client.collection('customers', { key: ['id'] }));
    const orders = await until(client.collection('orders', { key: ['id'], references }));
    await until(customers.insertMany(upTo(PAIRS).map((id) => ({ id }))));
    const begun = new Set<number>();
    const { ends, values } = await crowd(async (tx, _n, call) => {
      const id = call >> 1;
      // First runs only count, so that the calls queue in their order. The two oldest calls commit before the others gather.
      const onlyCounts = !begun.has(call) || id === 0;
      begun.add(call);
      if (onlyCounts) return undefined;
      if ((call % 2 === 0) === (first === 'delete')) await customers.in(tx).delete({ id });
      else await orders.in(tx).insert({ id, customerId: id });
      return 'done';
    });
    const reasons = ends.slice(2).map((end) => (end instanceof SynodError ? end.details.reason : end));
    expect(reasons).toEqual(upTo(PAIRS).flatMap(() => ['done', secondEnd]));
    expect(values.length).toBeLessThan(PAIRS);
    const checks = await until(Promise.all([customers.check(), orders.check()]));
    expect(checks).toMatchObject(counts.map((records) => ({ records, problems: [] })));
  });

  it('bring a live page and a live count to their final results', async () => {
    const { crowd, client, until, host } = await crowded();
    const indexes = { bySeat: { fields: ['seat'], stores: ['name'] } } as const;
    const guests = await until(client.collection('guests', { key: ['id'], indexes }));
    const seated = guests.find({ seat: gte(1) }, { select: ['name'], sort: { seat: 'asc' } });
    const stop = new AbortController();
    const latest: { page?: unknown; count?: number } = {};
    const following = Promise.all([
      Array.fromAsync(seated.live({ signal: stop.signal }), ({ records }) => (latest.page = records)),
      Array.fromAsync(seated.liveCount({ signal: stop.signal }), (count) => (latest.count = count)),
    ]);
    await until(sleep(host, SECOND_US));
    expect(latest).toEqual({ page: [], count: 0 });
    // Most records enter the result, change, and leave it within one commit.
    const { values } = await crowd(async (tx, n) => {
      await guests.in(tx).insert({ id: n, seat: n, name: 'new' });
      if (n > 1) await guests.in(tx).update({ id: n - 1 }, { name: `guest ${n - 1}` });
      if (n > 2 && n !== 10) await guests.in(tx).delete({ id: n - 2 });
    });
    await until(sleep(host, SECOND_US));
    expect(values.length).toBeLessThan(COUNT / 4);
    expect(latest).toEqual({ page: ['guest 8', `guest ${COUNT - 1}`, 'new'].map((name) => ({ name })), count: 3 });
    stop.abort();
    await until(following);
  });

  it('run twice at most if their functions are slow', async () => {
    const { crowd, host } = await crowded();
    let runs = 0;
    await crowd(() => {
      runs++;
      return sleep(host, 50_000);
    });
    expect(runs).toBe(2 * COUNT - 1);
  });
});

it('transactions that wait for a key that they only read each get a timestamp of their own', async () => {
  const { client, until } = await started();
  let change: Promise<unknown> | undefined;
  const sell = (): Promise<void> =>
    client.transaction(async (tx) => {
      const price = await tx.get('price');
      await (change ??= tx.outside(() => client.kv.put('price', '2')));
      tx.put(`sales/${tx.timestamp}`, price ?? '1');
    });
  await until(Promise.all(upTo(COUNT).map(sell)));
  expect(await until(client.kv.entries('sales/').toArray())).toHaveLength(COUNT);
});

it('a transaction says that its time has run out while it waited for a turn', async () => {
  const { client, until, host } = await started();
  const holder = client.transaction(async (tx) => {
    await tx.get('n', { lock: true });
    await sleep(host, 900_000);
    tx.put('n', '1');
  });
  await until(sleep(host, 150_000));
  const waiter = client.transaction(async (tx) => tx.put('n', `${await tx.get('n')}2`), { timeoutMs: 400 });
  await expect(until(waiter)).rejects.toMatchObject({
    kind: 'conflict',
    message: expect.stringContaining('ran out of time') as string,
  });
  await until(holder);
});
