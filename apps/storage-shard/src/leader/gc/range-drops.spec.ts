import { collectionPrefix, ORDERED_SPAN, type RequestOf, type StorageRequest } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { changedRows } from '../../maintenance/splits/parent-rows';
import { decodeCommand, encodeCommand, type ShardCommand } from '../../state/commands';
import { Dispute, DISPUTE_ROW, Subjects } from '../../state/disputes/dispute';
import { keySubject } from '../../state/disputes/subject';
import { ROWS } from '../../state/rows/shard-rows';
import { prefixOf } from '../../state/shard-groups';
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
import { SearchSchedule } from './search-schedule';

const DEFINITION = collectionPrefix('t').toString('latin1');
const RANGE = { start: Buffer.from('0/a'), end: Buffer.from('0/m') };
const RECORDS = { start: Buffer.from(`${DEFINITION}r`), end: Buffer.from(`${DEFINITION}s`) };
const LARGE = 'x'.repeat(600);

let bench: ShardBench;
beforeEach(() => {
  bench = new ShardBench(2, { collectRows: 2 });
});

async function write(writes: NonNullable<TxnSketch['writes']>): Promise<Timestamp> {
  // The writers of a collection check its definition.
  const isOrdered = Object.keys(writes).some((key) => key.startsWith(DEFINITION));
  const reads = isOrdered ? { [DEFINITION]: bench.host(0).stateMachine.rows.newestVersion(DEFINITION) } : {};
  await bench.ask(onePhaseOf(0, { txn: bench.now(), reads, writes }));
  return bench.clock;
}

const dropOf = (range = RANGE, upTo = bench.now()): RequestOf<'drop-range'> => ({
  kind: 'drop-range',
  shard: 0,
  ...range,
  upTo,
});

async function drop(request = dropOf()): Promise<Timestamp | undefined> {
  const answer = await bench.ask(request);
  if (answer.kind !== 'range-dropped') throw new Error(answer.kind);
  return answer.ts;
}

async function keysAt(readTs = bench.now(), [start, end] = ['0/', '00']): Promise<string[]> {
  const answer = await bench.ask(scanOf(0, start, end, readTs));
  if (answer.kind !== 'scan') throw new Error(answer.kind);
  return answer.rows.map(({ key }) => key.toString().slice(start.length));
}

const recordsAt = () => keysAt(bench.now(), [`${DEFINITION}r`, `${DEFINITION}s`]);
const dropsOf = () => bench.successor(0).stateMachine.rows.keys.versions.drops.all;
const raiseTo = (safePoint: Timestamp) =>
  bench.propose(0, { kind: 'raise-floor', safePoint, horizon: 0n, clockTs: 0n });
const collect = () => bench.time.until(bench.host(0).collector.collect(false));

/** Returns the rows of versions and drops that a replica of shard 0 stores. */
function storedRows(replica: 0 | 1): unknown[] {
  const [start, end] = [0, 1].map((more) => Buffer.concat([prefixOf(0), Buffer.of(ROWS.versions + more)])) as [
    Buffer,
    Buffer,
  ];
  return [...bench.shards[0]!.stores[replica].range({ start, end })];
}

it('a drop hides its range from its timestamp on, also after a restart, and older snapshots keep the keys', async () => {
  await write({ '0/a': 'v', '0/b': LARGE, '0/m': 'v' });
  const ts = (await drop())!;
  await bench.failOver(0);
  expect([await keysAt(ts - 1n), await keysAt(ts)]).toEqual([['a', 'b', 'm'], ['m']]);
  const got = await bench.ask({ kind: 'get', shard: 0, keys: [RANGE.start], wait: true });
  expect(got).toMatchObject({ values: [{ value: undefined, version: ts }] });
});

it('a late copy of a drop leaves the keys that were written since', async () => {
  await write({ '0/a': 'v', '0/b': 'v' });
  const request = dropOf();
  const ts = await drop(request);
  await write({ '0/b': 'new' });
  expect(await drop(request)).toBe(ts);
  await raiseTo(bench.now());
  await collect();
  await drop(request);
  expect(await keysAt()).toEqual(['b']);
});

it('a late drop of a collection leaves the records of a new collection with the same name', async () => {
  const upTo = await write({ [DEFINITION]: 'old', [`${DEFINITION}r1`]: 'v' });
  await write({ [DEFINITION]: 'new', [`${DEFINITION}r2`]: 'v' });
  await drop(dropOf(RECORDS, upTo));
  expect(await recordsAt()).toEqual(['2']);
});

it('reads jump over the range of a dropped collection, although the shard has later writes', async () => {
  const upTo = await write({ [DEFINITION]: 'dropping', [`${DEFINITION}r1`]: 'v' });
  await write({ '0/other': 'v' });
  await drop(dropOf(RECORDS, upTo));
  expect(dropsOf()).toMatchObject([{ isVacant: true }]);
  await write({ [`${DEFINITION}r2`]: 'v' });
  expect(await recordsAt()).toEqual(['2']);
});

// Invariant `reads-see-stamped-writes`.
it('a read waits for a drop that has asked for its timestamp', async () => {
  await write({ '0/a': 'v' });
  bench.oracleHeld = true;
  const dropped = bench.send(dropOf());
  await bench.time.advance(10_000);
  const readTs = bench.now();
  const reads = Promise.all([bench.send(readOf(0, ['0/a'], readTs)), bench.send(scanOf(0, '0/', '00', readTs))]);
  await bench.time.advance(10_000);
  bench.releaseOracle();
  await bench.time.until(dropped);
  expect(await bench.time.until(reads)).toMatchObject([{ values: [{ value: undefined }] }, { rows: [] }]);
});

it('a drop waits for the transactions that have written, read or scanned its range', async () => {
  const uses = [
    { writes: { '0/c': 'v' } },
    { reads: { '0/d': 0n } },
    { ranges: [{ start: Buffer.from('0/l'), end: Buffer.from('0/z'), readTs: 1n }] },
  ];
  for (const use of uses) {
    bench = new ShardBench(2);
    bench.unreachable.add(1);
    const txn = bench.now();
    expect(await bench.ask(prepareOf(0, { txn, anchor: 1, ...use }))).toMatchObject({ kind: 'prepared' });
    const commitTs = bench.now();
    const dropped = bench.send(dropOf());
    await bench.time.advance(10_000);
    expect(dropsOf()).toEqual([]);
    await bench.ask(resolveOf(0, handleOf(txn, 1), committed(commitTs)));
    expect(await bench.time.until(dropped)).toMatchObject({ kind: 'range-dropped' });
    expect(await keysAt()).toEqual([]);
  }
});

it('a drop gives up if a transaction stays in doubt', async () => {
  bench.unreachable.add(1);
  const txn = bench.now();
  await bench.ask(prepareOf(0, { txn, anchor: 1, writes: { '0/c': 'v' } }));
  await expect(drop()).rejects.toMatchObject({ kind: 'unavailable' });
  await bench.ask(resolveOf(0, handleOf(txn, 1), aborted()));
  expect(dropsOf()).toEqual([]);
});

it('a transaction that has read or scanned a key before its drop cannot commit', async () => {
  const readTs = await write({ '0/a': 'v' });
  const ts = (await drop())!;
  const commit = async (use: Partial<TxnSketch>) =>
    (await bench.ask(onePhaseOf(0, { txn: bench.now(), writes: { '0/z': 'v' }, ...use }))).kind;
  expect(await commit({ reads: { '0/a': readTs } })).toBe('conflict');
  expect(await commit({ ranges: [{ ...RANGE, readTs }] })).toBe('conflict');
  expect(await commit({ reads: { '0/a': ts }, ranges: [{ ...RANGE, readTs: ts }] })).toBe('record');
});

it('conditions and increments find a dropped key absent', async () => {
  const version = await write({ '0/a': '5', '0/b': '5', '0/c': '5' });
  await drop();
  const [a, b, c] = ['0/a', '0/b', '0/c'].map((key) => Buffer.from(key)) as [Buffer, Buffer, Buffer];
  const request: StorageRequest = {
    kind: 'mutate',
    shard: 0,
    session: bench.now(),
    sequence: 1,
    wait: false,
    mutations: [
      { kind: 'increment', key: a, by: 1 },
      { kind: 'renew', key: b, ttlMs: 1_000 },
      { kind: 'conditional', key: c, checks: [{ key: c, version }], writes: [{ key: c, value: c }] },
      { kind: 'conditional', key: c, checks: [{ key: c, version: 0n }], writes: [{ key: c, value: c }] },
    ],
  };
  expect(await bench.ask(request)).toMatchObject({
    results: [{ number: 1 }, { outcome: 'mismatch' }, { outcome: 'mismatch' }, { outcome: 'written' }],
  });
});

it('the rows of a drop stay until the safe point passes it, and then leave both replicas', async () => {
  await write({ '0/a': 'v', '0/b': LARGE, '0/c': 'v' });
  const ts = (await drop())!;
  await raiseTo(ts - 1n);
  await collect();
  expect(await keysAt(ts - 1n)).toEqual(['a', 'b', 'c']);
  await raiseTo(ts);
  await collect();
  expect([storedRows(0), storedRows(1)]).toEqual([[], []]);
});

it('an older value does not reappear when a freed key is written again', async () => {
  await write({ '0/a': 'first' });
  await write({ '0/a': 'second' });
  const ts = (await drop())!;
  await raiseTo(ts);
  jest.spyOn(SearchSchedule.prototype, 'isDue').mockReturnValueOnce(false);
  await collect();
  await write({ '0/a': 'third' });
  expect([dropsOf(), await keysAt(ts)]).toEqual([[], []]);
});

it('a new leader frees the rest of a drop', async () => {
  await write(Object.fromEntries(['a', 'b', 'c'].map((name) => [`0/${name}`, LARGE])));
  const version = bench.clock;
  await raiseTo((await drop())!);
  const versions = [{ key: RANGE.start, version, kind: 'dropped' }] as const;
  await bench.propose(0, { kind: 'collect', versions, txns: [], sessionExpiryTs: 0n });
  await bench.failOver(0);
  expect(await keysAt()).toEqual([]);
  await bench.time.until(bench.successor(0).collector.collect(false));
  expect([storedRows(0), storedRows(1)]).toEqual([[], []]);
});

it('a dispute stops a drop of its key, and keeps an earlier drop until the settlement', async () => {
  await write({ '0/a': 'v', '0/x': 'v' });
  const ts = (await drop())!;
  await raiseTo(ts);
  await bench.dispute(0, '0/a');
  await expect(drop(dropOf({ ...RANGE, end: Buffer.from('0/z') }))).rejects.toMatchObject({ kind: 'disputed' });
  await bench.propose(0, { kind: 'forget-drops', throughTs: ts });
  await bench.propose(0, { kind: 'overwrite', rows: [{ key: DISPUTE_ROW, value: undefined }] });
  expect(await keysAt()).toEqual(['x']);
});

it('a drop outlasts a dispute that has kept one of its rows from the collector', async () => {
  await write({ '0/a': 'v' });
  await raiseTo((await drop())!);
  const { leadership, collector } = bench.host(0);
  const propose = leadership.propose.bind(leadership);
  jest.spyOn(leadership, 'propose').mockImplementationOnce(async (command) => {
    const value = new Dispute(0, new Subjects([keySubject('0/a')])).encode();
    await propose({ kind: 'overwrite', rows: [{ key: DISPUTE_ROW, value }] });
    const result = await propose(command);
    await propose({ kind: 'overwrite', rows: [{ key: DISPUTE_ROW, value: undefined }] });
    return result;
  });
  await bench.time.until(collector.collect(false));
  expect([dropsOf().length, await keysAt()]).toEqual([1, []]);
});

it('the child of a split inherits the drops, which its parent keeps until then', async () => {
  const [kept, given] = [
    { ...ORDERED_SPAN, end: `${DEFINITION}r5` },
    { ...ORDERED_SPAN, start: `${DEFINITION}r5` },
  ];
  await bench.propose(0, { kind: 'split', step: { kind: 'begin', child: 1, kept, given } });
  await write({ [DEFINITION]: 'dropping', [`${DEFINITION}r1`]: 'v', [`${DEFINITION}r9`]: 'v' });
  const ts = (await drop(dropOf(RECORDS)))!;
  await raiseTo(ts);
  await bench.propose(0, { kind: 'split', step: { kind: 'commit', child: 1 } });
  await collect();
  const parent = bench.host(0);
  const progress = { kind: 'receiver', asOf: 0, nextRow: undefined, journalCount: 0 } as const;
  await bench.propose(1, { kind: 'split', step: changedRows(parent, parent.stateMachine.ownership.split!, progress) });
  const { rows } = bench.host(1).stateMachine;
  expect(rows.newest(Buffer.from(`${DEFINITION}r9`))).toEqual({ value: undefined, version: ts });
  await expect(drop(dropOf(RECORDS))).rejects.toMatchObject({ kind: 'wrong-shard' });
});

it('a shard with too many drops declines another, and hides nothing of it', async () => {
  await write({ '0/a': 'v' });
  const long = (number: number, last: string) => Buffer.from(`0/z${number}${'-'.repeat(1_000)}${last}`);
  let count = 0;
  while (count < 99 && (await drop(dropOf({ start: long(count, 'a'), end: long(count, 'b') }))) !== undefined) count++;
  expect([count, dropsOf().length]).toEqual([32, 32]);
  expect(await drop(dropOf({ start: RANGE.start, end: long(99, 'a') }))).toBeUndefined();
});

it('a shard that still stores each value twice declines a drop', async () => {
  bench = new ShardBench(2, {}, 3);
  await write({ '0/a': 'v' });
  expect([await drop(), await keysAt()]).toEqual([undefined, ['a']]);
});

it.each<[string, () => Partial<RequestOf<'drop-range'>>]>([
  ['has no end', () => ({ end: Buffer.alloc(0) })],
  ['covers a definition', () => ({ start: Buffer.from(DEFINITION), end: RECORDS.end })],
  ['leaves its collection', () => ({ start: RECORDS.start, end: collectionPrefix('u') })],
  ['covers the rows of jobs', () => ({ start: Buffer.from('\0synod/j') })],
  ['reaches into the future', () => ({ upTo: bench.clock + 9n })],
])('a drop that %s is invalid', async (_name, fields) => {
  await expect(drop({ ...dropOf(), ...fields() })).rejects.toMatchObject({ kind: 'invalid-argument' });
});

it('a drop is refused until the store version allows it', async () => {
  bench.checkDropsSupported = () => Promise.reject(new SynodError('failed-precondition', 'planted'));
  await expect(drop()).rejects.toThrow('planted');
});

it.each<[ShardCommand, string]>([
  [
    { kind: 'drop-range', ...RANGE, ts: 9n, upTo: 7n, epoch: 2 },
    '3c000000000000000900000000000000070000000203302f6103302f6d',
  ],
  [{ kind: 'forget-drops', throughTs: 9n }, '3d0000000000000009'],
  [
    { kind: 'collect', versions: [{ key: RANGE.start, version: 7n, kind: 'dropped' }], txns: [], sessionExpiryTs: 0n },
    '0e0103302f61000000000000000703000000000000000000',
  ],
])('the commands of drops keep their bytes (%#)', (command, frozen) => {
  expect(encodeCommand(command).toString('hex')).toBe(frozen);
  expect(decodeCommand(Buffer.from(frozen, 'hex'))).toEqual(command);
});
