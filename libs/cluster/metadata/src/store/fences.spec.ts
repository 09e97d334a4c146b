import { DEFAULT_SETTINGS, settingsCodec, settingsKey, STORE_VERSION } from '../store-records';
import { MemoryCoordination } from '../testing/memory-coordination';
import { checkUnfenced, setFence } from './fences';

/** Settings with two fences, as store version 8 writes them. */
const FROZEN =
  '{"storeVersion":8,"replicas":3,"paused":false,"moveBytesPerSecond":1,"graceMs":1,"retentionMs":1,"fenced":["a","b"]}';

async function aCluster(value: Buffer): Promise<MemoryCoordination> {
  const coordination = new MemoryCoordination();
  await coordination.transaction({ compare: [], success: [{ kind: 'put', key: settingsKey(), value }], failure: [] });
  return coordination;
}

const settingsAt = (storeVersion: number): Buffer => settingsCodec.encode({ ...DEFAULT_SETTINGS, storeVersion });

it('concurrent drops keep their own fences, and the last one leaves the settings as they were', async () => {
  const coordination = await aCluster(settingsAt(STORE_VERSION));
  const before = await Promise.all(['a', 'b', 'a'].map((name) => setFence(coordination, name, 'raised')));
  expect(before).toEqual(['lifted', 'lifted', 'raised']);
  await setFence(coordination, 'a', 'lifted');
  await checkUnfenced(coordination, 'a');
  await expect(checkUnfenced(coordination, 'b')).rejects.toThrow(
    'finish an interrupted one with "synod namespace drop b"',
  );
  await setFence(coordination, 'b', 'lifted');
  expect((await coordination.range(settingsKey())).entries[0]?.value).toEqual(settingsAt(STORE_VERSION));
});

it('a fence is refused while nodes of store version 7 may ignore it', async () => {
  await expect(setFence(await aCluster(settingsAt(7)), 'a', 'raised')).rejects.toThrow('synod upgrade finalize');
});

it('the fences of frozen settings hold', async () => {
  await expect(checkUnfenced(await aCluster(Buffer.from(FROZEN)), 'b')).rejects.toMatchObject({
    kind: 'failed-precondition',
    details: { reason: 'namespace-dropping', namespace: 'b' },
  });
});
