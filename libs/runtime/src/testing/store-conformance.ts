import { compareBytes, successor } from '../bytes/byte-order';
import {
  type Entry,
  type KeyRange,
  type PointSnapshot,
  type PointStore,
  readRange,
  STORE_KEY_BYTES_MAX,
} from '../stores/point-store';
import { type Store, type StoreReader } from '../stores/store';

/** Contract test fixture: a store and a function that simulates a power cut. */
export interface StoreBench<S = Store> {
  /** Store without any keys. */
  readonly store: S;
  /** Simulates a power cut and returns the store to use afterwards. Only a simulated store actually loses its unflushed transactions. */
  readonly powerCut: () => Promise<S>;
}

/** Function that runs one test on a new store. */
export type RunOnStore<S = Store> = (scenario: (bench: StoreBench<S>) => Promise<void> | void) => Promise<void>;

/** Defines the contract tests of the `PointStore` interface. The spec of each implementation calls this function. */
export function describePointStore(name: string, run: RunOnStore<PointStore>): void {
  const on: On<PointStore> = (fact, scenario) => it(fact, () => run(scenario));
  describe(`${name} as a PointStore`, () => {
    describeEntries(on);
    describeAtomicity(on);
    describeFlushes(on);
    on('each snapshot equals a sorted map of its moment, during later writes and flushes', ({ store }) =>
      playSnapshots(store),
    );
  });
}

/** Defines the contract tests of the `Store` interface. The spec of each implementation calls this function. */
export function describeStore(name: string, run: RunOnStore): void {
  const on: On = (fact, scenario) => it(fact, () => run(scenario));
  describePointStore(name, run);
  describe(`${name} as a Store`, () => {
    describeRanges(on);
    describeTransactions(on);
    describeSnapshots(on);
    on('the store equals a sorted map under 1,000 random transactions', ({ store }) => playAgainstSortedMap(store));
  });
}

type On<S = Store> = (fact: string, scenario: (bench: StoreBench<S>) => Promise<void> | void) => void;

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const LAST = Buffer.alloc(STORE_KEY_BYTES_MAX + 1, 0xff);
const everything: KeyRange = { start: bytes(''), end: LAST };

function keysOf(entries: Iterable<Entry>): string[] {
  return Array.from(entries, ({ key }) => key.toString('latin1'));
}

function fill(store: PointStore, ...keys: readonly string[]): void {
  store.transaction((tx) => {
    for (const key of keys) tx.put(bytes(key), bytes(`${key}!`));
  });
}

function describeEntries(on: On<PointStore>): void {
  on('get returns the last value put, and nothing for a removed or missing key', ({ store }) => {
    fill(store, 'a', 'b', 'c');
    store.transaction((tx) => {
      tx.put(bytes('a'), bytes('again'));
      tx.remove(bytes('b'));
      tx.remove(bytes('missing'));
    });
    expect(store.get(bytes('a'))).toEqual(bytes('again'));
    expect(store.get(bytes('b'))).toBeUndefined();
    expect(store.get(bytes('c'))).toEqual(bytes('c!'));
    expect(store.get(bytes('missing'))).toBeUndefined();
  });

  on('keys have 1 to 1,900 bytes, and values up to several mebibytes', async ({ store }) => {
    const long = Buffer.alloc(STORE_KEY_BYTES_MAX, 0xfe);
    const large = Buffer.alloc(3 << 20, 0x5a);
    store.transaction((tx) => {
      tx.put(bytes('\0'), bytes(''));
      tx.put(long, large);
    });
    for (let look = 0; look < 2; look += 1) {
      expect(store.get(bytes('\0'))).toEqual(bytes(''));
      expect(store.get(long)?.equals(large)).toBe(true);
      const found = Array.from(await readRange(store, everything), ({ key, value }) => [key.length, value.length]);
      expect(found).toEqual([
        [1, 0],
        [STORE_KEY_BYTES_MAX, large.length],
      ]);
      await store.flush();
    }
  });

  on('keys of any other length are rejected', ({ store }) => {
    for (const key of [bytes(''), Buffer.alloc(STORE_KEY_BYTES_MAX + 1)]) {
      const refused = expect.objectContaining({ kind: 'invalid-argument' }) as Error;
      expect(thrownBy(() => store.get(key))).toEqual(refused);
      expect(thrownBy(() => store.transaction((tx) => tx.get(key)))).toEqual(refused);
      expect(thrownBy(() => store.transaction((tx) => tx.put(key, bytes('v'))))).toEqual(refused);
      expect(thrownBy(() => store.transaction((tx) => tx.remove(key)))).toEqual(refused);
    }
  });

  on('the store shares no buffer with its caller', async ({ store }) => {
    const [key, value] = [bytes('key'), bytes('value')];
    store.transaction((tx) => {
      tx.put(key, value);
      key.fill(0x7a);
      value.fill(0x7a);
    });
    const got = store.get(bytes('key'));
    const [entry] = await readRange(store, everything);
    fill(store, ...Array.from({ length: 200 }, (_, i) => `other${i}`));
    keysOf(await readRange(store, everything));
    store.transaction((tx) => tx.put(bytes('key'), bytes('VALUE')));
    expect(got).toEqual(bytes('value'));
    expect(entry).toEqual({ key: bytes('key'), value: bytes('value') });
    for (let look = 0; look < 2; look += 1) {
      const read = store.get(bytes('key'));
      const [first, second] = await readRange(store, everything);
      expect([read, first?.value, second?.value]).toEqual([bytes('VALUE'), bytes('VALUE'), bytes('other0!')]);
      for (const buffer of [read, first?.key, first?.value, second?.key, second?.value]) buffer?.fill(0);
      expect(store.get(bytes('key'))).toEqual(bytes('VALUE'));
      await store.flush();
    }
  });
}

function describeRanges(on: On): void {
  /** Defines two variants of a test: one on unflushed data and one on flushed data. */
  const onBoth = (
    fact: string,
    scenario: (store: Store, fill: (...keys: string[]) => Promise<void>) => Promise<void>,
  ): void => {
    on(fact, ({ store }) => scenario(store, async (...keys) => fill(store, ...keys)));
    on(`${fact}, once flushed`, ({ store }) =>
      scenario(store, async (...keys) => {
        fill(store, ...keys);
        await store.flush();
      }),
    );
  };

  onBoth('orders keys as unsigned bytes, a key before those that it begins', async (store, fill) => {
    await fill('\xff', 'b', 'ab', '\x7f', 'a', '\x80', 'a\0', '\0', 'a\xff', '\xff\xff');
    expect(keysOf(store.range(everything))).toEqual([
      '\0',
      'a',
      'a\0',
      'ab',
      'a\xff',
      'b',
      '\x7f',
      '\x80',
      '\xff',
      '\xff\xff',
    ]);
  });

  onBoth('includes the start of a range and excludes its end, forwards and in reverse', async (store, fill) => {
    await fill('a', 'b', 'c', 'd', 'e');
    const range = { start: bytes('b'), end: bytes('d') };
    expect(keysOf(store.range(range))).toEqual(['b', 'c']);
    expect(keysOf(store.range({ ...range, reverse: true }))).toEqual(['c', 'b']);
    const between = { start: bytes('aa'), end: bytes('dd') };
    expect(keysOf(store.range(between))).toEqual(['b', 'c', 'd']);
    expect(keysOf(store.range({ ...between, reverse: true }))).toEqual(['d', 'c', 'b']);
    const beyond = { start: bytes('c'), end: bytes('z') };
    expect(keysOf(store.range({ ...beyond, reverse: true }))).toEqual(['e', 'd', 'c']);
  });

  onBoth('finds nothing between bounds that are equal or crossed', async (store, fill) => {
    await fill('a', 'b', 'c');
    for (const reverse of [false, true]) {
      expect(keysOf(store.range({ start: bytes('b'), end: bytes('b'), reverse }))).toEqual([]);
      expect(keysOf(store.range({ start: bytes('c'), end: bytes('a'), reverse }))).toEqual([]);
      expect(keysOf(store.range({ start: bytes(''), end: bytes(''), reverse }))).toEqual([]);
      expect(keysOf(store.range({ start: bytes('x'), end: bytes('z'), reverse }))).toEqual([]);
    }
  });

  onBoth('stops at the limit', async (store, fill) => {
    await fill('a', 'b', 'c');
    expect(keysOf(store.range({ ...everything, limit: 2 }))).toEqual(['a', 'b']);
    expect(keysOf(store.range({ ...everything, limit: 2, reverse: true }))).toEqual(['c', 'b']);
    expect(keysOf(store.range({ ...everything, limit: 0 }))).toEqual([]);
    expect(keysOf(store.range({ ...everything, limit: 9 }))).toEqual(['a', 'b', 'c']);
  });

  onBoth('takes bounds longer than any key', async (store, fill) => {
    const longest = Buffer.alloc(STORE_KEY_BYTES_MAX, 0x61);
    await fill(longest.toString('latin1'));
    const past = Buffer.concat([successor(longest), Buffer.alloc(5_000, 0xff)]);
    expect(keysOf(store.range({ start: longest, end: past }))).toHaveLength(1);
    expect(keysOf(store.range({ start: successor(longest), end: past }))).toEqual([]);
    expect(keysOf(store.range({ start: bytes('a'), end: successor(longest), reverse: true }))).toHaveLength(1);
    expect(keysOf(store.range({ start: past, end: LAST }))).toEqual([]);
  });

  onBoth('can be left half-way, walked twice and walked side by side', async (store, fill) => {
    await fill('a', 'b', 'c');
    const range = store.range(everything);
    for (const { key } of range) {
      expect(key).toEqual(bytes('a'));
      break;
    }
    expect(keysOf(range)).toEqual(['a', 'b', 'c']);
    const pairs: string[] = [];
    for (const one of range) for (const other of range) pairs.push(`${one.key.toString()}${other.key.toString()}`);
    expect(pairs).toEqual(['aa', 'ab', 'ac', 'ba', 'bb', 'bc', 'ca', 'cb', 'cc']);
  });

  on('a range read of a closed store fails', async ({ store }) => {
    await store.close();
    expect(thrownBy(() => keysOf(store.range(everything)))).toBeDefined();
  });

  on('a transaction that commits during a range read of the store breaks an invariant', ({ store }) => {
    fill(store, 'a', 'b', 'c');
    const walk = (): void => {
      for (const { key } of store.range(everything)) store.transaction((tx) => tx.remove(key));
    };
    expect(thrownBy(walk)).toEqual(expect.objectContaining({ invariant: 'range-reads-one-version' }));
  });
}

function describeAtomicity(on: On<PointStore>): void {
  on('a transaction that throws changes nothing', async ({ store }) => {
    fill(store, 'a');
    const failure = new Error('no');
    const work = (): void =>
      store.transaction((tx) => {
        tx.put(bytes('b'), bytes('b'));
        tx.remove(bytes('a'));
        throw failure;
      });
    expect(thrownBy(work)).toBe(failure);
    expect(keysOf(await readRange(store, everything))).toEqual(['a']);
    fill(store, 'c');
    expect(keysOf(await readRange(store, everything))).toEqual(['a', 'c']);
  });

  on('nested transactions, and uses of a finished one, are rejected', async ({ store }) => {
    const nested = (): void => store.transaction(() => store.transaction((tx) => tx.put(bytes('a'), bytes('a'))));
    expect(thrownBy(nested)).toBeDefined();
    const late = store.transaction((tx) => tx);
    expect(thrownBy(() => late.put(bytes('a'), bytes('a')))).toBeDefined();
    expect(keysOf(await readRange(store, everything))).toEqual([]);
  });
}

function describeTransactions(on: On): void {
  on('a transaction reads its own writes', ({ store }) => {
    fill(store, 'a', 'b', 'c');
    const result = store.transaction((tx) => {
      tx.put(bytes('bb'), bytes('new'));
      tx.remove(bytes('a'));
      expect(tx.get(bytes('a'))).toBeUndefined();
      expect(tx.get(bytes('bb'))).toEqual(bytes('new'));
      expect(keysOf(tx.range(everything))).toEqual(['b', 'bb', 'c']);
      expect(keysOf(tx.range({ ...everything, reverse: true, limit: 2 }))).toEqual(['c', 'bb']);
      return 'result';
    });
    expect(result).toBe('result');
    expect(keysOf(store.range(everything))).toEqual(['b', 'bb', 'c']);
  });

  on('a transaction may remove and put while it reads a range', ({ store }) => {
    fill(store, 'a', 'b', 'c', 'e', 'g');
    const walked: string[] = [];
    store.transaction((tx) => {
      for (const { key } of tx.range(everything)) {
        walked.push(key.toString());
        tx.remove(key);
        if (walked.length === 2) {
          tx.remove(bytes('c'));
          tx.put(bytes('d'), bytes('ahead of the walk'));
          tx.put(bytes('aa'), bytes('behind the walk'));
        }
      }
    });
    expect(walked).toEqual(['a', 'b', 'd', 'e', 'g']);
    expect(keysOf(store.range(everything))).toEqual(['aa']);
  });

  on('a transaction may remove while it reads a range in reverse', ({ store }) => {
    fill(store, 'a', 'b', 'c', 'd');
    store.transaction((tx) => {
      for (const { key } of tx.range({ ...everything, reverse: true, limit: 3 })) tx.remove(key);
    });
    expect(keysOf(store.range(everything))).toEqual(['a']);
  });
}

function describeSnapshots(on: On): void {
  on('a snapshot stays the same during later transactions and flushes', async ({ store }) => {
    fill(store, 'a', 'b');
    await store.flush();
    fill(store, 'c');
    const snapshot = store.snapshot();
    const early = snapshot.range(everything)[Symbol.iterator]();
    const first = early.next().value as Entry;
    for (let round = 0; round < 5; round += 1) {
      store.transaction((tx) => {
        tx.remove(bytes('a'));
        tx.put(bytes('b'), bytes(`changed ${round}`));
        tx.put(bytes(`new ${round}`), Buffer.alloc(300_000));
      });
      await store.flush();
    }
    expect([first, ...{ [Symbol.iterator]: () => early }].map(({ key }) => key.toString())).toEqual(['a', 'b', 'c']);
    expect([...snapshot.range({ ...everything, start: bytes('b') })]).toEqual(
      ['b', 'c'].map((key) => ({ key: bytes(key), value: bytes(`${key}!`) })),
    );
    expect([snapshot.get(bytes('a')), snapshot.get(bytes('new 0'))]).toEqual([bytes('a!'), undefined]);
    snapshot.release();
    snapshot.release();
    expect(store.get(bytes('b'))).toEqual(bytes('changed 4'));
  });

  on('a snapshot shows the state after one transaction, not before the last flush', async ({ store }) => {
    const writeRound = (round: number): void =>
      store.transaction((tx) => {
        tx.put(bytes('rounds'), bytes(String(round)));
        for (let i = 0; i < 20; i += 1) tx.put(bytes(`${round}/${i}`), Buffer.alloc(300, i));
        tx.remove(bytes(`${round - 1}/0`));
      });
    for (let round = 1; round <= 3; round += 1) writeRound(round);
    await store.flush();
    writeRound(4);
    const snapshot = store.snapshot();
    const rounds = Number(snapshot.get(bytes('rounds')));
    expect(rounds).toBeGreaterThanOrEqual(3);
    const seen = keysOf(snapshot.range(everything));
    expect(seen).toHaveLength(1 + rounds * 20 - (rounds - 1));
    for (let round = 5; round <= 20; round += 1) {
      writeRound(round);
      await store.flush();
      expect(Number(snapshot.get(bytes('rounds')))).toBe(rounds);
      expect(keysOf(snapshot.range(everything))).toEqual(seen);
    }
    expect(keysOf(snapshot.range({ start: bytes('2/'), end: bytes('2/~'), limit: 3 }))).toEqual([
      '2/1',
      '2/10',
      '2/11',
    ]);
    snapshot.release();
    snapshot.release();
    expect(Number(store.get(bytes('rounds')))).toBe(20);
  });
}

function describeFlushes(on: On<PointStore>): void {
  on('flushed transactions survive a power cut, and no transaction survives in part', async ({ store, powerCut }) => {
    const writeRound = (round: number): void =>
      store.transaction((tx) => {
        tx.put(bytes('rounds'), bytes(String(round)));
        for (let i = 0; i < 20; i += 1) tx.put(bytes(`${round}/${i}`), Buffer.alloc(300, i));
      });
    for (let round = 1; round <= 5; round += 1) writeRound(round);
    await store.flush();
    for (let round = 6; round <= 9; round += 1) writeRound(round);
    const again = await powerCut();
    const rounds = Number(again.get(bytes('rounds')));
    expect(rounds).toBeGreaterThanOrEqual(5);
    expect(keysOf(await readRange(again, everything))).toHaveLength(1 + rounds * 20);
  });

  on('an empty store can be flushed, and the same state twice', async ({ store }) => {
    await store.flush();
    fill(store, 'a');
    await Promise.all([store.flush(), store.flush()]);
    await store.flush();
    expect(keysOf(await readRange(store, everything))).toEqual(['a']);
  });

  on('transactions commit during a flush', async ({ store }) => {
    for (let round = 0; round < 20; round += 1) {
      fill(store, `before${round}`);
      const flushed = store.flush();
      fill(store, `during${round}`);
      await flushed;
    }
    expect(keysOf(await readRange(store, everything))).toHaveLength(40);
  });

  on('every call on a closed store fails', async ({ store }) => {
    fill(store, 'a');
    await store.close();
    expect(thrownBy(() => store.get(bytes('a')))).toBeDefined();
    expect(thrownBy(() => store.snapshot())).toBeDefined();
    expect(thrownBy(() => fill(store, 'b'))).toBeDefined();
    await expect(store.flush()).rejects.toBeDefined();
  });
}

/** Runs random transactions. Reads each snapshot a few transactions after it was taken. */
async function playSnapshots(store: PointStore): Promise<void> {
  const below = xorshift(20_261_225);
  const randomKey = (): string => String.fromCharCode(...Array.from({ length: 1 + below(2) }, () => 0x55 * below(4)));
  const model = new Map<string, Buffer>();
  const open: [PointSnapshot, Map<string, Buffer>][] = [];
  for (let round = 0; round < 200; round += 1) {
    store.transaction((tx) => {
      for (const key of Array.from({ length: below(6) }, randomKey)) {
        if (below(2) === 0 && model.delete(key)) tx.remove(bytes(key));
        else {
          model.set(key, bytes(`${round}`));
          tx.put(bytes(key), bytes(`${round}`));
        }
        expect(tx.get(bytes(key))).toEqual(model.get(key));
      }
    });
    if (below(10) === 0) await store.flush();
    open.push([store.snapshot(), new Map(model)]);
    for (const [snapshot, expected] of open.splice(0, below(5) === 0 ? open.length : 0)) {
      const [start, end, limit] = [randomKey(), randomKey(), below(12)];
      const found: Entry[] = [];
      for await (const entry of snapshot.range({ start: bytes(start), end: bytes(end), limit })) found.push(entry);
      const keys = [...expected.keys()].filter((key) => key >= start && key < end).sort();
      expect(found).toEqual(keys.slice(0, limit).map((key) => ({ key: bytes(key), value: expected.get(key) })));
      expect(snapshot.get(bytes(start))).toEqual(expected.get(start));
      const value = { bytes: bytes(''), start: 0, end: 0 };
      const exists = snapshot.locate(bytes(end), value);
      expect(exists ? value.bytes.subarray(value.start, value.end) : undefined).toEqual(expected.get(end));
      snapshot.release();
      snapshot.release();
    }
  }
}

/** Runs random reads and writes on the store and on a sorted map, and compares the results. */
async function playAgainstSortedMap(store: Store): Promise<void> {
  const model = new Map<string, string>();
  const below = xorshift(20_260_101);
  const randomKey = (): string =>
    String.fromCharCode(...Array.from({ length: 1 + below(3) }, () => [0, 1, 0x61, 0xff][below(4)] ?? 0));
  for (let round = 0; round < 1_000; round += 1) {
    const before = new Map(model);
    const aborts = below(8) === 0;
    const work = (): void =>
      store.transaction((tx) => {
        for (let i = below(6); i > 0; i -= 1) {
          const key = randomKey();
          if (below(3) === 0) {
            model.delete(key);
            tx.remove(bytes(key));
          } else {
            const value = `${round}.${i}`.repeat(below(40));
            model.set(key, value);
            tx.put(bytes(key), bytes(value));
          }
          compareWithMap(tx, model, [randomKey(), randomKey()], below);
        }
        if (aborts) throw new RangeError('aborted');
      });
    if (aborts) {
      expect(thrownBy(work)).toBeInstanceOf(RangeError);
      model.clear();
      for (const [key, value] of before) model.set(key, value);
    } else work();
    compareWithMap(store, model, [randomKey(), randomKey()], below);
    // Wait for only some of the flushes. The other flushes overlap with the next transactions.
    const flushed = below(10) === 0 ? store.flush() : undefined;
    if (below(2) === 0) await flushed;
  }
  await store.flush();
  compareWithMap(store, model, ['', '\xff\xff\xff\xff'], () => 0);
}

function compareWithMap(
  reader: StoreReader,
  model: ReadonlyMap<string, string>,
  bounds: [string, string],
  below: (bound: number) => number,
): void {
  const [start, end] = [bytes(bounds[0]), bytes(bounds[1])];
  if (start.length > 0) expect(reader.get(start)?.toString('latin1')).toBe(model.get(bounds[0]));
  const inside = [...model].filter(
    ([key]) => compareBytes(start, bytes(key)) <= 0 && compareBytes(bytes(key), end) < 0,
  );
  inside.sort(([a], [b]) => compareBytes(bytes(a), bytes(b)));
  const reverse = below(2) === 1;
  if (reverse) inside.reverse();
  const limit = below(12) || 1_000;
  const found = Array.from(reader.range({ start, end, reverse, limit }), ({ key, value }) => [
    key.toString('latin1'),
    value.toString('latin1'),
  ]);
  expect(found).toEqual(inside.slice(0, limit));
}

/** Returns a random number generator that gives the same numbers on every run (Marsaglia, "Xorshift RNGs", 2003). */
function xorshift(seed: number): (bound: number) => number {
  let state = seed;
  return (bound) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) % bound;
  };
}

function thrownBy(work: () => unknown): unknown {
  try {
    work();
  } catch (error) {
    return error;
  }
  return undefined;
}
