import { renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { eventually, processesNaming } from '@synod/harness';
import { fixedPorts } from '@synod/launcher';
import { readStoreState } from '@synod/metadata';
import { type Client, type Location, openClient } from '@synod/sdk';
import { SteadyLoad } from './elastic/steady-load';
import { Place, REPLICATED_STORE } from './test-cluster';

let place: Place;
let client: Client;
let load: SteadyLoad;

async function printed(...args: string[]): Promise<string> {
  const { code, output } = await place.synod(args);
  if (code !== 0) throw new Error(`synod ${args.join(' ')} ended with ${code}: ${output}`);
  return output;
}

async function replicasOn(node: string) {
  const { shards } = await readStoreState(client.etcd);
  return shards.flatMap(({ report }) => report.members.filter(({ nodeId }) => nodeId === node));
}

function metricBecomes(line: string): Promise<unknown> {
  const url = `http://127.0.0.1:${fixedPorts(place.portBase)('storage-shard', 2).http}/metrics`;
  return eventually(line, async () => {
    const text = await (await fetch(url)).text();
    return text.replaceAll(/\{.*\}/g, '').includes(`\n${line}\n`);
  });
}

beforeAll(async () => {
  place = await Place.find();
  await place.start(REPLICATED_STORE, { env: { SYNOD_SHARDS: '4' } });
  client = await openClient({ endpoints: [place.endpoint] });
  load = new SteadyLoad(client);
  await load.progress();
});

afterAll(async () => {
  await load.stop();
  await client.close();
  await place.remove();
});

it('a cluster under load grows from three storage nodes to four, and shrinks again', async () => {
  const refused = await place.synod(['node', 'drain', 'storage-shard-1']);
  expect(refused.code).toBe(1);
  expect(refused.output).toMatch(/^error: cannot drain storage-shard-1: .*synod node add/);

  const added = await printed('node', 'add', '--data', place.data);
  expect(added).toContain('storage-shard-4 holds 3 replicas');
  const { shards } = await readStoreState(client.etcd);
  const moved = shards.flatMap(({ report: { shard, members } }) =>
    members.some(({ nodeId }) => nodeId === 'storage-shard-4') ? shard : [],
  );
  expect(added).toContain(`\n3 of 4 shards will move a replica to storage-shard-4: ${moved.join(', ')}\n`);
  await load.progress();

  expect(await printed('node', 'drain', 'storage-shard-1')).toContain('storage-shard-1 is drained');
  await printed('node', 'remove', 'storage-shard-1', '--data', place.data);
  await eventually('the node to stop', () => processesNaming(path.join(place.data, 'storage-shard-1')).length === 0);
  expect(JSON.parse(await printed('node', 'list', '--json'))).toMatchObject({
    nodes: [2, 3, 4].map((number) => ({ node: `storage-shard-${number}`, state: 'active', replicas: 4 })),
  });
  await load.progress();
});

it('a located key lies in the shard that the command names, and its replicas are on the nodes that remain', async () => {
  await using staging = await openClient({ endpoints: [place.endpoint], namespace: 'staging' });
  await staging.kv.put('城市', 'here');
  const { shard, nodes } = JSON.parse(await printed('locate', '城市', '--namespace', 'staging', '--json')) as Location;
  // A storage node refuses a key of another shard.
  const keys = [staging.namespace.keys.add(Buffer.from('城市'))];
  const { values } = await client.store.router.send({ kind: 'get', shard, keys, wait: true });
  expect(values).toMatchObject([{ value: Buffer.from('here') }]);
  expect(nodes.map(({ node }) => node).sort()).toEqual([2, 3, 4].map((number) => `storage-shard-${number}`));
  expect(nodes.map(({ role }) => String(role)).sort()).toEqual(['follower', 'follower', 'leader']);
  expect(await printed('locate', '--queue', 'mail')).toContain('murmur3("synod/queues/mail/settings")');
});

it('a data folder that is deleted under load shows as under-replication, and is rebuilt', async () => {
  const [lost] = await replicasOn('storage-shard-2');
  await printed('moves', 'pause');
  // The rename keeps the running node from adding files during the deletion.
  renameSync(path.join(place.data, 'storage-shard-2'), path.join(place.folder, 'lost'));
  rmSync(path.join(place.folder, 'lost'), { recursive: true });

  await metricBecomes('synod_moves_remaining 4');
  await metricBecomes('synod_shards_under_replicated 4');
  const check = await place.synod(['status', '--check']);
  expect(check.code).toBe(1);
  expect(check.output).toMatch(/^error: .*4 of 4 shards are under-replicated/m);

  await printed('moves', 'resume');
  await printed('moves', '--wait');
  const rebuilt = await replicasOn('storage-shard-2');
  expect(rebuilt.filter(({ incarnation }) => incarnation !== lost?.incarnation)).toHaveLength(4);
  await eventually('a healthy status', async () => (await place.synod(['status', '--check'])).code === 0);
  await load.verify();
  expect(place.cluster.stderr).toBe('');
});
