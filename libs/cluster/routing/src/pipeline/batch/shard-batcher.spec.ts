import { callWithin, SynodError } from '@synod/runtime';
import { type Batch, type BatchKind, ShardBatcher } from './shard-batcher';
import { MemoryNodes } from '../../testing/memory-nodes';

type Send = BatchKind<string, string>['send'];

const TIMEOUT_US = 1_000_000;

/** Returns a batcher for a single shard, and a log of the batches that it sends. Each operation is a string, which is also its key. */
async function batcherWith(send: Send, more: Partial<BatchKind<string, string>> = {}) {
  const cluster = new MemoryNodes(1);
  const { time } = cluster;
  const { routing, router } = cluster.client();
  await time.until(routing.ready());
  const sent: Batch<string>[] = [];
  const batcher = new ShardBatcher<string, string>(cluster.ports('client:1'), router, {
    ...more,
    send: async (batch) => {
      sent.push(batch);
      await new Promise<void>((resolve) => time.after(100_000, resolve));
      return send(batch);
    },
  });
  const run = (key: string, size = 1, timeoutUs = TIMEOUT_US) =>
    batcher.run(Buffer.from(key), key, size, callWithin(time, timeoutUs));
  return { time, sent, run, lists: () => sent.map(({ operations }) => operations.join('')) };
}

const echo: Send = ({ operations }) => Promise.resolve(operations);

it('the calls of one turn share a batch, and later calls share the next', async () => {
  const { time, run, lists } = await batcherWith(echo);
  const calls = [run('a'), run('b')];
  for (const key of ['c', 'd']) {
    await time.advance(1_000);
    calls.push(run(key));
  }
  expect(await time.until(Promise.all(calls))).toEqual(['a', 'b', 'c', 'd']);
  expect(lists()).toEqual(['ab', 'cd']);
});

it('operations that the shard did not run are sent again', async () => {
  const { time, run, lists } = await batcherWith(({ operations }) => Promise.resolve(operations.slice(0, 2)));
  expect(await time.until(Promise.all([run('a'), run('b'), run('c')]))).toEqual(['a', 'b', 'c']);
  expect(lists()).toEqual(['abc', 'c']);
});

it.each([
  { first: 'a quick batch', bytes: 64 << 10, timeoutUs: TIMEOUT_US, sizes: [1, 8] },
  { first: 'a slow batch', bytes: 64 << 10, timeoutUs: 200_000, sizes: [1, 4, 4] },
  { first: 'a late batch', bytes: 64 << 10, timeoutUs: 99_000, sizes: [1, 2, 3, 3] },
  { first: 'a late batch of one small key', bytes: 1, timeoutUs: 99_000, sizes: [1, 8] },
  { first: 'a refusal', bytes: 1, timeoutUs: TIMEOUT_US, sizes: [1, 4, 4] },
])('after $first and a pause, batches have $sizes calls', async ({ first, bytes, timeoutUs, sizes }) => {
  const { time, run, sent } = await batcherWith(({ operations, delivery }) => {
    if (first === 'a refusal' && sent.length === 1) delivery.failure = new SynodError('overloaded', 'busy');
    return Promise.resolve(operations);
  });
  await time.until(Promise.allSettled([run('a', bytes, timeoutUs)]));
  await time.advance(TIMEOUT_US);
  await time.until(Promise.all(Array.from({ length: 8 }, () => run('a', 64 << 10, 100 * TIMEOUT_US))));
  expect(sent.map(({ operations }) => operations.length)).toEqual(sizes);
});

it('a locked key waits alone, until its time limit', async () => {
  const { time, run, sent } = await batcherWith(({ operations }) =>
    Promise.resolve(operations.map((key) => (key === 'x' ? 'locked' : key))),
  );
  const locked = run('x');
  expect([await time.until(run('a')), await time.until(run('b'))]).toEqual(['a', 'b']);
  await expect(time.until(locked)).rejects.toThrow('a transaction kept "x" locked');
  expect(new Set(sent.filter(({ wait }) => wait).flatMap(({ operations }) => operations))).toEqual(new Set('x'));
});

describe('a call to an idle shard while another shard has a batch in flight', () => {
  it.each([
    { rule: 'leaves at once if the client has few calls', calls: 2, answerUs: 10_000, sentUs: 1_000 },
    { rule: 'waits for that batch if the client is busy', calls: 40, answerUs: 10_000, sentUs: 10_000 },
    { rule: 'waits only briefly for a shard that hangs', calls: 40, answerUs: 900_000, sentUs: 50_000 },
  ])('$rule', async ({ calls, answerUs, sentUs }) => {
    const cluster = new MemoryNodes(2);
    const { time } = cluster;
    const { routing, router } = cluster.client();
    await time.until(routing.ready());
    const startUs = time.monotonicUs();
    const sent: number[] = [];
    const batcher = new ShardBatcher<string, string>(cluster.ports('client:1'), router, {
      send: ({ operations }) => {
        sent.push(time.monotonicUs() - startUs);
        return new Promise((resolve) => time.after(answerUs, () => resolve(operations)));
      },
    });
    const keys = Array.from({ length: 20 }, (_, byte) => Buffer.of(byte));
    const run = (shard: number) =>
      batcher.run(
        keys.find((key) => routing.shardOf(key) === shard)!,
        '',
        1,
        callWithin(time, TIMEOUT_US),
      );
    const first = Array.from({ length: calls }, () => run(0));
    await time.advance(1_000);
    await time.until(Promise.all([...first, run(1)]));
    expect(sent).toEqual([0, sentUs]);
  });
});

it('batches are bounded in length and bytes, and so are the waiting calls', async () => {
  const { time, run, sent } = await batcherWith(echo);
  await time.until(Promise.all(Array.from({ length: 1_025 }, () => run('a'))));
  const large = [run('a', 100 << 20), run('b', 100 << 20)];
  await expect(run('c', 100 << 20)).rejects.toMatchObject({ kind: 'overloaded' });
  await time.until(Promise.all(large));
  await time.until(run('c', 100 << 20));
  expect(sent.map(({ operations }) => operations.length)).toEqual([1_024, 1, 1, 1, 1]);
});

it.each([
  ['no-space', 'quota-exceeded'],
  ['failed-precondition', 'namespace-dropping'],
] as const)('after the refusal %s, %s, the writes of all other namespaces go in one batch', async (kind, reason) => {
  const refusal = new SynodError(kind, 'refused', { reason, namespace: 'x' });
  const { time, run, lists } = await batcherWith(
    (batch) => (batch.operations.includes('x') ? Promise.reject(refusal) : echo(batch)),
    { isRefusedAlone: (operation, { namespace }) => operation === namespace },
  );
  const ends = await time.until(Promise.allSettled([...'axbxc'].map((key) => run(key))));
  expect(ends.map(({ status }) => status === 'fulfilled')).toEqual([true, false, true, false, true]);
  expect(lists()).toEqual(['axbxc', 'abc']);
});
