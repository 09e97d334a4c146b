import { copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type BlockCodec, openDisk, readRange, systemCompression, systemTimers } from '@synod/runtime';
import { describeStore } from '@synod/runtime/testing';
import { type Engine, ModelRun } from '../testing/model-run';
import { SmallDisk } from '../testing/small-disk';
import { Gaps } from './gaps';
import { RangeMerge } from './merges/range-merge';
import { Table } from './table';
import { TableStore, type TableStoreOptions } from './table-store';

const SMALL = {
  memtableBytes: 64 << 10,
  tableBytes: 16 << 10,
  blockBytes: 512,
  stepBytes: 8 << 10,
  residentBytes: 0,
  cacheBytes: 0,
};
const bytes = (text: string) => Buffer.from(text);
const ALL = { start: bytes(''), end: bytes('~') };
const onCorruption = jest.fn();
let root = '';
let store: TableStore;

const open = (more: Partial<TableStoreOptions> = {}) =>
  TableStore.open({ disk: openDisk(root), timers: systemTimers, folder: 't', sizes: SMALL, onCorruption, ...more });
const tableFiles = () =>
  readdirSync(join(root, 't'))
    .filter((name) => name.endsWith('.table'))
    .map((name) => join(root, 't', name));
const diskBytes = () => tableFiles().reduce((sum, file) => sum + statSync(file).size, 0);
const keyOf = (index: number) => bytes(`row/${String(index).padStart(6, '0')}`);

async function reopen(more: Partial<TableStoreOptions> = {}) {
  await store.close();
  return (store = await open(more));
}

async function write(from: number, to: number, value: Buffer | undefined, step = 1) {
  store.transaction((tx) => {
    for (let index = from; index < to; index += step) {
      if (value === undefined) tx.remove(keyOf(index));
      else tx.put(keyOf(index), value);
    }
  });
  await store.flush();
  await store.settle();
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-tables-'));
  store = await open();
  onCorruption.mockClear();
});

afterEach(async () => {
  await store.close();
  rmSync(root, { recursive: true });
});

describeStore('TableStore', async (scenario) => scenario({ store, powerCut: reopen }));

it('point reads of a snapshot that move forward fetch many blocks at once, and a step back keeps those blocks', async () => {
  const valueOf = (index: number) => Buffer.alloc(400, index);
  store.transaction((tx) => {
    for (let index = 0; index < 120; index++) tx.put(keyOf(index), valueOf(index));
  });
  await store.flush();
  await reopen();
  const read = jest.spyOn(Table.prototype, 'read');
  const [first, second] = [store.snapshot(), store.snapshot()];
  const readAll = (indexes: readonly number[]): number => {
    read.mockClear();
    for (const index of indexes) expect(first.get(keyOf(index))).toEqual(valueOf(index));
    return read.mock.calls.length;
  };
  expect(readAll(Array.from({ length: 120 }, (_, index) => index))).toBeLessThan(25);
  expect(readAll([118, 0, 119])).toBe(1);
  // Another snapshot overwrites the shared buffers.
  for (const index of [0, 2, 4, 6]) expect(second.get(keyOf(index))).toEqual(valueOf(index));
  expect(readAll([118])).toBe(1);
  read.mockRestore();
  for (const snapshot of [first, second]) snapshot.release();
});

describe('against a model', () => {
  const play = async (seed: number, wrap = (engine: Engine) => engine, more: Partial<TableStoreOptions> = {}) => {
    await store.close();
    const sizes = { keys: 1_500, writes: 10_000, batch: 100, flips: 4 };
    const run = new ModelRun({
      open: async () =>
        wrap(
          await open({ sizes: { ...SMALL, residentBytes: 48 << 10, cacheBytes: 32 << 10, largeTables: 3 }, ...more }),
        ),
      folder: join(root, 't'),
      seed,
      ...sizes,
    });
    await run.play();
    return run.counts;
  };

  it.each([1, 2])('seed %i gets right answers, or none while a bit is flipped', async (seed) =>
    expect((await play(seed)).refusals).toBeGreaterThan(4),
  );

  it.each([3, 4])('seed %i does so with compressed tables on a cold disk', async (seed) => {
    const compress = jest.spyOn(systemCompression, 'compress');
    let nowUs = 0;
    const more = {
      compression: systemCompression,
      mayCompress: true,
      // Merges then meet tables of both formats.
      codec: (): BlockCodec => (compress.mock.calls.length % 2 === 0 ? 'deflate' : 'zstd'),
      clock: { monotonicUs: () => (nowUs += 500) },
    };
    expect((await play(seed, undefined, more)).refusals).toBeGreaterThan(4);
    expect(compress.mock.calls.length).toBeGreaterThan(10);
  });

  afterEach(() => jest.restoreAllMocks());

  it('on a disk that keeps filling, range merges make room again under held snapshots', async () => {
    await store.close();
    const merges = jest.spyOn(RangeMerge.prototype, 'run');
    const small = new SmallDisk(openDisk(root));
    const reserveBytes = 20 * SMALL.tableBytes;
    small.capacityBytes = reserveBytes + (256 << 10);
    const rarest = (): number => Math.min(run.counts.fullDisks, run.counts.drops, merges.mock.calls.length / 10);
    const run: ModelRun = new ModelRun({
      needsMore: () => rarest() <= 2 && run.counts.writes < 60_000,
      open: () => open({ disk: small.disk, freeBytes: small.freeBytes, reserveBytes }),
      isFull: async () => (await small.freeBytes()) < reserveBytes,
      folder: join(root, 't'),
      seed: 3,
      keys: 4_000,
      writes: 15_000,
      batch: 100,
      flips: 0,
    });
    await run.play();
    expect(rarest()).toBeGreaterThan(2);
  });

  it('an engine whose gaps ignore later puts is caught', async () => {
    jest.spyOn(Gaps.prototype, 'put').mockReturnValue();
    await expect(play(1)).rejects.toThrow('wrong answer');
  });

  it('an engine that reports a damaged row as absent is caught', async () => {
    const lenient = (engine: Engine) => {
      const get = engine.get.bind(engine);
      engine.get = (key) => {
        try {
          return get(key);
        } catch {
          return undefined;
        }
      };
      return engine;
    };
    await expect(play(1, lenient)).rejects.toThrow(/wrong answer .* is absent/);
  });

  it('an engine whose snapshots see later writes is caught', async () => {
    const leaky = (engine: Engine) => {
      const snapshot = engine.snapshot.bind(engine);
      engine.snapshot = () => Object.assign(snapshot(), { get: (key: Uint8Array) => engine.get(key) });
      return engine;
    };
    await expect(play(1, leaky)).rejects.toThrow('wrong answer');
  });
});

describe('damage', () => {
  const readAll = async () => {
    await reopen();
    for (let index = 0; index < 4; index++) store.get(keyOf(index));
  };

  it('a change of any byte in any file is found before an answer depends on it', async () => {
    await write(0, 3, bytes('value'));
    for (const file of [...tableFiles(), join(root, 't', 'MANIFEST')]) {
      const sound = readFileSync(file);
      for (const [at, byte] of sound.entries()) {
        writeFileSync(file, Buffer.from(sound).fill(byte ^ 4, at, at + 1));
        await expect(readAll()).rejects.toMatchObject({ kind: 'corrupt' });
      }
      writeFileSync(file, sound);
    }
    await readAll();
  });

  it('an intact but older table in the place of a newer one is found', async () => {
    await write(0, 3, bytes('old'));
    copyFileSync(tableFiles()[0]!, join(root, 'old'));
    await write(0, 3, bytes('new'));
    copyFileSync(join(root, 'old'), tableFiles().at(-1)!);
    expect(() => store.get(keyOf(1))).toThrow(/the block at offset 0 of \d+\.table has a wrong checksum/);
    expect(onCorruption).toHaveBeenCalledTimes(1);
  });

  it.each([
    ['a missing table', () => rmSync(tableFiles()[0]!)],
    ['an empty table', () => writeFileSync(tableFiles()[0]!, '')],
    ['a missing manifest', () => rmSync(join(root, 't', 'MANIFEST'))],
    ['an empty manifest', () => writeFileSync(join(root, 't', 'MANIFEST'), '')],
  ])('%s fails the scrub and the next start', async (_, damage) => {
    await write(0, 3, bytes('value'));
    damage();
    await expect(store.scrub(nextTurn)).rejects.toMatchObject({ kind: 'corrupt' });
    await expect(reopen()).rejects.toMatchObject({ kind: 'corrupt' });
  });

  it('an existing store is not replaced by an empty one', async () => {
    rmSync(join(root, 't'), { recursive: true });
    await expect(reopen({ mode: 'existing' })).rejects.toThrow('MANIFEST is missing');
  });

  it('a compaction that meets a damaged block reports it, and the store takes further writes', async () => {
    await write(0, 3, bytes('value'));
    const [file = ''] = tableFiles();
    writeFileSync(file, readFileSync(file, 'latin1').replace('value', 'valve'), 'latin1');
    for (let round = 0; round < 40; round++) await write(1, 3, bytes(`round ${round}`));
    expect(onCorruption).toHaveBeenCalledTimes(1);
    expect(store.get(keyOf(1))).toEqual(bytes('round 39'));
    expect(() => store.get(keyOf(0))).toThrow('wrong checksum');
    expect(tableFiles().length).toBeLessThan(12);
  });
});

describe('space', () => {
  const VALUE = Buffer.alloc(1_000);

  it('overwrites keep the store below one and a half times its rows', async () => {
    await write(0, 200, VALUE);
    const sizes = [];
    for (let round = 0; round < 40; round++) {
      await write((round * 10) % 200, ((round * 10) % 200) + 10, VALUE);
      sizes.push(diskBytes());
    }
    expect(Math.max(...sizes)).toBeLessThan(1.5 * 200 * VALUE.length);
  });

  it('removals from before a restart count towards the next compaction', async () => {
    await write(0, 200, VALUE);
    await write(0, 200, undefined, 7);
    expect(diskBytes()).toBeGreaterThan(200 * VALUE.length);
    await reopen();
    await write(1, 200, undefined, 7);
    expect(diskBytes()).toBeLessThan(154 * VALUE.length);
  });

  it('few removals free their space if the disk is nearly full', async () => {
    await reopen({ freeBytes: async () => 100_000 });
    await write(0, 200, VALUE);
    await write(0, 20, undefined);
    expect(diskBytes()).toBeLessThan(190 * VALUE.length);
  });

  it('a flush waits for room instead of filling the disk, while reads go on', async () => {
    let free = SMALL.tableBytes;
    const freeBytes = jest.fn(async () => free);
    await reopen({ freeBytes });
    const written = write(0, 10, VALUE);
    while (freeBytes.mock.calls.length < 3) await new Promise((resolve) => setTimeout(resolve, 10));
    expect([tableFiles(), store.get(keyOf(0))]).toEqual([[], VALUE]);
    free = Infinity;
    await written;
    expect(tableFiles()).toHaveLength(1);
  });

  it('a store closes while a flush waits for room', async () => {
    await reopen({ freeBytes: async () => 0 });
    store.transaction((tx) => tx.put(keyOf(0), VALUE));
    const flushed = store.flush();
    await reopen();
    await flushed;
    expect(store.get(keyOf(0))).toEqual(VALUE);
  });

  it('a snapshot keeps its files until its release', async () => {
    await write(0, 200, VALUE);
    const snapshot = store.snapshot();
    await write(0, 200, undefined);
    expect([...snapshot.range(ALL)]).toHaveLength(200);
    snapshot.release();
    await store.settle();
    expect(tableFiles()).toEqual([]);
  });

  it('new keys cause no merge of the whole store', async () => {
    await write(0, 200, VALUE);
    const first = tableFiles();
    store.transaction((tx) => {
      for (let index = 0; index < 200; index += 2) tx.put(Buffer.concat([keyOf(index), bytes('+')]), VALUE);
    });
    await write(0, 1, VALUE);
    expect(tableFiles().slice(0, first.length)).toEqual(first);
  });

  it('tables of keys that are written in order are never copied', async () => {
    await write(0, 34, VALUE);
    const first = tableFiles();
    for (let round = 1; round < 8; round++) await write(34 * round, 34 * round + 34, VALUE);
    expect(tableFiles().slice(0, first.length)).toEqual(first);
    expect(await readRange(store, ALL)).toHaveLength(8 * 34);
  });
});

it('a long read with `for await` lets other work run, also while it only passes removed keys', async () => {
  store.transaction((tx) => {
    for (let index = 0; index < 200; index++) tx.remove(keyOf(index));
  });
  const other = jest.fn();
  setImmediate(other);
  expect(await readRange(store, ALL)).toEqual([]);
  expect(other).toHaveBeenCalled();
});

it('many range reads merge the runs that they enter, and a few do not', async () => {
  for (const first of [0, 1, 2]) {
    store.transaction((tx) => {
      for (let index = first; index < 90; index += 3) tx.put(keyOf(index), Buffer.alloc(100, index));
    });
    await store.flush();
  }
  const rows = await readRange(store, ALL);
  await store.settle();
  expect(tableFiles()).toHaveLength(3);
  for (let read = 0; read < 1_024; read++) await readRange(store, { ...ALL, limit: 1 });
  await store.settle();
  expect(tableFiles()).toHaveLength(1);
  expect(await readRange(store, ALL)).toEqual(rows);
});

it('of the tables that nobody has read, only the newest are in memory', async () => {
  await reopen({ sizes: { ...SMALL, residentBytes: 20_000 } });
  await write(0, 200, Buffer.alloc(1_000));
  await write(200, 201, bytes('new'));
  for (const file of tableFiles()) writeFileSync(file, '');
  expect(store.get(keyOf(200))).toEqual(bytes('new'));
  expect(() => store.get(keyOf(100))).toThrow('wrong checksum');
});

it('a snapshot fetches a block once for neighbouring keys, and again after another read has replaced the block', async () => {
  store.transaction((tx) => {
    for (let index = 0; index < 100; index++) tx.put(keyOf(index), Buffer.alloc(100, index));
  });
  await store.flush();
  await store.settle();
  const reads = jest.spyOn(Table.prototype, 'read');
  const snapshot = store.snapshot();
  for (let index = 0; index < 100; index++) expect(snapshot.get(keyOf(index))).toEqual(Buffer.alloc(100, index));
  // A block holds five of these records.
  expect(reads.mock.calls.reduce((sum, [{ low, high }]) => sum + high - low, 0)).toBe(20);
  store.get(keyOf(0));
  expect(snapshot.get(keyOf(99))).toEqual(Buffer.alloc(100, 99));
  snapshot.release();
  reads.mockRestore();
});

it('a read-only store keeps its transactions in memory', async () => {
  await write(0, 3, bytes('old'));
  await reopen({ mode: 'read-only' });
  await write(0, 1_000, Buffer.alloc(100));
  expect(await readRange(store, ALL)).toHaveLength(1_000);
  expect((await readRange(await reopen(), ALL)).map(({ value }) => String(value))).toEqual(['old', 'old', 'old']);
});
