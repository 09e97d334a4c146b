import * as fc from 'fast-check';
import type { ShardReport } from '../store-records';
import { aStorageNode, ModelStore } from '../testing/model-store';

const MIB = 1 << 20;
const FEW_RUNS = { numRuns: 25 };

function aStore(nodeCount: number, shardCount: number, zoneCount = nodeCount): ModelStore {
  const nodes = Array.from({ length: nodeCount }, (_, at) => aStorageNode(`s${at}`, { zone: `z${at % zoneCount}` }));
  const store = new ModelStore(shardCount, nodes);
  store.settle();
  return store;
}

function publish(store: ModelStore, change: (report: ShardReport) => Partial<ShardReport>): void {
  store.shards = store.shards.map(({ report, target }) => ({ report: { ...report, ...change(report) }, target }));
}

function totals({ nodes, shards }: ModelStore, part: (report: ShardReport, nodeId: string) => number): number[] {
  return nodes.map(({ nodeId }) => shards.reduce((sum, { report }) => sum + part(report, nodeId), 0));
}

const holds = ({ members }: ShardReport, id: string): number => Number(members.some(({ nodeId }) => nodeId === id));
const bytesOf = (store: ModelStore): number[] => totals(store, (report, id) => holds(report, id) * report.bytes);
const loadsOf = (store: ModelStore): number[] =>
  totals(store, ({ leader, load = 0 }, id) => (leader === id ? load : 0));
const leadersOf = ({ shards }: ModelStore): string => shards.map(({ report }) => report.leader).join();
const peak = (values: number[]): number => (Math.max(...values) * values.length) / values.reduce((a, b) => a + b);

/** Plans until no leader changes. Fails if a choice of leaders comes back. */
function settleLeaders(store: ModelStore): void {
  const seen: string[] = [];
  while (leadersOf(store) !== seen.at(-1)) {
    expect(seen).not.toContain(leadersOf(store));
    seen.push(leadersOf(store));
    store.step();
  }
}

describe('shards of unequal size', () => {
  function withFullNode(bytes: number): ModelStore {
    const store = aStore(9, 64);
    publish(store, (report) => ({ bytes: holds(report, 's0') * bytes }));
    return store;
  }

  it('spread over the nodes, and stay there while their estimates vary by a tenth', () => {
    const store = withFullNode(500 * MIB);
    expect(peak(bytesOf(store))).toBe(3);
    store.settle();
    expect(peak(bytesOf(store))).toBeLessThan(1.25);
    const { copies } = store;
    for (let round = 0; round < 6; round++) {
      publish(store, ({ shard, bytes }) => ({ bytes: bytes && (475 + 25 * ((shard + round) % 3)) * MIB }));
      store.settle();
    }
    expect(store.copies).toBe(copies);
  });

  it('stay in place if they are small, if a node is down, or if moves are paused', () => {
    const [small, degraded, paused] = [withFullNode(100 * MIB), withFullNode(500 * MIB), withFullNode(500 * MIB)];
    degraded.stop('s8');
    paused.settings.paused = true;
    expect([small, degraded, paused].map((store) => store.step())).toEqual([false, false, false]);
  });

  const stores = fc.tuple(
    fc.integer({ min: 4, max: 10 }),
    fc.integer({ min: 3, max: 5 }),
    fc.array(fc.constantFrom(0, 0, 10, 200, 512, 3_000), { minLength: 32, maxLength: 32 }),
  );

  /** Settles a store whose moves end out of order, and checks its placement. Returns the number of copies. */
  function settle([nodeCount, zoneCount, mebibytes]: [number, number, number[]]): number {
    const store = aStore(nodeCount, 32, zoneCount);
    const counts = totals(store, holds);
    publish(store, ({ shard }) => ({ bytes: mebibytes[shard]! * MIB }));
    for (let step = 0; step < 12; step++) store.step((shard) => shard % 3 === step >> 2);
    store.settle();
    expect(totals(store, holds)).toEqual(counts);
    for (const { report } of store.shards)
      expect(new Set(report.members.map(({ nodeId }) => Number(nodeId.slice(1)) % zoneCount)).size).toBe(3);
    return store.copies;
  }

  it('settle with the same numbers of replicas and with distinct zones, in whatever order the moves end', async () => {
    let copies = 0;
    const settles = fc.property(stores, (sizes) => void (copies += settle(sizes)));
    await fc.assert(settles, FEW_RUNS);
    expect(copies).toBeGreaterThan(FEW_RUNS.numRuns);
  });

  // The seed is fixed, because no planner keeps this limit for all sizes: see the next test.
  it('usually settle with fewer copies than there are shards', async () => {
    const isCheap = fc.property(stores, (sizes) => settle(sizes) < 32);
    await fc.assert(isCheap, { ...FEW_RUNS, seed: 1 });
  });

  it('take no needless copy if they need many', () => {
    const empty = [0, 5, 8, 9, 13, 18, 26, 27, 28, 29];
    const mebibytes = Array.from({ length: 32 }, (_, shard): number => (empty.includes(shard) ? 0 : 200));
    mebibytes[22] = 3_000;
    // Of all placements that need no further swap, the nearest differs in 40 replicas.
    expect(settle([9, 3, mebibytes])).toBe(40);
  });
});

describe('shards of unequal load', () => {
  it.each([
    [3, 16, 2],
    [30, 256, 2],
  ])('get leaders on different nodes (%i nodes, %i shards)', (nodeCount, shardCount, busyMax) => {
    const store = aStore(nodeCount, shardCount);
    publish(store, ({ leader }) => ({ load: leader === 's0' ? 2_000 : undefined }));
    settleLeaders(store);
    expect(Math.max(...loadsOf(store))).toBeLessThanOrEqual(busyMax * 2_000);
    expect(store.copies).toBe(0);
  });

  it('keep their leaders under a light load, and if a single shard is busy', () => {
    const store = aStore(3, 16);
    const before = leadersOf(store);
    publish(store, ({ leader }) => ({ load: leader === 's0' ? 150 : undefined }));
    settleLeaders(store);
    publish(store, ({ shard }) => ({ load: shard === 0 ? 50_000 : undefined }));
    settleLeaders(store);
    expect(leadersOf(store)).toBe(before);
  });

  it('settle without a busier node, and keep their leaders when the load ends', async () => {
    const loads = fc.array(fc.constantFrom(0, 0, 0, 200, 1_500, 9_000), { minLength: 64, maxLength: 64 });
    const settles = fc.property(fc.integer({ min: 3, max: 20 }), loads, (nodeCount, rates) => {
      const store = aStore(nodeCount, 64);
      publish(store, ({ shard }) => ({ load: rates[shard] }));
      const before = Math.max(...loadsOf(store));
      settleLeaders(store);
      expect(Math.max(...loadsOf(store))).toBeLessThanOrEqual(before);
      const leaders = leadersOf(store);
      publish(store, () => ({ load: undefined }));
      store.step();
      expect(leadersOf(store)).toBe(leaders);
    });
    await fc.assert(settles, FEW_RUNS);
  });
});
