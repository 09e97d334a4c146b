import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type SynodClient } from '@synod/client';
import { builtProgram, eventually, freePorts, IN_CAMPAIGN, LoggedProcess } from '@synod/harness';
import { addressesOf, flagsOf, listedPorts, planCluster, portCount, type ProcessPlan } from '@synod/launcher';
import { readStoreState, remainingMoves, underReplicated } from '@synod/metadata';

const SHAPE = { consensus: 1, 'storage-shard': 3, 'txn-coordinator': 0, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
const KEYS = Array.from({ length: 300 }, (_, index) => `account/${1_000 + index}`);
const valueOf = (index: number) => String(1_000_000_000 + index);

/** Flips one bit in each copy of a text. */
function flip(bytes: Buffer, text: string) {
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) bytes[at + text.length - 1]! ^= 0x40;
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
  let client: SynodClient | undefined;
  try {
    await Promise.all(processes.map((each) => each.logged('"ready"')));
    const { kv, coordination } = (client = await connect({ endpoints: addressesOf(plan, 'consensus') }));
    await Promise.all(KEYS.map((key, index) => kv.put(key, valueOf(index))));

    // Damage the node while it runs and leads, once all rows are in its tables.
    const folder = join(root, 'storage-shard-1');
    const tables = () =>
      readdirSync(join(folder, 'tables'))
        .filter((name) => name.endsWith('.table'))
        .map((name) => join(folder, 'tables', name));
    const contents = (file: string) => (existsSync(file) ? readFileSync(file) : Buffer.alloc(0));
    await eventually('rows on disk', async () => {
      const stored = Buffer.concat(tables().map(contents));
      return KEYS.every((key) => stored.includes(key));
    });
    const node = processes[plan.processes.findIndex(({ id }) => id === 'storage-shard-1')]!;
    await eventually('damage that the node notices', async () => {
      for (const file of node.log.includes('wrong checksum') ? [] : tables()) {
        const bytes = contents(file);
        DAMAGES[damage]!(bytes);
        if (existsSync(file)) writeFileSync(file, bytes, { flag: 'r+' });
      }
      expect((await Promise.all(KEYS.map((key) => kv.get(key)))).map(String)).toEqual(KEYS.map((_, i) => valueOf(i)));
      return node.log.includes('wrong checksum');
    });

    expect(await Promise.all(KEYS.map((key) => kv.insert(key, 'thief')))).not.toContain(true);
    const raised = KEYS.map((_, index) => valueOf(index + 1));
    expect((await Promise.all(KEYS.map((key) => kv.increment(key, 1)))).map(String)).toEqual(raised);

    await eventually('a rebuilt node', async () => {
      const state = await readStoreState(coordination);
      const isRebuilt = state.shards.every(({ report }) => report.highestId > 3);
      return isRebuilt && underReplicated(state).length + remainingMoves(state).length === 0;
    });
    expect((await kv.getMany(KEYS)).map(String)).toEqual(raised);
  } finally {
    client?.close();
    await Promise.all(processes.map((each) => each.end('SIGKILL')));
    rmSync(root, { recursive: true });
  }
});
