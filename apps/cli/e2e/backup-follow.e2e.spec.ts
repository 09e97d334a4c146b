import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { builtProgram, eventually, finished, S3Server, whereInstalled, WORKSPACE } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { Place } from './test-cluster';

const places: Place[] = [];
const followers: ChildProcess[] = [];
const clients: Synod[] = [];
afterEach(async () => {
  for (const follower of followers.splice(0)) follower.kill('SIGKILL');
  await Promise.all(clients.splice(0).map((client) => client.close()));
  await Promise.all(places.splice(0).map((place) => place.remove()));
});

async function aCluster(env: Record<string, string> = {}) {
  const place = await Place.find();
  places.push(place);
  await place.start(['--single', '--shards=16']);
  const synod = await connect({ endpoints: [place.endpoint] });
  clients.push(synod);
  const run = (args: string) => place.synod(args.split(' '), { cwd: place.folder, env });
  const succeed = async (args: string): Promise<string> => {
    const { code, output } = await run(args);
    expect({ code, output }).toEqual({ code: 0, output });
    return output;
  };
  let output = '';
  /** Waits until the latest follower has printed a text. */
  const printed = (text: string) => eventually(`the follower to print "${text}"`, () => output.includes(text));
  const follow = async (folder: string, ...flags: string[]) => {
    const args = ['backup', 'follow', folder, '--interval', '100ms', '--endpoints', place.endpoint, ...flags];
    const child = spawn(process.execPath, [builtProgram('cli'), ...args], { env: { ...process.env, ...env } });
    followers.push(child);
    output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (output += String(chunk)));
    await eventually('the backup to be current', () => output.includes('is current') || child.exitCode !== null);
    expect(output).toContain('is current');
    return async (signal: NodeJS.Signals): Promise<unknown> => {
      child.kill(signal);
      return (await once(child, 'exit'))[0];
    };
  };
  /** Writes a key, and waits until the folder has it. */
  const reach = async (folder: string): Promise<void> => {
    await synod.kv.put('mark', '');
    const version = (await synod.kv.getEntry('mark'))!.version;
    await eventually('the follower to save the change', async () => {
      const status = await succeed(`backup status ${folder} --json`);
      const { windows } = JSON.parse(status) as { windows: { throughTimestamp: string }[] };
      return BigInt(windows.at(-1)!.throughTimestamp) >= version;
    });
  };
  const contents = async (prefix: string) =>
    Object.fromEntries((await synod.kv.entries(prefix).toArray()).map(({ key, value }) => [key, value]));
  return { folder: place.folder, synod, run, succeed, follow, printed, reach, contents };
}
type Cluster = Awaited<ReturnType<typeof aCluster>>;

/** Deletes all orders by mistake, around a crash of the follower. Then restores the moment before. */
async function undoDeletion(old: Cluster, fresh: Cluster, folder: string): Promise<void> {
  const { kv, coordination, snapshot } = old.synod;
  await Promise.all([kv.put('orders/1', 'in the full backup'), coordination.put('config', 'on')]);
  const killFirst = await old.follow(folder);
  await kv.put('orders/2', 'before the crash');
  await killFirst('SIGKILL');
  await kv.put('orders/3', 'while nobody followed', { ttlMs: 3_600_000 });
  const stopSecond = await old.follow(folder);
  const [beforeTs, orders] = [await snapshot(async ({ timestamp }) => timestamp), await old.contents('orders/')];
  await kv.deleteRange('orders/');
  await old.reach(folder);
  expect(await stopSecond('SIGTERM')).toBe(0);

  expect(await old.succeed(`backup verify ${folder}`)).toMatch(
    /^The files are intact\. It has the store from \S+ to \S+\n$/,
  );
  expect(await fresh.succeed(`backup restore ${folder} --at ${beforeTs}`)).toContain('Restored 3 keys');
  expect(await fresh.contents('')).toEqual(orders);
  expect((await fresh.synod.kv.getEntry('orders/3'))?.expiresAt).toBeInstanceOf(Date);
  expect(await fresh.synod.coordination.get('config')).toMatchObject({ value: 'on' });
}

it('a followed folder undoes a deletion, and never restores across a gap', async () => {
  const [old, fresh] = await Promise.all([aCluster(), aCluster()]);
  const folder = path.join(old.folder, 'followed');
  await undoDeletion(old, fresh, folder);
  expect(await old.run(`backup status ${folder} --max-lag 1ms`)).toMatchObject({ code: 1 });
  expect((await fresh.run(`backup follow ${folder}`)).output).toContain('name a new folder');

  const stop = await old.follow(folder);
  await old.reach(folder);
  await stop('SIGTERM');
  const segments = readdirSync(folder).filter((file) => /^changes-[\d-]+$/.test(file));
  rmSync(path.join(folder, segments.toSorted().at(1)!));
  expect(await old.succeed(`backup status ${folder}`)).toContain('GAP');
  const { code, output } = await fresh.run(`backup restore ${folder} --at ${segments.toSorted().at(1)!.slice(-19)}`);
  expect([code, output]).toEqual([1, expect.stringContaining('GAP')]);
});

it('a follower outlasts an absent volume and replaces a damaged full backup, and a restore avoids another', async () => {
  const [old, fresh] = await Promise.all([aCluster(), aCluster()]);
  const folder = path.join(old.folder, 'volume');
  const latest = (ending: string) =>
    path.join(
      folder,
      readdirSync(folder)
        .toSorted()
        .findLast((name) => name.endsWith(ending))!,
    );
  const damage = (file: string) => writeFileSync(file, readFileSync(file).fill(0xee, 0, 1));
  mkdirSync(path.join(folder, 'lost+found'), { recursive: true });
  await Promise.all([old.synod.kv.put('a', '1'), old.synod.coordination.put('config', 'on')]);
  let stop = await old.follow(folder);
  renameSync(folder, `${folder}-away`);
  await old.synod.kv.put('b', 'while the volume was absent');
  await old.printed('trying again');
  renameSync(`${folder}-away`, folder);
  await old.reach(folder);
  expect(await stop('SIGTERM')).toBe(0);

  damage(latest('.snapshot'));
  expect((await fresh.run(`backup restore ${folder}`)).output).toContain('--store-only needs no snapshot');
  rmSync(latest('.rows'));
  expect(await old.run(`backup status ${folder}`)).toMatchObject({ code: 1 });
  stop = await old.follow(folder, '--full-every', '1s');
  await old.printed('.rows is missing');
  await eventually(
    'a third full backup',
    () => readdirSync(folder).filter((name) => name.endsWith('.json')).length >= 3,
  );
  await stop('SIGTERM');
  await old.succeed(`backup status ${folder} --max-lag 1h`);

  damage(latest('manifest.json').replace('manifest.json', '000000.rows'));
  expect(await fresh.succeed(`backup restore ${folder}`)).toContain('wrong checksum; other files stand in');
  expect(await fresh.contents('')).toEqual(await old.contents(''));
  expect(await fresh.synod.coordination.get('config')).toMatchObject({ value: 'on' });
});

it('a followed folder of format 1 is restored', async () => {
  const { folder, succeed, contents } = await aCluster();
  await finished('tar', ['xzf', path.join(WORKSPACE, 'libs/backup/testdata/followed-1.tar.gz')], {
    cwd: folder,
  });
  await succeed('backup restore followed');
  expect(await contents('')).toEqual({ changed: 'new', empty: '', kept: 'old', 'pair/a': '1', 'pair/b': '1' });
});

it('a followed folder with coordination changes of format 1 is restored before and after its leap, but not inside', async () => {
  const [early, late] = await Promise.all([aCluster(), aCluster()]);
  await finished('tar', ['xzf', path.join(WORKSPACE, 'libs/backup/testdata/followed-2.tar.gz')], { cwd: early.folder });
  const restore = `backup restore ${path.join(early.folder, 'followed')}`;
  const leapTs = 471700688644079616n;
  const stateOf = async ({ synod, succeed }: Cluster) => ({
    keys: await Array.fromAsync(['config', 'gone', 'lock'], async (key) => (await synod.coordination.get(key))?.value),
    users: (await succeed('user list')).match(/ann|leaver/g),
  });
  const { code, output } = await early.run(`${restore} --at ${leapTs + 1n}`);
  expect([code, output]).toEqual([1, expect.stringContaining('it has the store alone')]);
  await early.succeed(`${restore} --at ${leapTs}`);
  expect(await stateOf(early)).toEqual({ keys: ['new', undefined, 'held'], users: ['ann'] });
  await late.succeed(restore);
  expect(await stateOf(late)).toEqual({ keys: ['last', undefined, 'held'], users: null });
});

whereInstalled('weed', 'a followed folder in S3', () => {
  let server: S3Server;
  beforeAll(async () => void (server = await S3Server.start(['vault'])));
  afterAll(() => server.remove());

  it('undoes a deletion', async () => {
    const [old, fresh] = await Promise.all([aCluster(server.env), aCluster(server.env)]);
    await undoDeletion(old, fresh, 's3://vault/main');
  });

  it('outlasts a restart of the server, and keeps an early moment in its merged segments', async () => {
    const [old, fresh] = await Promise.all([aCluster(server.env), aCluster(server.env)]);
    const stop = await old.follow('s3://vault/merged');
    await server.kill();
    await old.synod.kv.put('count', 'early');
    const earlyTs = await old.synod.snapshot(async ({ timestamp }) => timestamp);
    await server.restart();
    let mostCount = 0;
    await eventually('a merge', async () => {
      await old.synod.kv.put('count', String(mostCount));
      const { length } = await server.keys('vault', 'merged/changes-');
      mostCount = Math.max(mostCount, length);
      return length < mostCount / 10;
    });
    expect(await stop('SIGTERM')).toBe(0);
    await fresh.succeed(`backup restore s3://vault/merged --at ${earlyTs}`);
    expect(await fresh.contents('')).toEqual({ count: 'early' });
  });
});
