import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { builtProgram, eventually } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { Place } from './test-cluster';

const places: Place[] = [];
const clients: Synod[] = [];
let follower: ChildProcess | undefined;
afterEach(async () => {
  follower?.kill('SIGKILL');
  await Promise.all(clients.splice(0).map((client) => client.close()));
  await Promise.all(places.splice(0).map((place) => place.remove()));
});

async function aSecureCluster() {
  const place = await Place.find();
  places.push(place);
  const { certsDir = '' } = await place.start(['--single', '--shards=4', '--secure']);
  const synod = await connect({ endpoints: [place.endpoint], certsDir });
  clients.push(synod);
  const env = { SYNOD_CERTS_DIR: certsDir };
  const run = (args: string, more: Record<string, string> = {}) =>
    place.synod(args.split(' '), { cwd: place.folder, env: { ...env, ...more }, input: 'a secret\n' });
  const succeed = async (args: string): Promise<string> => {
    const { code, output } = await run(args);
    expect({ code, output }).toEqual({ code: 0, output });
    return output;
  };
  /** Starts a follower, and returns the function that stops it. */
  const follow = async (folder: string) => {
    const args = [builtProgram('cli'), 'backup', 'follow', folder, '--endpoints', place.endpoint];
    const child = (follower = spawn(process.execPath, args, { env: { ...process.env, ...env } }));
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (output += String(chunk)));
    await eventually('a full backup', () => output.includes('Saved ') || child.exitCode !== null);
    return async (): Promise<void> => {
      child.kill('SIGTERM');
      expect({ code: (await once(child, 'exit'))[0] as unknown, output }).toEqual({ code: 0, output });
    };
  };
  return { folder: place.folder, synod, run, succeed, follow };
}

async function holdersIn({ coordination }: Synod): Promise<string[]> {
  return (await coordination.list('job-')).map(({ key }) => key);
}

it('a secure cluster is restored to a moment between two changes of a user, a quota and a lock', async () => {
  const [old, fresh] = await Promise.all([aSecureCluster(), aSecureCluster()]);
  const vault = `${old.folder}/vault`;
  const { kv, snapshot } = old.synod;
  await old.succeed('user add leaver --role root');
  await old.succeed('namespace quota shop --size 1MiB');
  const stop = await old.follow(vault);

  await old.succeed('user remove leaver');
  const removedTs = await snapshot(async ({ timestamp }) => timestamp);
  await old.succeed('role add readers --read-all');
  await old.succeed('user add ann --role readers');
  await old.succeed('namespace quota shop --size 2MiB');
  await old.succeed('settings --retention 20m');
  const lock = await old.synod.locks.acquire('job-1', { ttlMs: 600_000 });
  await kv.put('step', 'at the moment');
  const holders = await holdersIn(old.synod);
  const momentTs = await snapshot(async ({ timestamp }) => timestamp);

  await lock.release();
  const last = await old.synod.locks.acquire('job-2', { ttlMs: 600_000 });
  await old.succeed('user remove ann');
  await old.succeed('user add later --role root');
  await old.succeed('namespace quota shop --size 3MiB');
  await old.succeed('settings --retention 30m');
  await kv.put('step', 'later');
  await stop();

  expect(await old.succeed(`backup verify ${vault}`)).toMatch(
    /^The files are intact\. It has the store from \S+ to \S+\n$/,
  );
  // A cluster that was created from the full backup's snapshot would have this user.
  await fresh.succeed('user add leaver --role root');
  expect((await fresh.run(`backup restore ${vault} --at ${removedTs}`)).output).toContain(
    'would not get their changes',
  );
  await fresh.succeed('user remove leaver');
  await fresh.succeed(`backup restore ${vault} --at ${momentTs}`);
  const readAs = (user: string) => fresh.run('kv get step', { SYNOD_USER: user, SYNOD_PASSWORD: 'a secret' });
  expect(await readAs('ann')).toMatchObject({ code: 0, output: 'at the moment' });
  for (const user of ['leaver', 'later']) expect(await readAs(user)).toMatchObject({ code: 1 });
  expect(holders).toHaveLength(1);
  expect(await holdersIn(fresh.synod)).toEqual(holders);
  expect(await fresh.succeed('namespace quota shop')).toContain('2 MiB');
  expect(JSON.parse(await fresh.succeed('settings --json'))).toMatchObject({ retentionMs: 1_200_000 });
  const next = await fresh.synod.locks.acquire('job-2', { ttlMs: 600_000 });
  expect(next.fencingToken).toBeGreaterThan(last.fencingToken);
});
