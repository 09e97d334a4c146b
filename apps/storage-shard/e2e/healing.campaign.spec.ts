import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { builtProgram, eventually, freePorts, LoggedProcess, succeeds } from '@synod/harness';
import {
  addressesOf,
  type ClusterPlan,
  flagsOf,
  listedPorts,
  planCluster,
  portCount,
  type ProcessPlan,
} from '@synod/launcher';
import { readStoreState, remainingMoves, underReplicated } from '@synod/metadata';
import { type Client, openClient } from '@synod/sdk';
import { TableStore } from '@synod/table-engine';
import { tablesIn } from '../src/maintenance/folders';
import { prefixOf } from '../src/state/shard-groups';

const SHAPE = { consensus: 1, 'storage-shard': 3, 'txn-coordinator': 0, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
const KEYS = Array.from({ length: 200 }, (_, index) => `key-${index}`);
const VALUE = 'precious';

const root = mkdtempSync(join(tmpdir(), 'synod-healing-'));
const processes = new Map<string, LoggedProcess>();
let plan: ClusterPlan;
let client: Client;

const storage = (index: number): ProcessPlan =>
  plan.processes.filter(({ service }) => service === 'storage-shard')[index] as ProcessPlan;
const stop = ({ id }: ProcessPlan): Promise<unknown> => (processes.get(id) as LoggedProcess).end('SIGTERM');

function start(node: ProcessPlan, extra: readonly string[] = [], name = node.id): LoggedProcess {
  const own = node.service === 'consensus' ? ['--shards', '4'] : ['--state-check-seconds', '1'];
  const flags = [...flagsOf(plan, node, join(root, name)), ...own, ...extra];
  const started = new LoggedProcess(name, { program: builtProgram(node.service), flags });
  processes.set(name, started);
  return started;
}

/** Corrupts one stored value in each file whose name ends with `ending`. */
function rot(folder: string, ending: string): void {
  for (const name of readdirSync(folder).filter((file) => file.endsWith(ending)))
    writeFileSync(
      join(folder, name),
      readFileSync(join(folder, name), 'latin1').replace(VALUE, VALUE.toUpperCase()),
      'latin1',
    );
}

/** Calls `damage`, then waits until the node has a new replica of shard 0 and all shards are fully replicated. */
async function expectRebuilt({ id }: ProcessPlan, damage: () => unknown): Promise<void> {
  const highestId = client.store.routing.reportOf(0)?.highestId ?? Infinity;
  await damage();
  await eventually(`${id} to be rebuilt`, async () => {
    const state = await readStoreState(client.etcd);
    const isNew = state.shards[0]?.report.members.some(
      ({ nodeId, replicaId }) => nodeId === id && replicaId > highestId,
    );
    return isNew === true && underReplicated(state).length + remainingMoves(state).length === 0;
  });
  expect((await Promise.all(KEYS.map((key) => client.kv.get(key)))).map(String)).toEqual(KEYS.map(() => VALUE));
}

beforeAll(async () => {
  plan = planCluster(SHAPE, listedPorts(await freePorts(portCount(SHAPE))));
  await Promise.all(plan.processes.map((node) => start(node).logged('"ready"')));
  client = await openClient({ endpoints: addressesOf(plan, 'consensus') });
  for (const key of KEYS) await client.kv.put(key, VALUE);
});

afterAll(async () => {
  await Promise.all([...processes.values()].map((each) => each.end('SIGKILL')));
  rmSync(root, { recursive: true });
  await client.close();
});

it.each([
  ['wal', '.wal', 0],
  ['tables', '.table', 1],
])('a node with changed bytes in %s quarantines its files and is rebuilt', async (part, ending, index) => {
  const node = storage(index);
  await expectRebuilt(node, async () => {
    await stop(node);
    rot(join(root, node.id, part), ending);
    start(node);
  });
  expect(existsSync(join(root, node.id, 'harmed-1', part))).toBe(true);
});

it('a replica with a stray row is rebuilt in place', async () => {
  const node = storage(2);
  const tables = tablesIn(join(root, node.id));
  const stray = Buffer.concat([prefixOf(0), Buffer.of(0xff)]);
  await stop(node);
  const store = await TableStore.open(tables);
  store.transaction((tx) => tx.put(stray, Buffer.from('stray')));
  await store.close();
  await start(node).logged('installed a snapshot');
  await eventually('the stray row to vanish', async () => {
    // A compaction of the running node may remove a table during the open.
    const stored = await TableStore.open({ ...tables, mode: 'read-only' }).catch(() => undefined);
    const isGone = stored !== undefined && stored.get(stray) === undefined;
    await stored?.close();
    return isGone;
  });
  expect((await Promise.all(KEYS.map((key) => client.kv.get(key)))).map(String)).toEqual(KEYS.map(() => VALUE));
});

it('a running node whose folder is deleted is rebuilt without a new process', async () => {
  await expectRebuilt(storage(2), () => rmSync(join(root, storage(2).id), { recursive: true }));
});

it('a second node with the id of a running node is refused', async () => {
  const other = planCluster(SHAPE, listedPorts(await freePorts(portCount(SHAPE))));
  const twin = start(other.processes.find(({ id }) => id === storage(0).id) as ProcessPlan, [], 'twin');
  expect(await twin.ended()).toBe(1);
  expect(twin.log).toContain('is already running at');
});

it('a second node below its disk reserve stops puts and allows deletions', async () => {
  for (const index of [0, 1]) {
    await client.kv.put('k', 'v');
    await stop(storage(index));
    await start(storage(index), ['--disk-reserve-bytes', String(Number.MAX_SAFE_INTEGER)]).logged('no space left');
  }
  await eventually('a refused put', async () => !(await succeeds(client.kv.put('k', 'v'))));
  await expect(client.kv.put('k', 'v')).rejects.toMatchObject({ kind: 'no-space' });
  await client.kv.delete('k');
  expect(await client.kv.get('k')).toBeUndefined();
});
