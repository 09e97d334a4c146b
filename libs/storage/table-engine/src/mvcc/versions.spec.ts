import * as fc from 'fast-check';
import { MemoryStore } from '@synod/runtime/testing';
import { type ScanEntry, Versions } from './versions';
import { garbageBelow, removeVersion } from './garbage';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const versions = new Versions(bytes('p'));
const ALL = { start: bytes(''), end: undefined, timestamp: 9n, limit: 100, bytesMax: 1 << 20 };
const LARGE = 'x'.repeat(600);

/**
 * Returns a store with the given writes, at the timestamps 1, 2, 3 and so on.
 * @param earlier number of initial writes to store in the layout of earlier releases
 */
function storeWith(writes: readonly (readonly [string, string | undefined])[], earlier = 0): MemoryStore {
  const store = new MemoryStore();
  store.transaction((tx) => {
    for (const neighbour of ['o', 'q']) new Versions(bytes(neighbour)).put(tx, bytes('a'), 1n, bytes('foreign'));
    writes.forEach(([key, value], index) =>
      versions[index < earlier ? 'putTwice' : 'put'](
        tx,
        bytes(key),
        BigInt(index + 1),
        value === undefined ? undefined : bytes(value),
      ),
    );
  });
  return store;
}

const rowsOf = (store: MemoryStore) => [...store.range({ start: bytes('p'), end: bytes('q') })];

it('every value is stored once', () => {
  const store = storeWith([LARGE, 'small', 'v'].map((value) => ['k', value]));
  expect(rowsOf(store).map(({ value }) => value.length)).toEqual([9 + 1, 9 + 5, 9, 600]);
});

it('the duplicate of a version stays if the key is overwritten after the search', async () => {
  const store = storeWith([['k', 'old']], 1);
  for await (const { garbage } of garbageBelow(versions, store, 1n, 10)) {
    expect(garbage).toMatchObject([{ kind: 'copy' }]);
    store.transaction((tx) => versions.put(tx, bytes('k'), 2n, bytes('new')));
    for (const id of garbage) store.transaction((tx) => removeVersion(versions, tx, id));
  }
  expect(await versions.readAt(store, bytes('k'), 1n)).toEqual({ value: bytes('old'), version: 1n });
});

it('a read needs a snapshot only if the key has changed since the timestamp of the read', async () => {
  const store = storeWith([
    ['k', 'old'],
    ['k', LARGE],
  ]);
  const snapshot = jest.spyOn(store, 'snapshot');
  expect(await versions.readAt(store, bytes('k'), 2n)).toEqual({ value: bytes(LARGE), version: 2n });
  expect(await versions.readAt(store, bytes('missing'), 2n)).toBeUndefined();
  expect(snapshot).not.toHaveBeenCalled();
  expect(await versions.readAt(store, bytes('k'), 1n)).toEqual({ value: bytes('old'), version: 1n });
  expect(snapshot).toHaveBeenCalledTimes(1);
});

it('timestamps beyond 2^53 are not rounded', async () => {
  const [store, timestamp] = [new MemoryStore(), (1_790_000_000_000n << 18n) | 5n];
  for (const at of [timestamp, timestamp + 1n]) store.transaction((tx) => versions.put(tx, bytes('k'), at, bytes('v')));
  expect(await versions.readAt(store, bytes('k'), timestamp - 1n)).toBeUndefined();
  expect(await versions.readAt(store, bytes('k'), timestamp)).toMatchObject({ version: timestamp });
});

it('a page ends early in a long run of deleted keys', async () => {
  const store = storeWith(Array.from({ length: 20_001 }, (_, index) => [`${100_000 + index}`, undefined]));
  expect(await versions.page(store, { ...ALL, timestamp: 99_999n })).toEqual({ entries: [], resume: bytes('120000') });
});

it('a page ends at its size limit and has at least one entry', async () => {
  const store = storeWith(['a', 'b', 'c'].map((key) => [key, 'x'.repeat(50)]));
  const pages = await Promise.all([1, 52, 999].map((bytesMax) => versions.page(store, { ...ALL, bytesMax })));
  expect(pages.map(({ entries, resume }) => `${entries.length}${resume?.toString() ?? ''}`)).toEqual(['1b', '2c', '3']);
});

it('reads and pages equal those of a list of all writes', async () => {
  const anyKey = fc.array(fc.constantFrom('a', '\0', '\xff'), { maxLength: 3 }).map((parts) => parts.join(''));
  const anyWrites = fc.array(fc.tuple(anyKey, fc.constantFrom(undefined, '', 'v', LARGE)), {
    maxLength: 60,
    size: 'max',
  });
  const anyRead = fc.record({
    start: anyKey,
    end: fc.option(anyKey),
    at: fc.nat(60),
    limit: fc.integer({ min: 1, max: 4 }),
  });
  const property = fc.property(anyWrites, anyRead, fc.nat(30), async (writes, { start, end, at, limit }, earlier) => {
    const store = storeWith(writes, earlier);
    const all = writes.map(
      ([key, text], index) =>
        [key, { value: text === undefined ? undefined : bytes(text), version: BigInt(index + 1) }] as const,
    );
    const visible = new Map(all.slice(0, at));
    expect(versions.newest(store, bytes(start))).toEqual(new Map(all).get(start));
    expect(await versions.readAt(store, bytes(start), BigInt(at))).toEqual(visible.get(start));
    const options = { ...ALL, end: end === null ? undefined : bytes(end), timestamp: BigInt(at), limit };
    const paged: ScanEntry[] = [];
    for (let from: Buffer | undefined = bytes(start); from !== undefined;) {
      const page = await versions.page(store, { ...options, start: from });
      expect(page.entries.length).toBeLessThanOrEqual(limit);
      paged.push(...page.entries);
      from = page.resume;
    }
    const expected = [...visible]
      .filter(([key, { value }]) => value !== undefined && key >= start && (end === null || key < end))
      .sort(([a], [b]) => (a < b ? -1 : 1));
    expect(paged).toEqual(expected.map(([key, version]) => ({ key: bytes(key), ...version })));
  });
  await fc.assert(property, { numRuns: 200 });
});

it('collection changes no read at or above the floor, and leaves only the rows that such reads need', async () => {
  const keys = ['a', 'ab', 'b'];
  const write = fc.tuple(fc.constantFrom(...keys), fc.constantFrom('small', LARGE, undefined));
  await fc.assert(
    fc.property(
      fc.array(write),
      fc.nat(10),
      fc.integer({ min: 1, max: 4 }),
      fc.nat(10),
      async (writes, floor, pageRows, lead) => {
        const earlier = Math.min(lead, floor);
        const store = storeWith(writes, earlier);
        const read = () =>
          Promise.all([floor, floor + 1, 99].map((ts) => versions.page(store, { ...ALL, timestamp: BigInt(ts) })));
        const before = await read();
        for await (const { garbage } of garbageBelow(versions, store, BigInt(floor), pageRows)) {
          for (const id of garbage) store.transaction((tx) => removeVersion(versions, tx, id));
          expect(await read()).toEqual(before);
        }
        const needed = new MemoryStore();
        writes.forEach(([key, value], index) => {
          const isOverwritten = writes.slice(index + 1, floor).some(([other]) => other === key);
          if (index < floor && (isOverwritten || value === undefined)) return;
          needed.transaction((tx) =>
            versions.put(tx, bytes(key), BigInt(index + 1), value === undefined ? undefined : bytes(value)),
          );
        });
        expect(rowsOf(store)).toEqual(rowsOf(needed));
      },
    ),
  );
});
