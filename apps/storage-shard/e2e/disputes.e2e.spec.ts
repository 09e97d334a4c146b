import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { stateRange } from '@synod/groups';
import { builtProgram, eventually, type Finished, freePorts, LoggedProcess, synod } from '@synod/harness';
import { addressesOf, type ClusterPlan, flagsOf, listedPorts, planCluster, portCount } from '@synod/launcher';
import { silentLog } from '@synod/runtime';
import { openClient } from '@synod/sdk';
import { NodeStorage } from '../src/maintenance/disk/node-storage';
import { groupOf, prefixOf } from '../src/state/shard-groups';
import { RowKeys } from '../src/state/rows/shard-rows';

const SHAPE = { consensus: 1, 'storage-shard': 3, 'txn-coordinator': 1, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
const SHARDS = 2;
const WRONG_KEYS = Array.from({ length: 20 }, (_, index) => `k${index}`);
const SOUND_KEYS = Array.from({ length: 20 }, (_, index) => `sound${index}`);

const root = mkdtempSync(path.join(tmpdir(), 'synod-disputes-'));
let plan: ClusterPlan;
let processes: LoggedProcess[] = [];

beforeAll(async () => void (plan = planCluster(SHAPE, listedPorts(await freePorts(portCount(SHAPE))))));

afterAll(async () => {
  await Promise.all(processes.map((each) => each.end('SIGKILL')));
  rmSync(root, { recursive: true });
});

async function start(): Promise<void> {
  processes = plan.processes.map((node) => {
    const own = node.service === 'consensus' ? ['--shards', String(SHARDS)] : [];
    const flags = [...flagsOf(plan, node, path.join(root, node.id)), ...own];
    return new LoggedProcess(node.id, { program: builtProgram(node.service), flags });
  });
  await Promise.all(processes.map((each) => each.logged('"ready"')));
}

/** Stops the consensus member last, because the other nodes remove their registrations. */
async function stop(): Promise<void> {
  await Promise.all(processes.slice(1).map((each) => each.end('SIGTERM')));
  await processes[0]?.end('SIGTERM');
}

function run(args: readonly string[]): Promise<Finished> {
  return synod(args, { env: { SYNOD_ENDPOINTS: addressesOf(plan, 'consensus').join() } });
}

/** Changes values in the folder of a stopped node, as a memory fault would: all checksums stay valid. */
async function falsify(nodeId: string, shardOf: (key: Buffer) => number): Promise<void> {
  const storage = await NodeStorage.open({
    folder: path.join(root, nodeId),
    nodeId,
    reserveBytes: 0,
    log: silentLog,
  });
  const store = await storage.openStore((corruption) => Promise.reject(corruption));
  store.transaction((rows) => {
    for (const key of WRONG_KEYS.map((name) => Buffer.from(name))) {
      const shard = shardOf(key);
      const { versions } = new RowKeys(Buffer.from(stateRange(rows, groupOf(shard), prefixOf(shard)).start));
      versions.put(rows, key, versions.newestTimestamp(rows, key) as bigint, Buffer.from('WRONG\x1b[2J'));
    }
  });
  await store.close();
  await storage.data.release();
}

it('a repair beside a wrong replica stops the wrong keys until an operator names the right copy', async () => {
  await start();
  const writer = await openClient({ endpoints: addressesOf(plan, 'consensus') });
  await Promise.all([...WRONG_KEYS, ...SOUND_KEYS].map((key) => writer.kv.put(key, 'right')));
  // These writes truncate the logs, so that the repair copies rows and cannot replay them.
  for (let round = 0; round < 24; round++)
    await Promise.all(SOUND_KEYS.slice(0, 4).map((key) => writer.kv.put(`${key}/${round}`, 'x'.repeat(500_000))));
  await writer.close();
  await stop();
  await falsify('storage-shard-1', (key) => writer.store.routing.shardOf(key));
  rmSync(path.join(root, 'storage-shard-3'), { recursive: true });

  await start();
  await eventually('a dispute in each shard', async () => {
    const { output } = await run(['status', '--json']);
    return output.includes(`"disputed":${SHARDS}`);
  });
  const client = await openClient({ endpoints: addressesOf(plan, 'consensus') });
  try {
    // The gets share batches, and only those of the wrong keys fail.
    const gets = await Promise.allSettled([...WRONG_KEYS, ...SOUND_KEYS].map((key) => client.kv.get(key)));
    expect(
      gets.map((get) => (get.status === 'fulfilled' ? String(get.value) : (get.reason as { kind: string }).kind)),
    ).toEqual([...WRONG_KEYS.map(() => 'disputed'), ...SOUND_KEYS.map(() => 'right')]);
    const writeAll = client.transaction(async (tx) => WRONG_KEYS.forEach((key) => tx.put(key, 'new')));
    await expect(writeAll).rejects.toMatchObject({ kind: 'disputed' });

    const refusing = [['status', '--check'], ['doctor'], ['backup', 'save', path.join(root, 'backup')]];
    for (const { code, output } of await Promise.all(refusing.map((args) => run(args))))
      expect({ code, output }).toEqual({ code: 1, output: expect.stringContaining('synod disputes') as string });

    const { output: list } = await run(['disputes']);
    expect(list).toMatch(/storage-shard-1.* "WRONG\\x1b\[2J"/);
    expect(list).toMatch(/storage-shard-2.* "right"/);
    expect(list).toContain('storage-shard-3(copy)');

    expect(await run(['disputes', 'settle', 'storage-shard-2'])).toMatchObject({ code: 0 });
    expect((await Promise.all(WRONG_KEYS.map((key) => client.kv.get(key)))).map(String)).toEqual(
      WRONG_KEYS.map(() => 'right'),
    );
    expect(JSON.parse((await run(['disputes', '--json'])).output)).toEqual({ disputes: [] });
    await eventually('equal replicas', async () => {
      const { shards } = (await client.store.status()).store;
      return shards.every(
        ({ report }) => report.comparedThroughId === report.highestId && report.dispute === undefined,
      );
    });
    expect(await run(['status', '--check'])).toMatchObject({ code: 0 });
  } finally {
    await client.close();
  }
});
