import { DEFAULT_SETTINGS } from '@synod/metadata';
import { silentLog, STORE_VERSION, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { prefixOf } from '../../state/shard-groups';
import { ROWS } from '../../state/rows/shard-rows';
import {
  aborted,
  committed,
  decideOf,
  handleOf,
  onePhaseOf,
  prepareOf,
  readOf,
  resolveOf,
  scanOf,
  type TxnSketch,
} from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';
import { SafePointDriver } from '../../maintenance/gc/safe-point-driver';
import { GcRequests } from './gc-requests';
import { spanOf } from '../../state/rows/timestamps';

const EXPIRED = { kind: 'expired' };
const store = { settings: { ...DEFAULT_SETTINGS, retentionMs: 1_000 } };
let bench: ShardBench;
let driver: SafePointDriver;
let routing: { shardCount: number; store: typeof store; readMap: () => Promise<unknown> };

beforeEach(() => createCluster(STORE_VERSION));

function createCluster(initialStoreVersion: number, lateShards: readonly number[] = []): void {
  bench = new ShardBench(2, { collectRows: 2, sessionRetentionMs: 5_000 }, initialStoreVersion, lateShards);
  routing = { shardCount: 2 - lateShards.length, store, readMap: () => Promise.resolve() };
  const node = {
    replicas: { hosts: new Map([[0, { leads: true }]]) },
    routing,
    timestamps: { next: () => Promise.resolve(bench.now()) },
  };
  driver = new SafePointDriver({ clock: bench.time, log: silentLog }, node, {
    send: (request) =>
      bench.unreachable.has(request.shard)
        ? Promise.reject(new SynodError('unavailable', 'cut off'))
        : (bench.send(request) as never),
  });
}

/**
 * Advances the simulated time in steps of one second. Each step ticks the garbage-collection driver, and then runs garbage collection on
 * every shard leader.
 */
async function pass(seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    bench.clock += spanOf(1_000);
    driver.tick();
    await bench.time.advance(1_000_000);
    for (const host of bench.shards.flatMap(({ hosts }) => hosts))
      if (host.leads) await bench.time.until(host.collector.collect(false));
  }
}

/** Commits writes at shard 0. Returns the commit timestamp. */
async function write(writes: NonNullable<TxnSketch['writes']>): Promise<Timestamp> {
  await bench.ask(onePhaseOf(0, { txn: bench.now(), writes }));
  return bench.clock;
}

/** Returns the kind of each row that a shard's follower stores. */
function rowKinds(shard: number): (string | undefined)[] {
  const rows = bench.shards[shard]?.stores[1].range({ start: prefixOf(shard), end: prefixOf(shard + 1) }) ?? [];
  return [...rows].map(({ key }) => Object.entries(ROWS).find(([, kind]) => kind === key[prefixOf(shard).length])?.[0]);
}

const versionRows = (): number => rowKinds(0).filter((kind) => kind === 'versions').length;
const hold = (readTs: Timestamp) => bench.ask({ kind: 'hold', shard: 0, readTs });

it('deleted keys, records, outcomes and idle sessions leave no rows', async () => {
  for (const value of ['small', 'large'.repeat(200), 'small']) await write({ '0/a': value });
  await bench.ask(resolveOf(0, handleOf(bench.now(), 1), aborted()));
  const mutations = [{ kind: 'put', key: Buffer.from('0/a'), value: undefined }] as const;
  await bench.ask({ kind: 'mutate', shard: 0, session: bench.now(), sequence: 1, wait: false, mutations });
  expect(rowKinds(0)).toEqual(expect.arrayContaining(['ended', 'decisions', 'sessions', 'versions']));
  await pass(8);
  expect(rowKinds(0)).toEqual(['watermarks', 'limits']);
});

it('an idle store logs nothing, and collects again after the next write', async () => {
  await write({ '0/a': 'old' });
  await pass(5);
  const apply = jest.spyOn(bench.host(1).stateMachine, 'apply');
  await pass(5);
  expect(apply).not.toHaveBeenCalled();
  await write({ '0/a': undefined });
  await pass(5);
  expect(rowKinds(0)).toEqual(['watermarks', 'limits']);
});

it('a hold keeps a snapshot readable on all shards, survives a restart, and ends without renewal', async () => {
  const ts = await write({ '0/a': 'old' });
  await write({ '0/a': 'new' });
  await hold(ts);
  await bench.failOver(0);
  await pass(3);
  expect(await bench.ask(readOf(0, ['0/a'], ts))).toMatchObject({ values: [{ value: Buffer.from('old') }] });
  expect(bench.host(1).stateMachine.limits.safePoint).toBe(ts);
  await pass(3);
  await expect(bench.ask(readOf(0, ['0/a'], ts))).rejects.toMatchObject(EXPIRED);
  await expect(bench.ask(scanOf(1, '1/', '', ts))).rejects.toMatchObject(EXPIRED);
  await expect(hold(ts)).rejects.toMatchObject(EXPIRED);
});

it('many holds take the space of one, and no hold lasts longer than a day', async () => {
  for (const ts of [5n, 9n, 3n, 7n]) await hold(ts);
  expect(bench.host(0).stateMachine.limits.protections).toMatchObject([{ readTs: 3n }]);
  bench.retentionMs = 600_000;
  bench.clock += spanOf(25 * 3_600_000);
  await expect(hold(3n)).rejects.toMatchObject(EXPIRED);
});

it('a lower retention time ends an old hold', async () => {
  bench.clock += spanOf(3_600_000);
  bench.retentionMs = 600_000;
  await hold(3n);
  bench.retentionMs = 1_000;
  await expect(hold(3n)).rejects.toMatchObject(EXPIRED);
});

it('a read fails if the safe point passes it while it waits', async () => {
  const txn = bench.now();
  await write({ '0/a': 'old' });
  await bench.ask(prepareOf(0, { txn, anchor: 1, writes: { '0/b': 'x' } }));
  const reads = Promise.allSettled(
    [readOf(0, ['0/a', '0/b'], bench.now()), scanOf(0, '0/', '', bench.now())].map((read) => bench.send(read)),
  );
  await bench.ask({
    kind: 'raise-floor',
    shard: 0,
    safePoint: await write({ '0/a': 'new' }),
    horizon: 0n,
    clockTs: 0n,
  });
  await bench.ask(resolveOf(0, handleOf(txn, 1), aborted()));
  expect(await bench.time.until(reads)).toMatchObject([{ reason: EXPIRED }, { reason: EXPIRED }]);
});

it.each([
  ['dated', 'answers'],
  ['dated', 'is silent'],
  ['undated', 'answers'],
  ['undated', 'is silent'],
])('the record of a %s id outlives an intent on a shard that %s', async (id, manner) => {
  const txn = id === 'dated' ? bench.now() : id;
  await bench.ask(prepareOf(1, { txn, writes: { '1/b': 'x' } }));
  await bench.ask(onePhaseOf(0, { txn, writes: { '0/a': 'x' } }));
  if (manner === 'is silent') bench.unreachable.add(1);
  await pass(8);
  expect(await bench.ask(readOf(1, ['1/b'], bench.now()))).toMatchObject({ values: [{ value: Buffer.from('x') }] });
  bench.unreachable.clear();
  await pass(4);
  expect(rowKinds(0)).not.toContain('decisions');
});

it('a forgotten commit is neither repeated nor reported as aborted', async () => {
  const commit = onePhaseOf(0, { txn: bench.now(), reads: { '0/a': 0n }, writes: { '0/a': 'x' } });
  const { txn } = commit.attempt;
  await bench.ask(commit);
  await pass(5);
  expect(await bench.ask(commit)).toMatchObject({ kind: 'conflict', final: false });
  await expect(bench.ask(decideOf(txn, aborted()))).rejects.toMatchObject(EXPIRED);
  await expect(bench.ask({ kind: 'status', shard: 0, txn })).rejects.toMatchObject(EXPIRED);
});

it('the record of an undated id stays until the cutover, and then expires for good', async () => {
  createCluster(2);
  const commit = () => bench.ask(onePhaseOf(0, { txn: 'undated', priority: bench.now(), writes: { '0/a': 'x' } }));
  await commit();
  const record = committed(bench.clock);
  expect(await commit()).toEqual({ kind: 'record', record });
  await pass(6);
  await bench.failOver(0);
  expect(await commit()).toMatchObject({ kind: 'conflict', final: false });
  await expect(bench.ask(decideOf(handleOf('undated', 0), aborted()))).rejects.toMatchObject(EXPIRED);
  expect(rowKinds(0)).toEqual(['watermarks', 'limits', 'versions']);
});

it('an id from the far future is refused and leaves no row', async () => {
  const txn = bench.now() + spanOf(3_600_000);
  const [sketch, handle] = [{ txn, writes: { '0/a': 'x' } }, handleOf(txn, 0)];
  for (const request of [
    onePhaseOf(0, sketch),
    prepareOf(0, sketch),
    decideOf(handle, aborted()),
    resolveOf(0, handle, aborted()),
  ])
    await expect(bench.ask(request)).rejects.toMatchObject({ kind: 'invalid-argument' });
  expect(rowKinds(0)).toEqual([]);
  bench.clock = txn;
  expect(await bench.ask(onePhaseOf(0, sketch))).toMatchObject({ record: { state: 'committed' } });
});

it('a lock that an earlier release took for an id from the future stays until the anchor can log the abort', async () => {
  jest.spyOn(GcRequests.prototype, 'checkNotFromFuture').mockResolvedValueOnce();
  const txn = bench.now() + spanOf(3_600_000);
  await bench.ask(prepareOf(1, { txn, writes: { '1/b': 'x' } }));
  await pass(6);
  await expect(bench.ask(readOf(1, ['1/b'], bench.now()))).rejects.toThrow();
  expect(rowKinds(1)).toContain('intents');
  bench.clock = txn;
  await bench.ask(readOf(1, ['1/b'], bench.now()));
  expect(rowKinds(1)).not.toContain('intents');
});

it.each([0, 10])('an idle store collects the abort of an id that is %d s ahead', async (seconds) => {
  await pass(5);
  await bench.ask(decideOf(handleOf(bench.now() + spanOf(seconds * 1_000), 0), aborted()));
  expect(rowKinds(0)).toContain('decisions');
  await pass(seconds + 5);
  expect(rowKinds(0)).toEqual(['limits']);
});

it('a new cluster stores its first value once, also after a restart', async () => {
  await write({ '0/a': 'x' });
  expect(versionRows()).toBe(1);
  await bench.failOver(0);
  await write({ '0/b': 'x' });
  expect(versionRows()).toBe(2);
});

it.each([1, 2, 3])(
  'a cluster that began in store version %i stores values twice until its first round',
  async (version) => {
    createCluster(version);
    await write({ '0/a': 'x' });
    expect(versionRows()).toBe(2);
    await pass(4);
    await bench.failOver(0);
    await write({ '0/b': 'x' });
    expect(versionRows()).toBe(2);
  },
);

it('the collection of a deletion does not abort a transaction that has read the deletion', async () => {
  const deletedTs = await write({ '0/a': undefined });
  const txn = bench.now();
  await hold(txn);
  await pass(3);
  expect(rowKinds(0)).not.toContain('versions');
  const answer = await bench.ask(onePhaseOf(0, { txn, reads: { '0/a': deletedTs }, writes: { '0/a': 'x' } }));
  expect(answer).toMatchObject({ record: { state: 'committed' } });
});

it('a deposed leader that has not collected a deletion gives no final refusal', async () => {
  await write({ '0/a': undefined });
  const answer = await bench.ask(onePhaseOf(0, { txn: bench.now(), reads: { '0/a': 0n }, writes: { '0/a': 'x' } }));
  expect(answer).toMatchObject({ kind: 'conflict', final: false });
});

describe('a shard that is founded late', () => {
  beforeEach(() => createCluster(STORE_VERSION, [1]));
  const horizonOf = (shard: number): Timestamp => bench.host(shard).stateMachine.limits.horizon;

  it('holds the horizon back with its lock, even if the driver has a stale map', async () => {
    routing.readMap = () => Promise.resolve((routing.shardCount = 2));
    const txn = bench.now();
    await bench.ask(prepareOf(1, { txn, writes: { '1/a': 'x' } }));
    await bench.ask(onePhaseOf(0, { txn, writes: { '0/a': 'x' } }));
    await pass(6);
    expect(horizonOf(0)).toBe(txn);
  });

  it('aborts a transaction from below the horizon, and then catches up', async () => {
    const txn = bench.now();
    await write({ '0/a': 'x' });
    await pass(6);
    expect(horizonOf(0)).toBeGreaterThan(txn);
    routing.shardCount = 2;
    expect(await bench.ask(prepareOf(1, { txn, writes: { '1/a': 'x' } }))).toMatchObject({ kind: 'prepared' });
    await pass(6);
    bench.host(1).sweep();
    const writtenTs = await write({ '0/a': 'y' });
    await pass(6);
    expect(bench.host(1).stateMachine.rows.newest(Buffer.from('1/a'))).toBeUndefined();
    expect(horizonOf(1)).toBeGreaterThan(writtenTs);
  });
});
