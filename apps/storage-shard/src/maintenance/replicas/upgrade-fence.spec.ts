import { DEFAULT_SETTINGS, settingsCodec, settingsKey, StoreView } from '@synod/metadata';
import { ManualTime, MemoryCoordination } from '@synod/metadata/testing';
import { silentLog, storagePeerProtocol, systemRandom } from '@synod/runtime';
import type { TaskNode } from './shard-replicas';
import { fenceOlderReleases } from './upgrade-fence';

it.each([
  { versions: [1, 4], protocols: [6] },
  { versions: [2, 4], protocols: [4, 6] },
  { versions: [3, 4], protocols: [5, 6] },
  { versions: [4, 5], protocols: [6, 7] },
  { versions: [5, 6], protocols: [7, 8] },
  { versions: [6, 7], protocols: [8, 9] },
  { versions: [1, 2, 3], protocols: [4, 5] },
])('the store versions $versions fence out the peers below $protocols', async ({ versions, protocols }) => {
  const [coordination, time] = [new MemoryCoordination(), new ManualTime()];
  const store = new StoreView({ coordination, timers: time, random: systemRandom, log: silentLog });
  const [fenced, recorded]: [number[], number[]] = [[], []];
  const replicas = { rejectPeersBelow: (version: number) => void fenced.push(storagePeerProtocol(version)) };
  const options = {
    recordStoreVersion: (version: number) => Promise.resolve(void recorded.push(version)),
    failed: jest.fn(),
  };
  fenceOlderReleases({ options, routing: { store }, replicas } as unknown as TaskNode).catch(options.failed);
  for (const storeVersion of versions) {
    coordination.put(settingsKey(), settingsCodec.encode({ ...DEFAULT_SETTINGS, storeVersion }));
    await time.advance(1_000_000);
    expect(store.supports('values-stored-once')).toBe(storeVersion >= 3);
    expect(store.supports('joint-configurations')).toBe(storeVersion >= 4);
  }
  expect(fenced).toEqual(protocols);
  expect(recorded).toEqual(versions.filter((version) => version > 1));
  expect(options.failed).not.toHaveBeenCalled();
});
