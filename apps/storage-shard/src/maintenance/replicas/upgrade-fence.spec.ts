import { DEFAULT_SETTINGS, settingsCodec, settingsKey, StoreView } from '@synod/metadata';
import { ManualTime, MemoryCoordination } from '@synod/metadata/testing';
import { peerProtocolAt, silentLog, systemRandom } from '@synod/runtime';
import type { TaskNode } from './shard-replicas';
import { fenceOlderReleases } from './upgrade-fence';

it.each([
  { versions: [7], protocols: [9] },
  { versions: [8], protocols: [10] },
  { versions: [7, 8], protocols: [9, 10] },
  { versions: [4, 7, 8], protocols: [9, 10] },
])('the store versions $versions fence out the peers below $protocols', async ({ versions, protocols }) => {
  const [coordination, time] = [new MemoryCoordination(), new ManualTime()];
  const store = new StoreView({ coordination, timers: time, random: systemRandom, log: silentLog });
  const [fenced, recorded]: [number[], number[]] = [[], []];
  const replicas = { rejectPeersBelow: (version: number) => void fenced.push(peerProtocolAt(version, 'storage')) };
  const options = {
    recordStoreVersion: (version: number) => Promise.resolve(void recorded.push(version)),
    failed: jest.fn(),
  };
  fenceOlderReleases({ options, routing: { store }, replicas } as unknown as TaskNode).catch(options.failed);
  for (const storeVersion of versions) {
    coordination.put(settingsKey(), settingsCodec.encode({ ...DEFAULT_SETTINGS, storeVersion }));
    await time.advance(1_000_000);
    expect(store.supports('tagged-messages')).toBe(storeVersion >= 8);
  }
  expect(fenced).toEqual(protocols);
  expect(recorded).toEqual(versions.filter((version) => version >= 7));
  expect(options.failed).not.toHaveBeenCalled();
});
