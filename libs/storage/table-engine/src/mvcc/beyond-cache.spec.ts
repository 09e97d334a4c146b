import type { TableSizes } from '../tables/sizes';
import { BlockFile } from '../tables/disk/block-file';
import { keyOf, RowBench, SIZES, TABLE_ROWS, valueOf } from '../testing/row-bench';
import { storedPages, VersionCursor } from './stored-reads';
import { Versions } from './versions';

const ROWS = 32 * TABLE_ROWS;
const NO_PREFIX = Buffer.alloc(0);
const versions = new Versions(Buffer.from('v/'));
const bench = new RowBench();

beforeAll(async () => {
  await bench.reopen({ mayCompress: true });
  bench.store.transaction((to) => {
    for (let row = 0; row < ROWS; row++) versions.put(to, keyOf(row), 1n, valueOf(row));
  });
  await bench.store.flush();
  await bench.store.settle();
  expect(bench.store.usage.storedBytes).toBeLessThan(bench.store.usage.recordBytes / 2);
});
afterAll(() => bench.remove());

const restart = (sizes: Partial<TableSizes>): Promise<void> => bench.reopen({ sizes: { ...SIZES, ...sizes } });

/** Returns the number of blocks that some work reads from the disk. */
async function blocksReadBy(work: () => Promise<unknown>): Promise<number> {
  const spies = [jest.spyOn(BlockFile.prototype, 'read'), jest.spyOn(BlockFile.prototype, 'fetch')];
  await work();
  const reads = spies.flatMap((spy) => spy.mock.calls.map(([{ low, high }]) => high - low));
  jest.restoreAllMocks();
  return reads.reduce((sum, count) => sum + count, 0);
}

/** Looks rows up as a query does, and lets the loads run that it has caused. */
async function lookUp(count: number, rowOf: (index: number) => number): Promise<void> {
  const rows = Array.from({ length: count }, (_, index) => rowOf(index));
  const keys = rows.map(keyOf).map((bytes) => ({ bytes, start: 0, end: bytes.length }));
  const cursor = new VersionCursor(bench.store, versions, 1n, NO_PREFIX, keys);
  for (const row of rows) {
    const found = cursor.next();
    if (found instanceof Promise || found?.value.equals(valueOf(row)) !== true) throw new Error(`row ${row} is wrong`);
  }
  cursor.close();
  await bench.store.settle();
}

it.each([
  ['blocks', { cacheBytes: 4 * SIZES.tableBytes }],
  ['tables', { residentBytes: 2 * SIZES.tableBytes }],
])('a report over many records leaves the hot %s in memory', async (_, sizes) => {
  await restart(sizes);
  const page = () => lookUp(40, (index) => 10 * index);
  await page();
  await page();
  await lookUp(2_000, (index) => ROWS / 2 + ((index * 997) % (3 * TABLE_ROWS)));
  expect(await blocksReadBy(page)).toBe(0);
});

it.each([
  ['blocks', { cacheBytes: 16 * SIZES.tableBytes }],
  ['tables', { residentBytes: 16 * SIZES.tableBytes }],
])('a report that is repeated gets its %s into memory', async (_, sizes) => {
  await restart(sizes);
  const report = () => lookUp(1_000, (index) => (index * 97) % TABLE_ROWS);
  for (let run = 0; run < 40; run++) await report();
  expect(await blocksReadBy(report)).toBe(0);
});

it('a report over records in the order of their keys reads each block once', async () => {
  await restart({});
  expect(await blocksReadBy(() => lookUp(3_000, (index) => index))).toBeLessThan(610);
});

it.each([false, true])('a page reads only the blocks of its rows (reverse: %s)', async (reverse) => {
  await restart({});
  const options = { start: keyOf(100), end: keyOf(9_000), limit: 3_000, reverse, keysOnly: false };
  const reading = { timestamp: 1n, bytesMax: Infinity, pause: () => undefined };
  const blocks = await blocksReadBy(async () => {
    const [page] = await storedPages(bench.store, versions, [options], reading);
    expect(page?.entries).toHaveLength(3_000);
  });
  // A block holds five rows.
  expect(blocks).toBeLessThan(610);
});
