import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type PointSnapshot, systemCompression, withSnapshot } from '@synod/runtime';
import { SlowDisk } from '@synod/runtime/testing';
import { VersionCursor } from '../../mvcc/stored-reads';
import { Versions } from '../../mvcc/versions';
import { keyOf, RowBench, SIZES, TABLE_ROWS, valueOf } from '../../testing/row-bench';
import type { TableStoreOptions } from '../table-store';

const ROWS = 32 * TABLE_ROWS;
const OPTIONS = { sizes: { ...SIZES, blockBytes: 4 << 10, largeTables: 4 }, mayCompress: true };
let bench: RowBench;
afterEach(() => bench.remove());
afterEach(() => jest.restoreAllMocks());

const scattered = (count: number, first = 0) =>
  Array.from({ length: count }, (_, index) => ((first + index) * 7_919) % ROWS);
const unpack = (snapshot: PointSnapshot, rows: number[]) => snapshot.unpack?.(() => rows.map(keyOf));
const read = (snapshot: PointSnapshot, rows: number[]) => rows.map((row) => snapshot.get(keyOf(row)));

/** Opens the store again, and misses its memory often enough for batches. */
async function reopenAndMiss(more: Partial<TableStoreOptions> = {}) {
  await bench.reopen({ ...OPTIONS, ...more });
  await withSnapshot(bench.store, async (snapshot) => read(snapshot, scattered(64, 9_000)));
}

beforeEach(async () => {
  bench = new RowBench();
  await bench.reopen(OPTIONS);
  for (const first of [0, 1, 2, 3]) await bench.write(first, ROWS, 4);
  await reopenAndMiss();
});

it('the blocks of scattered keys take one call', async () => {
  const calls = jest.spyOn(systemCompression, 'decompressNow');
  const rows = scattered(60);
  await withSnapshot(bench.store, async (snapshot) => {
    unpack(snapshot, rows);
    expect(read(snapshot, rows)).toEqual(rows.map(valueOf));
  });
  expect(calls).toHaveBeenCalledTimes(1);
});

it('a cursor reads its snapshot in batches, while the keys are written again', async () => {
  const versions = new Versions(Buffer.from('v/'));
  const put = (row: number, version: bigint, value: Buffer) =>
    bench.store.transaction((to) => versions.put(to, keyOf(row), version, value));
  for (const first of [0, 1, 2, 3]) {
    for (let row = first; row < ROWS; row += 4) put(row, 1n, valueOf(row));
    await bench.store.flush();
  }
  await bench.store.settle();
  await reopenAndMiss();
  const calls = jest.spyOn(systemCompression, 'decompressNow');
  const rows = scattered(1_000);
  const places = rows.map(keyOf).map((bytes) => ({ bytes, start: 0, end: bytes.length }));
  const cursor = new VersionCursor(bench.store, versions, 1n, Buffer.alloc(0), places);
  const values = [];
  while (values.length < rows.length) {
    const row = cursor.next();
    if (row instanceof Promise) await row;
    else values.push(row?.keep().value);
    put(rows[(values.length + 5) % rows.length]!, BigInt(values.length + 1), Buffer.from('new'));
  }
  cursor.close();
  expect(values).toEqual(rows.map(valueOf));
  expect(calls.mock.calls.filter(([, bytes]) => bytes > 64 << 10).length).toBeGreaterThanOrEqual(15);
});

it('readers stop looking ahead once the cache has their blocks', async () => {
  await reopenAndMiss({ sizes: { ...OPTIONS.sizes, cacheBytes: 8 << 20 } });
  const keys = jest.fn(() => scattered(64, 9_000).map(keyOf));
  await withSnapshot(bench.store, async (snapshot) => {
    for (let batch = 0; batch < 3; batch++) snapshot.unpack?.(keys);
  });
  expect(keys).toHaveBeenCalledTimes(1);
});

it('the batches of all readers are bounded in bytes, and a release frees their room', async () => {
  const calls = jest.spyOn(systemCompression, 'decompressNow');
  const snapshots = Array.from({ length: 100 }, () => bench.store.snapshot());
  for (const snapshot of snapshots) unpack(snapshot, scattered(500));
  const sizes = calls.mock.calls.map(([, bytes]) => bytes);
  expect(Math.floor(sizes.reduce((sum, size) => sum + size) / 2 ** 20)).toBe(16);
  for (const snapshot of snapshots) snapshot.release();
  await withSnapshot(bench.store, async (snapshot) => unpack(snapshot, scattered(500)));
  expect(calls).toHaveBeenCalledTimes(sizes.length + 1);
});

it('a batch stops reading when the disk turns cold', async () => {
  const slow = new SlowDisk(bench.small.disk);
  await bench.reopen({ ...OPTIONS, disk: slow.disk, clock: slow.clock });
  await withSnapshot(bench.store, async (snapshot) => {
    for (let turn = 0; turn < 2_000; turn++) read(snapshot, scattered(2));
    slow.emptyPageCache();
    const before = slow.blockingReads;
    unpack(snapshot, scattered(128));
    expect(slow.blockingReads - before).toBe(3);
  });
});

it('a damaged block fails only the reads that need it', async () => {
  const folder = join(bench.root, 't');
  const file = join(
    folder,
    readdirSync(folder).findLast((name) => name.endsWith('.table'))!,
  );
  const bytes = readFileSync(file);
  bytes[20]! ^= 1;
  writeFileSync(file, bytes);
  const outcomes = async (unpacks: boolean) => {
    await bench.reopen(OPTIONS);
    return withSnapshot(bench.store, async (snapshot) => {
      const found = [];
      for (let row = 0; row < ROWS; row += 16) {
        if (unpacks && row % 512 === 0)
          unpack(
            snapshot,
            [...Array(32).keys()].map((at) => row + 16 * at),
          );
        found.push(await Promise.try(() => snapshot.get(keyOf(row))?.equals(valueOf(row))).catch(String));
      }
      return found;
    });
  };
  const alone = await outcomes(false);
  expect(new Set(alone)).toEqual(new Set([true, expect.stringContaining('wrong checksum')]));
  expect(await outcomes(true)).toEqual(alone);
});
