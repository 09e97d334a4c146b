import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { eventually, type Finished, synod } from '@synod/harness';
import { snapshotOfFolder } from '../src/snapshot/snapshot-of-folder';
import { restoreSnapshot } from '../src/snapshot/snapshot-restore';
import { snapshotStatus } from '../src/snapshot/snapshot-status';
import { Keeper, keptFolders, unpack, type Contents } from './kept-folders';
import { TestCluster, type TestMember } from './test-cluster';
import { TlsCluster } from './testing/tls-cluster';

const AUTH = serviceDefinition('etcdserverpb.Auth');

const plain = new GrpcChannels();
const clusters: TestCluster[] = [];
afterAll(async () => {
  for (const cluster of clusters) await cluster.destroy();
  plain.close();
});

/** Runs the command `synod snapshot` with the given arguments. */
const snapshot = (...args: string[]): Promise<Finished> => synod(['snapshot', ...args]);

/** Returns one digest for each file in a folder. */
function digests(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => path.join(parentPath, name))
    .map((file) => `${path.relative(folder, file)} ${createHash('sha256').update(readFileSync(file)).digest('hex')}`)
    .sort();
}

/**
 * Restores a snapshot file into a new cluster with one member.
 * @returns the contents of the new cluster
 */
async function restored(file: string, revision: string): Promise<Contents> {
  const cluster = await TestCluster.plan(1);
  clusters.push(cluster);
  rmSync(cluster.folder, { recursive: true });
  const members = cluster.members.map(({ id }) => id);
  await restoreSnapshot({ file, folder: cluster.folder, members, bumpRevision: 0n, markCompacted: false });
  const member = cluster.members[0]!;
  member.start();
  await cluster.ready();
  return new Keeper(plain, member).contents(revision);
}

describe('after the loss of two members out of three, with authentication enabled', () => {
  let secured: TlsCluster;
  let survivor: TestMember;
  let contents: Contents;
  let served: string;
  const fileOf = (name: string): string => path.join(secured.cluster.folder, name);
  const complaint = (folder: string, withoutLog = false): Promise<string> =>
    snapshotOfFolder({ folder, file: fileOf('never'), withoutLog }).then(
      () => 'saved',
      (error: Error) => error.message.replaceAll(folder, 'FOLDER'),
    );

  /** Returns the compacted revision in the store of the running member; undefined if a flush or a merge disturbed the copy. */
  async function compactedInStore(): Promise<string | undefined> {
    const [folder, file] = [fileOf('live-copy'), fileOf('live-store')];
    try {
      cpSync(survivor.folder, folder, { recursive: true, filter: (from) => path.basename(from) !== 'LOCK' });
      await snapshotOfFolder({ folder, file, withoutLog: true });
      return (await snapshotStatus(file)).compacted;
    } catch {
      return undefined;
    } finally {
      for (const each of [folder, file]) rmSync(each, { recursive: true, force: true });
    }
  }

  beforeAll(async () => {
    secured = await TlsCluster.start();
    clusters.push(secured.cluster);
    survivor = secured.cluster.members[2]!;
    const { ca, client } = secured;
    const file = (path: string) => ({ path, name: path });
    const identity = { cert: file(client.cert), key: file(client.key) };
    const material = new TlsMaterial({ ca: file(ca), identity }, silentLog);
    const channels = new GrpcChannels({}, { material });
    const keeper = new Keeper(channels, survivor);
    await keeper.fill();
    // Create a user that logs in with a certificate. A login with a password needs a majority of the members, because it writes a token to
    // the log.
    await keeper.call(AUTH.UserAdd, { name: 'client', options: { noPassword: true } });
    await keeper.call(AUTH.UserGrantRole, { user: 'client', role: 'root' });
    await keeper.enableAuth();
    await keeper.overwrite();
    contents = await keeper.contents();
    channels.close();
    material.close();
    await Promise.all(secured.cluster.members.slice(0, 2).map((member) => member.kill('SIGKILL')));
  });

  it('the third member serves a snapshot to an administrator with a certificate', async () => {
    const { ca, client } = secured;
    served = fileOf('served');
    const identity = ['--cacert', ca, '--cert', client.cert, '--key', client.key];
    const save = ['save', served, '--endpoints', survivor.address, ...identity];
    expect((await snapshot(...save)).err).toMatch(/^error: no majority confirms .* --allow-stale/);
    const { output, code } = await snapshot(...save, '--allow-stale');
    expect({ output, code }).toEqual({ output: expect.stringMatching(/^saved .* bytes from 127/) as string, code: 0 });
    expect(BigInt((await snapshotStatus(served)).revision)).toBeGreaterThanOrEqual(BigInt(contents.revision));
  });

  it('no snapshot can be made from the folder of the third member while it runs', async () => {
    const { output, code } = await snapshot('save', fileOf('early'), '--data-dir', survivor.folder);
    expect(output).toMatch(/^error: .*n3 belongs to a running member: save from that member .*in use by process \d+/);
    expect(code).toBe(1);
    expect(readdirSync(secured.cluster.folder)).not.toContain('early');
  });

  it('a snapshot of the third member’s folder has everything that it applied, and leaves the folder unchanged', async () => {
    // A member flushes its store some seconds after a write. The next test needs a store that has the compaction.
    const { compacted } = await snapshotStatus(served);
    await eventually('a flush of the store', async () => (await compactedInStore()) === compacted);
    await survivor.kill('SIGKILL');
    rmSync(path.join(survivor.folder, 'LOCK'));
    const before = digests(survivor.folder);
    const file = fileOf('saved');
    const { output, code } = await snapshot('save', file, '--data-dir', survivor.folder);
    expect({ output, code }).toEqual({
      output: expect.stringMatching(/^saved .* bytes from .*n3: n3 at revision \d+, round \d+, instance \d+/) as string,
      code: 0,
    });
    expect(digests(survivor.folder)).toEqual(before);
    expect(readdirSync(secured.cluster.folder).filter((name) => name.startsWith('saved'))).toEqual(['saved']);
    expect(await snapshotStatus(served)).toMatchObject({ member: 'n3' });
    expect(await snapshotStatus(file)).toEqual(await snapshotStatus(served));
    expect(await restored(file, contents.revision)).toEqual(contents);
  });

  it('a folder that cannot be read ends with an error that names the problem', async () => {
    const copy = fileOf('copy');
    cpSync(survivor.folder, copy, { recursive: true });
    const version = JSON.parse(readFileSync(path.join(copy, 'VERSION'), 'utf8')) as object;
    const being = (change: object): void =>
      writeFileSync(path.join(copy, 'VERSION'), JSON.stringify({ ...version, ...change }));

    being({ service: 'storage-shard' });
    expect(await complaint(copy)).toMatch(/^FOLDER is a data folder of storage-shard, not of consensus/);
    being({ format: 9 });
    expect(await complaint(copy)).toBe('FOLDER has format 9, this release reads 3; start the release that wrote it');
    being({ settingAside: 'harmed-1' });
    expect(await complaint(copy)).toMatch(/^FOLDER is being quarantined: some of its files are in FOLDER.harmed-1/);
    being({ harm: 'outvoted' });
    const save = ['save', fileOf('harmed'), '--data-dir', copy];
    expect((await snapshot(...save)).err).toContain('or this one with --allow-corrupt');
    expect(await snapshot(...save, '--allow-corrupt')).toMatchObject({ code: 0 });
    being({});
    expect(await complaint(fileOf('nowhere'))).toBe('FOLDER has no VERSION: it is not a data folder');

    const segment = readdirSync(path.join(copy, 'wal')).sort()[0] ?? '';
    const log = readFileSync(path.join(copy, 'wal', segment));
    log.writeUInt8(log.readUInt8(300) ^ 1, 300);
    writeFileSync(path.join(copy, 'wal', segment), log);
    expect(await complaint(copy)).toMatch(
      new RegExp(`^write-ahead log: .*${segment}.* offset \\d+.*--without-log saves the store alone`),
    );
    expect(await complaint(copy, true)).toBe('saved');
    expect((await snapshotStatus(fileOf('never'))).compacted).toBe((await snapshotStatus(served)).compacted);

    const tables = path.join(copy, 'tables');
    for (const name of readdirSync(tables).filter((each) => each.endsWith('.table')))
      writeFileSync(path.join(tables, name), readFileSync(path.join(tables, name)).subarray(1));
    expect(await complaint(copy, true)).toMatch(/^store: FOLDER.tables: .*\.table/);
    rmSync(tables, { recursive: true });
    expect(await complaint(copy)).toMatch(/^store: FOLDER.tables: .* is missing/);
  });
});

it("a snapshot of a killed member's folder includes the log entries that are not in the store", async () => {
  const kept = keptFolders().find(({ name }) => name === 'format-1-single')!;
  const cluster = await TestCluster.plan(1);
  clusters.push(cluster);
  unpack(kept, cluster);
  const file = path.join(cluster.folder, 'saved');
  const folder = cluster.members[0]!.folder;
  const saved = await snapshotOfFolder({ folder, file, withoutLog: false });
  expect(saved.fromLog).toBeGreaterThan(0);
  expect(saved).toMatchObject({ revision: kept.contents.revision, removed: false });
  expect(await restored(file, kept.contents.revision)).toEqual(kept.contents);
});
