import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openDisk, type PointStore, systemTimers } from '@synod/runtime';
import { MemoryStore } from '@synod/runtime/testing';
import * as fc from 'fast-check';
import { DEFAULT_SIZES } from '../tables/sizes';
import { TableStore } from '../tables/table-store';
import { type Drop, Drops } from './drops';
import { mergedPage } from './merged-page';
import { SizeEstimate } from './sizes/size-estimate';
import { storedPages, VersionCursor } from './stored-reads';
import { type ScanEntry, Versions } from './versions';
import { droppedRows, garbageBelow, removeVersion } from './garbage';
import { keysChangedAfter, visitWrites } from './changes';
import { surveyRange } from './sizes/survey';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const EMPTY = bytes('');
const KEYS = ['a', 'ab', 'b', 'c', 'cc'];
const LARGE = 'x'.repeat(600);
const ALL = { start: EMPTY, end: undefined, limit: 100, bytesMax: 1 << 20, reverse: false, keysOnly: false };

class Bench {
  readonly versions = new Versions(bytes('p'));

  constructor(readonly store: PointStore = new MemoryStore()) {}

  put(key: string, ts: bigint, value: string | undefined): void {
    const stored = value === undefined ? undefined : bytes(value);
    this.store.transaction((tx) => this.versions.put(tx, bytes(key), ts, stored, value === 'due' ? 99n : undefined));
  }

  drop(drop: Drop): void {
    this.store.transaction((tx) => this.versions.putDrops(tx, new Drops([...this.versions.drops.all, drop])));
  }

  async collect(floor: bigint): Promise<void> {
    const { store, versions } = this;
    for await (const { garbage } of garbageBelow(versions, store, floor, 2))
      for (const id of garbage) store.transaction((tx) => removeVersion(versions, tx, id));
    for (const drop of versions.drops.all.filter(({ ts }) => ts <= floor))
      for await (const hidden of droppedRows(versions, store, drop, 2))
        for (const id of hidden) store.transaction((tx) => removeVersion(versions, tx, id));
    store.transaction((tx) => versions.putDrops(tx, new Drops(versions.drops.all.filter(({ ts }) => ts > floor))));
  }

  /** Returns the results of all kinds of reads at a timestamp. */
  async readsAt(timestamp: bigint, start: Buffer, end: Buffer | undefined): Promise<unknown> {
    const { store, versions } = this;
    const options = { ...ALL, start, end, timestamp };
    const plain = ({ key, value, version, deadline }: ScanEntry) => ({ key, value, version, deadline });
    const parts = { prefix: EMPTY, list: ['a', 'c'].map((key) => ({ start: key, end: `${key}z` })) };
    const pages = [
      await versions.page(store, options),
      await mergedPage(store, [versions], options),
      await mergedPage(store, [versions], { ...options, reverse: true }),
      ...(await storedPages(store, versions, [options, { ...options, parts }], { ...options, pause: () => undefined })),
    ];
    const suffixes = KEYS.map((key) => ({ bytes: bytes(key), start: 0, end: key.length }));
    const cursor = new VersionCursor(store, versions, timestamp, EMPTY, suffixes);
    const located: unknown[] = [];
    while (located.length < KEYS.length) {
      const row = cursor.next();
      if (row instanceof Promise) await row;
      else located.push(row?.keep());
    }
    cursor.close();
    return {
      pages: pages.map(({ entries }) => entries.map(plain)),
      located,
      points: await Promise.all(KEYS.map((key) => versions.readAt(store, bytes(key), timestamp))),
      changed: await Array.fromAsync(keysChangedAfter(versions, store, timestamp, start, end)),
    };
  }

  async newest(): Promise<unknown> {
    const { store, versions } = this;
    const snapshot = store.snapshot();
    const size = await new SizeEstimate(versions, store, snapshot, () => undefined).sizeOfRange(ALL);
    snapshot.release();
    const keys = KEYS.map(bytes).map((key) => [
      versions.newest(store, key),
      versions.newestTimestamp(store, key),
      versions.liveTimestamp(store, key),
      versions.newestDeadline(store, key),
    ]);
    return { size, keys, pieces: await surveyRange(versions, store, { ...ALL, pieceBytes: 1 }) };
  }

  rows(): unknown[] {
    return [...(this.store as MemoryStore).range({ start: bytes('p'), end: bytes('q') })];
  }
}

const dropOf = (start: string, end: string, ts: bigint, isVacant: boolean): Drop => ({
  start: bytes(start),
  end: bytes(end),
  upTo: ts - 1n,
  ts,
  isVacant,
});

// Invariant `drop-equals-tombstones`.
it('a store with drops reads, and ends with the same rows, as one that deletes key by key', async () => {
  const key = fc.constantFrom(...KEYS);
  const step = fc.oneof(
    { weight: 5, arbitrary: fc.record({ key, value: fc.constantFrom('v', 'due', LARGE, undefined) }) },
    {
      weight: 2,
      arbitrary: fc.record({ start: key, end: fc.constantFrom(...KEYS, 'z'), age: fc.constantFrom(1, 1, 4) }),
    },
    { weight: 1, arbitrary: fc.record({ floorAge: fc.nat(4) }) },
  );
  const steps = fc.array(step, { maxLength: 25, size: 'max' });
  const range = fc.tuple(fc.constantFrom('', ...KEYS), fc.constantFrom(undefined, 'cc', 'z'));
  const property = fc.property(steps, range, async (schedule, [start, end]) => {
    const [real, twin] = [new Bench(), new Bench()];
    let [ts, floor] = [10n, 10n];
    for (const each of schedule) {
      ts++;
      if ('key' in each) for (const bench of [real, twin]) bench.put(each.key, ts, each.value);
      else if ('floorAge' in each) {
        if (ts - BigInt(each.floorAge) > floor) floor = ts - BigInt(each.floorAge);
        for (const bench of [real, twin]) await bench.collect(floor);
      } else if (each.start < each.end) {
        const upTo = ts - BigInt(each.age);
        real.drop({ ...dropOf(each.start, each.end, ts, each.age === 1), upTo });
        for (const name of KEYS.filter((name) => each.start <= name && name < each.end))
          if ((twin.versions.liveTimestamp(twin.store, bytes(name)) ?? ts) <= upTo) twin.put(name, ts, undefined);
      }
    }
    expect(await real.newest()).toEqual(await twin.newest());
    for (let at = floor; at <= ts; at++) {
      const read = (bench: Bench) => bench.readsAt(at, bytes(start), end === undefined ? end : bytes(end));
      expect(await read(real)).toEqual(await read(twin));
    }
    for (const bench of [real, twin]) await bench.collect(ts);
    expect(real.rows()).toEqual(twin.rows());
  });
  await fc.assert(property, { numRuns: 200 });
});

it('a page that has taken its snapshot shows no dropped key, even if the drop is freed before the page is read', async () => {
  const bench = new Bench();
  bench.put('a', 1n, 'v');
  bench.drop(dropOf('a', 'b', 2n, true));
  const { promise: slice, resolve } = Promise.withResolvers<void>();
  const page = bench.versions.page(bench.store, { ...ALL, timestamp: 2n, slice });
  await bench.collect(2n);
  resolve();
  expect((await page).entries).toEqual([]);
});

it('a key that is written between the search and the removal of dropped rows stays', async () => {
  const bench = new Bench();
  const { store, versions } = bench;
  bench.put('a', 1n, LARGE);
  bench.drop(dropOf('a', 'b', 2n, true));
  const hidden = (await Array.fromAsync(droppedRows(versions, store, dropOf('a', 'b', 2n, true), 9))).flat();
  bench.put('a', 3n, 'new');
  for (const id of hidden) store.transaction((tx) => removeVersion(versions, tx, id));
  expect([hidden.length, versions.newest(store, bytes('a'))?.version]).toEqual([1, 3n]);
});

it('the writes of a span include the hidden versions, and no deletion by a drop', async () => {
  const bench = new Bench();
  for (const [key, ts] of [
    ['a', 1n],
    ['b', 2n],
  ] as const)
    bench.put(key, ts, 'v');
  bench.drop(dropOf('a', 'c', 3n, true));
  bench.put('b', 4n, 'v');
  const visits: string[] = [];
  const span = { ...ALL, afterTs: 0n, throughTs: 9n };
  await visitWrites(bench.versions, bench.store, span, (key, ts) => visits.push(`${key.toString()}${ts}`));
  expect(visits).toEqual(['a1', 'b4', 'b2']);
});

it('a read passes no row of a vacant drop, and those of a refilled drop only once', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-drops-'));
  const store = await TableStore.open({
    disk: openDisk(folder),
    timers: systemTimers,
    folder: 't',
    sizes: DEFAULT_SIZES,
  });
  try {
    const bench = new Bench(store);
    for (let number = 10_000; number < 13_000; number++) bench.put(`b${number}`, 1n, 'v');
    for (const key of ['a', 'c']) bench.put(key, 1n, 'v');
    bench.drop(dropOf('b', 'c', 2n, true));
    const hiding = jest.spyOn(Drops.prototype, 'hiding');
    const read = async (timestamp: bigint) => {
      hiding.mockClear();
      const { entries } = await mergedPage(store, [bench.versions], { ...ALL, timestamp });
      return { keys: entries.map(({ key }) => key.toString()), searches: hiding.mock.calls.length };
    };
    const vacant = await read(2n);
    bench.put('b11000', 3n, 'new');
    const [first, second, old] = [await read(3n), await read(3n), await read(1n)];
    expect([vacant.keys, first.keys, second.keys]).toEqual([
      ['a', 'c'],
      ['a', 'b11000', 'c'],
      ['a', 'b11000', 'c'],
    ]);
    expect(vacant.searches).toBeLessThan(10);
    expect(first.searches).toBeGreaterThan(2_999);
    expect(second.searches).toBeLessThan(300);
    expect(old.keys).toHaveLength(100);
  } finally {
    await store.close();
    rmSync(folder, { recursive: true });
  }
});

it('the row of drops in format 1 stays readable, and is written the same', () => {
  const sample = Buffer.from(
    '0102016101620000000000000001000000000000000201016201630000000000000003000000000000000400',
    'hex',
  );
  const all = [dropOf('a', 'b', 2n, true), dropOf('b', 'c', 4n, false)];
  expect(Drops.decode(sample).all).toEqual(all);
  expect(new Drops(all).encode()).toEqual(sample);
  expect(() => Drops.decode(Buffer.of(2, 0))).toThrow('a later release');
});
