import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { eventually } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { DATA_FOLDER } from '../src/data-format';
import { restoreSnapshot } from '../src/snapshot/snapshot-restore';
import { snapshotStatus } from '../src/snapshot/snapshot-status';
import { Keeper, keptFolders, pack, SMALL_LOG, unpack, type Contents } from './kept-folders';
import { TestCluster, type TestMember } from './test-cluster';

/** Name prefix under which this run saves its data folders as test fixtures. If unset, nothing is saved. */
const KEEP = process.env['SYNOD_KEEP_FOLDERS'];

/** Expected hash of all records in the snapshot file `testdata/snapshot-1.gz`. */
const SNAPSHOT_HASH = 'c235582a';

const channels = new GrpcChannels();
const clusters: TestCluster[] = [];

async function planned(size: number): Promise<TestCluster> {
  const cluster = await TestCluster.plan(size);
  clusters.push(cluster);
  return cluster;
}

const at = ({ members }: TestCluster, index: number): TestMember => members[index]!;

afterEach(async () => {
  for (const cluster of clusters.splice(0)) await cluster.destroy();
});
afterAll(() => channels.close());

/** Kills all members with SIGKILL, because a normal stop would flush their stores. */
async function killed({ members }: TestCluster): Promise<void> {
  await Promise.all(members.map((member) => member.kill('SIGKILL')));
}

async function filledSingle(cluster: TestCluster): Promise<Contents> {
  const member = at(cluster, 0);
  member.start(SMALL_LOG);
  await cluster.ready();
  const keeper = new Keeper(channels, member);
  await keeper.fill();
  await keeper.changeMembers();
  await keeper.enableAuth();
  await keeper.overwrite();
  const contents = await keeper.contents();
  await killed(cluster);
  return contents;
}

/** Writes test data to a three-member cluster, then kills all members. The third member is left lagging, so it needs a snapshot. */
async function filledTrio(cluster: TestCluster): Promise<Contents> {
  for (const member of cluster.members) member.start(SMALL_LOG);
  await cluster.ready();
  const keeper = new Keeper(channels, at(cluster, 0));
  await keeper.fill();
  await at(cluster, 2).kill('SIGKILL');
  await keeper.overwrite();
  const contents = await keeper.contents();
  await killed(cluster);
  return contents;
}

/** Writes test data to a cluster, lets the third member catch up from a snapshot, and kills all members. */
async function filledCaughtUp(cluster: TestCluster): Promise<Contents> {
  const flags = [...SMALL_LOG, '--lease-reads'];
  for (const member of cluster.members) member.start(flags);
  await cluster.ready();
  const keeper = new Keeper(channels, at(cluster, 0));
  const third = at(cluster, 2);
  await keeper.fill();
  await third.kill('SIGKILL');
  await keeper.overwrite();
  third.start(flags);
  await third.logged('installed a snapshot');
  await third.logged('"message":"ready"');
  await keeper.enableAuth();
  const contents = await keeper.contents();
  await killed(cluster);
  return contents;
}

async function opened(cluster: TestCluster): Promise<void> {
  for (const member of cluster.members) member.start(SMALL_LOG);
  await cluster.ready();
}

/** Checks that every member returns the expected contents. */
async function expectContents(cluster: TestCluster, contents: Contents): Promise<void> {
  for (const member of cluster.members)
    expect(await new Keeper(channels, member).contents(contents.revision)).toEqual(contents);
}

const KINDS = [
  ['single', 1, filledSingle],
  ['trio', 3, filledTrio],
  ['caught-up', 3, filledCaughtUp],
] as const;

it.each(KEEP === undefined ? [KINDS[0]] : KINDS)(
  'this release reads its own data folders after a kill (%s)',
  async (kind, members, filled) => {
    const cluster = await planned(members);
    const contents = await filled(cluster);
    expect(contents.compacted).toBe('etcdserver: mvcc: required revision has been compacted');
    if (KEEP !== undefined) pack({ name: `${KEEP}-${kind}`, members, contents }, cluster);
    await opened(cluster);
    await expectContents(cluster, contents);
  },
);

it.each(keptFolders())('opens the data folders $name of an earlier release', async (kept) => {
  const cluster = await planned(kept.members);
  unpack(kept, cluster);
  await opened(cluster);
  await expectContents(cluster, kept.contents);
  // Checks that the member can write, and that the new data survives a kill of the member.
  await new Keeper(channels, at(cluster, 0)).contents();
  await killed(cluster);
  await opened(cluster);
  await expectContents(cluster, kept.contents);
});

it("the cluster's own keys in the folders of 0.1.0 leave the key space of clients", async () => {
  const kept = keptFolders().find(({ name }) => name === 'format-1-trio')!;
  const cluster = await planned(kept.members);
  unpack(kept, cluster);
  await opened(cluster);
  const { Range } = serviceDefinition('etcdserverpb.KV');
  const range = { key: Buffer.from('\0'), rangeEnd: Buffer.from('a'), countOnly: true };
  await eventually('the keys to leave', async () => {
    const { count } = await channels.callUnary(at(cluster, 0).address, Range, range, { deadlineMs: 20_000 });
    return Number(count) === 0;
  });
});

it('this release reads and restores a snapshot of an earlier release', async () => {
  const kept = keptFolders().find(({ name }) => name === 'format-1-single')!;
  const cluster = await planned(1);
  const file = `${cluster.folder}.snapshot-1`;
  writeFileSync(file, gunzipSync(readFileSync(path.join(__dirname, '../testdata/snapshot-1.gz'))));
  rmSync(cluster.folder, { recursive: true });
  try {
    const { revision } = kept.contents;
    expect(await snapshotStatus(file)).toMatchObject({ release: '0.1.0', revision, hash: SNAPSHOT_HASH });
    const members = [at(cluster, 0).id];
    const job = { file, folder: cluster.folder, members, bumpRevision: 0n, markCompacted: false };
    expect((await restoreSnapshot(job)).leftOut).toBeGreaterThan(0);
  } finally {
    rmSync(file);
  }
  await opened(cluster);
  await expectContents(cluster, kept.contents);
});

it('the data folder of a newer release is rejected and stays unchanged', async () => {
  const cluster = await planned(1);
  const { folder, id } = at(cluster, 0);
  mkdirSync(folder);
  const file = path.join(folder, 'VERSION');
  const format = DATA_FOLDER.format + 1;
  writeFileSync(file, JSON.stringify({ ...DATA_FOLDER, format, nodeId: id, incarnation: '0123456789abcdef' }));
  const before = readFileSync(file, 'utf8');
  at(cluster, 0).start();
  expect(await at(cluster, 0).ended()).toBe(1);
  expect(at(cluster, 0).log).toContain(
    `has format ${format}, this release reads ${DATA_FOLDER.format}; start the release that wrote it`,
  );
  expect(readFileSync(file, 'utf8')).toBe(before);
});
