// Published as `synod/testing`. Imports only Node.js modules, so that tests load it fast and its types stand alone.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** Cluster for tests. All its services run in one process, without replication. */
export interface TestCluster {
  /** Addresses of the cluster, for `connect({ endpoints })` and for `SYNOD_ENDPOINTS`. */
  readonly endpoints: readonly string[];
  /** Certificate folder, for `connect({ endpoints, certsDir })`. Only a secure cluster has the folder. */
  readonly certsDir?: string;
  /**
   * Stops the cluster and deletes its data.
   * @throws {Error} if the cluster had already ended by itself; the message contains the reason
   */
  stop(): Promise<void>;
  /** Stops the cluster when its `await using` declaration goes out of scope. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Options of `startCluster`. */
export interface TestClusterOptions {
  /** Path of the `synod` executable. Defaults to `main.js` next to this module. */
  readonly program?: string;
  /** Whether the cluster requires TLS and users, as with `synod up --secure`. Defaults to false. */
  readonly secure?: boolean;
  /** Shards of `kv` and queues, as with `synod up --shards`: a power of two, or `auto`. Defaults to one shard. */
  readonly shards?: number | 'auto';
}

/** Range from which a cluster's base port is chosen. All ports are below the operating system's ephemeral port range. */
const PORT_BASES = { first: 10_000, end: 31_000 };
/** Number of attempts to find free ports. Another program may take a port while the cluster starts. */
const ATTEMPTS_MAX = 10;
const PORT_TAKEN = /\bport \d+ .*is in use/;
/** Time limit for a clean stop. After this time, the process is killed. */
const STOP_MS = 5_000;

/**
 * Starts a cluster for a test, on free loopback ports and with its data in a new temporary folder. The cluster also stops when this
 * process ends.
 * @throws {Error} if the cluster does not start; the message contains the reason
 *
 * @example
 * ```ts
 * const cluster = await startCluster();
 * const client = await connect({ endpoints: cluster.endpoints });
 * await client.kv.put('key', 'value');
 * await client.close();
 * await cluster.stop();
 * ```
 */
export async function startCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  warnOfIgnored(options, arguments.length);
  const { program = installedProgram() } = options;
  for (let attempt = 1; ; attempt++) {
    const folder = await mkdtemp(path.join(tmpdir(), 'synod-test-'));
    const running = new ClusterProcess(program, folder, options);
    try {
      const location = await running.ready();
      const stop = (): Promise<void> => running.stop();
      return { ...location, stop, [Symbol.asyncDispose]: stop };
    } catch (error) {
      await rm(folder, { recursive: true, force: true });
      if (attempt === ATTEMPTS_MAX || !PORT_TAKEN.test(String(error))) throw error;
    }
  }
}

function warnOfIgnored(options: unknown, argumentCount: number): void {
  const ignored =
    typeof options === 'object'
      ? Object.entries(options ?? {})
          .filter(([name, value]) => value !== undefined && !['program', 'secure', 'shards'].includes(name))
          .map(([name]) => `the option "${name}"`)
      : ['an argument that is no object'];
  if (argumentCount > 1) ignored.push('further arguments');
  if (ignored.length > 0)
    process.emitWarning(`synod: startCluster({ secure, shards, program }) ignores ${ignored.join(' and ')}`);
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
    this.child = spawn(process.execPath, args, {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, SYNOD_PARENT_PID: String(process.pid) },
    });
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.errors += text));
    this.closed = once(this.child, 'close').then(() => undefined);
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

  stop(): Promise<void> {
    this.stopped ??= this.end();
    return this.stopped;
  }

  private async end(): Promise<void> {
    const { child } = this;
    const endedBefore = child.exitCode !== null || child.signalCode !== null;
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
