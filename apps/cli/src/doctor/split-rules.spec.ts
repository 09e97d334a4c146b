import { ORDERED_SPAN, placeOfSlot } from '@synod/messages';
import { DEFAULT_SETTINGS, type ShardReport, type SpannedState, STORE_VERSION } from '@synod/metadata';
import { dueSplits, heldSplits } from './split-rules';

/** Returns a store with the hashed shards 0 and 1, the ordered shard 2, and shard 3, to which shard 0 is splitting. */
function aStore(report: Partial<ShardReport> = {}, nodeCount = 3): SpannedState {
  const folders = Array.from({ length: nodeCount }, (_, index) => ({ nodeId: `s${index}`, incarnation: 'a' }));
  const members = folders.slice(0, 3).map((folder, index) => ({ ...folder, replicaId: index + 1, learner: false }));
  return {
    settings: { ...DEFAULT_SETTINGS, storeVersion: STORE_VERSION, lastingNodes: nodeCount },
    nodes: folders.map((folder) => ({ ...folder, weight: 1, state: 'active' })),
    running: folders.map((folder) => ({ ...folder, service: 'storage-shard', address: 'm:1' })),
    shards: [0, 1, 2, 3].map((shard) => ({
      report: { shard, version: 0, members, highestId: 3, leader: 's0', bytes: 0, ...report },
      target: undefined,
    })),
    descriptors: [
      { shard: 2, version: 1, members, ...ORDERED_SPAN },
      { shard: 3, version: 1, members, start: placeOfSlot(9), end: placeOfSlot(8_192), parent: 0, pending: true },
    ],
  };
}

function withAuto(store: SpannedState, splitBytes?: number): SpannedState {
  return { ...store, settings: { ...store.settings, autoSplits: true, splitBytes } };
}

const healthy = aStore();

it.each<[RegExp, SpannedState]>([
  [/^$/, healthy],
  [/^1 of 3 hashed shards are larger than 512 MiB.*shards split 1"/, aStore({ bytes: 2 ** 30 }, 4)],
  [/^1 of 3 hashed shards are larger than 1.* GiB/, aStore({ bytes: 2 ** 31 }, 4)],
  [/^$/, aStore({ bytes: 2 ** 30 })],
  [/^$/, aStore({ bytes: 2 ** 34 })],
  [/^1 of 3 hashed shards are larger than 16.* GiB/, aStore({ bytes: 2 ** 34 + 1 })],
  [/^$/, withAuto(aStore({ bytes: 2 ** 35 }))],
  [/^1 hashed shard grew to over 32.* GiB without a split: 1\. /, withAuto(aStore({ bytes: 2 ** 35 + 1 }))],
  [/^$/, withAuto(aStore({ bytes: 2 ** 34 }, 4))],
  [/^1 hashed shard grew to over 16.* GiB/, withAuto(aStore({ bytes: 2 ** 34 + 1 }, 4))],
  [/^1 hashed shard grew to over 2.* GiB/, withAuto(aStore({ bytes: 2 ** 32 }), 2 ** 30)],
  [/^$/, { ...aStore({ bytes: 2 ** 33, load: 10_001 }, 4), settings: { ...healthy.settings, autoSplits: true } }],
  [/^1 of 3 hashed shards serve over 10000.*shards split 1"/, aStore({ load: 10_001 })],
  [/^4 storage nodes could lead.*shards split 1"/, aStore({}, 4)],
  [/^1 split cannot go on, because moves are paused/, { ...healthy, settings: { ...healthy.settings, paused: true } }],
  [/because rows are disputed/, aStore({ dispute: { keys: 1, wholeShard: false } })],
  [/because the replica on s0 does not run/, { ...healthy, running: healthy.running.slice(1) }],
  [/because the disk of s0 is full/, { ...healthy, running: healthy.running.map((node) => ({ ...node, full: true })) }],
])('the doctor says %s about splits', (text, store) => {
  const findings = [...dueSplits(store), ...heldSplits(store)];
  expect(findings.map(({ what, advice }) => `${what} ${advice}`).join()).toMatch(text);
});
