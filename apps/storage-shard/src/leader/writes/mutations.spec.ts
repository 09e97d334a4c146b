import {
  type Mutation,
  placeOfKey,
  spanOfRoot,
  type StorageRequest,
  type StorageResponse,
  VALUE_BYTES_MAX,
} from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { encodeCommand } from '../../state/commands';
import { aborted, commitOf, committed, decideOf, handleOf, prepareOf, readOf, resolveOf } from '../../testing/requests';
import { type BenchShard, ShardBench } from '../../testing/shard-bench';
import { watch } from '../../testing/watch';

const bytes = (text?: string): Buffer | undefined => (text === undefined ? undefined : Buffer.from(text));
const keyOf = (name: string): Buffer => Buffer.from(`0/${name}`);
const put = (key: string, value?: string): Mutation => ({ kind: 'put', key: keyOf(key), value: bytes(value) });
const increment = (key: string, by = 1): Mutation => ({ kind: 'increment', key: keyOf(key), by });
const append = (key: string, value: string): Mutation => ({
  kind: 'append',
  key: keyOf(key),
  value: Buffer.from(value),
});
const swap = (key: string, expected?: string, value?: string): Mutation => ({
  kind: 'compare-and-set',
  key: keyOf(key),
  expected: bytes(expected),
  value: bytes(value),
});
const remove = (key: string): Mutation => ({ kind: 'delete-if-exists', key: keyOf(key) });
const getOf = (...keys: string[]) => ({ kind: 'get', shard: 0, keys: keys.map(keyOf), wait: false }) as const;

let bench: ShardBench;
beforeEach(() => (bench = new ShardBench(2, { sessionRetentionMs: 1_000 })));

/** Builds a mutation batch for shard 0, using a fresh session. */
function batchOf(...mutations: Mutation[]) {
  return { kind: 'mutate', shard: 0, session: bench.now(), sequence: 1, mutations, wait: false } as const;
}

/** Summarizes a response as one value or outcome per operation. */
function brief(response: StorageResponse | undefined): unknown[] {
  if (response?.kind === 'mutated')
    return response.results.map(({ outcome, number }) => (number === 0 ? outcome : number));
  if (response?.kind !== 'got' && response?.kind !== 'read') throw new Error(`the answer is ${response?.kind}`);
  return response.values.map((found) => (found === 'locked' ? found : found.value?.toString()));
}

const ask = async (request: StorageRequest): Promise<unknown[]> => brief(await bench.ask(request));

describe('a mutation', () => {
  it('sees the earlier mutations of its batch', async () => {
    const batch = batchOf(
      swap('a', undefined, '1'),
      swap('a', undefined, '7'),
      increment('a', 4),
      append('a', '0'),
      put('a', '-3'),
      increment('a'),
      swap('a', '-2'),
      append('a', 'x'),
    );
    expect(await ask(batch)).toEqual(['written', 'mismatch', 5, 2, 'written', -2, 'written', 1]);
    expect(await ask(getOf('a', 'b'))).toEqual(['x', undefined]);
  });

  it('reports whether a deleted key existed', async () => {
    const batch = batchOf(remove('a'), put('a', ''), remove('a'), remove('a'), increment('a'));
    expect(await ask(batch)).toEqual(['mismatch', 'written', 'written', 'mismatch', 1]);
  });

  it('distinguishes an empty value from a missing key', async () => {
    expect(await ask(batchOf(swap('a', '', 'x'), put('a', ''), swap('a', undefined, 'x')))).toEqual([
      'mismatch',
      'written',
      'mismatch',
    ]);
  });

  it('has its own timestamp, although all batches of a turn share one log entry', async () => {
    const batches = [batchOf(put('a', '1'), put('a', '2')), batchOf(put('a', '3'))];
    const before = bench.now();
    await bench.time.until(Promise.all(batches.map((batch) => bench.send(batch))));
    expect(bench.group(0).instance).toBe(1);
    for (const step of [1n, 2n, 3n]) expect(await ask(readOf(0, ['0/a'], before + step))).toEqual([String(step)]);
  });

  it('reads one row from the store for each put', async () => {
    const [store] = (bench.shards[0] as BenchShard).stores;
    const reads = jest.fn();
    const run = store.transaction.bind(store);
    store.transaction = (work) =>
      run((inner) => work({ get: reads, range: reads, put: inner.put.bind(inner), remove: inner.remove.bind(inner) }));
    await ask(batchOf(put('a', '1'), put('b')));
    expect(reads).toHaveBeenCalledTimes(2);
  });

  it.each([
    ['1.5', 'not-an-integer'],
    ['', 'not-an-integer'],
    ['007', 'not-an-integer'],
    [String(Number.MAX_SAFE_INTEGER), 'too-large'],
  ])('does not increment %j', async (value, outcome) => {
    expect(await ask(batchOf(put('a', value), increment('a')))).toEqual(['written', outcome]);
    expect(await ask(getOf('a'))).toEqual([value]);
  });

  it('does not grow a value beyond the limit, and large values end a batch early', async () => {
    await ask(batchOf(put('a', 'x'.repeat(VALUE_BYTES_MAX))));
    expect(await ask(batchOf(...Array<Mutation>(9).fill(append('a', 'y'))))).toEqual(Array(4).fill('too-large'));
    expect(await ask(getOf('a', 'a'))).toHaveLength(1);
  });

  it('respects intents and shared locks, also after a restart', async () => {
    await bench.ask(prepareOf(0, { txn: 't', reads: { '0/r': 0n }, writes: { '0/w': 'x' } }));
    await bench.failOver(0);
    expect(await ask(batchOf(put('r', '1'), put('w', '1'), put('free', '1')))).toEqual(['locked', 'locked', 'written']);
  });

  it('respects a lock from its own log entry', async () => {
    bench.oracleHeld = true;
    const stamped = bench.send(batchOf(put('a', '1')));
    await bench.time.advance(1_000);
    void bench.send(prepareOf(0, { txn: 't', writes: { '0/a': 'x' } }));
    bench.releaseOracle();
    expect(brief(await bench.time.until(stamped))).toEqual(['locked']);
    expect(bench.group(0).instance).toBe(1);
  });

  it('can wait for a transaction, and then sees its write', async () => {
    await bench.ask(prepareOf(0, { txn: 't', writes: { '0/a': '10' } }));
    const waiting = bench.send({ ...batchOf(increment('a')), wait: true });
    await bench.time.advance(100_000);
    await bench.ask(commitOf(handleOf('t', 0)));
    expect(brief(await bench.time.until(waiting))).toEqual([11]);
  });

  it('gets a new timestamp if a later commit overtakes it', async () => {
    await bench.ask(prepareOf(0, { txn: 't', anchor: 1, writes: { '0/a': 'transaction' } }));
    bench.oracleHeld = true;
    const overtaken = bench.send(batchOf(put('a', 'put')));
    await bench.time.advance(1_000);
    await bench.ask(resolveOf(0, handleOf('t', 1), committed(bench.now())));
    bench.releaseOracle();
    await bench.time.until(overtaken);
    expect(await ask(getOf('a'))).toEqual(['put']);
  });

  it('is rejected while the oracle is behind the shard, also after a restart', async () => {
    bench.clock = 900n;
    await ask(batchOf(put('a', 'old')));
    await bench.failOver(0);
    bench.clock = 500n;
    await expect(ask(batchOf(put('a', 'invisible')))).rejects.toThrow('the oracle issues timestamps below 902');
  });
});

describe('a session', () => {
  it('answers a repeat with the stored results, including failed comparisons, also after a restart', async () => {
    const batch = batchOf(increment('n'), swap('a', 'later', 'x'));
    const first = await bench.ask(batch);
    await ask(batchOf(put('a', 'later')));
    expect(await bench.ask(batch)).toEqual(first);
    await bench.failOver(0);
    expect(await bench.ask(batch)).toEqual(first);
    expect(await ask(getOf('n', 'a'))).toEqual(['1', 'later']);
  });

  it('answers a repeat with the first deadline and the first existence of its keys, also after a restart', async () => {
    await ask(batchOf(put('a', '1')));
    const deadline = bench.clock + (60_000n << LOGICAL_BITS);
    const counted = { kind: 'increment', key: keyOf('n'), by: 0, deadline, reportDeadline: true } as const;
    const batch = batchOf(remove('a'), remove('b'), counted);
    const answer = await bench.ask(batch);
    expect(answer).toMatchObject({ results: [{ outcome: 'written' }, { outcome: 'mismatch' }, { deadline }] });
    await ask(batchOf(put('b', '1'), put('n', '7')));
    await bench.failOver(0);
    expect(await bench.ask(batch)).toEqual(answer);
  });

  it('is separate for each owner, also after a restart', async () => {
    const batch = batchOf(increment('n'));
    const batches = [undefined, 7n, -7n].map((owner) => ({ ...batch, owner }));
    for (const [index, owned] of batches.entries()) expect(await ask(owned)).toEqual([index + 1]);
    await bench.failOver(0);
    for (const [index, owned] of batches.entries()) expect(await ask(owned)).toEqual([index + 1]);
  });

  it('rejects a late copy of an earlier batch', async () => {
    const batch = batchOf(increment('n'));
    await ask(batch);
    await ask({ ...batch, sequence: 2 });
    await expect(ask(batch)).rejects.toMatchObject({ kind: 'outcome-unknown' });
    expect(await ask(getOf('n'))).toEqual(['2']);
  });

  it('rejects a sequence number that returns with other content', async () => {
    const batch = batchOf(increment('n'));
    await ask(batch);
    await expect(ask({ ...batch, mutations: [increment('n', 2)] })).rejects.toThrow('sequence is 1');
  });

  it('expires only when idle, and is never mistaken for a new one', async () => {
    const [idle, busy] = [batchOf(increment('n')), batchOf(put('a'))];
    await ask(idle);
    for (const sequence of [1, 2, 3]) {
      bench.clock += 600n << LOGICAL_BITS;
      await ask({ ...busy, sequence });
    }
    await bench.failOver(0);
    await expect(ask(idle)).rejects.toMatchObject({ kind: 'failed-precondition' });
    expect(await ask(getOf('n'))).toEqual(['1']);
  });
});

describe('a get', () => {
  it('waits for a write that has requested its timestamp, but not for a later write', async () => {
    bench.oracleHeld = true;
    void bench.send(batchOf(put('a', 'first')));
    await bench.time.advance(1_000);
    const got = watch(bench.send(getOf('a')));
    void bench.send(batchOf(put('a', 'second')));
    expect(await ask(getOf('b'))).toEqual([undefined]);
    expect(got.done).toBe(false);
    bench.releaseOracle();
    bench.oracleHeld = true;
    await bench.time.advance(1_000);
    expect(brief(got.value)).toEqual(['first']);
  });

  it('reports an intent without delaying other keys, or waits for it on request', async () => {
    await bench.ask(prepareOf(0, { txn: 't', reads: { '0/r': 0n }, writes: { '0/w': 'x' } }));
    const waiting = bench.send({ ...getOf('w'), wait: true });
    expect(await ask(getOf('w', 'r'))).toEqual(['locked', undefined]);
    await bench.ask(decideOf(handleOf('t', 0), aborted()));
    expect(brief(await bench.time.until(waiting))).toEqual([undefined]);
  });
});

it.each<[string, () => StorageRequest]>([
  ['mutations has 0 entries', () => batchOf()],
  ['mutations has 1025 entries: a batch has 1 to 1024', () => batchOf(...Array<Mutation>(1_025).fill(put('a')))],
  ['mutations[1].key has 1026 bytes', () => batchOf(put('a'), put('k'.repeat(1_024)))],
  ['mutations[0].put has 1048577 bytes', () => batchOf(put('a', 'x'.repeat(VALUE_BYTES_MAX + 1)))],
  ['a batch has at most 8388608', () => batchOf(...Array<Mutation>(8).fill(put('a', 'x'.repeat(VALUE_BYTES_MAX))))],
  ['mutations[0].increment is 0.5', () => batchOf(increment('a', 0.5))],
  ['session is 999', () => ({ ...batchOf(put('a')), session: 999n })],
])('a malformed batch is not logged: %s', async (message, request) => {
  await expect(ask(request())).rejects.toMatchObject({
    kind: 'invalid-argument',
    message: expect.stringContaining(message) as unknown,
  });
  expect(bench.group(0).log).toEqual([]);
});

it('a get respects an intent of release 0.1, whose timestamp the shard has not recorded as its highest', async () => {
  const { attempt } = prepareOf(0, { txn: 'old', anchor: 1 });
  const work = { attempt, reads: [], writes: [{ key: '0/a', value: bytes('x') }] };
  const oldPrepare = encodeCommand({ kind: 'stamped-prepare', work, prepTs: bench.now() }).fill(1, 0, 1);
  const { hosts, stores } = bench.shards[0] as BenchShard;
  stores[0].transaction((transaction) => hosts[0].stateMachine.apply(transaction, oldPrepare));
  expect(await ask(getOf('a'))).toEqual(['locked']);
});

it('repeats of a slow batch share its log entry, unless their content differs', async () => {
  const group = bench.group(0);
  const batch = batchOf(increment('a'));
  group.holding = true;
  const copies = [1, 1, 2, 1].map((by) => watch(bench.send({ ...batch, mutations: [increment('a', by)] }).then(brief)));
  await bench.time.advance(1_000);
  group.release();
  await bench.time.advance(1_000);
  expect(copies.map(({ value, error }) => value ?? error)).toMatchObject([[1], [1], { kind: 'invalid-argument' }, [1]]);
  expect(group.log).toHaveLength(2);
});

it('a repeat of a batch that wrote nothing still fails its comparison after the key has changed', async () => {
  const batch = batchOf(swap('a', 'later', 'x'));
  expect(await ask(batch)).toEqual(['mismatch']);
  await ask(batchOf(put('a', 'later')));
  expect(await ask(batch)).toEqual(['mismatch']);
  expect(await ask(getOf('a'))).toEqual(['later']);
});

// Invariant `repeats-come-before-ownership`. After `wrong-shard`, the client would run the batch a second time at the child.
it('a parent answers the repeat of a batch that ran before a split took its key', async () => {
  const { start, end } = spanOfRoot(0, 1);
  const kept = { start, end: placeOfKey(keyOf('n')) };
  const given = { start: kept.end, end };
  const batch = batchOf(increment('n'));
  expect(await ask(batch)).toEqual([1]);
  await bench.propose(0, { kind: 'split', step: { kind: 'begin', child: 2, kept, given } });
  await bench.propose(0, { kind: 'split', step: { kind: 'commit', child: 2 } });
  await expect(ask(batch)).resolves.toEqual([1]);
  await expect(ask({ ...batch, sequence: 2 })).rejects.toMatchObject({ kind: 'wrong-shard' });
});
