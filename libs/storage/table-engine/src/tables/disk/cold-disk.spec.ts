import { setImmediate as nextTurn } from 'node:timers/promises';
import { readRange, withSnapshot } from '@synod/runtime';
import { SlowDisk } from '@synod/runtime/testing';
import { keyOf, rangeOf, RowBench, SIZES, TABLE_ROWS, valueOf } from '../../testing/row-bench';
import { BlockFile } from './block-file';
import { ReadAhead } from './read-ahead';

const TABLES = 64;
const ROWS = TABLES * TABLE_ROWS;
let slow: SlowDisk;
let bench: RowBench;
afterEach(() => bench.remove());
afterEach(() => jest.restoreAllMocks());

const scattered = (count: number, first = 0): Buffer[] =>
  Array.from({ length: count }, (_, index) => keyOf(((first + index) * 7_919) % ROWS));

describe.each(['plain', 'compressed'])('three runs of %s tables on a cold disk', (form) => {
  beforeEach(async () => {
    bench = new RowBench();
    const options = {
      sizes: { ...SIZES, cacheBytes: 1 << 20, largeTables: 4 },
      mayCompress: form === 'compressed',
    };
    await bench.reopen(options);
    for (const first of [0, 1, 2]) await bench.write(first, ROWS, 4);
    slow = new SlowDisk(bench.small.disk);
    await bench.reopen({ ...options, disk: slow.disk, clock: slow.clock });
  });

  it.each([false, true])('a range read blocks only for its probes (reverse: %s)', async (reverse) => {
    const rows = await readRange(bench.store, { ...rangeOf(0, ROWS), reverse });
    const expected = Array.from({ length: ROWS }, (_, index) => index).filter((index) => index % 4 < 3);
    expect(rows.map(({ value }) => value).join()).toBe((reverse ? expected.reverse() : expected).map(valueOf).join());
    expect(slow.blockingReads).toBeLessThanOrEqual(2);
  });

  it('a slice ends by time if the reader waits for the disk between its rows', async () => {
    const keys = scattered(300);
    await withSnapshot(bench.store, async (snapshot) => {
      for await (const { key } of snapshot.range({ ...rangeOf(0, ROWS), limit: keys.length })) {
        slow.emptyPageCache();
        snapshot.get(keys.pop() ?? key);
      }
    });
    expect(slow.blockingReads).toBeGreaterThan(50);
    expect(slow.mostInOneTurn).toBeLessThanOrEqual(3);
  });

  it('prefetched point reads block only for the probes, from the first batch on', async () => {
    const reads = jest.spyOn(BlockFile.prototype, 'read');
    await withSnapshot(bench.store, async (snapshot) => {
      for (let first = 0; first < 1_280; first += 128) {
        const keys = scattered(128, first);
        await snapshot.prefetch?.(() => keys);
        slow.emptyPageCache();
        for (const key of keys) snapshot.get(key);
        await nextTurn();
      }
    });
    expect(reads.mock.calls.length).toBeLessThan(50);
    expect(slow.mostInOneTurn).toBeLessThanOrEqual(8);
  });

  it('three slow reads turn prefetching on again', () => {
    for (let read = 0; read < 2_000; read++) Array.from(bench.store.range(rangeOf(0, 60)));
    expect(bench.store.prefetch(() => [keyOf(9_000)])).toBeUndefined();
    for (const index of [10_000, 20_000, 30_000]) {
      slow.emptyPageCache();
      bench.store.get(keyOf(index));
    }
    return expect(bench.store.prefetch(() => [keyOf(9_000)])).resolves.toBeUndefined();
  });

  it('a small prefetch does not wait for a large one', async () => {
    const large = bench.store.prefetch(() => scattered(1_000))!.then(() => 'large');
    const small = bench.store.prefetch(() => scattered(8, 1_000))!.then(() => 'small');
    expect(await Promise.race([large, small])).toBe('small');
    await large;
  });

  it('a merge reads ahead, and blocks for one block of each run at most', async () => {
    const fetches = jest.spyOn(ReadAhead.prototype, 'start');
    await bench.write(3, ROWS, 4);
    expect(fetches.mock.calls.length).toBeGreaterThan(TABLES / 2);
    expect(slow.mostInOneTurn).toBeLessThanOrEqual(5);
  });
});
