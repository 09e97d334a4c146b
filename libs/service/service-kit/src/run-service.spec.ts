import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buildSync } from 'esbuild';

const WORKSPACE = path.resolve(__dirname, '../../../..');

/** Source code of the test service. Its first argument selects its behaviour. The service prints its progress. */
const PROGRAM = `
  import { InvariantViolation } from '@synod/invariant';
  import { NodeRemoved, SynodError } from '@synod/runtime';
  import { commonSettings, loadConfig, runService, ServiceLog, RestartRequested } from '@synod/service-kit';

  let starts = 0;
  void runService(async ({ end, output }) => {
    starts++;
    const [what, ...argv] = process.argv.slice(2);
    if (what === 'configure') loadConfig('test', 'a test', commonSettings({ client: 1 }), { argv, env: {} });
    if (what === 'refuse') throw new SynodError('failed-precondition', 'the data folder belongs\\nto another node');
    if (what === 'remove') throw new NodeRemoved('n1', 'the cluster');
    if (what === 'stumble') throw new TypeError('undefined is not a function');
    if (what === 'log') new ServiceLog({ service: 'test', node: 'n1' }, 'info', output).info('listening', { revision: 2n ** 60n });
    if (what === 'break') setImmediate(() => end(new InvariantViolation('promise-never-decreases', '3 < 4')));
    if (what.startsWith('restart') && starts === 1) setImmediate(() => end(new RestartRequested('the data changed')));
    if (what === 'throw') setImmediate(() => { throw new Error('out of the blue'); });
    const keepAlive = setInterval(() => undefined, 1_000);
    process.stdout.write('started\\n');
    return {
      stop: async () => {
        clearInterval(keepAlive);
        if (what === 'hang') await new Promise(() => setInterval(() => undefined, 1_000));
        if (what === 'restart-suspended' && starts === 1) {
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4_500);
          await new Promise((resolve) => setTimeout(resolve, 10));
        }
        process.stdout.write('stopped\\n');
      },
    };
  });
`;

interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

describe('runService', () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(path.join(tmpdir(), 'synod-service-'));
    buildSync({
      stdin: { contents: PROGRAM, resolveDir: WORKSPACE, loader: 'ts' },
      bundle: true,
      platform: 'node',
      outfile: path.join(folder, 'service.js'),
    });
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  function start(
    args: readonly string[],
    env: Record<string, string> = {},
  ): { child: ChildProcess; ended: Promise<Ended> } {
    const child = spawn(process.execPath, [path.join(folder, 'service.js'), ...args], {
      // Clear SYNOD_PARENT_PID. It may contain the parent of the test process, which is not the parent of the service.
      env: { ...process.env, SYNOD_PARENT_PID: '', NODE_PATH: path.join(WORKSPACE, 'node_modules'), ...env },
    });
    let [out, err] = ['', ''];
    child.stdout.on('data', (text: Buffer) => (out += text.toString()));
    child.stderr.on('data', (text: Buffer) => (err += text.toString()));
    const ended = new Promise<Ended>((resolve) => child.on('close', (code) => resolve({ code, out, err })));
    return { child, ended };
  }

  async function started(child: ChildProcess): Promise<void> {
    await new Promise<void>((resolve) => child.stdout?.once('data', () => resolve()));
  }

  it.each(['SIGTERM', 'SIGINT'] as const)('a service stops cleanly on %s', async (signal) => {
    const { child, ended } = start(['serve']);
    await started(child);
    child.kill(signal);
    expect(await ended).toEqual({ code: 0, out: 'started\nstopped\n', err: '' });
  });

  it.each([
    ['configure', ['--colour', 'red'], 2, 'error: unknown argument --colour; see --help\n'],
    ['configure', [], 2, 'error: --node-id is missing (or SYNOD_NODE_ID); see --help\n'],
    ['remove', [], 0, expect.stringContaining('error: n1 was removed from the cluster and stops;') as string],
    ['refuse', [], 1, 'error: the data folder belongs to another node\n'],
  ])('says what is wrong in one line: %s %j', async (what, argv, code, err) => {
    expect(await start([what, ...argv]).ended).toEqual({ code, out: '', err });
  });

  it('--help prints help and succeeds', async () => {
    const { code, out, err } = await start(['configure', '--help']).ended;
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(out).toMatch(/^test: a test\n/);
  });

  it.each([
    ['stumble', /^error: undefined is not a function\n\{"level":"error","stack":"TypeError: .*\n$/],
    ['throw', /^error: out of the blue\n\{"level":"error","stack":"Error: .*\n$/],
    [
      'break',
      /^error: invariant promise-never-decreases is broken: 3 < 4\n.*\nerror: the process stops, because its state may be wrong\n$/,
    ],
  ])('a bug leaves its stack trace in the log and ends the process at once: %s', async (what, err) => {
    const seen = await start([what]).ended;
    expect(seen.code).toBe(1);
    expect(seen.err).toMatch(err);
    expect(seen.out).not.toContain('stopped');
  });

  it.each(['restart', 'restart-suspended'])(
    'a service stops and starts again in the same process: %s',
    async (what) => {
      const { child, ended } = start([what]);
      let out = '';
      child.stdout?.on('data', (text: Buffer) => {
        if ((out += text.toString()).endsWith('stopped\nstarted\n')) child.kill('SIGTERM');
      });
      expect(await ended).toEqual({ code: 0, out: 'started\nstopped\nstarted\nstopped\n', err: '' });
    },
  );

  it('a service stops when its parent process has ended', async () => {
    // Pass the id of another process as the parent. To the service, it seems that its parent has ended and that init has adopted it.
    const { ended } = start(['serve'], { SYNOD_PARENT_PID: String(process.pid + 1) });
    expect((await ended).code).toBe(0);
  });

  it('a service keeps running while its parent process runs', async () => {
    const { child, ended } = start(['serve'], { SYNOD_PARENT_PID: String(process.pid) });
    await started(child);
    child.kill('SIGTERM');
    expect((await ended).out).toBe('started\nstopped\n');
  });

  it('a service stops when the pipe from its parent ends', async () => {
    const pid = String(process.pid);
    const { child, ended } = start(['serve'], { SYNOD_PARENT_PID: pid, SYNOD_PARENT_PIPE: pid });
    await started(child);
    child.stdin?.end();
    expect(await ended).toEqual({ code: 0, out: 'started\nstopped\n', err: '' });
  });

  it('a service that cannot stop is ended after a timeout', async () => {
    const { child, ended } = start(['hang']);
    await started(child);
    child.kill('SIGTERM');
    expect(await ended).toEqual({
      code: 1,
      out: 'started\n',
      err: 'error: did not stop within 4000 ms; the process ends now\n',
    });
  });

  it('the log has JSON lines on stderr, with service and node', async () => {
    const { child, ended } = start(['log']);
    await started(child);
    child.kill('SIGTERM');
    const line = JSON.parse((await ended).err) as Record<string, unknown>;
    expect(line).toMatchObject({
      level: 'info',
      message: 'listening',
      service: 'test',
      node: 'n1',
      revision: '1152921504606846976',
    });
    expect(line['timestamp']).toMatch(/^\d{4}-\d\d-\d\dT/);
  });
});
