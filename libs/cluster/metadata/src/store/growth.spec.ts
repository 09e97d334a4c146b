import { placeOfSlot } from '@synod/messages';
import { DEFAULT_SETTINGS, STORE_VERSION, type StoreSettings } from '../store-records';
import { splitsForNodes } from './growth';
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

it('a shard splits for nodes only with auto, and after a finished upgrade', () => {
  expect(splitsForNodes(aStore(5, 1))).toEqual([{ shard: 0, cut: placeOfSlot(8_192) }]);
  expect(splitsForNodes(aStore(5, 1, { autoSplits: undefined }))).toEqual([]);
  expect(splitsForNodes(aStore(5, 1, { storeVersion: 4 }))).toEqual([]);
});

it('nodes that are down, or needed for the replicas, cause no split', () => {
  const store = aStore(5, 1);
  expect(splitsForNodes({ ...store, running: store.running.slice(2) })).toEqual([]);
  expect(splitsForNodes(aStore(5, 1, { replicas: 5 }))).toEqual([]);
});
