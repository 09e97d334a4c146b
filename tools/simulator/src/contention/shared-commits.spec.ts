import type { Transaction, TransactionOptions } from '@synod/sdk';
import { sleep } from '../workload/workload';
import { started } from './calm-cluster';

const COUNT = 24;

/** Starts a cluster whose first client runs transactions that all count on one key. */
async function crowded() {
  const cluster = await started();
  const { client, until } = cluster;
  /** Returns the results or errors of the transactions, and the number of commits that have written the counter. */
  async function crowd(work: (tx: Transaction, n: number) => unknown, options?: TransactionOptions) {
    const watch = client.kv.watch({ key: 'n' });
    await until(watch.ready);
    const run = (): Promise<unknown> =>
      client.transaction(async (tx) => {
        const n = Number((await tx.get('n')) ?? 0) + 1;
        tx.put('n', String(n));
        return (await work(tx, n)) ?? n;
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
