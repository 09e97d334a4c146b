import { collectionPrefix, type StorageRequest } from '@synod/messages';
import { tooLarge } from '@synod/runtime';
import {
  aborted,
  committed,
  handleOf,
  onePhaseOf,
  prepareOf,
  readOf,
  resolveOf,
  scanOf,
  type TxnSketch,
} from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';
import { watch } from '../../testing/watch';

const COMMITTED = { kind: 'record', record: { state: 'committed' } };
const writes = { '0/a': 'x' };

let bench: ShardBench;
beforeEach(() => void (bench = new ShardBench(2)));

const prepare = (sketch: TxnSketch) => bench.ask(prepareOf(0, { anchor: 1, ...sketch }));
const abortOf = (txn: string) => resolveOf(0, handleOf(txn, 1), aborted());

function putOf(key: string): StorageRequest & { kind: 'mutate' } {
  const mutations = [{ kind: 'put', key: Buffer.from(key), value: Buffer.from('put') } as const];
  return { kind: 'mutate', shard: 0, session: bench.now(), sequence: 1, wait: false, mutations };
}

describe('the participants in a decision record', () => {
  const commit = onePhaseOf(0, { txn: 't', writes });
  const listed = () => bench.host(0).stateMachine.rows.storedDecision(commit.attempt.txn)?.participants;

  it.each([
    ['the other shards', { otherShards: [1] }, [1]],
    ['no shard for a commit on one shard', { alone: true }, []],
    ['only the anchor if the request names none', {}, [0]],
  ])('a record lists %s', async (_, fields, expected) => {
    await bench.ask({ ...commit, ...fields });
    expect(listed()).toEqual(expected);
  });

  it.each([[[0]], [[2]], [[1, 1]]])('a shard rejects the list %j', async (otherShards) => {
    await expect(bench.ask({ ...commit, otherShards })).rejects.toMatchObject({ kind: 'invalid-argument' });
  });
});

describe('the cost of a transaction', () => {
  it('the prepares of one turn share a log entry, and need no timestamp', async () => {
    await bench.time.until(
      Promise.all(['a', 'b', 'c'].map((txn) => bench.send(prepareOf(0, { txn, writes: { [`0/${txn}`]: 'x' } })))),
    );
    expect([bench.host(0).recovery.inDoubtCount, bench.group(0).instance, bench.clock]).toEqual([3, 1, 0n]);
  });

  it('a stale read is refused for good, without a log entry', async () => {
    await bench.ask(putOf('0/a'));
    expect(await bench.ask(onePhaseOf(0, { txn: 't', reads: { '0/a': 0n }, writes }))).toMatchObject({
      kind: 'conflict',
      final: true,
    });
    expect(bench.group(0).instance).toBe(1);
  });

  it('a refusal is not final if the replica may be behind the reader', async () => {
    expect(await prepare({ txn: 't', reads: { '0/a': 9n } })).toMatchObject({ kind: 'conflict', final: false });
  });

  it('a resolve shares the next log entry of its shard', async () => {
    await prepare({ txn: 't', writes });
    const resolved = watch(bench.send(abortOf('t')));
    await bench.time.advance(5_000);
    await bench.ask(putOf('0/b'));
    expect([resolved.done, bench.group(0).instance]).toEqual([true, 2]);
  });

  it('a delayed resolve is logged as soon as a read needs the key', async () => {
    await prepare({ txn: 't', writes });
    void bench.send(resolveOf(0, handleOf('t', 1), committed(bench.now())));
    const read = watch(bench.send(readOf(0, ['0/a'], bench.now())));
    await bench.time.advance(2_000);
    expect(read.value).toMatchObject({ values: [{ value: Buffer.from('x') }] });
  });

  it('a younger transaction waits for a delayed resolve instead of aborting', async () => {
    await prepare({ txn: 'old', writes });
    void bench.send(abortOf('old'));
    expect(await prepare({ txn: 'young', priority: 2n, writes })).toMatchObject({ kind: 'prepared' });
  });
});

it('an anchor does not commit if the oracle is behind another participant', async () => {
  await expect(bench.ask({ ...onePhaseOf(0, { txn: 't', writes }), afterTs: 99n })).rejects.toThrow(
    'timestamps below 99',
  );
});

describe('the queue of a contended key', () => {
  it('serves transactions without other locks by age, even behind an older holder', async () => {
    await prepare({ txn: 'holder', writes });
    const served: bigint[] = [];
    const waiting = [4n, 2n, 3n].map(async (priority) => {
      expect(await bench.send(onePhaseOf(0, { txn: `t${priority}`, priority, alone: true, writes }))).toMatchObject(
        COMMITTED,
      );
      served.push(priority);
    });
    await bench.time.advance(200_000);
    await bench.time.until(Promise.all([bench.send(abortOf('holder')), ...waiting]));
    expect(served).toEqual([2n, 3n, 4n]);
  });

  it("lets other readers of a collection's definition pass a blocked reader", async () => {
    const definition = collectionPrefix('things').toString();
    const reads = { [definition]: 0n };
    await prepare({ txn: 'holder', priority: 5n, writes });
    const blocked = bench.send(prepareOf(0, { txn: 'old', anchor: 1, reads, writes }));
    expect(await prepare({ txn: 'reader', priority: 7n, reads })).toMatchObject({ kind: 'prepared' });
    await bench.ask(abortOf('holder'));
    expect(await bench.time.until(blocked)).toMatchObject({ kind: 'prepared' });
  });

  it('keeps younger readers from starving a mutation', async () => {
    const reads = { '0/a': 0n };
    await prepare({ txn: 'first', reads });
    const put = bench.send({ ...putOf('0/a'), wait: true });
    expect(await prepare({ txn: 'second', priority: bench.now(), reads })).toEqual({
      kind: 'conflict',
      reason: 'an older write waits for key "0/a"',
      key: Buffer.from('0/a'),
      final: false,
    });
    await bench.ask(abortOf('first'));
    expect(await bench.time.until(put)).toMatchObject({ results: [{ outcome: 'written' }] });
  });
});

describe('a scanned range', () => {
  let scanner: TxnSketch;
  const insert = () => bench.ask(onePhaseOf(0, { txn: 'young', priority: 9n, writes: { '0/{t}m5': 'x' } }));
  beforeEach(async () => {
    await bench.ask(onePhaseOf(0, { txn: 'fill', writes: { '0/{t}m1': '1', '0/{t}m2': '2' } }));
    const range = { start: Buffer.from('0/{t}m'), end: Buffer.from('0/{t}n'), readTs: bench.now() };
    scanner = { txn: 'scanner', priority: 2n, ranges: [range], writes: { '0/{t}m9': 'own' } };
  });

  it.each([
    ['an insert', { '0/{t}m3': 'x' }],
    ['an update', { '0/{t}m1': 'x' }],
    ['a deletion', { '0/{t}m1': undefined }],
    ['a move', { '0/{t}m1': undefined, '0/{t}m3': '1' }],
  ])('fails validation after %s, and so does a repeat', async (_what, change) => {
    await bench.ask(onePhaseOf(0, { txn: 'other', writes: change }));
    expect(await bench.ask(onePhaseOf(0, scanner))).toMatchObject({ kind: 'conflict', final: false });
    expect(await bench.ask(onePhaseOf(0, scanner))).toMatchObject({ record: aborted() });
    expect(await insert()).toMatchObject(COMMITTED);
  });

  it('is unlocked after a commit that fails', async () => {
    await expect(bench.ask({ ...onePhaseOf(0, scanner), afterTs: 1n << 62n })).rejects.toThrow('oracle');
    expect(await insert()).toMatchObject(COMMITTED);
  });

  it('does not reveal the transaction that locks it', async () => {
    await prepare(scanner);
    expect(await insert()).toMatchObject({ reason: expect.stringMatching(/held by another transaction$/) as string });
  });

  it('fails validation if a deletion since the scan may have been collected', async () => {
    const safePoint = bench.now();
    await bench.ask({ kind: 'raise-floor', shard: 0, safePoint, horizon: 0n, clockTs: safePoint });
    const late = { ...scanner, txn: bench.now(), priority: bench.clock };
    expect(await bench.ask(onePhaseOf(0, late))).toMatchObject({ kind: 'conflict', key: Buffer.from('0/{t}m') });
  });

  it('cannot have a bound that is far longer than a key', async () => {
    await expect(bench.ask(scanOf(0, '0/', 'x'.repeat(99_999), bench.now()))).rejects.toThrow('99999 bytes');
  });

  it('commits after changes outside the range', async () => {
    await bench.ask(onePhaseOf(0, { txn: 'other', writes: { '0/{t}l': 'x', '0/{t}n': 'x' } }));
    expect(await bench.ask(onePhaseOf(0, scanner))).toMatchObject(COMMITTED);
    expect(await bench.ask(readOf(0, ['0/{t}m9'], bench.now()))).toMatchObject({
      values: [{ value: Buffer.from('own') }],
    });
  });

  it('conflicts with an undecided insert', async () => {
    await prepare({ txn: 'other', writes: { '0/{t}m3': 'x' } });
    expect(await prepare(scanner)).toMatchObject({ kind: 'conflict' });
  });

  it('blocks inserts until the decision, at the next leader too', async () => {
    await prepare(scanner);
    await bench.failOver(0);
    expect(await bench.ask(putOf('0/{t}m3'))).toMatchObject({ results: [{ outcome: 'locked' }] });
    expect(await prepare({ txn: 'young', priority: 3n, writes: { '0/{t}m3': 'x' } })).toMatchObject({
      kind: 'conflict',
    });
    await bench.ask(abortOf('scanner'));
    expect(await bench.ask(putOf('0/{t}m3'))).toMatchObject({ results: [{ outcome: 'written' }] });
  });
});

it('a prepare waits for a congested disk', async () => {
  bench.congestion = new Promise((flushed) => bench.time.after(10_000, flushed));
  const vote = bench.send(prepareOf(0, { txn: 't', writes }));
  await bench.time.advance(5_000);
  expect(bench.group(0).instance).toBe(0);
  expect(await bench.time.until(vote)).toMatchObject({ kind: 'prepared' });
});

describe('a faulty client', () => {
  const INVALID = { kind: 'invalid-argument' };
  const txn = handleOf('t', 1);

  it.each([
    [aborted(), committed(1n)],
    [committed(1n), aborted()],
  ])('cannot reverse the outcome $state, in the same log entry or later', async (first, second) => {
    await prepare({ txn: 't', writes });
    void bench.send(resolveOf(0, txn, first));
    for (let copy = 0; copy < 2; copy++)
      await expect(bench.ask(resolveOf(0, txn, second))).rejects.toMatchObject(INVALID);
    expect(await prepare({ txn: 't', writes })).toEqual({ kind: 'record', record: first });
  });

  it('cannot commit far ahead of the oracle', async () => {
    await prepare({ txn: 't', writes });
    await expect(bench.ask(resolveOf(0, txn, committed(2n ** 63n - 1n)))).rejects.toMatchObject(INVALID);
    bench.clock = 1n << 40n;
    await bench.ask(resolveOf(0, txn, committed(bench.now())));
    expect(await bench.ask(putOf('0/a'))).toMatchObject({ results: [{ outcome: 'written' }] });
  });

  it('cannot lock keys for an anchor that does not exist', async () => {
    await expect(prepare({ txn: 't', anchor: 2, writes })).rejects.toMatchObject(INVALID);
  });
});

describe('a transaction with more index entries than it may have keys', () => {
  const prefix = collectionPrefix('posts').toString();
  const withRows = (mark: string, count: number): StorageRequest => {
    const rows = Array.from({ length: count }, (_, at) => [`${prefix}${mark}${at}`, '']);
    return onePhaseOf(0, { txn: 't', reads: { [prefix]: 0n }, writes: Object.fromEntries(rows) as never });
  };

  it('commits only after the upgrade is finalized', async () => {
    const { checkRowsSupported } = bench;
    bench.checkRowsSupported = () => Promise.reject(tooLarge('planted'));
    await expect(bench.ask(withRows('i', 10_001))).rejects.toMatchObject({ details: { reason: 'too-large' } });
    bench.checkRowsSupported = checkRowsSupported;
    expect(await bench.ask(withRows('i', 10_001))).toMatchObject(COMMITTED);
  });

  it('is still limited in its records and in its bytes', async () => {
    await expect(bench.ask(withRows('r', 10_001))).rejects.toThrow('name 10001 keys');
    await expect(bench.ask(withRows('i', 131_073))).rejects.toThrow('each takes 64 or more');
  });
});
