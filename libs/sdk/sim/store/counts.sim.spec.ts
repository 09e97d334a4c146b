import type { ListResult, StorageRequest } from '@synod/messages';
import { FailoverClient } from '@synod/routing';
import type { Transaction } from '@synod/store-client';
import { sleep } from '@synod/simulator';
import { SECOND_US, started, type Work } from './calm-cluster';

async function add(transaction: Transaction, key: string, by: number, lock = false): Promise<void> {
  transaction.put(key, String(Number((await transaction.get(key, { lock })) ?? 0) + by));
}

/** Records the requests that clients and coordinators send to shards from now on. */
function requests(): { readonly of: (kind: StorageRequest['kind']) => Promise<unknown>[] } {
  const { mock } = jest.spyOn(FailoverClient.prototype, 'ask');
  return {
    of: (kind) =>
      mock.calls.flatMap(([, request], at) =>
        (request as StorageRequest).kind === kind ? (mock.results[at]?.value as Promise<unknown>) : [],
      ),
  };
}

afterEach(() => jest.restoreAllMocks());

describe('100 transactions on one counter', () => {
  it('need two attempts each at most if they read and write it', async () => {
    const { race, valueOf } = await started();
    expect(await race(100, (transaction) => add(transaction, 'n', 1))).toEqual({ runs: 199, attempts: 199, most: 2 });
    expect(await valueOf('n')).toBe(100);
  });

  it('need one attempt each with a locking read, even with an order on another shard', async () => {
    const { race, valueOf } = await started();
    const order: Work = (transaction, index) => {
      transaction.put(`order/${index}`, '');
      return add(transaction, 'n', 1, true);
    };
    expect(await race(100, order)).toEqual({ runs: 100, attempts: 100, most: 1 });
    expect(await valueOf('n')).toBe(100);
  });

  it.each([[['n']], [['n', 'o', 'p']]])('run once each with increments of %j', async (counters) => {
    const { race, valueOf } = await started();
    const { runs, attempts } = await race(100, async (transaction, index) => {
      await add(transaction, `order/${index}`, 1);
      for (const counter of counters) transaction.increment(counter, 1);
    });
    expect(runs).toBe(100);
    expect(attempts).toBeLessThanOrEqual(counters.length === 1 ? 100 : 220);
    for (const counter of counters) expect(await valueOf(counter)).toBe(100);
  });
});

it.each([false, true])('transfers among 10 accounts never deadlock (locking reads in any order: %s)', async (lock) => {
  const { race, expiries } = await started();
  const { attempts, most } = await race(64, async (transaction, index) => {
    await add(transaction, `a${index % 10}`, -1, lock);
    await add(transaction, `a${(index + 1 + (index % 9)) % 10}`, 1, lock);
  });
  expect(attempts).toBeLessThanOrEqual(2.2 * 64);
  expect(most).toBeLessThanOrEqual(4);
  expect(expiries()).toBe(0);
});

describe('beside a stream of plain puts', () => {
  it.each<[string, Work]>([
    ['updates the key', (transaction) => add(transaction, '{t}/hot', 1)],
    ['only reads the key', (transaction) => transaction.get('{t}/hot')],
    ['scans a range with the key', (transaction) => transaction.scan({ prefix: '{t}/' })],
  ])('a transaction that %s gets its turn, and so do the puts', async (_, read) => {
    const { race, client, until } = await started();
    let [isOver, puts] = [false, 0];
    const stream = async (): Promise<void> => {
      for (; !isOver; puts++) await client.kv.put('{t}/hot', '0');
    };
    const streams = Promise.all([stream(), stream()]);
    const { most } = await race(10, async (transaction, index, host) => {
      await read(transaction, index, host);
      await sleep(host, 30_000);
      transaction.put(`result/${index}`, '');
    });
    isOver = true;
    await until(streams);
    expect(most).toBeLessThanOrEqual(3);
    expect(puts).toBeGreaterThanOrEqual(10);
  });
});

it('a holder that hangs costs one lease, and a function that throws costs none', async () => {
  const { race, client, until, expiries, valueOf } = await started();
  const failing = client.store.transactions.run((transaction) =>
    add(transaction, 'n', 1, true).then(() => Promise.reject(new Error('no'))),
  );
  await expect(until(failing)).rejects.toThrow('no');
  await race(5, (transaction) => add(transaction, 'n', 1, true));
  expect(expiries()).toBe(0);
  await until(
    new Promise(
      (held) =>
        void client.store.transactions.run((transaction) =>
          add(transaction, 'n', 1, true)
            .then(held)
            .then(() => new Promise(() => undefined)),
        ),
    ),
  );
  expect(await race(5, (transaction) => add(transaction, 'n', 1, true))).toMatchObject({ most: 1 });
  expect([expiries(), await valueOf('n')]).toEqual([1, 10]);
});

it('a function that outlasts the first lease gets a longer one', async () => {
  const { race, client, host, until } = await started();
  let isOver = false;
  const stream = (async () => {
    while (!isOver) await client.kv.put('n', '0').then(() => sleep(host, 200_000));
  })();
  const { most } = await race(1, (transaction) =>
    add(transaction, 'n', 1, true).then(() => sleep(host, 1.8 * SECOND_US)),
  );
  isOver = true;
  await until(stream);
  expect(most).toBe(2);
});

it.each([false, true])(
  'a page of 10 takes one request and 10 rows for each node, of 1,000 rows (reverse: %s)',
  async (reverse) => {
    const { client, until } = await started();
    const keys = Array.from({ length: 1_000 }, (_, index) => `row/${1_000 + index}`);
    await until(Promise.all(keys.map((key) => client.kv.put(key, ''))));
    const sent = requests();
    const rows = await until(client.kv.entries('row/', { limit: 10, reverse }).toArray());
    expect(rows.map(({ key }) => key)).toEqual((reverse ? keys.reverse() : keys).slice(0, 10));
    const answers = (await Promise.all(sent.of('list'))) as ListResult[];
    expect(answers.map((answer) => answer.rows.length)).toEqual([10, 10, 10]);
    expect(sent.of('scan')).toEqual([]);
  },
);

it('a transfer between two shards takes two reads, three log entries, and no claim', async () => {
  const { race, client, cluster, world, until } = await started();
  await until(client.store.routing.ready());
  expect(client.store.routing.shardOf(Buffer.from('a'))).not.toBe(client.store.routing.shardOf(Buffer.from('b')));
  const logged = (): number =>
    (cluster.storage[0]?.host?.statuses() ?? []).reduce((sum, { status }) => sum + status.appliedThrough, 0);
  await world.run(world.now + SECOND_US);
  const [sent, before] = [requests(), logged()];
  await race(1, (transaction) => Promise.all([add(transaction, 'a', -1), add(transaction, 'b', 1)]));
  await world.run(world.now + SECOND_US);
  const kinds = ['read', 'prepare', 'commit-one-phase', 'resolve', 'decide', 'status', 'claim', 'release'] as const;
  expect(kinds.map((kind) => sent.of(kind).length)).toEqual([2, 1, 1, 1, 0, 0, 0, 0]);
  expect(logged() - before).toBe(3);
});

it.each(['n', 'z'])(
  'an increment of text fails the whole transaction, at the anchor or elsewhere (%s)',
  async (key) => {
    const { race, client, until } = await started();
    await until(client.kv.put(key, 'text'));
    const both = race(1, async (transaction) => ['n', 'z'].forEach((each) => transaction.increment(each, 1)));
    await expect(both).rejects.toMatchObject({
      kind: 'failed-precondition',
      message: expect.stringContaining(`"${key}" is not a decimal integer`) as string,
    });
    expect((await until(client.kv.entries().toArray())).map(({ value }) => value)).toEqual(['text']);
  },
);

describe('a transaction that scans all shards and writes', () => {
  it.each([{ prefix: 'item/' }, {}])('gets its turn at %j among 32 writers that never pause', async (range) => {
    const { client, race, until } = await started();
    let isBusy = true;
    const writers = Array.from({ length: 32 }, async (_, index) => {
      while (isBusy) {
        if (index % 2 === 0) await client.kv.put(`item/${index}`, 'x');
        else
          await client.store.transactions.run(async (transaction) =>
            ['a', 'b'].forEach((end) => transaction.put(`item/${index}${end}`, 'x')),
          );
      }
    });
    const { most } = await race(4, async (transaction, index) => {
      transaction.put(`count/${index}`, String((await transaction.scan(range)).rows.length));
    });
    isBusy = false;
    await until(Promise.all(writers));
    expect(most).toBeGreaterThan(1);
    expect(most).toBeLessThanOrEqual(4);
  });

  it.each([false, true])(
    'reads more pages than it may have ranges, and notices a change in any (reverse: %s)',
    async (reverse) => {
      const { client, race, until, valueOf } = await started();
      await until(Promise.all(Array.from({ length: 110 }, (_, index) => client.kv.put(`item/${index}`, 'x'))));
      const { runs } = await race(1, async (transaction) => {
        let count = 0;
        let after: Buffer | undefined;
        do {
          const page = await transaction.scan({ prefix: 'item/', limit: 1, reverse, ...(after && { after }) });
          [count, after] = [count + page.rows.length, page.after];
        } while (after !== undefined);
        if (count === 110) await client.kv.delete('item/50');
        transaction.put('count', String(count));
      });
      expect([runs, await valueOf('count')]).toEqual([2, 109]);
    },
  );
});
