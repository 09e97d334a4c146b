import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Disk, openDisk, readRange, systemTimers, type Timers } from '@synod/runtime';
import { mergedPage } from '../mvcc/merged-page';
import { Versions } from '../mvcc/versions';
import { Dice } from '../testing/model-rows';
import { SmallDisk } from '../testing/small-disk';
import { MergingCursor } from './merging-cursor';
import { TableStore, type TableStoreOptions } from './table-store';

const TABLE = 16 << 10;
const SIZES = {
  memtableBytes: 1 << 20,
  tableBytes: TABLE,
  blockBytes: 1 << 10,
  stepBytes: 64 << 10,
  residentBytes: 0,
  cacheBytes: 0,
};
const VALUE = Buffer.alloc(1_000);
const keyOf = (index: number) => Buffer.from(`row/${String(index).padStart(6, '0')}`);
const rangeOf = (from: number, to: number) => ({ start: keyOf(from), end: keyOf(to) });
const numbers = (from: number, to: number, step = 1) =>
  Array.from({ length: Math.ceil((to - from) / step) }, (_, index) => from + index * step);

let root = '';
let disk: SmallDisk;
let store: TableStore;
/** Fires the latest timer of a second or more. */
let becomeQuiet: () => void;
const timers: Timers = {
  ...systemTimers,
  after: (us, fire) => {
    if (us < 1e6) return systemTimers.after(us, fire);
    becomeQuiet = fire;
    return () => undefined;
  },
};

async function open(more: Partial<TableStoreOptions> = {}) {
  store = await TableStore.open({
    disk: disk.disk,
    freeBytes: disk.freeBytes,
    timers,
    folder: 't',
    sizes: SIZES,
    ...more,
  });
}

const reopen = (more?: Partial<TableStoreOptions>) => store.close().then(() => open(more));

function change(indexes: readonly number[], value: Buffer | undefined) {
  store.transaction((tx) => {
    for (const index of indexes) {
      if (value === undefined) tx.remove(keyOf(index));
      else tx.put(keyOf(index), value);
    }
  });
}

async function write(indexes: readonly number[], value: Buffer | undefined) {
  change(indexes, value);
  await store.flush();
  await store.settle();
}

/** Returns the number of records that a read passes. */
async function stepsOf(read: () => unknown): Promise<number> {
  const next = jest.spyOn(MergingCursor.prototype, 'next');
  await read();
  const { length } = next.mock.calls;
  next.mockRestore();
  return length;
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-tables-'));
  disk = new SmallDisk(openDisk(root));
  await open();
});

afterEach(async () => {
  await store.close();
  rmSync(root, { recursive: true });
});

describe('deleted keys', () => {
  const firstKey = (reverse = false) => [...store.range({ ...rangeOf(0, 2_001), reverse, limit: 1 })][0]?.key;

  it.each([false, true])(
    'the second read jumps over tombstones, and finds a key that returns (reverse: %s)',
    async (reverse) => {
      change(numbers(0, 2_001), undefined);
      change([1_000], VALUE);
      expect(await stepsOf(() => firstKey(reverse))).toBe(1_000);
      expect(await stepsOf(() => expect(firstKey(reverse)).toEqual(keyOf(1_000)))).toBe(0);
      change([500, 1_500], VALUE);
      expect(await stepsOf(() => expect(firstKey(reverse)).toEqual(keyOf(reverse ? 1_500 : 500)))).toBe(0);
    },
  );

  it('the head of a queue costs a few steps, however many keys have left', async () => {
    change(numbers(0, 2_000), Buffer.of(1));
    const steps = await stepsOf(() => {
      for (const index of numbers(0, 2_000)) {
        expect(firstKey()).toEqual(keyOf(index));
        change([index], undefined);
      }
    });
    expect(steps).toBeLessThan(4 * 2_000);
  });

  it('the removals of an aborted transaction leave no gap', () => {
    change(numbers(0, 100), VALUE);
    const abort = () =>
      store.transaction((tx) => {
        for (const index of numbers(0, 100)) tx.remove(keyOf(index));
        throw new Error(`${[...tx.range(rangeOf(0, 100))].length} left`);
      });
    expect(abort).toThrow('0 left');
    expect(firstKey()).toEqual(keyOf(0));
  });

  it('reads merge a range in which scattered tombstones outnumber the keys', async () => {
    change(numbers(0, 400), Buffer.of(1));
    await write(numbers(1_000, 1_500), VALUE);
    await write(
      numbers(0, 400).filter((index) => index % 3 !== 0),
      undefined,
    );
    const read = () => expect([...store.range(rangeOf(0, 400))]).toHaveLength(134);
    const { writtenBytes } = disk;
    expect(await stepsOf(read)).toBeGreaterThanOrEqual(400);
    await store.settle();
    expect(await stepsOf(read)).toBe(134);
    expect(disk.writtenBytes - writtenBytes).toBeLessThan(2 * TABLE);
  });

  it('a page jumps over versions that record a deletion, unless it reads a time before', async () => {
    const versions = new Versions(Buffer.of(1));
    store.transaction((tx) => {
      for (const index of numbers(0, 501)) versions.put(tx, keyOf(index), 1n, Buffer.of(1));
      for (const index of numbers(0, 500)) versions.put(tx, keyOf(index), BigInt(10 + index), undefined);
    });
    const options = { ...rangeOf(0, 600), limit: 1, bytesMax: Infinity, reverse: false, keysOnly: false };
    const expectFirst = async (timestamp: bigint, index: number) => {
      expect((await mergedPage(store, [versions], { ...options, timestamp })).entries[0]?.key).toEqual(keyOf(index));
      expect((await versions.page(store, { ...options, timestamp })).entries[0]?.key).toEqual(keyOf(index));
    };
    await expectFirst(600n, 500);
    expect(await stepsOf(() => expectFirst(509n, 500))).toBe(2);
    await expectFirst(508n, 499);
    await expectFirst(9n, 0);
  });
});

describe('a store of a hundred tables', () => {
  const ROWS = 1_600;
  beforeEach(async () => {
    await write(numbers(0, ROWS), VALUE);
    disk.writtenBytes = 0;
  });

  it('a dropped range frees its space, and costs only the tables at its edges', async () => {
    await write(numbers(0, ROWS, 50), VALUE);
    change([700], VALUE);
    const { usedBytes, writtenBytes } = disk;
    expect(await stepsOf(() => store.dropRange(rangeOf(100, 1_500)))).toBeLessThan(80);
    await store.settle();
    expect(disk.usedBytes).toBeLessThan(usedBytes / 7);
    expect(disk.writtenBytes - writtenBytes).toBeLessThan(4 * TABLE);
    await reopen();
    const keys = Array.from(store.range(rangeOf(0, ROWS)), ({ key }) => key);
    expect(keys).toEqual([...numbers(0, 100), ...numbers(1_500, ROWS)].map(keyOf));
  });

  it('a removed tenth frees its space without a copy of the rest', async () => {
    const { usedBytes } = disk;
    await write(numbers(800, 960), undefined);
    expect(disk.usedBytes).toBeLessThan(0.92 * usedBytes);
    expect(disk.writtenBytes).toBeLessThan(4 * TABLE);
  });

  it('scattered garbage waits until the store is quiet', async () => {
    const { usedBytes } = disk;
    await write(numbers(0, ROWS, 7), undefined);
    expect(disk.usedBytes).toBeGreaterThan(usedBytes);
    becomeQuiet();
    await store.settle();
    expect(disk.usedBytes).toBeLessThan(0.877 * usedBytes);
  });

  it('the merges of scattered garbage add little to the store, even on an empty disk', async () => {
    const { usedBytes } = disk;
    disk.capacityBytes = 100 * usedBytes;
    await write(numbers(0, ROWS, 3), undefined);
    expect(disk.usedBytes).toBeLessThan(0.95 * usedBytes);
    expect(disk.capacityBytes - disk.leastFreeBytes).toBeLessThan(1.2 * usedBytes);
  });

  it('merges copy more in each turn while over a quarter of the store is garbage', async () => {
    await reopen({ sizes: { ...SIZES, stepBytes: 4 << 10 } });
    const bytesPerTurn = async () => {
      const { writtenBytes } = disk;
      const after = jest.spyOn(timers, 'after');
      await store.settle();
      const { length } = after.mock.calls;
      after.mockRestore();
      return (disk.writtenBytes - writtenBytes) / length;
    };
    change(numbers(0, ROWS, 3), undefined);
    await store.flush();
    const behind = await bytesPerTurn();
    becomeQuiet();
    expect(behind).toBeGreaterThan(2 * (await bytesPerTurn()));
  });

  it('a snapshot of a range keeps only the tables of that range, and refuses other keys', async () => {
    const snapshot = store.snapshot(rangeOf(100, 200));
    await write(numbers(0, ROWS), undefined);
    expect(disk.usedBytes).toBeLessThan(10 * TABLE);
    expect([...snapshot.range(rangeOf(100, 200))]).toHaveLength(100);
    expect(() => snapshot.get(keyOf(200))).toThrow('beyond the key range');
    expect(() => snapshot.range(rangeOf(99, 200))).toThrow('beyond the key range');
  });

  it('a read that waits for its next slice keeps only the tables of its range', async () => {
    let resume = () => {};
    const paused = new Promise<void>((resolve) => (resume = resolve));
    await reopen({ scheduler: { awaitDisk: (read) => read, pause: () => paused } });
    const read = readRange(store, rangeOf(100, 200));
    await write(numbers(0, ROWS), undefined);
    const { usedBytes } = disk;
    resume();
    expect(await read).toHaveLength(100);
    expect(usedBytes).toBeGreaterThan(5 * TABLE);
    expect(usedBytes).toBeLessThan(10 * TABLE);
  });

  it('merges leave the reserve alone while a snapshot keeps their tables, and go on after its release', async () => {
    await reopen({ reserveBytes: 20 * TABLE });
    const { usedBytes } = disk;
    disk.capacityBytes = usedBytes / 0.6;
    const snapshot = store.snapshot();
    await write(numbers(0, ROWS, 3), VALUE);
    expect(disk.leastFreeBytes).toBeGreaterThan(20 * TABLE);
    snapshot.release();
    await store.settle();
    expect(disk.usedBytes).toBeLessThan(1.2 * usedBytes);
  });

  it('a flush leaves the last space to the merges that wait for a snapshot', async () => {
    disk.capacityBytes = disk.usedBytes + 20 * TABLE;
    const snapshot = store.snapshot();
    await write(numbers(0, ROWS, 2), undefined);
    const written = write(numbers(ROWS, ROWS + 400), VALUE);
    // The snapshot lasts for more waits than the flush has tables.
    let waitCount = 0;
    const after = jest.spyOn(timers, 'after').mockImplementation((us, fire) => {
      if (us > 0 && ++waitCount === 50) snapshot.release();
      return systemTimers.after(0, fire);
    });
    await written.finally(() => after.mockRestore());
    expect(disk.leastFreeBytes).toBeGreaterThan(8 * TABLE);
  });

  it('scattered removals make room on a disk with space for five tables', async () => {
    disk.capacityBytes = disk.usedBytes + 5 * TABLE;
    await write(numbers(0, ROWS, 40), undefined);
    expect(await disk.freeBytes()).toBeGreaterThan(7 * TABLE);
  });

  it('overwrites on a disk that is 70% full write each byte fewer than ten times', async () => {
    disk.capacityBytes = disk.usedBytes / 0.7;
    const dice = new Dice(1);
    for (let round = 0; round < 40; round++)
      await write(
        Array.from({ length: 32 }, () => dice.below(ROWS)),
        VALUE,
      );
    expect(disk.writtenBytes / (40 * 32 * VALUE.length)).toBeLessThan(10);
  });

  it('a cold disk is read ahead on other threads, and a warm one is not', async () => {
    const pageCache = new Set<string>();
    let waits = 0;
    const openCold: Disk['open'] = async (name, options) => {
      const file = await disk.disk.open(name, options);
      const [read, readInto] = [file.read.bind(file), file.readInto.bind(file)];
      file.read = (offset, length) => read(offset, length).finally(() => pageCache.add(`${name}@${offset}`));
      file.readInto = (offset, target) => {
        if (!pageCache.has(`${name}@${offset}`)) waits++;
        pageCache.add(`${name}@${offset}`);
        return readInto(offset, target);
      };
      return file;
    };
    await reopen({ disk: { ...disk.disk, open: openCold }, clock: { monotonicUs: () => 1_000 * waits } });
    for (const first of numbers(0, ROWS, 20)) {
      const keys = numbers(first, first + 20).map(keyOf);
      await store.prefetch(() => keys);
      for (const key of keys) store.get(key);
    }
    expect(waits).toBeLessThan(ROWS / 20);
    for (const index of numbers(0, 2 * ROWS)) store.get(keyOf(index % ROWS));
    expect(store.prefetch(() => [keyOf(0)])).toBeUndefined();
  });

  it('dead tables are removed one at a time', async () => {
    let [inflight, most] = [0, 0];
    const remove: Disk['remove'] = (name) => {
      most = Math.max(most, ++inflight);
      return disk.disk.remove(name).finally(() => inflight--);
    };
    await reopen({ disk: { ...disk.disk, remove } });
    await write(numbers(0, ROWS), undefined);
    expect(most).toBe(1);
  });
});

it('an unreadable sector is damage for a read, a merge, a scrub and a start, and writes go on', async () => {
  await write([0, 1], VALUE);
  const onCorruption = jest.fn();
  let isBad = false;
  const check = () => {
    if (isBad) throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' });
  };
  const openBad: Disk['open'] = async (name, options) => {
    const file = await disk.disk.open(name, options);
    if (name !== 't/00000001.table') return file;
    const [read, readInto] = [file.read.bind(file), file.readInto.bind(file)];
    file.read = (offset, length) => read(offset, length).finally(check);
    file.readInto = (offset, target) => {
      check();
      return readInto(offset, target);
    };
    return file;
  };
  const options = { disk: { ...disk.disk, open: openBad }, onCorruption };
  await reopen(options);
  isBad = true;
  expect(() => store.get(keyOf(0))).toThrow('00000001.table is unreadable');
  await write([1], VALUE);
  await write([2], VALUE);
  await expect(store.scrub(nextTurn)).rejects.toMatchObject({ kind: 'corrupt' });
  await expect(reopen(options)).rejects.toMatchObject({ kind: 'corrupt' });
  expect(onCorruption).toHaveBeenCalledTimes(4);
});
