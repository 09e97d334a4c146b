import { ORDERED_SPAN, placeOfSlot } from '@synod/messages';
import { DEFAULT_SETTINGS, STORE_VERSION, type StoreNode, type StoreSettings } from '../store-records';
import { Growth, splitsForNodes } from './growth';
import type { SpannedState } from './shard-outlines';

function aStore(nodeCount: number, shardCount: number, settings: Partial<StoreSettings> = {}): SpannedState {
  const folders = Array.from({ length: nodeCount }, (_, at) => ({ nodeId: `s${at}`, incarnation: 'a' }));
  return {
    settings: { ...DEFAULT_SETTINGS, storeVersion: STORE_VERSION, autoSplits: true, ...settings },
    nodes: folders.map((folder) => ({ ...folder, weight: 1, state: 'active' })),
    running: folders.map((folder) => ({ ...folder, service: 'storage-shard', address: 'm:1' })),
    shards: Array.from({ length: shardCount }, (_, shard) => ({
      report: { shard, version: 0, members: [], highestId: 3, leader: 's0', bytes: 0 },
      target: undefined,
    })),
    descriptors: [],
  };
}

it.each([
  [3, 1],
  [4, 8],
  [5, 8],
  [6, 16],
  [10, 16],
  [11, 32],
])('%i nodes need %i hashed shards', (nodeCount, shardCount) => {
  expect([1, 2, 4, 8, 16, 32].find((count) => splitsForNodes(aStore(nodeCount, count)).length === 0)).toBe(shardCount);
});

it('a shard splits for nodes only with auto', () => {
  expect(splitsForNodes(aStore(5, 1))).toEqual([{ shard: 0, cut: placeOfSlot(8_192) }]);
  expect(splitsForNodes(aStore(5, 1, { autoSplits: undefined }))).toEqual([]);
});

it('nodes that are down, or needed for the replicas, cause no split', () => {
  const store = aStore(5, 1);
  expect(splitsForNodes({ ...store, running: store.running.slice(2) })).toEqual([]);
  expect(splitsForNodes(aStore(5, 1, { replicas: 5 }))).toEqual([]);
});

it('a large shard splits for nodes only in its turn', () => {
  const dueShards = (bytes: number, pending: boolean): number[] => {
    const store = aStore(5, 4);
    const shards = store.shards.map(({ report }) => ({ report: { ...report, bytes }, target: undefined }));
    const root = { shard: 2, version: 1, members: [], ...ORDERED_SPAN };
    const child = { ...root, shard: 3, start: `${root.start}b/`, parent: 2, pending };
    return new Growth().observe({ ...store, shards, descriptors: [root, child] }, 0).splits.map(({ shard }) => shard);
  };
  expect(dueShards(2 ** 33, true)).toEqual([]);
  expect(dueShards(2 ** 33, false)).toEqual([0, 1]);
  expect(dueShards(2 ** 20, true)).toEqual([0, 1]);
});

describe('the number of lasting nodes', () => {
  const GRACE_US = 1_000 * DEFAULT_SETTINGS.graceMs;
  const [four, counted] = [aStore(4, 1, { autoSplits: undefined }), aStore(4, 1, { lastingNodes: 4 })];
  const oneDown = (store: SpannedState): SpannedState => ({ ...store, running: store.running.slice(1) });
  const withFirst = (change: Partial<StoreNode>): SpannedState => ({
    ...counted,
    nodes: counted.nodes.with(0, { ...counted.nodes[0]!, ...change }),
  });

  // A new planner sees the states half a grace time apart.
  it.each<[string, SpannedState[], number | undefined]>([
    ['omits a new node', [aStore(3, 1), four, four], undefined],
    ['has a new node after the grace time, despite a restart', [four, oneDown(four), four], 4],
    ['has one of two new nodes at once', [aStore(5, 1)], 4],
    ['omits the replacement of a dead node', [four, oneDown(four), oneDown(four)], undefined],
    ['outlasts an election and a restart', [oneDown(counted)], 4],
    ['falls when a node drains', [withFirst({ state: 'draining' })], undefined],
    ['falls when a node is gone', [oneDown(withFirst({ gone: true }))], undefined],
  ])('%s', (_name, states, count) => {
    const growth = new Growth();
    expect(states.map((state, at) => growth.observe(state, (at * GRACE_US) / 2).lastingNodes).at(-1)).toBe(count);
  });
});
