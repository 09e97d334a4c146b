import { SynodError, URGENT } from '@synod/runtime';
import { committed, handleOf, onePhaseOf, prepareOf, resolveOf, scanOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';
import { readPage } from './reads';

/** Time after which a request has done all that it can do without the test. */
const SETTLE_US = 20_000;

let bench: ShardBench;
beforeEach(() => (bench = new ShardBench(2)));

// Invariant `reads-see-stamped-writes`.
it('a page of two shards waits for a write that has its timestamp at the second shard', async () => {
  bench.group(1).holding = true;
  void bench.send(onePhaseOf(1, { txn: 't', writes: { '1/a': 'x' } }));
  await bench.time.advance(SETTLE_US);
  const [start, end, readTs] = [Buffer.from('0/'), Buffer.from('2/'), bench.now()];
  const reads = new Map([0, 1].map((shard) => [shard, bench.host(shard).reads.range(start, end, readTs)]));
  // The shards of the bench share no store, so their rows cannot be merged. Only the second shard has any.
  const page = readPage(reads, { start, end }, URGENT, ([, second]) => second!.page(start, end, readTs, 10));
  await bench.time.advance(SETTLE_US);
  bench.group(1).release();
  expect((await bench.time.until(page)).entries).toMatchObject([{ value: Buffer.from('x') }]);
});

/** Starts a page of shard 0, and gives it its slice after `meanwhile`. Returns its keys, and the number of rows that it has read. */
async function pageAfter(meanwhile: () => Promise<unknown>, limit = 10): Promise<{ keys: string[]; rowCount: number }> {
  const [store] = bench.shards[0]!.stores;
  const takeSnapshot = store.snapshot.bind(store);
  let rowCount = 0;
  jest.spyOn(store, 'snapshot').mockImplementation(() => {
    const snapshot = takeSnapshot();
    const read = snapshot.range.bind(snapshot);
    snapshot.range = (range) => {
      const rows = [...read(range)];
      rowCount += rows.length;
      return rows;
    };
    return snapshot;
  });
  let giveSlice!: () => void;
  const slice = new Promise<void>((resolve) => (giveSlice = resolve));
  const page = bench.host(0).reads.scan(scanOf(0, '0/', '00', bench.now(), limit), { slice: () => slice });
  await bench.time.advance(SETTLE_US);
  await meanwhile();
  expect(rowCount).toBe(0);
  giveSlice();
  const answer = await bench.time.until(page);
  return { keys: answer.kind === 'scan' ? answer.rows.map(({ key }) => key.toString()) : [], rowCount };
}

const writeMore = () => bench.ask(onePhaseOf(0, { txn: 'more', writes: { '0/a': 'x', '0/b': 'x', '0/c': 'x' } }));

// Invariant `waiting-adds-no-work`.
it('a page does not read the keys that are written while it waits for its slice', async () => {
  await bench.ask(onePhaseOf(0, { txn: 't', writes: { '0/m': 'x' } }));
  expect(await pageAfter(writeMore)).toEqual({ keys: ['0/m'], rowCount: 1 });
});

it('a waiting page takes its snapshot of the store once the transactions in its range are decided', async () => {
  await bench.ask(prepareOf(0, { txn: 't', anchor: 1, writes: { '0/m': 'x' } }));
  const resolve = resolveOf(0, handleOf('t', 1), committed(bench.now()));
  const page = await pageAfter(() => bench.ask(resolve).then(writeMore));
  expect(page).toEqual({ keys: ['0/m'], rowCount: 1 });
});

it('an undecided transaction beyond a page does not delay it past its slice', async () => {
  await writeMore();
  await bench.ask(prepareOf(0, { txn: 't', anchor: 1, writes: { '0/m': 'x' } }));
  expect((await pageAfter(() => Promise.resolve(), 1)).keys).toEqual(['0/a']);
  expect(bench.host(0).stateMachine.locks.isEmpty).toBe(false);
});

it('a page whose slice is refused reports the overload, and not a dispute in its range', async () => {
  await bench.dispute(0, '0/z');
  const work = { slice: () => Promise.reject(new SynodError('overloaded', 'back off')) };
  const page = bench.host(0).reads.scan(scanOf(0, '0/', '00', bench.now()), work);
  await expect(bench.time.until(page)).rejects.toMatchObject({ kind: 'overloaded' });
});

// Invariant `disputed-rows-are-not-served`.
it('a leader rejects a get of a disputed key, and answers for other keys', async () => {
  const get = (key: string) => bench.ask({ kind: 'get', shard: 0, keys: [Buffer.from(key)], wait: false });
  await bench.ask(onePhaseOf(0, { txn: 't', writes: { '0/a': 'x', '0/b': 'y' } }));
  await bench.dispute(0, '0/a');
  await expect(get('0/a')).rejects.toMatchObject({ kind: 'disputed' });
  expect(await get('0/b')).toMatchObject({ values: [{ value: Buffer.from('y') }] });
});
