import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, eventually, freePorts, LoggedProcess } from '@synod/harness';
import { type Service, SERVICES } from '@synod/metadata';
import { connect, type Synod } from '@synod/sdk';

const ANY_PORT = '127.0.0.1:0';
const folder = mkdtempSync(path.join(tmpdir(), 'synod-ports-'));
const processes: LoggedProcess[] = [];
let synod: Synod | undefined;

afterAll(async () => {
  await synod?.close();
  await Promise.all(processes.map((each) => each.end('SIGKILL')));
  rmSync(folder, { recursive: true });
});

/** Starts a node on a port that the system chooses, and returns its address for clients. */
async function start(service: Service, id: string, more: readonly string[]): Promise<string> {
  const flags = ['--node-id', id, '--data-dir', path.join(folder, id), '--listen', ANY_PORT, ...more];
  const node = new LoggedProcess(id, { program: builtProgram(service), flags });
  processes.push(node);
  const { clients } = JSON.parse(await node.logged('"listening"')) as { clients: string };
  return clients.replace('http://', '');
}

it('nodes that listen on the port 0 register their real ports, and replicate a write', async () => {
  const consensus = await start('consensus', 'n1', ['--peer-listen', `127.0.0.1:${(await freePorts(1))[0]}`]);
  const joining = ['--consensus', consensus];
  const stateless = SERVICES.filter((service) => service !== 'consensus' && service !== 'storage-shard');
  const others = await Promise.all([
    ...['s1', 's2', 's3'].map((id) => start('storage-shard', id, [...joining, '--peer-listen', ANY_PORT])),
    ...stateless.map((service) => start(service, service, joining)),
  ]);
  const client = (synod = await connect({ endpoints: [consensus] }));
  const registered = await eventually('all nodes and leaders', async () => {
    const status = await client.status().catch(() => undefined);
    return status?.nodes.length === processes.length && status.shardsWithLeader === status.shards && status.nodes;
  });
  expect(registered.map(({ address }) => address).sort()).toEqual([consensus, ...others].sort());
  await client.kv.put('key', 'value');
  expect(await client.kv.get('key')).toBe('value');
});
