import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Entry, type KeyRange, openDisk, type PointStore, systemTimers } from '@synod/runtime';
import { MemoryStore } from '@synod/runtime/testing';
import * as fc from 'fast-check';
import { DEFAULT_SIZES } from '../tables/sizes';
import { TableStore } from '../tables/table-store';
import { mergedPage, type MergedPageOptions } from './merged-page';
import { type ScanPage, Versions } from './versions';

const SOURCES = [1, 2, 3].map((prefix) => new Versions(Buffer.of(prefix)));
const ALL: MergedPageOptions = {
  start: Buffer.alloc(0),
  end: undefined,
  timestamp: 1n << 40n,
  limit: 20,
  bytesMax: 1 << 20,
  reverse: false,
  keysOnly: false,
};

const keyOf = (number: number): Buffer => Buffer.from(String(number).padStart(5, '0'));

/** Writes each value at its position in the list, counted from 1. */
function storeWith(writes: readonly (readonly [number, string | undefined])[]): MemoryStore {
  const store = new MemoryStore();
  store.transaction((transaction) =>
    writes.forEach(([key, value], index) => {
      SOURCES[key % 3]?.put(
        transaction,
        keyOf(key),
        BigInt(index + 1),
        value === undefined ? value : Buffer.from(value),
      );
    }),
  );
  return store;
}

/** Returns a view of a store that counts the rows that are read. */
function counting(store: MemoryStore) {
  const counts = { rows: 0, gets: 0 };
  const snapshot = () => {
    const inner = store.snapshot();
    return {
      get: (key: Uint8Array) => {
        counts.gets++;
        return inner.get(key);
      },
      release: () => inner.release(),
      *range(range: KeyRange): Iterable<Entry> {
        for (const entry of inner.range(range)) {
          counts.rows++;
          yield entry;
        }
      },
    };
  };
  return { counts, store: { snapshot } as unknown as PointStore };
}

it('pages in both directions equal a sorted copy of the past, and the last page is known to be the last', async () => {
  const write = fc.tuple(fc.nat(15), fc.option(fc.constantFrom('', 'a', 'b'.repeat(600)), { nil: undefined }));
  const options = fc.record({
    from: fc.nat(8),
    to: fc.nat(16),
    at: fc.nat(40),
    limit: fc.integer({ min: 1, max: 5 }),
    reverse: fc.boolean(),
    keysOnly: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(write, { maxLength: 40, size: 'max' }), options, async (writes, { from, to, at, ...rest }) => {
      const expected = [...new Map(writes.slice(0, at))]
        .filter(([key, value]) => key >= from && key < to && value !== undefined)
        .sort(([a], [b]) => (rest.reverse ? b - a : a - b))
        .map(([key, value]) => `${keyOf(key).toString()}=${rest.keysOnly ? '' : value}`);
      const store = storeWith(writes);
      const found: string[] = [];
      for (let range = { start: keyOf(from), end: keyOf(to) }; ;) {
        const { entries, resume } = await mergedPage(store, SOURCES, {
          ...ALL,
          ...rest,
          ...range,
          timestamp: BigInt(at),
        });
        found.push(...entries.map(({ key, value }) => `${key.toString()}=${value.toString()}`));
        expect(resume !== undefined).toBe(found.length < expected.length);
        if (resume === undefined) break;
        range = rest.reverse ? { ...range, end: Buffer.concat([resume, Buffer.of(0)]) } : { ...range, start: resume };
      }
      expect(found).toEqual(expected);
    }),
  );
});

it.each([false, true])(
  'a page reads its rows and one more of each source, whatever the range holds (reverse: %s)',
  async (reverse) => {
    const { store, counts } = counting(storeWith(Array.from({ length: 3_000 }, (_, key) => [key, 'x'.repeat(600)])));
    await mergedPage(store, SOURCES, { ...ALL, reverse });
    expect(counts).toEqual({ rows: 23, gets: 20 });
    await mergedPage(store, SOURCES, { ...ALL, reverse, keysOnly: true });
    expect(counts).toEqual({ rows: 46, gets: 20 });
  },
);

it.each([0, 1 << 20])(
  'pages of tables equal those of a model, also after later writes and merges (resident: %d)',
  async (residentBytes) => {
    const root = mkdtempSync(join(tmpdir(), 'synod-pages-'));
    const sizes = { ...DEFAULT_SIZES, blockBytes: 512, tableBytes: 4_096, stepBytes: 4_096, residentBytes };
    const tables = await TableStore.open({ disk: openDisk(root), timers: systemTimers, folder: 't', sizes });
    const [actual, expected]: [ScanPage[], ScanPage[]] = [[], []];
    try {
      for (const [store, pages] of [
        [tables, actual],
        [new MemoryStore(), expected],
      ] as const)
        for (let time = 1; time <= 3_000; time++) {
          const key = (time * 37) % 701;
          const value = time % 5 === 0 ? undefined : Buffer.alloc(time % 13 === 0 ? 600 : time % 20, time);
          const deadline = value !== undefined && time % 7 === 0 ? 9_999n : undefined;
          store.transaction((to) => SOURCES[key % 3]?.put(to, keyOf(key), BigInt(time), value, deadline));
          if (time % 11 === 0) store.transaction((to) => to.remove((SOURCES[key % 3] as Versions).rowOf(keyOf(key))));
          if (time % 400 === 0) await store.flush();
          if (time % 75 !== 0) continue;
          const range = { start: keyOf(key >> 1), end: keyOf(key), reverse: time % 2 === 0 };
          pages.push(await mergedPage(store, SOURCES, { ...ALL, ...range, timestamp: BigInt(time - 50), limit: 150 }));
        }
    } finally {
      await tables.close();
      rmSync(root, { recursive: true });
    }
    expect(actual).toEqual(expected);
  },
);

it('a source counts as empty only if it has no live key at the time of the page or later', async () => {
  const store = storeWith([
    [0, 'a'],
    [1, 'a'],
    [0, undefined],
    [2, 'a'],
  ]);
  expect((await mergedPage(store, SOURCES, { ...ALL, timestamp: 3n })).emptySources).toEqual([SOURCES[0]]);
});

// Invariant `skipped-keys-have-no-past`.
it('a page finds every old key among many newer ones, whatever their lengths and histories', async () => {
  const key = fc.oneof(fc.nat(60), fc.integer({ min: 100_000, max: 100_030 }), fc.constant(30));
  const writes = (maxLength: number) =>
    fc.array(fc.tuple(key, fc.constantFrom('a', 'b', undefined)), { maxLength, size: 'max' });
  await fc.assert(
    fc.property(writes(40), writes(600), fc.boolean(), async (old, newer, reverse) => {
      const options = { ...ALL, limit: 100, reverse, timestamp: BigInt(old.length) };
      const { entries } = await mergedPage(storeWith([...old, ...newer]), SOURCES, options);
      expect(entries).toEqual((await mergedPage(storeWith(old), SOURCES, options)).entries);
    }),
  );
});

it.each([
  { reverse: false, writesPerKey: 1, rangesMax: 18 },
  { reverse: true, writesPerKey: 1, rangesMax: 18 },
  { reverse: false, writesPerKey: 2, rangesMax: 90 },
  { reverse: true, writesPerKey: 2, rangesMax: 90 },
])(
  'a page passes thousands of newer keys with few range reads, and says that it is behind: %j',
  async ({ reverse, writesPerKey, rangesMax }) => {
    const store = storeWith(Array.from({ length: 5_000 * writesPerKey }, (_, index) => [index % 5_000, 'x']));
    const snapshot = store.snapshot();
    const range = jest.spyOn(snapshot, 'range');
    jest.spyOn(store, 'snapshot').mockReturnValue(snapshot);
    const page = await mergedPage(store, SOURCES, { ...ALL, timestamp: 0n, reverse });
    expect(page).toMatchObject({ entries: [], behind: true, resume: keyOf(reverse ? 903 : 4_096) });
    expect(range.mock.calls.length).toBeLessThanOrEqual(rangesMax);
  },
);
