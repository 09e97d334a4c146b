import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { builtProgram, eventually, freePorts, IN_CAMPAIGN, LoggedProcess } from '@synod/harness';
import { addressesOf, flagsOf, listedPorts, planCluster, portCount, type ProcessPlan } from '@synod/launcher';
import { readStoreState, remainingMoves, underReplicated } from '@synod/metadata';
import { type Client, openClient } from '@synod/sdk';

const SHAPE = { consensus: 1, 'storage-shard': 3, 'txn-coordinator': 0, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
const KEYS = Array.from({ length: 300 }, (_, index) => `account/${1_000 + index}`);
const valueOf = (index: number) => String(1_000_000_000 + index);

/** Returns the contents of a table, which a compaction may just have removed. */
function contentsOf(file: string) {
  try {
    return readFileSync(file);
  } catch {
    return Buffer.alloc(0);
  }
}

/** Flips one bit in the first copy of a text. A later copy may lie in the index, whose damage stops the node at its start. */
function flip(bytes: Buffer, text: string) {
  const at = bytes.indexOf(text);
  if (at >= 0) bytes[at + text.length - 1]! ^= 0x40;
}

const DAMAGES: Record<string, (bytes: Buffer) => void> = {
  'flipped bits in keys': (bytes) => KEYS.forEach((key) => flip(bytes, key)),
  ...(IN_CAMPAIGN && {
    'flipped bits in values': (bytes: Buffer) => KEYS.forEach((_, index) => flip(bytes, valueOf(index))),
    'zeroed pages': (bytes: Buffer) => void bytes.fill(0, 0, bytes.length >> 1),
  }),
};

it.each(Object.keys(DAMAGES))('with %s on one disk, every call gets the right answer', async (damage) => {
  const root = mkdtempSync(join(tmpdir(), 'synod-damaged-'));
  const plan = planCluster(SHAPE, listedPorts(await freePorts(portCount(SHAPE))));
  const start = (node: ProcessPlan) => {
    const flags = [
      ...flagsOf(plan, node, join(root, node.id)),
      ...(node.service === 'consensus' ? ['--shards', '4'] : []),
    ];
    return new LoggedProcess(node.id, { program: builtProgram(node.service), flags });
  };
  const processes = plan.processes.map(start);
  let client: Client | undefined;
  try {
    await Promise.all(processes.map((each) => each.logged('"ready"')));
    const { kv, etcd } = (client = await openClient({ endpoints: addressesOf(plan, 'consensus') }));
    await Promise.all(KEYS.map((key, index) => kv.put(key, valueOf(index))));

    // A running node has its newest tables in memory. Restart all storage nodes, so that the damaged one may lead.
    const [, ...storage] = plan.processes;
    const folder = join(root, 'storage-shard-1', 'tables');
    const tables = () => readdirSync(folder).flatMap((name) => (name.endsWith('.table') ? join(folder, name) : []));
    await eventually('rows on disk', () => {
      const stored = Buffer.concat(tables().map(contentsOf));
      return KEYS.every((key) => stored.includes(key));
    });
    await Promise.all(processes.splice(1).map((each) => each.end('SIGTERM')));
    for (const file of tables()) {
      const bytes = readFileSync(file);
      DAMAGES[damage]!(bytes);
      writeFileSync(file, bytes);
    }
    processes.push(...storage.map(start));

    expect((await Promise.all(KEYS.map((key) => kv.get(key)))).map(String)).toEqual(KEYS.map((_, i) => valueOf(i)));
    expect(await Promise.all(KEYS.map((key) => kv.insert(key, 'thief')))).not.toContain(true);
    const raised = KEYS.map((_, index) => valueOf(index + 1));
    expect((await Promise.all(KEYS.map((key) => kv.increment(key, 1)))).map(String)).toEqual(raised);

    await eventually('a rebuilt node', async () => {
      const state = await readStoreState(etcd);
      const isRebuilt = state.shards.every(({ report }) => report.highestId > 3);
      return isRebuilt && underReplicated(state).length + remainingMoves(state).length === 0;
    });
    expect((await Promise.all(KEYS.map((key) => kv.get(key)))).map(String)).toEqual(raised);
    expect(processes[1]!.log).toContain('wrong checksum');
  } finally {
    await client?.close();
    await Promise.all(processes.map((each) => each.end('SIGKILL')));
    rmSync(root, { recursive: true });
  }
});
