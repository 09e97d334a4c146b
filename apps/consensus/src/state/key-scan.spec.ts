import { put, remove, StateBench, txn, under } from '../testing/state-bench';
import { scanKeys } from './key-scan';
import { prefixRangeEnd } from './span';

const SPAN = { start: Buffer.from('k/'), end: prefixRangeEnd(Buffer.from('k/')) };

function withTombstones(count: number): StateBench {
  const bench = new StateBench();
  bench.apply(
    txn(
      [],
      Array.from({ length: count }, (_, at) => put(`k/${at}`, '')),
    ),
  );
  bench.apply(remove('k/', 'k0'));
  return bench;
}

function rowsRead({ machine: { keySpace }, store }: StateBench, age = 0n): number {
  const { revision } = keySpace.meta(store);
  return [...scanKeys(keySpace, store, SPAN, revision - age, revision)].length;
}

it.each([500, 5_000])('a scan skips %i tombstones that a transaction has read, also after more holders', (count) => {
  const bench = withTombstones(count);
  bench.apply(txn([], [put('k/2-holder', ''), under('k/')]));
  for (let holder = 0; holder < 300; holder++) {
    bench.put(`k/${holder}-later`, '');
    bench.remove(`k/${holder}-later`);
  }
  expect(rowsRead(bench)).toBeLessThan(50);
  expect(rowsRead(bench, 3n)).toBeLessThan(50);
  expect(bench.list('k/')).toEqual(['k/2-holder=']);
});

it('a read of an old revision sees keys whose deletions are no longer recent', () => {
  const bench = withTombstones(5_000);
  expect(bench.list('k/')).toEqual([]);
  expect(bench.list('k/', { revision: 2n })).toHaveLength(5_000);
});

it('a range has all keys after more creations among tombstones than there is room for runs', () => {
  const bench = withTombstones(100);
  bench.list('k/');
  bench.apply(
    txn(
      [],
      Array.from({ length: 9_000 }, (_, at) => put(`k/${at}+`, '')),
    ),
  );
  expect(bench.list('k/')).toHaveLength(9_000);
});

it.each([1, 2, 3, 4])('scans of present states, past revisions and old snapshots hide no key (seed %i)', (seed) => {
  const below = (bound: number): number => (seed = (seed * 48_271) % 0x7fff_ffff) % bound;
  const bench = withTombstones(300);
  const { store } = bench;
  const { keySpace } = bench.machine;
  const live = new Set<string>();
  const states = [{ revision: 3n, keys: [] as string[], rows: store.snapshot() }];
  for (let step = 0; step < 400; step++) {
    const key = live.size > below(12) ? ([...live][below(live.size)] as string) : `k/${below(400)}`;
    const existed = live.delete(key);
    if (!existed) live.add(key);
    const { revision } = existed ? bench.remove(key) : bench.put(key, '');
    states.push({ revision, keys: [...live].sort(), rows: store.snapshot() });
    if (below(10) > 0) continue;
    const old = states[below(states.length)] as (typeof states)[number];
    const found = [...scanKeys(keySpace, old.rows, SPAN, old.revision, old.revision)];
    expect(found.filter(({ latest }) => latest.version > 0n).map((row) => row.key.toString())).toEqual(old.keys);
    expect(bench.list('k/', { revision: old.revision })).toEqual(old.keys.map((each) => `${each}=`));
    expect(bench.list('k/')).toEqual([...live].sort().map((each) => `${each}=`));
  }
});
