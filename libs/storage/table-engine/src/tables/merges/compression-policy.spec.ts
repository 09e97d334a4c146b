import { readRange, systemTimers, type Timers } from '@synod/runtime';
import { rangeOf, RowBench, SIZES, TABLE_ROWS, valueOf } from '../../testing/row-bench';

const ROWS = 40 * TABLE_ROWS;
const PLAIN_BYTES = 40 * SIZES.tableBytes;
/** Timers of a second or more, which only the test fires. */
const longTimers = new Set<() => void>();
const timers: Timers = {
  ...systemTimers,
  after: (us, fire) => {
    if (us < 1e6) return systemTimers.after(us, fire);
    longTimers.add(fire);
    return () => void longTimers.delete(fire);
  },
};
const COMPRESSING = { timers, mayCompress: true };

let bench: RowBench;
afterEach(() => bench.remove());
beforeEach(() => (bench = new RowBench()).reopen(COMPRESSING));

async function becomeIdle(): Promise<void> {
  for (const fire of longTimers) fire();
  await bench.store.settle();
}

async function expectCompressedRows(): Promise<void> {
  expect(bench.small.usedBytes).toBeLessThan(PLAIN_BYTES / 4);
  const values = (await readRange(bench.store, rangeOf(0, ROWS))).map(({ value }) => value);
  expect(values.join()).toBe(Array.from({ length: ROWS }, (_, index) => valueOf(index)).join());
}

it.each([
  ['in order', (part: number) => bench.write((part * ROWS) / 4, ((part + 1) * ROWS) / 4)],
  ['interleaved', (part: number) => bench.write(part, ROWS, 4)],
])('a large merge compresses keys that were written %s, and their estimated size stays', async (_, write) => {
  for (const part of [0, 1, 2]) await write(part);
  await becomeIdle();
  expect(bench.small.usedBytes).toBeGreaterThan((3 / 4) * PLAIN_BYTES);
  await write(3);
  await expectCompressedRows();
  expect(await bench.store.approximateBytes(rangeOf(0, ROWS))).toBe(PLAIN_BYTES);
});

it('a large store compresses its smaller runs once it is idle', async () => {
  for (const first of [0, 1]) await bench.write(first, ROWS, 2);
  expect(bench.small.usedBytes).toBeGreaterThan(PLAIN_BYTES);
  await becomeIdle();
  await expectCompressedRows();
});

it('old tables stay plain until compression is allowed, and then need little spare space', async () => {
  await bench.reopen({ timers });
  await bench.write(0, ROWS);
  await becomeIdle();
  expect(bench.small.usedBytes).toBeGreaterThan(PLAIN_BYTES);
  bench.small.capacityBytes = bench.small.usedBytes + 8 * SIZES.tableBytes;
  await bench.reopen(COMPRESSING);
  await bench.store.settle();
  await expectCompressedRows();
});

it('the merges of garbage keep the rows compressed', async () => {
  await bench.write(0, ROWS);
  await bench.reopen({ timers });
  await bench.write(0, ROWS / 2);
  await becomeIdle();
  await expectCompressedRows();
});
