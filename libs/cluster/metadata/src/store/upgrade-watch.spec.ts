import { SLOT_HASH } from '@synod/consistent-hashing';
import { silentLog, systemRandom } from '@synod/runtime';
import { clusterCodec, clusterKey, nodeCodec, nodeKey, type Service } from '../metadata';
import { NodeDirectory } from '../registry';
import { DEFAULT_SETTINGS, settingsCodec, settingsKey, type StoreSettings } from '../store-records';
import { ManualTime, MemoryCoordination } from '../testing';
import { PlannerBench } from '../testing/planner-bench';
import { StoreView } from './store-view';
import { UpgradeWatch } from './upgrade-watch';

const STEPS = 'stop all nodes and applications, install this release on every machine, and start them all again';
const CLUSTER = { clusterId: 'c', shardCount: 1, hash: SLOT_HASH, initialStoreVersion: 2 };

function bench(coordination = new MemoryCoordination(), time = new ManualTime()) {
  const warnings: string[] = [];
  const reached: number[] = [];
  const connected: string[] = [];
  const log = { ...silentLog, warn: (text: string) => void warnings.push(text) };
  const ports = { coordination, timers: time, random: systemRandom, log };
  const setVersion = (storeVersion: number): void =>
    coordination.put(settingsKey(), settingsCodec.encode({ ...DEFAULT_SETTINGS, retentionMs: 5_000, storeVersion }));
  return {
    coordination,
    ports,
    warnings,
    reached,
    connected,
    setVersion,
    found: (storeVersion?: number): void => {
      coordination.put(clusterKey(), clusterCodec.encode(CLUSTER));
      if (storeVersion !== undefined) setVersion(storeVersion);
    },
    register: (service: Service, nodeId: string, storeVersion: number | undefined): void =>
      coordination.put(
        nodeKey(service, nodeId),
        nodeCodec.encode({ service, nodeId, incarnation: 'a', address: 'host:1', storeVersion }),
      ),
    watch: () =>
      new UpgradeWatch(ports, { connectedMembers: () => connected, reached: (version) => reached.push(version) }),
    settings: async (): Promise<StoreSettings | undefined> => {
      await time.advance(2_000_000);
      const entry = coordination.get(settingsKey());
      return entry && settingsCodec.decode(entry);
    },
  };
}

it.each([
  [2, true],
  [3, true],
  [4, undefined],
  [6, undefined],
])('store version %i rises to 7 although no node runs; comparesAfterUpgrade is %s', async (version, compares) => {
  const { coordination, found, watch, settings } = bench();
  found(version);
  watch();
  const raised = { ...DEFAULT_SETTINGS, retentionMs: 5_000, storeVersion: 7, comparesAfterUpgrade: compares };
  expect(await settings()).toEqual(raised);
  expect(clusterCodec.decode(coordination.get(clusterKey())!)).toEqual(CLUSTER);
});

it('a store of 0.1.0, which has no settings, gets them', async () => {
  const { found, watch, settings } = bench();
  found();
  watch();
  expect(await settings()).toEqual({ ...DEFAULT_SETTINGS, storeVersion: 7, comparesAfterUpgrade: true });
});

it('a cluster without a store gets no settings, and its member is ready', async () => {
  const { watch, settings } = bench();
  const watching = watch();
  expect([await settings(), watching.obstacle]).toEqual([undefined, undefined]);
});

it('old settings that come back are raised again, and the fence does not fall', async () => {
  const { found, setVersion, watch, settings, reached } = bench();
  found(8);
  watch();
  expect(await settings()).toMatchObject({ storeVersion: 8 });
  setVersion(5);
  expect(await settings()).toMatchObject({ storeVersion: 7 });
  expect(reached).toEqual([8]);
});

// Invariant `raise-spares-running-nodes`.
it.each([
  ['consensus', 6],
  ['storage-shard', 5],
  ['txn-coordinator', undefined],
  ['mapreduce-worker', 6],
] as const)('a registered %s of store version %s holds the version back until it has gone', async (service, old) => {
  const { coordination, found, register, watch, settings, warnings } = bench();
  found(5);
  register(service, 'old', old);
  register('storage-shard', 'previous', 7);
  const watching = watch();
  expect(await settings()).toMatchObject({ storeVersion: 5 });
  expect(watching.obstacle).toMatch(new RegExp(`refusing old: .*${STEPS}`));
  expect(warnings).toEqual([watching.obstacle]);
  expect(() => watching.checkRaised()).toThrow(STEPS);

  coordination.remove(nodeKey(service, 'old'));
  expect(await settings()).toMatchObject({ storeVersion: 7 });
  expect([watching.obstacle, watching.checkRaised()]).toEqual([undefined, undefined]);
});

it('a connected member holds the version back until it has registered', async () => {
  const { found, register, watch, settings, connected } = bench();
  found(6);
  connected.push('c2');
  watch();
  expect(await settings()).toMatchObject({ storeVersion: 6 });
  register('consensus', 'c2', 7);
  expect(await settings()).toMatchObject({ storeVersion: 7 });
});

it('an older node that comes later is reported and left out, and the member stays ready', async () => {
  const { ports, found, register, watch, settings, warnings } = bench();
  found(7);
  const [watching, directory] = [watch(), new NodeDirectory(ports)];
  await settings();
  register('txn-coordinator', 'old', 6);
  register('txn-coordinator', 'previous', 7);
  await settings();
  expect([watching.obstacle, warnings]).toEqual([undefined, [expect.stringContaining(STEPS)]]);
  expect(directory.nodes().map(({ nodeId }) => nodeId)).toEqual(['previous']);
  expect(directory.find('txn-coordinator', 'old')).toBeUndefined();
  expect(['old', 'previous', 'absent'].filter((id) => directory.refuses('txn-coordinator', id))).toEqual(['old']);
});

// Invariant `no-work-below-oldest-version`.
it('the view of the store is not ready until the version is raised', async () => {
  const { ports, found, watch, settings } = bench();
  found(6);
  const view = new StoreView(ports);
  const seen = view.waitFor(() => view.settings.storeVersion);
  await settings();
  expect([view.isLoaded, view.ready]).toEqual([true, false]);
  watch();
  await settings();
  expect(await seen).toBe(7);
});

it('the planner orders no move until the version is raised', async () => {
  const planned = await PlannerBench.bootstrapped(3);
  const { setVersion, watch } = bench(planned.coordination, planned.time);
  setVersion(6);
  await planned.wait(1);
  planned.start('s4');
  await planned.wait(30);
  expect(planned.ordered).toEqual([]);
  watch();
  await planned.wait(30);
  expect(planned.ordered).not.toEqual([]);
});

it('an invalid record of settings leaves the latest valid ones in force', async () => {
  const { coordination, ports, found, settings } = bench();
  found(8);
  const view = new StoreView(ports);
  await settings();
  const changed = new Promise((resolve) => view.onChange(resolve));
  const success = [{ kind: 'put', key: settingsKey(), value: Buffer.from('{') }] as const;
  await coordination.transaction({ compare: [], success, failure: [] });
  await changed;
  expect(view.settings).toMatchObject({ storeVersion: 8, retentionMs: 5_000 });
});
