// Follows "Three machines by hand" and "Replace a machine" of docs/operate/deployment.md. Each machine is a folder and a loopback address.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  builtProgram,
  eventually,
  freePortBase,
  isAlive,
  LoggedProcess,
  seen,
  synod,
  where,
  WORKSPACE,
} from '@synod/harness';
import { fixedPorts } from '@synod/launcher';
import { SERVICES } from '@synod/metadata';

const GUIDE = readFileSync(path.join(WORKSPACE, 'docs/operate/deployment.md'), 'utf8');
const folder = mkdtempSync(path.join(tmpdir(), 'synod-hosts-'));
const hosts = new Map<string, LoggedProcess>();
let portBase: number;

/** Returns the lines of the first shell block below a heading. Each names the machine that runs it in a comment, unless that is yours. */
function linesBelow(heading: string): string[] {
  const [, block = ''] = /^```sh\n(.*?)\n```$/ms.exec(GUIDE.split(`# ${heading}\n`)[1] ?? '') ?? [];
  if (block === '') throw new Error(`docs/operate/deployment.md has no commands below "${heading}"`);
  return block.split('\n');
}

/** Runs a line of the guide. `scp` becomes a local copy, and the ports move to those of the test. */
async function run(line: string): Promise<string> {
  const [command = '', machine = ''] = line.replaceAll(/\bm(\d)\b/g, '127.0.0.1$1').split(/ +# on /);
  const [program, ...args] = command
    .replaceAll(/(?<=:)23(79|80)\b/g, (port) => String(portBase + Number(port) - 2379))
    .split(' ');
  if (program === 'scp') {
    const [, from = '', to = ''] = args;
    cpSync(path.join(folder, from), path.join(folder, ...to.split(':')), { recursive: true });
  } else if (args[0] === 'host') {
    const flags = [...args, '--bind', machine, '--port-base', String(portBase)];
    const start = {
      program: builtProgram('cli'),
      flags,
      folder: path.join(folder, machine),
      env: { SYNOD_SHARDS: '' },
    };
    hosts.set(`m${machine.at(-1)}`, new LoggedProcess(machine, start));
  } else {
    const { code, out, output } = await synod(args, { cwd: folder });
    if (code !== 0) throw new Error(`${line} ended with ${code}: ${output}`);
    return out.toString();
  }
  return '';
}

async function becomesReady(machine: string, number: number): Promise<void> {
  for (const service of SERVICES) await hosts.get(machine)!.logged(`${service}-${number} is ready at`);
}

const pidIn = (line: string): number => Number(/pid (\d+)/.exec(line)?.[1]);

beforeAll(async () => {
  portBase = await freePortBase((base) =>
    SERVICES.flatMap((service) => Object.values(fixedPorts(base)(service, 0)) as number[]),
  );
});
afterAll(async () => {
  await Promise.all([...hosts.values()].map((host) => host.end('SIGTERM')));
  rmSync(folder, { recursive: true });
});

it('a wrong line in a section ends the command with the file and the line', async () => {
  const cwd = path.join(folder, 'wrong');
  mkdirSync(cwd);
  const settings = `hosts: 127.0.0.1\ndataDir: data\nservices: storage-shard\nstorage-shard:\n  weight: heavy\n`;
  writeFileSync(path.join(cwd, 'host.yaml'), settings);
  const flags = ['host', '--config', 'host.yaml', '--host', '127.0.0.1'];
  const { code, err } = await synod([...flags, '--insecure-listen'], { cwd });
  expect([code, err]).toEqual([
    2,
    expect.stringMatching(/storage-shard-1 does not start: \S+host.yaml:5: weight "heavy"/),
  ]);
  expect((await synod([...flags, '--certs-dir', '.'], { cwd })).err).toContain('copy the folder hosts/127.0.0.1');
});

where(process.platform === 'linux', 'several loopback addresses', 'three machines', () => {
  it('eight commands start a secure cluster, which restarts its nodes and survives the replacement of a machine', async () => {
    const connection = '--certs-dir synod-certs --endpoints m1:2379,m2:2379';
    const lines = linesBelow('Three machines by hand');
    expect(lines.length).toBeLessThanOrEqual(8);
    for (const line of lines.slice(0, -1)) await run(line);
    for (const number of [1, 2, 3]) await becomesReady(`m${number}`, number);
    expect(await run(lines.at(-1)!)).toContain('mapreduce-worker');
    await run(`synod kv put greeting hello ${connection}`);
    expect(JSON.parse(await run(`synod shards --json ${connection}`))).toMatchObject({ autoSplits: true });

    const [first, third] = [hosts.get('m1')!, hosts.get('m3')!];
    process.kill(pidIn(await first.logged('mapreduce-worker-1 is starting')), 'SIGKILL');
    process.kill(pidIn(await first.logged('txn-coordinator-1 is starting')), 'SIGTERM');
    await first.logged('mapreduce-worker-1 was started again');
    await first.logged('txn-coordinator-1 was started again');

    const nodes = await Promise.all(SERVICES.map((service) => third.logged(`${service}-3 is starting`)));
    const orphans = nodes.flatMap((line) => seen(pidIn(line)) ?? []);
    expect(orphans).toHaveLength(SERVICES.length);
    await third.end('SIGKILL');
    await eventually('the end of the nodes of a killed host', () => !orphans.some(isAlive));
    for (const line of linesBelow('Replace a machine')) await run(line);
    await becomesReady('m4', 3);
    await eventually('all replicas', () =>
      run(`synod status --check ${connection}`).then(
        () => true,
        () => pause(1_000, false),
      ),
    );
    expect(await run('synod kv get greeting --certs-dir synod-certs --endpoints m4:2379')).toBe('hello');
    expect(await first.end('SIGTERM')).toBe(0);
  });
});
