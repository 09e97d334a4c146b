import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readRange, withMaintenanceSnapshot } from '@synod/runtime';
import { Dice } from '../../testing/model-rows';
import { keyOf, rangeOf, RowBench, SIZES, TABLE_ROWS, valueOf } from '../../testing/row-bench';
import { BlockFile } from '../disk/block-file';
import type { TableSizes } from '../sizes';

const TABLES = 32;
const ROWS = TABLES * TABLE_ROWS;
const BUDGET = (TABLES / 4) * SIZES.tableBytes;
const onCorruption = jest.fn();

let bench: RowBench;
afterEach(() => bench.remove());

/** Reads rows, lets loads run in between, and returns the number of reads of the disk. */
async function get(count: number, indexOf: (read: number) => number): Promise<number> {
  const reads = jest.spyOn(BlockFile.prototype, 'read');
  for (let read = 0; read < count; read++) {
    const index = indexOf(read);
    if (bench.store.get(keyOf(index))?.equals(valueOf(index)) !== true) throw new Error(`row ${index} is wrong`);
    if (read % 100 === 0) await bench.store.settle();
  }
  const { length } = reads.mock.calls;
  reads.mockRestore();
  expect(bench.store.usage.cacheBytes).toBeLessThanOrEqual(BUDGET);
  return length;
}

function evenlyIn(firstTable: number, tables: number): () => number {
  const dice = new Dice(1);
  return () => firstTable * TABLE_ROWS + dice.below(tables * TABLE_ROWS);
}

function damageFirstBlock(): void {
  const file = join(bench.root, 't', readdirSync(join(bench.root, 't')).sort()[0]!);
  const bytes = readFileSync(file);
  writeFileSync(file, bytes.fill(bytes[20]! ^ 1, 20, 21));
}

describe.each(['plain', 'compressed'])('%s tables of four times the budget, after a restart', (form) => {
  beforeEach(async () => {
    bench = new RowBench();
    await bench.reopen({ mayCompress: form === 'compressed' });
    await bench.write(0, ROWS);
    await bench.reopen({ sizes: { ...SIZES, residentBytes: BUDGET }, onCorruption: onCorruption.mockClear() });
    expect(bench.store.usage.storedBytes < bench.store.usage.recordBytes).toBe(form === 'compressed');
  });

  it('memory follows the tables that are read often, and loads each once', async () => {
    expect(await get(20_000, evenlyIn(0, 5))).toBeLessThan(250);
    await get(20_000, evenlyIn(20, 5));
    expect(await get(1_000, evenlyIn(20, 5))).toBe(0);
    expect(bench.store.usage.loadedBytes).toBe(10 * SIZES.tableBytes);
  });

  it.each([
    ['even reads', () => get(2 * ROWS, evenlyIn(0, TABLES))],
    ['point reads in order', () => get(2 * ROWS, (read) => read % ROWS)],
    [
      'scans',
      async () => {
        for (let pass = 0; pass < 25; pass++) await readRange(bench.store, rangeOf(0, ROWS));
      },
    ],
  ])('%s fill the memory only once', async (_, read) => {
    await read();
    expect(bench.store.usage.loadedBytes).toBeGreaterThan(BUDGET / 2);
    expect(bench.store.usage.loadedBytes).toBeLessThan(BUDGET);
  });

  it('maintenance, samples and merges load nothing', async () => {
    await withMaintenanceSnapshot(bench.store, undefined, async (snapshot) => {
      for (let row = 0; row < 1_000; row++) {
        for await (const { key } of snapshot.range(rangeOf(row, row + 1))) snapshot.get(key);
      }
      expect([...snapshot.sample!(rangeOf(0, ROWS), 1_000)].length).toBeGreaterThan(1_000);
    });
    await bench.write(0, ROWS, 2);
    expect(bench.store.usage.loadedBytes).toBe(0);
  });

  it('hot tables stay while new ones are written, and leave with their rows', async () => {
    await get(1_000, evenlyIn(0, 5));
    await bench.write(ROWS, ROWS + 10 * TABLE_ROWS);
    expect(await get(1_000, evenlyIn(0, 5))).toBe(0);
    await bench.store.dropRange(rangeOf(0, 2 * ROWS));
    expect(bench.store.usage.cacheBytes).toBe(0);
  });

  it('cached blocks leave memory when their table is loaded or removed', async () => {
    const usedAfterReads = async (sizes: Partial<TableSizes>): Promise<number> => {
      await bench.reopen({ sizes: { ...SIZES, ...sizes } });
      await get(TABLE_ROWS, (read) => read);
      return bench.store.usage.cacheBytes;
    };
    const [residentBytes, cacheBytes] = [BUDGET / 2, BUDGET / 2];
    expect(await usedAfterReads({ residentBytes, cacheBytes })).toBe(await usedAfterReads({ residentBytes }));
    expect(await usedAfterReads({ cacheBytes })).toBeGreaterThan(SIZES.tableBytes);
    await bench.store.dropRange(rangeOf(0, ROWS));
    expect(bench.store.usage.cacheBytes).toBe(0);
  });

  it('the scrub finds damage under a resident table', async () => {
    await get(1_000, evenlyIn(0, 1));
    damageFirstBlock();
    expect(await get(1, () => 0)).toBe(0);
    await expect(bench.store.scrub(() => Promise.resolve())).rejects.toThrow('wrong checksum');
  });

  it('a load that meets damage reports it once, and keeps nothing', async () => {
    damageFirstBlock();
    await get(2_000, evenlyIn(1 / 2, 1 / 2));
    expect([onCorruption.mock.calls.length, bench.store.usage.cacheBytes]).toEqual([1, 0]);
    expect(() => bench.store.get(keyOf(0))).toThrow('wrong checksum');
  });
});
