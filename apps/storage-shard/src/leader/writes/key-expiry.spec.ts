import type { Mutation } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { readRange } from '@synod/runtime';
import { prefixOf } from '../../state/shard-groups';
import { RowKeys, ROWS } from '../../state/rows/shard-rows';
import { aborted, committed, handleOf, onePhaseOf, prepareOf, resolveOf, scanOf } from '../../testing/requests';
import { type BenchShard, ShardBench } from '../../testing/shard-bench';

const keyOf = (name: string): Buffer => Buffer.from(`0/${name}`);
const put = (name: string, ttlMs?: number, value = '1'): Mutation => ({
  kind: 'put',
  key: keyOf(name),
  value: Buffer.from(value),
  ttlMs,
});
const increment = (name: string, ttlMs?: number): Mutation => ({ kind: 'increment', key: keyOf(name), by: 1, ttlMs });
const swap = (name: string, expected: string, ttlMs?: number): Mutation => ({
  kind: 'compare-and-set',
  key: keyOf(name),
  expected: Buffer.from(expected),
  value: Buffer.from('2'),
  ttlMs,
});

let bench: ShardBench;
beforeEach(() => (bench = new ShardBench(2)));

const shard = (): BenchShard => bench.shards[0] as BenchShard;
const send = (...mutations: Mutation[]) =>
  bench.send({ kind: 'mutate', shard: 0, session: bench.now(), sequence: 1, mutations, wait: false });
const write = (...mutations: Mutation[]) => bench.time.until(send(...mutations));

/** Advances the oracle and the local clock. */
async function pass(ms: number): Promise<void> {
  bench.clock += BigInt(ms) << LOGICAL_BITS;
  await bench.time.advance(ms * 1_000);
}

async function sweepAfter(ms: number): Promise<void> {
  await pass(ms);
  for (const host of shard().hosts) host.sweep();
  await pass(20);
}

async function rowsAt(ts = bench.now()) {
  const answer = await bench.ask(scanOf(0, '', '', ts));
  if (answer.kind !== 'scan') throw new Error(`the answer is ${answer.kind}`);
  return answer.rows;
}

const names = async (ts?: bigint): Promise<string[]> => (await rowsAt(ts)).map(({ key }) => key.toString().slice(2));

async function indexRowCount(): Promise<number> {
  const keys = new RowKeys(prefixOf(0));
  const range = { start: keys.all(ROWS.keysByDeadline).start, end: keys.all(ROWS.deadlinesByKey).end };
  return (await readRange(shard().stores[1], range)).length;
}

describe('a key with a time to live', () => {
  it('is deleted after its deadline, and stays in earlier snapshots', async () => {
    await write(put('a', 1_000), put('b', 2_000), put('c'));
    const before = bench.now();
    await sweepAfter(900);
    expect(await names()).toEqual(['a', 'b', 'c']);
    await sweepAfter(200);
    expect(await names()).toEqual(['b', 'c']);
    await sweepAfter(1_000);
    expect(await names()).toEqual(['c']);
    expect(await names(before)).toEqual(['a', 'b', 'c']);
  });

  it.each([0, 600])('shows its deadline and its value of %i bytes in a scan', async (size) => {
    await write(put('a', 7, 'x'.repeat(size)));
    const deadline = bench.clock + (7n << LOGICAL_BITS);
    expect(await rowsAt()).toMatchObject([{ value: Buffer.alloc(size, 'x'), deadline }]);
  });

  it('becomes permanent by a put, a compare-and-set or a transaction', async () => {
    await write(put('a', 100), put('b', 100), put('c', 100), put('a'), swap('b', '1'));
    await bench.ask(onePhaseOf(0, { txn: 't', writes: { '0/c': '2' } }));
    await sweepAfter(200);
    expect(await names()).toEqual(['a', 'b', 'c']);
    expect(await indexRowCount()).toBe(0);
  });

  it('keeps its deadline through increments and failed comparisons', async () => {
    await write(increment('a', 100), swap('a', 'other', 9_000), increment('a', 9_000));
    await write(increment('a'));
    await sweepAfter(200);
    expect(await names()).toEqual([]);
  });

  it('survives if a renewal overtakes the deletion, but not if an increment does', async () => {
    await write(put('counted', 100), put('permanent', 100), put('renewed', 100));
    bench.oracleHeld = true;
    void send(increment('counted'), put('permanent'), put('renewed', 1_000));
    await pass(1);
    // The writes have their timestamps from before the deadline.
    await pass(200);
    bench.oracleHeld = false;
    await sweepAfter(0);
    bench.releaseOracle();
    await pass(20);
    expect(await names()).toEqual(['permanent', 'renewed']);
    await sweepAfter(1_000);
    expect(await names()).toEqual(['permanent']);
  });

  it('is deleted as soon as a transaction releases its lock', async () => {
    await write(put('b', 100), put('a', 100));
    await bench.ask(prepareOf(0, { txn: 't', anchor: 1, reads: { '0/a': bench.clock } }));
    await sweepAfter(200);
    expect(await names()).toEqual(['a']);
    await bench.ask(resolveOf(0, handleOf('t', 1), aborted()));
    await pass(20);
    expect(await names()).toEqual([]);
  });

  it('is deleted by a restarted replica that has become the leader', async () => {
    await write(put('a', 100));
    await bench.failOver(0);
    await sweepAfter(200);
    expect(await names()).toEqual([]);
  });

  it('has one index entry after many renewals', async () => {
    await write(put('a', 1_000), put('a', 2_000), put('a'), put('a', 3_000));
    expect(await indexRowCount()).toBe(2);
  });

  it.each([0, -1, 1.5, 2 ** 53])('is refused with a time to live of %d', async (ttlMs) => {
    await expect(write(put('a', ttlMs))).rejects.toThrow(`mutations[0].ttl_ms is ${ttlMs}`);
  });
});

describe('a key with a deadline', () => {
  const inMs = (ms: number): bigint => bench.clock + (BigInt(ms) << LOGICAL_BITS);

  it('keeps exactly the deadline of its put or renewal, and is deleted then', async () => {
    const [soon, later] = [inMs(1_000), inMs(2_000)];
    const puts = ['a', 'b'].map((name) => ({ ...put(name), deadline: soon }) as Mutation);
    await write(...puts, { kind: 'renew', key: keyOf('b'), deadline: later });
    expect(await rowsAt()).toMatchObject([{ deadline: soon }, { deadline: later }]);
    await sweepAfter(1_100);
    expect(await names()).toEqual(['b']);
  });

  it('is missing at once if the deadline has passed', async () => {
    await write(put('a'), { kind: 'renew', key: keyOf('a'), deadline: 1n });
    expect(await bench.ask({ kind: 'get', shard: 0, keys: [keyOf('a')], wait: false })).toMatchObject({
      values: [{ value: undefined }],
    });
  });

  it.each([
    [{ deadline: 0n }, 'mutations[0].deadline is 0'],
    [{ deadline: 1n << 63n }, 'not a timestamp'],
    [{ deadline: 1n, ttlMs: 1 }, 'cannot be combined'],
  ])('is refused with %p', async (expiry, message) => {
    await expect(write({ kind: 'renew', key: keyOf('a'), ...expiry })).rejects.toThrow(message);
  });

  it('reports its deadline only to an increment that asks for it', async () => {
    const deadline = inMs(1_000);
    const asking = (name: string, ttlMs?: number) => ({ ...increment(name, ttlMs), reportDeadline: true }) as const;
    const first = { kind: 'increment', key: keyOf('a'), by: 1, deadline } as const;
    const answer = await write(first, asking('a', 9_000), asking('permanent'));
    expect(answer.kind === 'mutated' && answer.results).toStrictEqual([
      { outcome: 'written', number: 1 },
      { outcome: 'written', number: 2, deadline },
      { outcome: 'written', number: 1 },
    ]);
  });
});

describe('an expired key before the sweep', () => {
  const get = (wait: boolean, ...keys: string[]) => bench.ask({ kind: 'get', shard: 0, keys: keys.map(keyOf), wait });
  let version: bigint;
  beforeEach(async () => {
    await write(put('live', 60_000), put('a', 100, '5'));
    version = bench.clock;
    await pass(200);
  });

  it('is missing for a batch, which asks the oracle only once', async () => {
    const before = bench.now();
    const answer = send(swap('a', '5'), { kind: 'renew', key: keyOf('a') }, increment('a', 1_000), increment('live'));
    const issued = jest.spyOn(bench, 'now');
    expect(await bench.time.until(answer)).toMatchObject({
      results: [{ outcome: 'mismatch' }, { outcome: 'mismatch' }, { number: 1 }, { number: 2 }],
    });
    expect(issued).toHaveBeenCalledTimes(1);
    await sweepAfter(0);
    expect(await names()).toEqual(['a', 'live']);
    expect((await rowsAt(before))[0]?.version).toBe(version);
  });

  it('did not exist for a deletion', async () => {
    const deletions = ['a', 'live'].map((name) => ({ kind: 'delete-if-exists', key: keyOf(name) }) as const);
    expect(await write(...deletions)).toMatchObject({ results: [{ outcome: 'mismatch' }, { outcome: 'written' }] });
    expect(await names()).toEqual([]);
    await sweepAfter(60_000);
    expect(await indexRowCount()).toBe(0);
  });

  it('is missing for a write while a new leader searches its deadlines', async () => {
    await bench.failOver(0);
    bench.oracleHeld = true;
    bench.successor(0).sweep();
    const answer = send(increment('a'));
    await pass(1);
    bench.releaseOracle();
    expect(await bench.time.until(answer)).toMatchObject({ results: [{ number: 1 }] });
  });

  it('is missing for a write while its own transaction is not resolved yet', async () => {
    await bench.ask({
      ...prepareOf(0, { txn: 't', anchor: 1 }),
      writes: [{ key: keyOf('b'), value: Buffer.from('5'), ttlMs: 1 }],
    });
    void bench.send(resolveOf(0, handleOf('t', 1), committed(bench.now())));
    bench.host(0).resolves.flush();
    bench.clock += 2n << LOGICAL_BITS;
    expect(await write(increment('b'))).toMatchObject({ results: [{ number: 1 }] });
  });

  it('is missing for a get at a new leader, whose wrong clock ends no other key', async () => {
    await bench.failOver(0);
    bench.time.stepWall(3_600_000);
    expect(await get(false, 'a', 'live')).toMatchObject({
      values: [{ value: undefined }, { value: Buffer.from('1') }],
    });
  });

  it('fails only its own get while the oracle is silent', async () => {
    await write(put('b', 100));
    await sweepAfter(0);
    await pass(200);
    bench.oracleHeld = true;
    expect(await get(false, 'b', 'live')).toMatchObject({ values: ['locked', { value: Buffer.from('1') }] });
    await expect(get(true, 'b')).rejects.toMatchObject({ kind: 'unavailable' });
  });

  it('is a conflict for a later transaction that has read it, and is then deleted', async () => {
    const request = onePhaseOf(0, { txn: bench.now(), reads: { '0/a': version }, writes: { '0/a': '6' } });
    expect(await bench.ask(request)).toMatchObject({ kind: 'conflict', key: keyOf('a') });
    await pass(20);
    expect(await names()).toEqual(['live']);
  });
});

describe('a sweep', () => {
  it('deletes more keys than fit into one command', async () => {
    for (const half of 'ab') await write(...Array.from({ length: 600 }, (_, index) => put(half + index, 100)));
    await sweepAfter(200);
    expect(await names()).toEqual([]);
    expect(await indexRowCount()).toBe(0);
  });

  it('does not ask the oracle again until a deadline is near', async () => {
    await write(put('late', 60_000));
    await sweepAfter(0);
    const issued = jest.spyOn(bench, 'now');
    await sweepAfter(10_000);
    expect(issued).not.toHaveBeenCalled();
    await write(put('soon', 100));
    await sweepAfter(200);
    expect(await names()).toEqual(['late']);
  });
});
