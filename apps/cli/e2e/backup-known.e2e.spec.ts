// The cluster's knowledge of its backups, and the process of a follower.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { builtProgram, eventually, LoggedProcess } from '@synod/harness';
import type { AgedBackup } from '@synod/metadata';
import { scrape, seriesIn } from './observability/scraped-series';
import { Place, REPLICATED_STORE } from './test-cluster';

let place: Place;
let env: Record<string, string>;
const followers: LoggedProcess[] = [];

beforeEach(async () => {
  place = await Place.find();
  env = { SYNOD_ENDPOINTS: place.endpoint };
});
afterEach(async () => {
  await Promise.all(followers.splice(0).map((follower) => follower.end('SIGKILL')));
  await place.remove();
});

async function succeed(line: string): Promise<string> {
  const { code, output } = await place.synod(line.split(' '), { cwd: place.folder, env });
  expect({ code, output }).toEqual({ code: 0, output });
  return output;
}

async function known(command = 'status'): Promise<{ backups: AgedBackup[]; hints: string[] }> {
  return JSON.parse(await succeed(`${command} --json`)) as { backups: AgedBackup[]; hints: string[] };
}

function follow(...args: string[]): LoggedProcess {
  const flags = ['backup', 'follow', '--interval', '200ms', ...args];
  const follower = new LoggedProcess('the follower', {
    program: builtProgram('cli'),
    flags,
    env,
    folder: place.folder,
  });
  followers.push(follower);
  return follower;
}

it('a secure cluster hints at a backup, shows its backups, and forgets a retired follower', async () => {
  const { certsDir = '', storage } = await place.start(['--secure', ...REPLICATED_STORE]);
  env['SYNOD_CERTS_DIR'] = certsDir;
  const exported = async (): Promise<string> =>
    seriesIn(await scrape(storage[0]!, certsDir))
      .filter(({ name, value }) => name === 'synod_backup_age_seconds' && Number.isFinite(value))
      .map(({ labels }) => labels['kind'])
      .join();
  for (const line of ['role add reader --read-all', 'user add ann --role reader --no-password', 'certs add user ann'])
    await succeed(line);
  expect(await known()).toMatchObject({ backups: [], hints: [] });
  await succeed(`kv put data ${randomBytes(10_000).toString('hex')}`);
  await eventually('the hint', async () => (await known()).hints.length > 0);
  for (const command of ['status --check', 'doctor']) expect(await succeed(command)).toContain('knows of no backup');

  expect(await succeed('backup save unknown --user ann --store-only')).toContain('needs the right --operate');
  const follower = follow('followed', '--user', 'ann', '--store-only');
  await follower.logged('is current');
  await follower.logged('needs the right --operate');
  expect((await known()).backups).toEqual([]);
  await succeed('role grant reader --operate');
  await succeed('backup save nightly');
  await eventually('both metrics', async () => (await exported()) === 'follow,save');
  const backups = ['followed', 'nightly'].map((name) => ({ place: path.join(place.folder, name), behind: false }));
  for (const command of ['status', 'doctor']) expect(await known(command)).toMatchObject({ backups, hints: [] });

  expect(await follower.end('SIGTERM')).toBe(0);
  await succeed('backup forget ./followed/');
  await eventually('the end of the metric', async () => (await exported()) === 'save');
});

it('the record outlasts a restart, but a restored cluster does not inherit it', async () => {
  const stop = (): Promise<unknown> => {
    place.cluster.kill('SIGTERM');
    return place.cluster.ended();
  };
  await place.start(['--single']);
  for (const name of ['first', 'second']) await succeed(`backup save ${name}`);
  await stop();
  await place.start(['--single']);
  expect((await known()).backups).toMatchObject([{ place: path.join(place.folder, 'second') }]);
  await stop();
  rmSync(place.data, { recursive: true });
  await succeed(`snapshot restore second/coordination.snapshot --data ${place.data} --members consensus-1`);
  await place.start(['--single']);
  await succeed('backup restore second');
  expect((await known()).backups).toEqual([]);
});

it('a follower waits for its cluster, and can be stopped while there is none', async () => {
  const [patient, stopped] = [follow('patient'), follow('stopped')];
  for (const follower of [patient, stopped]) await follower.logged('waiting for the cluster');
  expect(await stopped.end('SIGTERM')).toBe(0);
  await place.start(['--single']);
  await patient.logged('is current');
  place.cluster.kill('SIGTERM');
  await place.cluster.ended();
  expect(await patient.end('SIGTERM')).toBe(0);
});

it('a follower outlasts the readers of both its outputs', async () => {
  const flags = ['backup', 'follow', path.join(place.folder, 'unread'), '--endpoints', place.endpoint];
  const child = spawn(process.execPath, [builtProgram('cli'), ...flags]);
  const exited = once(child, 'exit');
  for (const stream of [child.stdout, child.stderr]) stream.destroy();
  // This follower starts later, so by its warning the first has had one to write too.
  const witness = follow('witness');
  await witness.logged('waiting for the cluster');
  await witness.end('SIGKILL');
  await place.start(['--single']);
  await eventually('a moment', async () => child.exitCode !== null || (await known()).backups[0]?.behind === false);
  expect(child.exitCode).toBeNull();
  child.kill('SIGTERM');
  expect(await exited).toEqual([0, null]);
});
