import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Permit } from '@synod/access';
import { EXPIRED_VISIBLE_MS, ORDERED_SPAN, type RequestOf } from '@synod/messages';
import { countMatches, type Fields, readPage, recordOf } from '@synod/records';
import {
  ArrayCollection,
  decodeResult,
  decodeResults,
  encodeElement,
  encodeLinks,
  encodeStep,
} from '@synod/records/testing';
import { openDisk, systemTimers, URGENT, type Work } from '@synod/runtime';
import { SlowDisk } from '@synod/runtime/testing';
import { sizesWithCache, type StoredVersions, TableStore } from '@synod/table-engine';
import { keyText } from '../../state/rows/key-text';
import { spanOf } from '../../state/rows/timestamps';
import { prefixOf } from '../../state/shard-groups';
import { committed, handleOf, onePhaseOf, prepareOf, resolveOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';
import type { RequestNode } from '../declaration';
import { query } from './query';

const SETTLE_US = 20_000;
const INDEXES = { byName: { fields: ['name'], unique: true }, byGroup: ['group'] };
const things = new ArrayCollection(INDEXES);
const thing = (id: number, text: string) => ({ id, name: `n${id}`, group: id, text });
const keyOf = (id: number) => things.layout.keyAt(things.layout.recordPlace(['id'], { id }));

/** Every writer checks the definition. */
const reads = [{ key: things.layout.prefix, version: 1n }];

let bench: ShardBench;
let txnCount = 0;
beforeEach(async () => {
  bench = new ShardBench(2);
  const writes = [...things.rowsOf([thing(1, 'old'), thing(2, 'old')]).values()];
  await bench.ask({ ...onePhaseOf(0, { txn: 'load' }), reads: [{ key: things.layout.prefix, version: 0n }], writes });
});

/** Returns the write of a record. Its entry stays as it is. */
function writesOf(id: number, text: string) {
  return [{ key: keyOf(id), value: things.layout.recordValue(JSON.stringify(thing(id, text)), []) }];
}

const put = (id: number, text: string) =>
  bench.send({ ...onePhaseOf(0, { txn: `put ${txnCount++}` }), reads, writes: writesOf(id, text) });
const prepare = (id: number) =>
  bench.ask({ ...prepareOf(0, { txn: 'far', anchor: 1 }), reads, writes: writesOf(id, 'new') });
const resolve = (commitTs: bigint) => bench.send(resolveOf(0, handleOf('far', 1), committed(commitTs)));

/** Runs one step at the leader of shard 0. */
function runAtLeader(step: string, work: Work, own: Partial<RequestOf<'query'>>) {
  const host = bench.host(0);
  const inOrder = async (_range: unknown, _options: unknown, list: (to: object) => Promise<unknown>) => ({
    answer: await list({ shard: 0, otherShards: [] }),
  });
  const node = {
    hostOf: () => host,
    accounts: { steps: new WeakMap() },
    router: { waits: { clock: bench.time }, divider: { inOrder } },
  };
  const request = {
    kind: 'query',
    shard: 0,
    collection: 'things',
    readTs: 0n,
    step,
    hidesOverdue: true,
    ...own,
  } as const;
  return query.runAtNode(node as unknown as RequestNode, request, work, {} as Permit);
}

/** Asks for the first records that match, by default without a timestamp. */
async function ask(where: Fields, work: Work = URGENT, own: Partial<RequestOf<'query'>> = { newest: true }) {
  const step = encodeStep(things.plan(where), undefined, {
    goal: { output: 'records', reverse: false },
    limits: { wanted: 10, rejectedMax: 10_000 },
    mark: undefined,
  });
  const { result, readTs } = await runAtLeader(step, work, own);
  const texts =
    result.length === 0 ? 'needs a timestamp' : decodeResult(result).matches.map(({ row }) => recordOf(row)['text']);
  return { texts, readTs };
}

async function stateOf(answer: Promise<unknown>) {
  await bench.time.advance(SETTLE_US);
  return Promise.race([answer, Promise.resolve('waiting')]);
}

/** Holds a step before its first slice while `event` runs. */
async function askAround(event: () => unknown, where: Fields, own?: Partial<RequestOf<'query'>>) {
  let give!: () => void;
  const slice = new Promise<void>((start) => (give = start));
  const answer = ask(where, { slice: () => slice }, own);
  expect(await stateOf(answer)).toBe('waiting');
  await event();
  give();
  return answer;
}

it('a step without a timestamp needs no oracle, and names its snapshot', async () => {
  bench.oracleHeld = true;
  expect(await stateOf(ask({}))).toEqual({ texts: ['old', 'old'], readTs: bench.clock });
});

describe.each([
  ['a range', { id: { $lt: 2 } }],
  ['a unique index', { name: 'n1' }],
  ['several ranges', { id: { $not: { $oneOf: [0, 2, 3] } } }],
])('reading %s', (_name, where) => {
  it('a step sees a write that was stamped before it arrived', async () => {
    bench.oracleHeld = true;
    void put(1, 'new');
    await bench.time.advance(SETTLE_US);
    const answers = [ask(where), ask(where, URGENT, { readTs: bench.now() })];
    expect(await stateOf(Promise.race(answers))).toBe('waiting');
    bench.releaseOracle();
    expect(await stateOf(Promise.all(answers))).toMatchObject([{ texts: ['new'] }, { texts: ['new'] }]);
  });

  it('a step sees a commit that is acknowledged, but not resolved', async () => {
    await prepare(1);
    const commitTs = bench.now();
    const answers = [ask(where), ask(where, URGENT, { readTs: bench.now() })];
    expect(await stateOf(Promise.race(answers))).toBe('waiting');
    void resolve(commitTs);
    expect(await stateOf(Promise.all(answers))).toMatchObject([{ texts: ['new'] }, { texts: ['new'] }]);
  });

  it('a step passes the open writes of other rows, but then offers its snapshot to no further step', async () => {
    await prepare(2);
    expect(await stateOf(ask(where))).toEqual({ texts: ['old'], readTs: undefined });
  });

  it('a step chooses its snapshot after its wait for a slice', async () => {
    expect(await askAround(() => bench.time.until(put(1, 'new')), where)).toMatchObject({ texts: ['new'] });
  });

  it('a step with a timestamp finds a large value that has been replaced since', async () => {
    const large = 'x'.repeat(2_000);
    await bench.time.until(put(1, large));
    expect(await stateOf(ask(where))).toMatchObject({ texts: [large] });
    expect(await askAround(() => bench.time.until(put(1, 'new')), where, { readTs: bench.now() })).toMatchObject({
      texts: [large],
    });
  });

  it.each([
    ['disputed', () => bench.dispute(0, keyText(keyOf(1)))],
    ['not-leader', () => bench.host(0).rows.retire()],
    ['expired', () => raiseSafePoint(1_000n)],
  ])('a step notices after its wait that the answer is %s', async (kind, event) => {
    await expect(askAround(event, where, { readTs: bench.now() })).rejects.toMatchObject({ kind });
  });
});

function raiseSafePoint(safePoint: bigint) {
  return bench.propose(0, { kind: 'raise-floor', safePoint, horizon: 0n, clockTs: (bench.clock = 2n * safePoint) });
}

it('a step with a timestamp does not meet the rows that are written while it waits', async () => {
  const search = jest.spyOn(bench.host(0).stateMachine.rows.keys.versions, 'olderVersion');
  const readTs = bench.now();
  expect(await askAround(() => bench.time.until(put(3, 'new')), {}, { readTs })).toEqual({ texts: ['old', 'old'] });
  expect(search).not.toHaveBeenCalled();
  await stateOf(ask({}, URGENT, { readTs }));
  expect(search).toHaveBeenCalled();
});

it('a leader that was deposed during the wait chooses no snapshot', async () => {
  await expect(askAround(() => bench.failOver(0), {})).rejects.toMatchObject({ kind: 'not-leader' });
});

it('a step waits for an intent on a record whose entry has none', async () => {
  await prepare(1);
  const commitTs = bench.now();
  const answer = ask({ name: { $gte: '' } }, URGENT, { readTs: bench.now() });
  expect(await stateOf(answer)).toBe('waiting');
  void resolve(commitTs);
  expect(await stateOf(answer)).toEqual({ texts: ['new', 'old'] });
});

function scopeAt(readTs: bigint) {
  const delegate = async (_key: Buffer, step: string) => (await runAtLeader(step, URGENT, { readTs })).result;
  return { layout: things.layout, view: { ...things.view, delegate } };
}

describe('a page that skips one entry of an index', () => {
  const expiring = (expiry: object) => writesOf(1, 'new').map((write) => ({ ...write, ...expiry }));
  const idsAt = async (readTs: bigint) => {
    const request = { skip: 1, limit: 5, reverse: false, bytesMax: Infinity };
    const { rows } = await readPage(scopeAt(readTs), things.plan({ name: { $gte: '' } }), request);
    return rows.map((row) => recordOf(row)['id']);
  };
  const sweep = () => bench.time.until(bench.host(0).expiry.sweep());
  beforeEach(async () => {
    await sweep();
    bench.clock += spanOf(10 * EXPIRED_VISIBLE_MS);
  });

  it('reads only the records of the page, even if a skipped one has a deadline', async () => {
    await bench.ask({ ...onePhaseOf(0, { txn: 'expiring' }), reads, writes: expiring({ ttlMs: 1_000 }) });
    const cursorAt = jest.spyOn(bench.host(0).stateMachine.rows, 'cursorAt');
    expect(await stateOf(idsAt(bench.now()))).toEqual([2]);
    const places = cursorAt.mock.calls.flatMap((call) => call[2]).filter(({ start, end }) => start < end);
    expect(places).toHaveLength(1);
  });

  it('does not count a record whose deletion is late, even after that deletion', async () => {
    await bench.ask({ ...onePhaseOf(0, { txn: 'expiring' }), reads, writes: expiring({ ttlMs: 1_000 }) });
    const readTs = (bench.clock += spanOf(2_000 + EXPIRED_VISIBLE_MS));
    expect(await stateOf(idsAt(readTs))).toEqual([]);
    await sweep();
    await sweep();
    expect(bench.host(0).expiry.due.mayBeOverdue()).toBe(false);
    expect(await stateOf(idsAt(readTs))).toEqual([]);
  });

  it('does not count a record to which an unresolved commit gives a past deadline', async () => {
    await bench.ask({ ...prepareOf(0, { txn: 'far', anchor: 1 }), reads, writes: expiring({ deadline: 1n }) });
    const commitTs = bench.now();
    const ids = idsAt(bench.now());
    expect(await stateOf(ids)).toBe('waiting');
    void resolve(commitTs);
    expect(await stateOf(ids)).toEqual([]);
  });

  it('does not count a record to which a batch in flight gives a past deadline', async () => {
    bench.oracleHeld = true;
    void bench.send({ ...onePhaseOf(0, { txn: 'past' }), reads, writes: expiring({ deadline: 1n }) });
    await bench.time.advance(SETTLE_US);
    const ids = idsAt(bench.clock + 10n);
    expect(await stateOf(ids)).toBe('waiting');
    bench.releaseOracle();
    expect(await stateOf(ids)).toEqual([]);
  });
});

describe('200 ranges of an index', () => {
  const where = { name: { $not: { $oneOf: Array.from({ length: 199 }, (_, at) => `n${102 + 2 * at}`) } } };
  beforeEach(async () => {
    const rows = things.rowsOf(Array.from({ length: 400 }, (_, at) => thing(100 + at, 'old')));
    const writes = [...rows.values()].slice(1);
    await bench.ask({ ...onePhaseOf(0, { txn: 'more' }), reads, writes });
  });

  it('share a few pages, which return no row between the ranges', async () => {
    const storedPages = jest.spyOn(bench.host(0).stateMachine.rows, 'storedPages');
    expect(await stateOf(countMatches(scopeAt(bench.now()), things.plan(where, { index: 'byName' })))).toBe(203);
    const pages = (
      await Promise.all(storedPages.mock.results.map(({ value }) => value as Promise<StoredVersions[]>))
    ).flat();
    expect(pages.length).toBeLessThanOrEqual(2);
    expect(pages.flatMap(({ entries }) => entries)).toHaveLength(203);
  });

  it('share a few snapshots of the store if each belongs to a parent of a relation', async () => {
    const storedPages = jest.spyOn(bench.host(0).stateMachine.rows, 'storedPages');
    const links = Array.from({ length: 200 }, (_, at) => [[encodeElement(100 + 2 * at, 'group')]]);
    const step = encodeStep({ query: things.plan({}).query, choice: things.plan({ group: 1 }).choice }, undefined, {
      goal: { output: 'count', reverse: false },
      limits: { wanted: 10, rejectedMax: 10_000 },
      mark: undefined,
      links: encodeLinks(['group'], links),
    });
    const { result } = await bench.time.until(Promise.resolve(runAtLeader(step, URGENT, { readTs: bench.now() })));
    expect(decodeResults(result).map((each) => each?.count)).toEqual(links.map(() => 1));
    expect(storedPages.mock.calls.length).toBeLessThan(20);
  });
});

it('a dispute between the ranges of a step does not stop it', async () => {
  await bench.dispute(0, keyText(keyOf(2)));
  expect(await stateOf(ask({ id: { $not: 2 } }, URGENT, { readTs: bench.now() }))).toEqual({ texts: ['old'] });
});

it('an idle shard reads at its safe point', async () => {
  await raiseSafePoint(1_000n);
  expect(await stateOf(ask({}))).toEqual({ texts: ['old', 'old'], readTs: 1_000n });
});

it('a leader chooses no snapshot once the collection has split', async () => {
  const cut = keyText(keyOf(2));
  const [kept, given] = [
    { ...ORDERED_SPAN, end: cut },
    { ...ORDERED_SPAN, start: cut },
  ];
  const split = async () => {
    await bench.propose(0, { kind: 'split', step: { kind: 'begin', child: 2, kept, given } });
    await bench.propose(0, { kind: 'split', step: { kind: 'commit', child: 2 } });
  };
  await expect(askAround(split, {})).resolves.toEqual({ texts: 'needs a timestamp' });
});

it('a leader chooses no snapshot while the deletion of an expired record is late', async () => {
  const writes = writesOf(1, 'new').map((write) => ({ ...write, ttlMs: 1_000 }));
  await bench.ask({ ...onePhaseOf(0, { txn: 'expiring' }), reads, writes });
  bench.host(0).expiry.due.setTime(bench.clock);
  expect(await stateOf(ask({}))).toMatchObject({ texts: ['new', 'old'] });
  bench.host(0).expiry.due.setTime(bench.clock + spanOf(1_000 + EXPIRED_VISIBLE_MS));
  expect(await stateOf(ask({}))).toEqual({ texts: 'needs a timestamp' });
});

describe.each([
  ['an index', 400, { name: { $gte: '' } }],
  ['an index', 4_000, { name: { $gte: '' } }],
  ['the key', 4_000, {}],
])('on a disk whose reads take 1 ms, a filter by %s over records of %d bytes', (_name, size, range) => {
  const RECORDS = 2_000;
  let root: string;
  beforeEach(() => (root = mkdtempSync(join(tmpdir(), 'synod-query-'))));
  afterEach(() => rmSync(root, { recursive: true }));

  /** A store without a clock never notices that its disk is slow. */
  async function examineAll(hasClock: boolean): Promise<SlowDisk> {
    const { stateMachine, leadership } = (bench = new ShardBench(1)).host(0);
    const scattered = (id: number) => (id * 769) % RECORDS;
    const records = Array.from({ length: RECORDS }, (_, id) => ({
      id,
      name: `n${scattered(id)}`,
      text: `t${id}`,
      fill: 'x'.repeat(size),
    }));
    const sizes = { ...sizesWithCache(), residentBytes: 0 };
    const options = { disk: openDisk(root), timers: systemTimers, folder: 't', sizes };
    const written = await TableStore.open(options);
    for (const [at, { key, value }] of [...things.rowsOf(records).values()].entries())
      written.transaction((to) => stateMachine.rows.keys.versions.put(to, key, BigInt(1 + scattered(7 * at)), value));
    await written.close();
    const slow = new SlowDisk(options.disk);
    const store = await TableStore.open({ ...options, disk: slow.disk, ...(hasClock && { clock: slow.clock }) });
    stateMachine.load(prefixOf(0), store);
    bench.time.monotonicUs = () => slow.clock.monotonicUs();
    jest.spyOn(leadership, 'barrier').mockResolvedValue(undefined);
    const answer = await ask({ ...range, text: 't1234' }, { slice: () => nextTurn() }, { readTs: BigInt(RECORDS) });
    await store.close();
    expect(answer.texts).toEqual(['t1234']);
    return slow;
  }

  it('ends its slices by time', async () => {
    const slow = await examineAll(false);
    expect(slow.blockingReads).toBeGreaterThan(100);
    expect(slow.mostInOneTurn).toBeLessThanOrEqual(16);
  });

  it('leaves most reads to other threads', async () => {
    const slow = await examineAll(true);
    const blockCount = (RECORDS * size) / 4_096;
    expect(slow.blockingReads).toBeLessThan(blockCount / 8);
    expect(slow.mostInOneTurn).toBeLessThanOrEqual(16);
  });
});
