import { shardOf } from '@synod/consistent-hashing';
import { SynodError } from '@synod/runtime';
import { MemoryCluster } from '../testing/memory-cluster';
import { serveMemoryCoordinator } from '../testing/memory-coordinator';
import { oneShot } from './one-shot';
import { OutcomeUnknownError } from './outcome-unknown-error';
import type { TestClient } from '../testing/test-client';
import { TransactionClient } from './transaction-client';

const COORDINATOR = '/synod.txn.v1.TransactionCoordinator/Exchange';
const T1 = 'txn-coordinator-1:2700';
const T2 = 'txn-coordinator-2:2701';

/** Key that is on a different shard from the key `n`. A transaction that writes both keys needs a coordinator. */
const FAR = 'x-far';

interface Sent {
  readonly kind: string;
  readonly server: string;
  readonly attempt?: { txn: { id: string; anchor: number }; attempt: number; priority: bigint };
}

function bench() {
  const cluster = new MemoryCluster();
  serveMemoryCoordinator(cluster, 'txn-coordinator-1', T1);
  serveMemoryCoordinator(cluster, 'txn-coordinator-2', T2);
  const client = cluster.client();
  const sent: Sent[] = [];
  /** Fault-injection hooks for messages between the client and the coordinators. Tests override them to drop messages. */
  const road = {
    up: (_sent: Sent): 'delivered' | 'lost' | 'broken' => 'delivered',
    down: (): 'delivered' | 'lost' | 'broken' => 'delivered',
  };
  cluster.network.fate = ({ protocol, direction, server, message }) => {
    if (protocol !== COORDINATOR) return 'delivered';
    if (direction === 'down') return road.down();
    const request = { ...(message as { body: Omit<Sent, 'server'> }).body, server };
    sent.push(request);
    return road.up(request);
  };
  return { cluster, client, sent, road };
}

const add = (client: TestClient, key: string, amount: number): Promise<number> =>
  client.transaction(async (transaction) => {
    const sum = Number((await transaction.get(key))?.toString() ?? 0) + amount;
    transaction.put(key, String(sum));
    transaction.put(FAR, key);
    return sum;
  });

describe('transaction', () => {
  it('reads its own writes, and nobody sees them before it commits', async () => {
    const { cluster, client } = bench();
    await cluster.time.until(client.transaction(async (txn) => txn.put('a', 'old')));
    const seen = client.transaction(async (transaction) => {
      transaction.put('a', 'new');
      transaction.delete('b');
      const outside = await client.kv.get('a');
      return [await transaction.get('a'), await transaction.get('b'), outside].map(String);
    });
    expect(await cluster.time.until(seen)).toEqual(['new', 'undefined', 'old']);
    expect(String(await cluster.time.until(client.kv.get('a')))).toBe('new');
    expect(cluster.quiet).toBe(true);
  });

  it('sends no commit when nothing was written, however much was read', async () => {
    const { cluster, client, sent } = bench();
    const read = client.execute((transaction) => transaction.getMany(['a', 'b', 'c', 'a']));
    expect(await cluster.time.until(read)).toMatchObject({
      value: [undefined, undefined, undefined, undefined],
      attempts: 1,
    });
    expect(sent).toEqual([]);
  });

  it('reads one moment, whatever commits meanwhile', async () => {
    const { cluster, client } = bench();
    await cluster.time.until(
      Promise.all([client.transaction(async (txn) => txn.put('a', '1')), client.kv.put('b', '1')]),
    );
    const read = client.transaction(async (transaction) => {
      const a = await transaction.get('a');
      await client.transaction(async (other) => {
        other.put('a', '2');
        other.put('b', '2');
      });
      return [a, await transaction.get('b')].map(String);
    });
    expect(await cluster.time.until(read)).toEqual(['1', '1']);
  });

  it('runs again on conflict as the next attempt of the same transaction, keeping id, anchor and age', async () => {
    const { cluster, client, sent } = bench();
    let runs = 0;
    const result = client.execute(async (transaction) => {
      const before = Number((await transaction.get('n'))?.toString() ?? 0);
      // During the first run, another transaction changes `n`. The resulting conflict causes a second run, which writes other keys.
      if (++runs === 1) await add(client, 'n', 100);
      transaction.put(runs === 1 ? 'x' : 'y', 'mine');
      transaction.put(FAR, 'mine');
      transaction.put('n', String(before + 1));
      return before + 1;
    });
    expect(await cluster.time.until(result)).toMatchObject({ value: 101, attempts: 2 });
    const mine = sent.filter(({ kind }) => kind === 'commit').map(({ attempt }) => attempt!);
    const [first, second] = mine.filter(({ txn }) => txn.id === mine.at(-1)!.txn.id);
    expect(second).toMatchObject({ txn: first!.txn, attempt: 2, priority: first!.priority });
    expect(first).toMatchObject({ attempt: 1, txn: { anchor: shardOf(Buffer.from('n'), 8) } });
    expect(String(await cluster.time.until(client.kv.get('x')))).toBe('undefined');
  });

  it('loses no update of 40 clients that add to two counters at once', async () => {
    const { cluster, client } = bench();
    const all = Array.from({ length: 40 }, (_, index) => add(client, index % 2 === 0 ? 'even' : 'odd', 1));
    await cluster.time.until(Promise.all(all));
    const counters = await cluster.time.until(client.kv.getMany(['even', 'odd']));
    expect(counters.map(String)).toEqual(['20', '20']);
  });

  it('gives up with `conflict` after the attempts it was given', async () => {
    const { cluster, client } = bench();
    const work = client.transaction(
      async (transaction) => {
        await transaction.get('n');
        await add(client, 'n', 1);
        transaction.put('n', 'overtaken');
      },
      { maxAttempts: 3 },
    );
    await expect(cluster.time.until(work)).rejects.toMatchObject({
      kind: 'conflict',
      message: expect.stringContaining('3 times') as string,
    });
    expect(String(await cluster.time.until(client.kv.get('n')))).toBe('3');
  });

  it('throws what the function throws, and writes nothing', async () => {
    const { cluster, client, sent } = bench();
    const work = client.transaction(async (transaction) => {
      transaction.put('a', '1');
      throw new RangeError('changed my mind');
    });
    await expect(cluster.time.until(work)).rejects.toThrow(new RangeError('changed my mind'));
    expect(sent).toEqual([]);
  });

  it.each([
    ['an empty key', '', 'x', /key is empty/],
    ['a key that is too long', 'k'.repeat(1_025), 'x', /1025 bytes/],
    ['a value that is too large', 'k', Buffer.alloc((1 << 20) + 1), /1048577 bytes/],
  ])('refuses %s before anything is sent', async (_what, key, value, message) => {
    const { cluster, client, sent } = bench();
    const put = cluster.time.until(client.transaction(async (txn) => txn.put(key, value)));
    await expect(put).rejects.toMatchObject({
      kind: 'invalid-argument',
      message: expect.stringMatching(message) as string,
    });
    expect(sent).toEqual([]);
  });

  it('refuses a transaction that grew too large', async () => {
    const { cluster, client } = bench();
    const work = client.transaction(async (transaction) => {
      for (let index = 0; index < 9; index++) transaction.put(`k${index}`, Buffer.alloc(1 << 20));
    });
    await expect(cluster.time.until(work)).rejects.toThrow(/at most 8388608/);
  });
});

describe('a lost commit', () => {
  // Rule: an unknown outcome is never reported as aborted, and a transaction that may have committed never runs again.
  it('is found committed when only the answer was lost, and is not run twice', async () => {
    const { cluster, client, sent, road } = bench();
    let lose = 1;
    road.down = () => (lose-- > 0 ? 'broken' : 'delivered');
    expect(await cluster.time.until(add(client, 'n', 1))).toBe(1);
    expect(sent.map(({ kind }) => kind)).toEqual(['commit', 'outcome']);
    expect(String(await cluster.time.until(client.kv.get('n')))).toBe('1');
  });

  it('is aborted for certain, then run again, when the request was lost', async () => {
    const { cluster, client, sent, road } = bench();
    let lose = 1;
    road.up = () => (lose-- > 0 ? 'broken' : 'delivered');
    expect(await cluster.time.until(add(client, 'n', 1))).toBe(1);
    expect(sent.map(({ kind }) => kind)).toEqual(['commit', 'outcome', 'commit']);
    expect(sent.at(-1)!.attempt!.attempt).toBe(2);
    expect(String(await cluster.time.until(client.kv.get('n')))).toBe('1');
  });

  it('is asked about at another coordinator when its own died', async () => {
    const { cluster, client, sent, road } = bench();
    await cluster.time.until(add(client, 'n', 0));
    const first = sent[0]!.server;
    road.down = () => {
      cluster.network.kill(first);
      road.down = () => 'delivered';
      return 'lost';
    };
    expect(await cluster.time.until(add(client, 'n', 1))).toBe(1);
    expect(sent.map(({ kind }) => kind).filter((kind) => kind === 'commit')).toHaveLength(2);
    expect(sent.at(-1)).toMatchObject({ kind: 'outcome', server: first === T1 ? T2 : T1 });
  });

  it('is thrown as unknown, with what it takes to ask again, when nobody can tell', async () => {
    const { cluster, client, road } = bench();
    road.down = () => 'lost';
    const work = client.transaction(async (transaction) => ['n', FAR].forEach((key) => transaction.put(key, '1')), {
      settleUs: 10_000_000,
    });
    const error = await cluster.time.until(work.catch((caught: unknown) => caught));
    expect(error).toBeInstanceOf(OutcomeUnknownError);
    expect(error).toMatchObject({ kind: 'outcome-unknown', attempt: 1 });
    road.down = () => 'delivered';
    const { txn, attempt } = error as OutcomeUnknownError;
    const { outcome } = await cluster.time.until(client.outcome(txn, attempt));
    expect(outcome).toMatchObject({ state: 'committed', attempt: 1 });
  });

  it('did not start when no coordinator could be reached: an ordinary failure', async () => {
    const { cluster, client, sent } = bench();
    cluster.network.kill(T1);
    cluster.network.kill(T2);
    const put = client.transaction(async (transaction) => ['n', FAR].forEach((key) => transaction.put(key, '1')), {
      timeoutUs: 2_000_000,
      settleUs: 1_000_000,
    });
    const error = await cluster.time.until(put.catch((caught: unknown) => caught));
    // No coordinator received the commit request, but the client cannot be sure of this. Both kinds of error are therefore correct.
    expect(error).toBeInstanceOf(SynodError);
    expect(['unavailable', 'outcome-unknown']).toContain((error as SynodError).kind);
    expect(sent.length).toBeGreaterThan(0);
  });
});

/** Returns a cluster without coordinators, and the kinds of all requests that the client sends to shards. */
function withoutCoordinators() {
  const cluster = new MemoryCluster();
  /** Kinds of the requests to leaders. */
  const asked: string[] = [];
  cluster.network.fate = ({ protocol, direction, message }) => {
    if (!protocol.includes('Storage') || direction !== 'up') return 'delivered';
    const { kind } = (message as { body: Sent }).body;
    if (kind !== 'attest') asked.push(kind);
    return 'delivered';
  };
  return { cluster, time: cluster.time, client: cluster.client(), asked };
}

describe('a transaction on one shard', () => {
  it('needs one request for concurrent reads, one for the commit, and no coordinator', async () => {
    const { time, client, asked } = withoutCoordinators();
    await time.until(
      client.transaction((txn) =>
        Promise.all(['{t}a', '{t}b'].map(async (key) => txn.put(key, (await txn.get(key)) ?? '1'))),
      ),
    );
    expect(asked).toEqual(['read', 'commit-one-phase']);
  });

  it('records its abort after a refusal that is not final', async () => {
    const { cluster, time, client, asked } = withoutCoordinators();
    const attempt = { txn: { id: 'holder', anchor: 0 }, attempt: 1, priority: 1n };
    cluster.shards[shardOf(Buffer.from('n'), 8)]!.state.prepare(
      { attempt, reads: [{ key: 'n', version: 0n }], writes: [] },
      1n,
    );
    const put = client.transaction(async (txn) => txn.put('n', '1'), { maxAttempts: 1 });
    await expect(time.until(put)).rejects.toMatchObject({ kind: 'conflict' });
    expect(asked).toEqual(['commit-one-phase', 'decide']);
  });
});

describe('a scan in a transaction', () => {
  it("includes the transaction's own writes, page by page", async () => {
    const { time, client } = withoutCoordinators();
    await time.until(Promise.all(['{t}a', '{t}c', '{t}e'].map((key) => client.kv.put(key, 'old'))));
    const pages = client.transaction(async (txn) => {
      txn.delete('{t}c');
      for (const key of ['{t}b', '{t}e']) txn.put(key, 'new');
      const first = await txn.scan({ prefix: '{t}', limit: 2 });
      const second = await txn.scan({ prefix: '{t}', after: first.after! });
      return [first, second].map(({ rows }) => rows.map(({ key, value }) => [key, value].join('=')));
    });
    expect(await time.until(pages)).toEqual([['{t}a=old', '{t}b=new'], ['{t}e=new']]);
  });

  it.each([
    [{ prefix: 'cart/{t}' }, 1],
    [{ start: '{t}a', end: '{t}b' }, 1],
    [{ start: '{t}a', end: '{u}' }, 8],
    [{ start: '{t}a' }, 8],
    [{ prefix: '{t' }, 8],
    [{ prefix: '{}{t}' }, 8],
  ])('over %j asks %i of 8 shards', async (range, count) => {
    const { cluster, time, client } = withoutCoordinators();
    const shards = cluster.shards.map((shard) => jest.spyOn(shard, 'handle'));
    await time.until(client.transaction((txn) => txn.scan(range)));
    const listed = shards.filter(({ mock }) => mock.calls.some(([{ kind }]) => kind === 'list'));
    expect(listed).toHaveLength(count);
  });

  it("beyond the 100th merges with a neighbour, within the user's rights", async () => {
    const { cluster, time, client } = withoutCoordinators();
    const { routing, timestamps, holds, reader } = client;
    const tenants = Array.from({ length: 101 }, (_, index) => `{t}tenant-${index}/`);
    const committed = (granted: readonly string[], prefixes: readonly string[]): Promise<string[]> => {
      let starts: string[] = [];
      const send: typeof client.router.send = (request, options) => {
        const readablePrefixes = granted.map((prefix) => Buffer.from(prefix));
        if (request.kind === 'identify')
          return Promise.resolve({ kind: 'identity', user: 'ada', readablePrefixes } as never);
        if ('ranges' in request) starts = request.ranges.map(({ start }) => String(start));
        return client.router.send(request, options);
      };
      const router = Object.create(client.router, { send: { value: send } }) as typeof client.router;
      const parts = { routing, router, timestamps, holds, reader, committer: undefined as never };
      const secure = new TransactionClient({ ...cluster.ports('c:1'), tokens: {} as never }, parts);
      const running = secure.run(async (txn) => {
        await Promise.all(prefixes.map((prefix) => txn.scan({ prefix })));
        txn.put('{t}a', '1');
      });
      return time.until(running).then(() => starts);
    };
    const some = tenants.slice(0, 99);
    const starts = await committed([...some, '{t}x'], [...some, '{t}xa', '{t}xz']);
    expect(starts.sort()).toEqual([...some, '{t}xa'].sort());
    await expect(committed(tenants, tenants)).rejects.toThrow('has 101 separate ranges');
  });
});

it('a snapshot reads the past, and neither a snapshot nor a scan reads the future', async () => {
  const { time, client } = withoutCoordinators();
  const { ts } = await time.until(client.execute(async (txn) => txn.put('a', 'old')));
  await time.until(client.kv.put('a', 'new'));
  const readAt = (at?: bigint) => time.until(client.snapshot((txn) => txn.get('a'), at)).then(String);
  expect([await readAt(ts - 1n), await readAt(ts), await readAt()]).toEqual(['undefined', 'old', 'new']);
  await expect(readAt(ts + 10_000n)).rejects.toMatchObject({ kind: 'invalid-argument' });
  await expect(time.until(client.kv.scan({ readTs: ts + 10_000n }))).rejects.toThrow('the oracle has only reached');
});

it('a transaction cannot be used after its end', async () => {
  const { time, client } = withoutCoordinators();
  const leaked = await time.until(client.transaction(async (txn) => txn));
  expect(() => leaked.put('a', '1')).toThrow('the transaction has ended');
  await expect(leaked.get('a')).rejects.toMatchObject({ kind: 'failed-precondition' });
  await expect(leaked.scan({})).rejects.toMatchObject({ kind: 'failed-precondition' });
});

it('a busy client commits on healthy shards while another shard has no leader', async () => {
  const { cluster, time, client } = withoutCoordinators();
  cluster.leaders.set(shardOf(Buffer.from(FAR), 8), undefined);
  const failed = jest.fn();
  for (let index = 0; index < 20; index++) client.transaction((txn) => txn.get(FAR)).catch(failed);
  await time.until(client.transaction(async (txn) => txn.put('n', (await txn.get('n')) ?? '1')));
  expect(failed).not.toHaveBeenCalled();
});

it('a one-shot transaction writes nothing if its gets exceed 8 MiB', async () => {
  const { time, client, asked } = withoutCoordinators();
  const then = [{ put: 'a', value: Buffer.alloc(1 << 20) }, ...Array.from({ length: 9 }, () => ({ get: 'a' }))];
  await expect(time.until(client.transaction(oneShot({ then }, { checkDeadline: () => undefined })))).rejects.toThrow(
    'the gets return 9437184 bytes',
  );
  expect(asked).toEqual([]);
});

it('a page of a scan ends at 8 MiB', async () => {
  const { time, client } = withoutCoordinators();
  for (let key = 1; key <= 9; key++) await time.until(client.kv.put(`${key}`, Buffer.alloc(1 << 20)));
  const first = await time.until(client.kv.scan({}));
  const second = await time.until(client.kv.scan({ after: '8' }));
  expect([first.rows.length, first.more, second.rows.length, second.more]).toEqual([8, true, 1, false]);
});

it.each([
  ['an error if a user shares the id', 'ada', { kind: 'outcome-unknown' }],
  ['a broken invariant otherwise', undefined, { message: expect.stringContaining('one-attempt-commits') as string }],
])('the commit of an attempt that the client never made is %s', async (_what, owner, error) => {
  const { cluster, client } = bench();
  const { routing, router, timestamps, holds } = client;
  const commit = jest.fn().mockResolvedValue({ outcome: { state: 'committed', attempt: 1_000, commitTs: 1n } });
  const parts = {
    routing,
    router,
    timestamps,
    holds,
    reader: undefined as never,
    committer: { commit, outcome: commit },
  };
  const running = new TransactionClient(cluster.ports('c:1'), parts).run(
    async (txn) => ['n', FAR].forEach((key) => txn.put(key, 'v')),
    { owner },
  );
  await expect(cluster.time.until(running)).rejects.toMatchObject(error);
});
