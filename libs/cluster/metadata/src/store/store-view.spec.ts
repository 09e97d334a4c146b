import { silentLog, systemRandom } from '@synod/runtime';
import {
  DEFAULT_SETTINGS,
  reportCodec,
  reportKey,
  settingsCodec,
  settingsKey,
  STORE_VERSION,
  storeNodeCodec,
  storeNodeKey,
} from '../store-records';
import { ManualTime, MemoryCoordination } from '../testing';
import { type StoreChange, StoreView } from './store-view';

it('the default split size follows the lasting nodes and the data and wakes all shards, and a setting wins', async () => {
  const coordination = new MemoryCoordination();
  const settings = { ...DEFAULT_SETTINGS, storeVersion: STORE_VERSION };
  coordination.put(settingsKey(), settingsCodec.encode(settings));
  const view = new StoreView({ coordination, timers: new ManualTime(), random: systemRandom, log: silentLog });
  await view.waitFor(() => true);
  /** Returns the split size in MiB after a put, and whether the put concerns all shards. */
  const put = async (key: Buffer, value: Buffer) => {
    const changed = new Promise<StoreChange>((resolve) => view.onChange(resolve));
    await coordination.transaction({ compare: [], success: [{ kind: 'put', key, value }], failure: [] });
    const { shards } = await changed;
    return [view.splitLimits.splitBytes / 2 ** 20, shards === undefined];
  };
  const node = (nodeId: string) =>
    put(storeNodeKey(nodeId), storeNodeCodec.encode({ nodeId, incarnation: 'a', weight: 1, state: 'active' }));
  const set = (change: object) => put(settingsKey(), settingsCodec.encode({ ...settings, ...change }));
  const members = [{ nodeId: 'a', incarnation: 'a', replicaId: 1, learner: false }];
  const report = (shard: number, gibibytes: number) =>
    put(
      reportKey(shard),
      reportCodec.encode({ shard, version: 0, members, highestId: 1, leader: 'a', bytes: gibibytes * 2 ** 30 }),
    );
  // This report precedes the first use of the limits.
  expect(await report(0, 4)).toEqual([4_096, false]);
  for (const nodeId of ['a', 'b', 'c']) expect(await node(nodeId)).toEqual([4_096, false]);
  expect(await node('d')).toEqual([4_096, false]);
  expect(await set({ lastingNodes: 4 })).toEqual([512, true]);
  expect(await report(2, 1)).toEqual([512, false]);
  expect(await report(2, 3)).toEqual([1_024, true]);
  expect(await report(0, 1)).toEqual([512, true]);
  expect(await set({ lastingNodes: 4, replicas: 5 })).toEqual([4_096, true]);
  expect(await set({ splitBytes: 1 << 20 })).toEqual([1, true]);
  expect(await node('e')).toEqual([1, false]);
  view.close();
});
