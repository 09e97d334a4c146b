import { stateRange } from '@synod/groups';
import type { DisputePage, Mutation, StorageRequest } from '@synod/messages';
import { groupOf, prefixOf } from '../../state/shard-groups';
import { ROWS } from '../../state/rows/shard-rows';
import { MoveBench } from '../../testing/move-bench';
import { committed, handleOf, onePhaseOf, prepareOf, readOf, resolveOf, scanOf } from '../../testing/requests';
import { IN_SHARD } from '../../state/disputes/subject';

const DISPUTED = { kind: 'disputed', message: expect.stringContaining('synod disputes') as string };
/** Interval of the periodic comparison. It never comes, so only prompt comparisons find the wrong rows. */
const NEVER_US = 3_600_000_000;

let bench: MoveBench;
/** Keys of shard 0, in byte order. */
let [a, b, c] = ['', '', ''];

beforeEach(async () => {
  bench = await MoveBench.start(1, NEVER_US);
  await bench.elect('s1');
  [a, b, c] = [bench.keyOf(0, 'a'), bench.keyOf(0, 'b'), bench.keyOf(0, 'c')];
  await bench.ask(onePhaseOf(0, { txn: 'first', writes: { [a]: '1', [b]: '1', [c]: '1' } }));
  await bench.write(6);
  await bench.pass(2);
});

const newestRow = (key: string): Buffer => Buffer.concat([Buffer.of(ROWS.versions, 1), Buffer.from(key)]);
const running = (): string[] => bench.voters.filter((name) => bench.node(name).state === 'running');

/** Changes a row of shard 0 on one node, bypassing the log. */
function damage(name: string, row: Buffer, change: (value: Buffer) => Buffer | undefined): void {
  const store = bench.storeOf(name);
  const key = Buffer.concat([stateRange(store, groupOf(0), prefixOf(0)).start, row]);
  const value = change(store.get(key) ?? Buffer.alloc(0));
  store.transaction((tx) => (value === undefined ? tx.remove(key) : tx.put(key, value)));
}

function falsify(name: string, key: string, digit = '7'): void {
  damage(name, newestRow(key), (row) => Buffer.concat([row.subarray(0, -1), Buffer.from(digit)]));
}

async function show(): Promise<DisputePage> {
  return (await bench.ask({ kind: 'show-dispute', shard: 0, start: Buffer.alloc(0) })) as DisputePage;
}

async function reach(phase: DisputePage['phase']): Promise<DisputePage> {
  for (let left = 60; left > 0 && (await show()).phase !== phase; left--) await bench.pass(0.5);
  const page = await show();
  expect(page.phase).toBe(phase);
  return page;
}

/** Replaces s3 by a copy of s1, so that s1 and s2 are the only witnesses. */
async function repair(): Promise<DisputePage> {
  bench.lose('s3');
  await bench.move('s3', 's4');
  bench.aim({});
  return reach('open');
}

async function settle(nodeId: string, key?: string): Promise<void> {
  await bench.ask({ kind: 'settle-dispute', shard: 0, nodeId, key: key === undefined ? undefined : Buffer.from(key) });
}

async function get(key: string): Promise<string | undefined> {
  const answer = await bench.ask({ kind: 'get', shard: 0, keys: [Buffer.from(key)], wait: true });
  const found = answer.kind === 'got' ? answer.values[0] : undefined;
  return found === 'locked' ? found : found?.value?.toString();
}

async function mutate(mutation: Mutation, session?: bigint, sequence = 1): Promise<StorageRequest> {
  return {
    kind: 'mutate',
    shard: 0,
    session: session ?? (await bench.now()),
    sequence,
    wait: true,
    mutations: [mutation],
  };
}

async function expectEqualReplicas(): Promise<void> {
  await bench.expectOn(...running());
  expect(bench.report.dispute).toBeUndefined();
}

it('a repair that copies a wrong row stops every use of its key, and of no other key', async () => {
  falsify('s1', b);
  const { rows } = await repair();
  expect(rows.map(({ kind, key }) => `${kind} ${key.toString()}`)).toEqual([`value ${b}`]);
  expect(rows[0]?.variants.map(({ value, holders }) => ({ value: value.toString(), holders }))).toEqual([
    {
      value: '7',
      holders: [
        { nodeId: 's1', witness: true },
        { nodeId: 's4', witness: false },
      ],
    },
    { value: '1', holders: [{ nodeId: 's2', witness: true }] },
  ]);
  const uses = async (name: string): Promise<StorageRequest[]> => {
    const [key, value, now] = [Buffer.from(name), Buffer.from('2'), await bench.now()];
    return [
      { kind: 'get', shard: 0, keys: [key], wait: false },
      { kind: 'get-recent', shard: 0, keys: [key], maxAgeUs: 1e6 },
      readOf(0, [name], now),
      scanOf(0, name, `${name}z`, now),
      { ...scanOf(0, name, `${name}z`, now), packed: true },
      {
        kind: 'changes',
        shard: 0,
        otherShards: [],
        keys: { key, isPrefix: false },
        afterTs: now - 1n,
        throughTs: now,
        keysOnly: false,
      },
      await mutate({ kind: 'put', key, value }),
      await mutate({ kind: 'compare-and-set', key, expected: value, value }),
      await mutate({ kind: 'increment', key, by: 1 }),
      onePhaseOf(0, { txn: `r${name}`, reads: { [name]: 1n } }),
      prepareOf(0, { txn: `w${name}`, writes: { [name]: '3' } }),
    ];
  };
  for (const request of await uses(b)) await expect(bench.ask(request)).rejects.toMatchObject(DISPUTED);
  for (const request of await uses(a)) await bench.ask(request);
  await bench.until(() => bench.report.dispute?.keys === 1);
});

it('a dispute survives restarts, and snapshots that replace the right copy', async () => {
  falsify('s1', b);
  await repair();
  bench.node('s2').kill('process');
  await bench.write(12);
  await bench.pass(2);
  for (const name of running()) bench.node(name).kill('process');
  for (const name of bench.voters) bench.node(name).start();
  await bench.ready();
  await bench.elect('s2');
  expect(bench.node('s2').host?.groups.get(0)?.status().snapshotThrough).toBeGreaterThan(0);
  await reach('open');
  await expect(get(b)).rejects.toMatchObject(DISPUTED);
  await settle('s2');
  await reach('none');
  expect(await get(b)).toBe('1');
  await expectEqualReplicas();
});

it('each key may be settled with the copy of another node, and a lost row stops scans', async () => {
  damage('s1', newestRow(a), () => undefined);
  falsify('s2', c);
  await repair();
  await expect(bench.ask(scanOf(0, 'a', 'b', await bench.now()))).rejects.toMatchObject(DISPUTED);
  await expect(settle('s5')).rejects.toMatchObject({ kind: 'failed-precondition' });
  await expect(settle('s2', b)).rejects.toThrow('the key is not disputed');
  await settle('s2', a);
  expect((await reach('open')).rows).toMatchObject([{ key: Buffer.from(c) }]);
  expect(await get(a)).toBe('1');
  await settle('s4');
  await reach('none');
  expect(await get(c)).toBe('1');
  await expectEqualReplicas();
});

it('the next leader carries out a logged ruling', async () => {
  falsify('s1', b);
  await repair();
  await settle('s2');
  bench.node('s1').kill('process');
  await reach('none');
  expect(await get(b)).toBe('1');
});

it('a settlement also repairs the stored result of an increment', async () => {
  falsify('s1', b);
  const increment = await mutate({ kind: 'increment', key: Buffer.from(b), by: 1 });
  expect(await bench.ask(increment)).toMatchObject({ results: [{ number: 8 }] });
  const { rows, wholeShard } = await repair();
  expect([wholeShard, ...rows.map(({ kind }) => kind)]).toEqual([false, 'session', 'value', 'old-value']);
  await settle('s2');
  await reach('none');
  expect(await bench.ask(increment)).toMatchObject({ results: [{ number: 2 }] });
  await expectEqualReplicas();
});

it('differing locks stop the whole shard, and a settlement restores the locks', async () => {
  const txn = handleOf('locker', 1);
  await bench.ask(prepareOf(0, { txn: 'locker', anchor: 1, writes: { [a]: '5' } }));
  await bench.ask(onePhaseOf(1, { txn: 'locker', writes: { [bench.keyOf(1)]: '5' } }));
  const record = await bench.ask({ kind: 'status', shard: 1, txn });
  damage('s1', IN_SHARD.txn(ROWS.prepared, txn), () => undefined);
  damage('s1', IN_SHARD.intent(a), () => undefined);
  bench.node('s1').host?.replicas.hosts.get(0)?.stateMachine.locks.load([]);
  expect((await repair()).wholeShard).toBe(true);
  await expect(get(c)).rejects.toMatchObject(DISPUTED);
  await settle('s2');
  await reach('none');
  if (record.kind !== 'record' || record.record.state !== 'committed') throw new Error('the anchor has not committed');
  await bench.ask(resolveOf(0, txn, committed(record.record.commitTs)));
  expect(await get(a)).toBe('5');
  await expectEqualReplicas();
});

it('a disputed key does not expire, and expires after the settlement', async () => {
  await bench.ask(await mutate({ kind: 'put', key: Buffer.from(b), value: Buffer.from('1'), ttlMs: 1 }));
  await bench.pass(1);
  damage('s1', newestRow(b), (row) => Buffer.from(row).fill('7', 9, 10));
  await repair();
  const stored = (): unknown =>
    bench.node('s2').host?.replicas.hosts.get(0)?.stateMachine.rows.newest(Buffer.from(b))?.value;
  bench.advanceOracle(2);
  await bench.write(1);
  await bench.pass(3);
  expect(stored()).toEqual(Buffer.from('1'));
  await settle('s2');
  await bench.until(() => stored() === undefined);
  await expectEqualReplicas();
});

it('a copy that cannot be decoded cannot be named', async () => {
  damage('s2', newestRow(b), () => Buffer.of(1));
  expect((await repair()).rows[0]?.variants.map(({ state }) => state)).toEqual(['present', 'unreadable']);
  await expect(settle('s2')).rejects.toThrow('no readable copy');
});

it('more differences than fit into memory stop the whole shard, and are settled page by page', async () => {
  const keys = Array.from({ length: 2_100 }, (_, index) => `${index}`.padEnd(300, '.'));
  for (const key of keys) damage('s1', newestRow(key), () => Buffer.alloc(9));
  expect(await repair()).toMatchObject({ wholeShard: true, resume: expect.any(Buffer) as Buffer });
  await settle('s2');
  await reach('none');
  await expectEqualReplicas();
});

describe('after an upgrade', () => {
  it('a majority settles each row, although every replica has a wrong row', async () => {
    falsify('s1', a);
    falsify('s2', b);
    damage('s3', newestRow(c), () => undefined);
    bench.set({ comparesAfterUpgrade: true });
    await bench.until(() => bench.report.comparedAfterUpgrade === true);
    expect([await get(a), await get(b), await get(c)]).toEqual(['1', '1', '1']);
    await bench.expectOn('s1', 's2', 's3');
  });

  it('the comparison stays pending while a voter is down, and that voter decides a dispute', async () => {
    falsify('s1', a);
    bench.node('s3').kill('process');
    bench.set({ comparesAfterUpgrade: true });
    await reach('open');
    for (const name of running()) bench.node(name).kill('process');
    expect(bench.report.comparedAfterUpgrade).toBeUndefined();
    for (const name of bench.voters) bench.node(name).start();
    await bench.until(() => bench.report.comparedAfterUpgrade === true);
    expect(await get(a)).toBe('1');
  });
});

it('the rebuild of an outvoted voter is followed by a comparison', async () => {
  falsify('s1', b);
  const replicaId = bench.report.members.find(({ nodeId }) => nodeId === 's3')?.replicaId ?? 0;
  await bench.ask({ kind: 'expel', shard: 0, replicaId });
  expect((await reach('open')).rows).toMatchObject([{ key: Buffer.from(b) }]);
});
