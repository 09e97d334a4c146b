import { withSnapshot } from '@synod/runtime';
import { DEFAULT_SIZES } from '../../tables/sizes';
import { Table } from '../../tables/table';
import { Dice } from '../../testing/model-rows';
import { RowBench } from '../../testing/row-bench';
import { SizeEstimate } from './size-estimate';
import { Versions } from '../versions';

let bench: RowBench;
let versions: Versions;
/** Size of each live key with its value. */
let model: Map<string, number>;
let timestamp = 0n;

beforeEach(async () => {
  bench = new RowBench();
  await bench.reopen({ sizes: { ...DEFAULT_SIZES, tableBytes: 256 << 10, residentBytes: 0 } });
  [versions, model] = [new Versions(Buffer.from('s')), new Map<string, number>()];
});

afterEach(async () => {
  jest.restoreAllMocks();
  await bench.remove();
});

/** Writes `count` keys with a prefix. An undefined size deletes its key, and null leaves it alone. */
function write(prefix: string, count: number, sizeOf: (at: number) => number | undefined | null) {
  bench.store.transaction((tx) => {
    for (let at = 0; at < count; at++) {
      const [key, size] = [`${prefix}${String(at).padStart(6, '0')}`, sizeOf(at)];
      if (size === null) continue;
      versions.put(tx, Buffer.from(key), ++timestamp, size === undefined ? size : Buffer.alloc(size));
      if (size === undefined) model.delete(key);
      else model.set(key, key.length + size);
    }
  });
}

function estimate(prefix: string) {
  return withSnapshot(bench.store, async (snapshot) => {
    const estimator = new SizeEstimate(versions, bench.store, snapshot, () => undefined);
    const size = await estimator.sizeOfRange({ start: Buffer.from(prefix), end: Buffer.from(`${prefix}~`) });
    return { ...size, reads: estimator.reads };
  });
}

function truth(prefix: string) {
  const sizes = [...model].filter(([key]) => key.startsWith(prefix)).map(([, size]) => size);
  return { rows: sizes.length, bytes: sizes.reduce((sum, size) => sum + size, 0) };
}

async function expectWithinAFifth(prefix: string) {
  const [found, wanted] = [await estimate(prefix), truth(prefix)];
  expect(Math.abs(found.bytes / wanted.bytes - 1)).toBeLessThan(0.2);
  expect(Math.abs(found.rows / wanted.rows - 1)).toBeLessThan(0.2);
}

it.each(['in memory', 'in tables'])('a small range beside large ones is exact %s', async (place) => {
  write('a/', 3_000, () => 2_000);
  write('b/', 300, (at) => (at % 50 === 9 ? 200_000 : [0, 30, 512, 513, 5_000][at % 5]));
  write('c/', 3_000, () => 2_000);
  write('b/', 5, () => undefined);
  if (place === 'in tables') await bench.store.flush();
  expect(await estimate('b/')).toMatchObject(truth('b/'));
  expect(await estimate('none/')).toMatchObject({ rows: 0, bytes: 0 });
});

it.each([1, 2, 3])('overwritten and deleted values do not count (seed %i)', async (seed) => {
  const dice = new Dice(seed);
  for (let round = 0; round < 5; round++) {
    write('a/', 5_000, () => [null, undefined, 20, 300, 900][dice.below(5)]);
    write('b/', 500, () => [null, undefined, 4_000][dice.below(3)]);
    if (round < 4) await bench.store.flush();
  }
  await expectWithinAFifth('a/');
  await expectWithinAFifth('b/');
});

it('a few large values show among many small rows', async () => {
  write('a/', 30_000, (at) => (at % 2_900 === 100 ? 500_000 : 10));
  await bench.store.flush();
  await expectWithinAFifth('a/');
});

it('the large values of a small range show beside far larger ones', async () => {
  write('a/', 100, () => 500_000);
  write('b/', 3_000, () => 600);
  await bench.store.flush();
  await expectWithinAFifth('b/');
});

it('the work does not grow with the range, and no large value is read', async () => {
  write('a/', 50_000, () => 100);
  write('b/', 100, () => 300_000);
  await bench.store.flush();
  await bench.store.settle();
  expect((await estimate('a/')).reads).toBeLessThan(2_000);
  const read = jest.spyOn(Table.prototype, 'read');
  await expectWithinAFifth('b/');
  expect(Math.max(...read.mock.results.map(({ value }) => (value as Buffer).length))).toBeLessThan(300_000);
});

it('keys outside the window do not count', async () => {
  write('a/', 4_000, (at) => (at % 4 < 2 ? 100 : 1_000));
  versions.window = (key) => Number(key.toString().slice(2)) % 2 === 0;
  for (const key of model.keys()) if (!versions.window(Buffer.from(key))) model.delete(key);
  await expectWithinAFifth('a/');
});
