// Process behind the clusters of `synod/testing`.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { TestCluster, TestClusterOptions } from './cluster-types';

/** Range from which a cluster's base port is chosen. All ports are below the operating system's ephemeral port range. */
const PORT_BASES = { first: 10_000, end: 31_000 };
/** Number of attempts to find free ports. Another program may take a port while the cluster starts. */
const ATTEMPTS_MAX = 10;
const PORT_TAKEN = /\bport \d+ .*is in use/;
/** Time limit for a clean stop. After this time, the process is killed. */
const STOP_MS = 5_000;
const REMOVAL_RETRIES_MAX = 5;
/** Program that runs the cluster. A test may run under Bun or Deno, but the services need Node. */
const NODE = (process.versions['bun'] ?? process.versions['deno']) ? 'node' : process.execPath;

/**
 * Starts a cluster on free ports.
 * @param end `with-process` for a cluster that nobody has to stop
 */
export async function launchCluster(
  options: TestClusterOptions,
  end: 'by-stop' | 'with-process',
): Promise<TestCluster> {
  checkOptions(options);
  const { program = installedProgram() } = options;
  for (let attempt = 1; ; attempt++) {
    const folder = await mkdtemp(path.join(tmpdir(), 'synod-test-'));
    const running = new ClusterProcess(program, folder, options);
    try {
      const location = await running.ready();
      if (end === 'with-process') running.endWithProcess();
      const stop = (): Promise<void> => running.stop();
      return { ...location, stop, [Symbol.asyncDispose]: stop };
    } catch (error) {
      await rm(folder, { recursive: true, force: true });
      if (attempt === ATTEMPTS_MAX || !PORT_TAKEN.test(String(error))) throw error;
    }
  }
}

/** Refuses unknown options. With `{ secured: true }`, a test of rights would run in a cluster that checks none. */
function checkOptions(options: unknown): void {
  const wanted = 'a test cluster has the options { secure, shards, program }';
  if (typeof options !== 'object' || options === null) throw new TypeError(`${wanted}; pass an object, or nothing`);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue;
    if (!['secure', 'shards', 'program'].includes(name)) throw new TypeError(`${wanted}; leave out "${name}"`);
    if (name === 'secure' && typeof value !== 'boolean') throw new TypeError('secure must be true or false');
  }
}

/** Returns the `synod` program of the package. If an application has bundled this module, the program is not beside it. */
function installedProgram(): string {
  if (path.basename(__filename) === 'testing.cjs') return path.join(path.dirname(__filename), 'main.js');
  const paths = [path.dirname(__filename), process.cwd()];
  const manifest = createRequire(__filename).resolve('synod/package.json', { paths });
  return path.join(path.dirname(manifest), 'bin/synod.cjs');
}

/** Process of a test cluster, with its data folder. */
class ClusterProcess {
  private readonly child: ChildProcess;
  private readonly closed: Promise<void>;
  private errors = '';
  private stopped: Promise<void> | undefined;

  constructor(
    program: string,
    private readonly folder: string,
    { secure = false, shards }: TestClusterOptions,
  ) {
    const portBase = PORT_BASES.first + Math.floor(Math.random() * (PORT_BASES.end - PORT_BASES.first));
    const args = [program, 'up', '--single', '--data', folder, '--port-base', String(portBase)];
    if (secure) args.push('--secure');
    if (shards !== undefined) args.push(`--shards=${shards}`);
    this.child = spawn(NODE, args, {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, SYNOD_PARENT_PID: String(process.pid) },
    });
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.errors += text));
    this.closed = once(this.child, 'close').then(
      () => undefined,
      ({ message }: Error) => void (this.errors += `error: ${message}; the services need Node in PATH\n`),
    );
  }

  /** Waits for the line of JSON that `synod up` prints when the cluster is ready. */
  async ready(): Promise<Pick<TestCluster, 'endpoints' | 'certsDir'>> {
    let output = '';
    const line = new Promise<string>((resolve) => {
      this.child.stdout?.setEncoding('utf8').on('data', (text: string) => {
        output += text;
        if (output.includes('\n')) resolve(output);
      });
    });
    const printed = await Promise.race([line, this.closed]);
    if (printed === undefined) throw this.failure('does not start');
    const { consensus, certsDir } = JSON.parse(printed) as { consensus: string[]; certsDir?: string };
    return { endpoints: consensus, ...(certsDir === undefined ? {} : { certsDir }) };
  }

  /** Lets this process end while the cluster runs, and then deletes the cluster. */
  endWithProcess(): void {
    for (const handle of this.handles()) handle.unref();
    process.once('exit', () => {
      this.child.kill('SIGKILL');
      // The killed process may still finish a write.
      rmSync(this.folder, { recursive: true, force: true, maxRetries: REMOVAL_RETRIES_MAX });
    });
  }

  private handles(): readonly Pick<ChildProcess, 'ref' | 'unref'>[] {
    return [this.child, this.child.stdout as Socket, this.child.stderr as Socket];
  }

  stop(): Promise<void> {
    this.stopped ??= this.end();
    return this.stopped;
  }

  private async end(): Promise<void> {
    const { child } = this;
    const endedBefore = child.exitCode !== null || child.signalCode !== null;
    for (const handle of this.handles()) handle.ref();
    child.kill('SIGTERM');
    const force = setTimeout(() => child.kill('SIGKILL'), STOP_MS);
    await this.closed;
    clearTimeout(force);
    await rm(this.folder, { recursive: true, force: true });
    if (endedBefore) throw this.failure('ended before it was stopped');
  }

  private failure(what: string): Error {
    const { exitCode, signalCode } = this.child;
    const reason = this.errors.match(/^error: (.*)$/m)?.[1] ?? signalCode ?? `exit code ${exitCode}\n${this.errors}`;
    return new Error(`the test cluster ${what}: ${reason}`);
  }
}
