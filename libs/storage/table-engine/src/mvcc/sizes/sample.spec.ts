import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openDisk, systemTimers, withSnapshot } from '@synod/runtime';
import { DEFAULT_SIZES } from '../../tables/sizes';
import { Table } from '../../tables/table';
import { TableStore } from '../../tables/table-store';
import { Dice } from '../../testing/model-rows';
import { Versions } from '../versions';
import { garbageBelow, removeVersion } from '../garbage';
import { sampleKeys } from './sampled-keys';

const keyOf = (index: number) => Buffer.from(String(index).padStart(6, '0'));
const sum = (sizes: Map<number, number>, from = 0, to = Infinity) =>
  [...sizes].reduce((total, [index, bytes]) => total + (index >= from && index < to ? bytes : 0), 0);

let root: string;
let store: TableStore;
let versions: Versions;
/** Size of each live key with its value. */
let model: Map<number, number>;
let timestamp = 0n;

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-sample-'));
  const sizes = { ...DEFAULT_SIZES, tableBytes: 256 << 10, residentBytes: 0 };
  store = await TableStore.open({ disk: openDisk(root), timers: systemTimers, folder: 't', sizes });
  [versions, model] = [new Versions(Buffer.from('s')), new Map<number, number>()];
});

afterEach(async () => {
  jest.restoreAllMocks();
  await store.close();
  rmSync(root, { recursive: true });
});

function write(index: number, size: number | undefined) {
  store.transaction((tx) =>
    versions.put(tx, keyOf(index), ++timestamp, size === undefined ? size : Buffer.alloc(size)),
  );
  if (size === undefined) model.delete(index);
  else model.set(index, keyOf(index).length + size);
}

function estimate(strideBytes: number) {
  return withSnapshot(store, async (snapshot) => {
    const sizes = new Map<number, number>();
    for await (const sample of sampleKeys(versions, snapshot, strideBytes))
      if (sample !== undefined) sizes.set(Number(sample.key), sample.bytes + (sizes.get(Number(sample.key)) ?? 0));
    return sizes;
  });
}

it('a sample counts no replaced, deleted, collected or moved row', async () => {
  const dice = new Dice(1);
  for (let round = 0; round < 8; round++) {
    await store.flush();
    for (let count = 0; count < 2_000 >> round; count++)
      write(dice.below(800), [undefined, 0, 30, 400, 600, 5_000][dice.below(6)]);
    if (round % 3 === 1)
      for await (const { garbage } of garbageBelow(versions, store, timestamp, 500))
        store.transaction((tx) => garbage.forEach((id) => removeVersion(versions, tx, id)));
    // With a point on every byte, the estimate is exact.
    expect(await estimate(1)).toEqual(model);
    expect(Math.abs(sum(await estimate(sum(model) / 4_096)) / sum(model) - 1)).toBeLessThan(0.03);
  }
  versions.window = { start: keyOf(100), end: keyOf(300) };
  expect(sum(await estimate(1))).toBe(sum(model, 100, 300));
  versions.window = (key) => Number(key) < 50;
  expect(sum(await estimate(1))).toBe(sum(model, 0, 50));
});

it('a sample finds a few large values among many small ones, and reads a small part of the files', async () => {
  for (let index = 0; index < 30_000; index++) write(index, index >= 9_000 && index < 9_020 ? 500_000 : 400);
  await store.flush();
  await store.settle();
  const read = jest.spyOn(Table.prototype, 'read');
  const sizes = await estimate(sum(model) / 128);
  for (const [from, to] of [
    [0, 9_000],
    [9_000, 9_020],
    [9_020, 30_000],
  ])
    expect(Math.abs(sum(sizes, from, to) - sum(model, from, to))).toBeLessThan(0.02 * sum(model));
  const readBytes = read.mock.results.reduce((total, { value }) => total + (value as Buffer).length, 0);
  expect(readBytes).toBeLessThan(0.04 * sum(model));
});

it('no stride falls in with a pattern of records', async () => {
  for (let index = 0; index < 2_000; index++) write(index, 1_000);
  versions.window = (key) => Number(key) % 2 === 0;
  // With steps of the golden ratio, points at these strides would meet almost only every other record.
  for (const strideBytes of [2_824, 3_606])
    expect(Math.abs(sum(await estimate(strideBytes)) / (sum(model) / 2) - 1)).toBeLessThan(0.15);
});
