import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { buildSync } from 'esbuild';
import { eventually, isAlive, seen, whereInstalled, WORKSPACE } from '@synod/harness';
import { lockFolder, lockHolder } from '../src';

/** Program that prints one line and then runs until its input ends. With `parent`, it starts a child that outlives it. */
const PROGRAM = `
  import { spawn } from 'node:child_process';
  import { lockFolder, lockHolder } from './libs/runtime/src/disk/folder-lock';
  const [action, folder] = process.argv.slice(2);
  const run = async () => {
    if (action === 'ask') return (await lockHolder(folder, 'LOCK')) === undefined ? 'free' : 'in use';
    await lockFolder(folder, 'LOCK');
    gc();
    return action === 'parent' ? spawn('sleep', ['60'], { stdio: 'ignore' }).pid : 'locked';
  };
  run().then(console.log, (error) => console.log(error.message));
  process.stdin.on('end', () => process.exit()).resume();
`;
/** Command prefix that runs a program as in a container, with its own process ids, network and mounts. */
const CONTAINER = ['unshare', '--map-root-user', '--pid', '--net', '--mount-proc', '--fork', '--kill-child'];
const HAS_CONTAINERS = spawnSync('unshare', [...CONTAINER.slice(1), 'true']).status === 0;
if (!HAS_CONTAINERS) process.stdout.write('not run: a folder lock between containers (needs unshare and namespaces)\n');
const withContainers = HAS_CONTAINERS ? it : it.skip;

let programs: string;
let folder: string;
let children: ChildProcessWithoutNullStreams[] = [];

beforeAll(() => {
  programs = mkdtempSync(path.join(tmpdir(), 'synod-locker-'));
  const build = (name: string, banner: string): unknown =>
    buildSync({
      bundle: true,
      platform: 'node',
      external: ['fs-native-extensions'],
      stdin: { contents: PROGRAM, resolveDir: WORKSPACE, loader: 'ts' },
      banner: { js: banner },
      outfile: path.join(programs, name),
    });
  build('addon.js', '');
  // The package has no binary for this processor, as it has none for Alpine.
  build('command.js', "Object.defineProperty(process, 'arch', { value: 'riscv64' });");
});
afterAll(() => rmSync(programs, { recursive: true }));

beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-volume-'));
});
afterEach(async () => {
  await Promise.all(children.map(kill));
  children = [];
  rmSync(folder, { recursive: true });
});

async function start(prefix: readonly string[], action: 'lock' | 'ask' | 'parent', program = 'addon.js') {
  const [command = '', ...args] = [...prefix, process.execPath, '--expose-gc', path.join(programs, program)];
  const env = { ...process.env, NODE_PATH: path.join(WORKSPACE, 'node_modules') };
  const child = spawn(command, [...args, action, folder], { env });
  children.push(child);
  const [answer] = (await once(createInterface(child.stdout), 'line')) as [string];
  return { child, answer };
}

async function kill(child: ChildProcessWithoutNullStreams): Promise<void> {
  if (child.stdout.closed) return;
  // The output closes when the process inside the container has died too.
  const closed = once(child, 'close');
  child.kill('SIGKILL');
  await closed;
}

async function expectExclusion(program: string): Promise<void> {
  const racers = await Promise.all([1, 2, 3].map(() => start(CONTAINER, 'lock', program)));
  const refusal = expect.stringContaining(`${folder} is in use by `) as string;
  expect(racers.map(({ answer }) => answer).sort()).toEqual([refusal, refusal, 'locked']);
  expect((await start(CONTAINER, 'ask', program)).answer).toBe('in use');
  await Promise.all(racers.map(({ child }) => kill(child)));
  await eventually('the lock to end', async () => (await start(CONTAINER, 'ask', program)).answer === 'free');
  expect((await start(CONTAINER, 'lock', program)).answer).toBe('locked');
}

withContainers('one of three containers locks a volume, and another one gets it after kill -9', () =>
  expectExclusion('addon.js'),
);

whereInstalled('flock', 'without a binary of the addon', () => {
  withContainers('the command flock excludes other containers', () => expectExclusion('command.js'));
});

withContainers("the holder in a container has no pid outside, so nobody signals the host's process 1", async () => {
  await start(CONTAINER, 'lock');
  expect(await lockHolder(folder, 'LOCK')).toEqual({ pid: undefined });
  await expect(lockFolder(folder, 'LOCK')).rejects.toThrow(
    'is in use by another process, possibly in another container',
  );
});

withContainers(
  'a container with a read-only mount learns whether the folder is in use, and changes nothing',
  async () => {
    const mount = 'mount --bind -o ro "$0" "$0" && exec "$@"';
    const readOnly = [...CONTAINER, 'sh', '-c', mount, folder];
    expect((await start(readOnly, 'lock')).answer).toContain('read-only file system');
    expect((await start(readOnly, 'ask')).answer).toBe('free');
    const { child } = await start([], 'lock');
    const file = path.join(folder, 'LOCK');
    const before = [readFileSync(file, 'utf8'), statSync(file).mtimeMs];
    expect((await start(readOnly, 'ask')).answer).toBe('in use');
    await kill(child);
    expect((await start(readOnly, 'ask')).answer).toBe('free');
    expect([readFileSync(file, 'utf8'), statSync(file).mtimeMs]).toEqual(before);
  },
);

it('a child process does not keep the lock of its killed parent', async () => {
  const { child, answer } = await start([], 'parent');
  const orphan = seen(Number(answer));
  try {
    expect(await lockHolder(folder, 'LOCK')).toEqual({ pid: child.pid });
    await kill(child);
    await (await lockFolder(folder, 'LOCK')).release();
    expect(isAlive(orphan)).toBe(true);
  } finally {
    process.kill(orphan.pid, 'SIGKILL');
  }
});
