import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { eventually, succeeds, whereInstalled } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { crc32 } from '@synod/runtime';
import { restoreSnapshot } from '../src/snapshot/snapshot-restore';
import { snapshotStatus } from '../src/snapshot/snapshot-status';
import { EtcdTwin } from './etcd-twin';
import { Etcdctl } from './etcdctl';
import { Keeper, type Contents } from './kept-folders';
import { TestCluster } from './test-cluster';

const AUTH = serviceDefinition('etcdserverpb.Auth');
const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');

const SEED = 20_261_221;
const WRITES = 150;
/** Value sizes to test: below, near and above the database's page size of 4 KiB. */
const VALUE_SIZES = [0, 1, 50, 3_950, 4_050, 70_000, 1 << 20];
/** Number of revisions between state comparisons. */
const STEP = 7n;

/** Key range that holds the random test data. `Keeper.contents` skips this range, because it holds too much data. */
const RANDOM = { key: Buffer.from('~'), rangeEnd: Buffer.from('\x7f') };
const write = fc.record({
  // 1,536 bytes is the longest key that Synod stores.
  key: fc
    .tuple(fc.nat(12), fc.constantFrom(0, 20, 1_500))
    .map(([id, length]) => Buffer.from(`~${id}-`.padEnd(length, '.'))),
  valueBytes: fc.constantFrom(...VALUE_SIZES.slice(0, -1), ...VALUE_SIZES),
  deletes: fc.constantFrom(true, false, false, false),
  lease: fc.constantFrom('0', '0', '77', '78'),
});

const channels = new GrpcChannels();
const folder = mkdtempSync(path.join(tmpdir(), 'synod-snapshots-'));
const started: { destroy(): Promise<void> }[] = [];
afterAll(async () => {
  for (const each of started) await each.destroy();
  channels.close();
  rmSync(folder, { recursive: true });
});

interface Server {
  readonly address: string;
}

/** Complete client-visible state: users, roles, leases and key history. */
interface Everything extends Contents {
  readonly history: readonly string[];
}

async function everything(server: Server, revision?: string): Promise<Everything> {
  const keeper = new Keeper(channels, server);
  const contents = await keeper.contents(revision);
  const history: string[] = [];
  for (let at = BigInt(contents.revision); ; at -= STEP) {
    const answer = await keeper.call(KV.Range, { ...RANDOM, revision: String(at) }).catch(() => undefined);
    if (answer === undefined) break; // This revision is compacted.
    const keys = answer.kvs.map(({ key, value, ...rest }) => `${crc32(key)} ${crc32(value)} ${JSON.stringify(rest)}`);
    history.push(`${at}: ${keys.join()}`);
  }
  return {
    ...contents,
    history,
    // etcd returns leases and their keys in any order.
    leases: contents.leases.map((lease) => lease.split(/[ ,]/).sort().join(' ')).sort(),
    // For the root role, only Synod returns the permission for all keys.
    roles: contents.roles.filter((role) => !role.startsWith('root:')),
  };
}

async function writeRandomly(server: Server, seed: number): Promise<void> {
  const keeper = new Keeper(channels, server);
  await keeper.contents(); // Logs in.
  for (const { key, valueBytes, deletes, lease } of await fc.sample(write, { numRuns: WRITES, seed })) {
    const change = (): Promise<unknown> =>
      deletes
        ? keeper.call(KV.DeleteRange, { key })
        : keeper.call(KV.Put, { key, value: Buffer.alloc(valueBytes, key), lease });
    // On a busy machine, the cluster can change its leader. A repeated change does no harm.
    await eventually('a change to be acknowledged', () => succeeds(change()));
  }
}

async function save(server: Server, name: string): Promise<string> {
  const file = path.join(folder, name);
  const etcdctl = new Etcdctl(() => [server.address], ['--user', 'root:rootpw']);
  expect(await etcdctl.text('snapshot', 'save', file)).toContain(`Snapshot saved at ${file}`);
  const { hash, revision } = await etcdctl.json('snapshot', 'status', file);
  const status = await snapshotStatus(file);
  expect([Number.parseInt(status.hash, 16), status.revision]).toEqual([hash, String(revision)]);
  const { count } = await etcdctl.json('get', '', '--prefix', '--limit', '1');
  expect(status.keys).toBe(count);
  return file;
}

/** Restores a snapshot file into a new cluster of Synod, and starts the cluster. */
async function restored(file: string, size: number, skipHashCheck = false): Promise<TestCluster> {
  const cluster = await TestCluster.plan(size);
  started.push(cluster);
  rmSync(cluster.folder, { recursive: true });
  const members = cluster.members.map(({ id }) => id);
  const options = { bumpRevision: 0n, markCompacted: false, skipHashCheck };
  await restoreSnapshot({ file, folder: cluster.folder, members, ...options });
  for (const member of cluster.members) member.start();
  await cluster.ready();
  return cluster;
}

const logsIn = (server: Server, name: string, password: string): Promise<boolean> =>
  succeeds(channels.callUnary(server.address, AUTH.Authenticate, { name, password }, { deadlineMs: 10_000 }));

whereInstalled('etcd', 'a snapshot', () => {
  let twin: EtcdTwin;
  let content: Everything;

  it('of Synod starts an etcd with the same content', async () => {
    const cluster = await TestCluster.start(1);
    started.push(cluster);
    const member = cluster.members[0]!;
    const keeper = new Keeper(channels, member);
    await keeper.fill();
    await keeper.enableAuth();
    await writeRandomly(member, SEED);
    content = await everything(member);
    expect(content.history.length).toBeGreaterThan(WRITES / 10);

    twin = await EtcdTwin.restored(await save(member, 'by-synod'));
    started.push(twin);
    await eventually('etcd to answer', () => logsIn(twin, 'ann', 'annpw'));
    expect(await logsIn(twin, 'ann', 'wrong')).toBe(false);
    expect(await everything(twin)).toEqual(content);
  });

  it('of etcd starts a cluster of Synod with the same content', async () => {
    await writeRandomly(twin, SEED + 1);
    const keeper = new Keeper(channels, twin);
    const { revision } = await keeper.contents();
    await keeper.call(KV.Compact, { revision: String(BigInt(revision) - 80n), physical: true });
    content = await everything(twin);
    const cluster = await restored(await save(twin, 'by-etcd'), 3);
    for (const member of cluster.members) expect(await everything(member, content.revision)).toEqual(content);
    expect(await logsIn(cluster.members[0]!, 'ann', 'annpw')).toBe(true);
    const restoredKeeper = new Keeper(channels, cluster.members[0]!);
    await restoredKeeper.contents(); // Logs in.
    await restoredKeeper.call(KV.Compact, { revision: content.revision, physical: true });
    await restoredKeeper.call(LEASE.LeaseRevoke, { ID: '77' });
    expect(await restoredKeeper.call(KV.Range, { key: Buffer.from('leased') })).toMatchObject({ count: '0' });
  });

  it("can be a copy of etcd's database", async () => {
    await twin.stop();
    const file = path.join(folder, 'copied');
    copyFileSync(twin.database, file);
    await expect(restored(file, 1)).rejects.toThrow(`${file} has no digest at its end`);
    const { members } = await restored(file, 1, true);
    expect(await everything(members[0]!, content.revision)).toEqual(content);
  });
});
