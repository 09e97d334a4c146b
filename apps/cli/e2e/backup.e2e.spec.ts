import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { finished, S3Server, whereInstalled, WORKSPACE } from '@synod/harness';
import { connect } from '@synod/sdk';
import { Place, type Up } from './test-cluster';

const running: { place: Place; up: Up }[] = [];
afterEach(async () => {
  for (const { place, up } of running.splice(0)) {
    up.kill('SIGTERM');
    await up.ended();
    await place.remove();
  }
});

/** Starts an empty secure cluster. */
async function secureCluster(env: Record<string, string> = {}) {
  const place = await Place.find();
  const up = place.up(['--single', '--shards=16', '--secure']);
  running.push({ place, up });
  const { certsDir = '' } = await up.ready();
  const run = (args: string, more: Record<string, string> = {}) =>
    place.synod(args.split(' '), {
      cwd: place.folder,
      env: { ...env, SYNOD_CERTS_DIR: certsDir, ...more },
      input: 'her secret\n',
    });
  const succeed = async (args: string, more?: Record<string, string>): Promise<string> => {
    const { code, output } = await run(args, more);
    expect({ code, output }).toMatchObject({ code: 0 });
    return output;
  };
  return {
    folder: place.folder,
    run,
    succeed,
    connect: (login: { user?: string; password?: string } = {}) =>
      connect({ endpoints: [place.endpoint], certsDir, ...login }),
  };
}
type Cluster = Awaited<ReturnType<typeof secureCluster>>;

const ALICE = { SYNOD_USER: 'alice', SYNOD_PASSWORD: 'her secret' };
const SETTINGS = Array.from({ length: 250 }, (_, index) => [`config/${1_000 + index}`, `v${index}`] as const);

/** Writes what the frozen sample holds too. */
async function fill(cluster: Cluster): Promise<void> {
  await cluster.succeed('role add shop --read-all --write shop/');
  await cluster.succeed('user add alice --role shop');
  await cluster.succeed('user add billing --role shop --no-password');
  await cluster.succeed('kv put shop/tea green');
  const synod = await cluster.connect();
  await Promise.all(['config/1000', 'config/gone'].map((key) => synod.coordination.put(key, 'old')));
  await synod.coordination.delete('config/gone');
  await Promise.all(SETTINGS.map(([key, value]) => synod.coordination.put(key, value)));
  await synod.close();
}

async function expectRestored(cluster: Cluster, backup: string, lastLine: string): Promise<void> {
  const output = await cluster.succeed(`backup restore ${backup}`);
  expect(output.trimEnd().split('\n')).toEqual([
    'Restored 1 key.',
    'Restored 250 coordination keys.',
    'Restored 2 users and 1 role.',
    expect.stringContaining(lastLine),
  ]);
  expect(await cluster.succeed('kv get shop/tea', ALICE)).toBe('green');
  expect(await cluster.run('kv get shop/tea', { ...ALICE, SYNOD_PASSWORD: 'wrong' })).toMatchObject({ code: 1 });
  expect(await cluster.run('kv put other 1', ALICE)).toMatchObject({ code: 1 });
  const synod = await cluster.connect();
  const found = await synod.coordination.list('config/');
  await synod.close();
  expect(found.map(({ key, value }) => [key, value])).toEqual(SETTINGS);
}

it('a backup of format 2 is restored with its store, its coordination keys and its users', async () => {
  const cluster = await secureCluster();
  await finished('tar', ['xzf', path.join(WORKSPACE, 'libs/backup/testdata/backup-2.tar.gz')], {
    cwd: cluster.folder,
  });
  await expectRestored(cluster, 'backup', 'it has no quotas or settings');
  // The cluster now has the backup's keys and users, so only its store stands in the way.
  expect((await cluster.run('backup restore backup')).output).toContain('the store is not empty');
  await using synod = await cluster.connect();
  await synod.coordination.put(SETTINGS.at(-1)![0], 'changed');
  expect((await cluster.run('backup restore backup')).output).toContain("would not get the backup's key");
});

it('collections come back with their indexes, and with the rights of their users', async () => {
  const [old, fresh] = await Promise.all([secureCluster(), secureCluster()]);
  await old.succeed('role add shop --collection teas --read-collection prices');
  await old.succeed('user add alice --role shop');
  const login = { user: 'alice', password: 'her secret' };
  const declaration = { key: ['id'], indexes: { byName: { fields: ['name'], unique: true } } } as const;
  const green = { id: 1, name: 'green' };
  {
    await using alice = await old.connect(login);
    await using root = await old.connect();
    await (await alice.collection('teas', declaration)).insert(green, { ttlMs: 3_600_000 });
    await (await root.collection('prices', declaration)).insert(green);
    await root.collection('teas-hidden', declaration);
    expect((await alice.collections()).map(({ name }) => name)).toEqual(['prices', 'teas']);
  }
  expect(await old.succeed('shards')).toMatch(/^\d+ +collections /m);
  await old.succeed('backup save backup');
  expect(JSON.parse(readFileSync(path.join(old.folder, 'backup/manifest.json'), 'utf8'))).toMatchObject({ format: 3 });
  await fresh.succeed(`backup restore ${old.folder}/backup`);

  await using alice = await fresh.connect(login);
  const teas = await alice.collection('teas', declaration);
  expect((await teas.find({ name: 'green' }, { index: 'byName' }).page()).records).toEqual([green]);
  await expect(teas.insert({ ...green, id: 2 })).rejects.toMatchObject({ kind: 'already-exists' });
  const prices = await alice.collection('prices', declaration);
  expect(await prices.get({ id: 1 })).toEqual(green);
  await expect(prices.delete({ id: 1 })).rejects.toThrow('may not write the collection "prices"');
  await expect(alice.collection('teas2', declaration)).rejects.toThrow('may not read the collection "teas2"');
});

it('a backup in a folder needs the role root for more than the store, and never mixes users', async () => {
  const [old, fresh] = await Promise.all([secureCluster(), secureCluster()]);
  await fill(old);
  for (const command of ['save', 'follow'])
    expect(await old.run(`backup ${command} by-${command}`, ALICE)).toMatchObject({
      code: 1,
      output: expect.stringContaining('or add --store-only') as string,
    });
  expect(existsSync(path.join(old.folder, 'by-save'))).toBe(false);
  await old.succeed('backup save hers --store-only', ALICE);
  expect(readFileSync(path.join(old.folder, 'hers/manifest.json'), 'utf8')).not.toContain('coordination');
  expect(await old.run('backup save gs://bucket/x')).toMatchObject({ code: 1 });
  expect(existsSync(path.join(old.folder, 'gs:'))).toBe(false);

  const holder = await old.connect();
  await holder.locks.acquire('nightly', { ttlMs: 600_000 });
  await old.succeed('backup save backup');
  await holder.close();
  await old.succeed('snapshot status backup/coordination.snapshot');
  await fresh.succeed('user add alice');
  expect((await fresh.run(`backup restore ${old.folder}/backup`, ALICE)).output).toContain('needs the role root');
  expect((await fresh.run(`backup restore ${old.folder}/backup`)).output).toContain('add --keep-own');
  expect(await fresh.succeed('kv scan shop/')).toBe('');
  expect(await fresh.succeed(`backup restore ${old.folder}/backup --keep-own`)).toContain(
    'Left out 2 users and 1 role',
  );
  expect(await fresh.run('kv get shop/tea', ALICE)).toMatchObject({ code: 1 });
  // The holder of a saved lock may still be at work, so the lock lasts until its lease expires.
  const rival = await fresh.connect();
  expect(await rival.locks.tryAcquire('nightly')).toBeUndefined();
  await rival.close();
});

whereInstalled('weed', 'a backup in S3', () => {
  let server: S3Server;
  beforeAll(async () => void (server = await S3Server.start(['vault'])));
  afterAll(() => server.remove());

  it('carries the whole cluster, and is refused if it is damaged', async () => {
    const [old, fresh] = await Promise.all([secureCluster(server.env), secureCluster(server.env)]);
    await fill(old);
    await old.succeed('backup save s3://vault/monday');
    expect(await server.keys('vault')).toEqual(
      ['000000.rows', 'coordination.snapshot', 'manifest.json'].map((name) => `monday/${name}`),
    );
    expect((await old.run('backup save s3://vault/monday/')).output).toContain('not empty');
    await expectRestored(fresh, 's3://vault/monday', 'Restored the settings.');

    const snapshot = await server.request('GET', 'vault/monday/coordination.snapshot');
    await server.put('vault/monday/coordination.snapshot', snapshot.fill(1, 100, 101));
    expect((await old.run('backup verify s3://vault/monday')).output).toContain(
      'coordination.snapshot has a wrong checksum',
    );
  });
});
