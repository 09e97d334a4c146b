import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  builtProgram,
  eventually,
  finished,
  type Finished,
  freePortBase,
  processesNaming,
  type RunOptions,
  synod,
  WORKSPACE,
  shardVariables,
} from '@synod/harness';
import { DEFAULT_SHAPE, fixedPorts, planCluster, type RunningProcess } from '@synod/launcher';

/** Arguments for a small cluster with every service, and with three replicas of each shard. */
export const SMALL = ['--consensus', '1', '--coordinators', '1', '--workers', '2'];

/** Arguments for a cluster in which only the store is replicated. */
export const REPLICATED_STORE = ['--consensus', '1', '--coordinators', '1', '--workers', '1'];

/** Arguments for the smallest cluster. It has two storage nodes, because some tests need two processes of one service. */
export const TINY = ['--consensus', '1', '--storage', '2', '--coordinators', '1', '--workers', '1'];
/** Number of processes in a `TINY` cluster. */
export const TINY_COUNT = 6;

export interface ReadyLine {
  readonly ready: boolean;
  readonly certsDir?: string;
  readonly consensus: readonly string[];
  readonly storage: readonly string[];
  readonly coordinators: readonly string[];
  readonly masters: readonly string[];
  readonly workers: readonly string[];
  readonly console: string;
  readonly consoleLink: string;
  readonly processes: readonly RunningProcess[];
}

/** Command lines that start Synod, either with `node` or with `npx`. */
export const STARTS = {
  directly: [process.execPath, builtProgram('cli')],
  byNpx: ['npx', 'synod'],
} as const;

export interface UpOptions {
  readonly start?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** Environment variables that control Node's colour output. Jest or CI may have set them. */
const COLOUR_VARIABLES = ['FORCE_COLOR', 'NO_COLOR', 'NODE_DISABLE_COLORS', 'CI'];

/**
 * Runs `synod` in a pseudo-terminal, using the Unix `script` command.
 * @returns the exit code and the terminal output, with `\n` line endings
 */
export async function onTerminal(
  args: readonly string[],
  options: RunOptions = {},
): Promise<{ code: number | null; text: string }> {
  const removed = COLOUR_VARIABLES.filter((name) => options.env?.[name] === undefined);
  const command = ['env', ...removed.flatMap((name) => ['-u', name]), 'TERM=xterm', ...STARTS.directly, ...args];
  const line = command.map((word) => `'${word}'`).join(' ');
  const { code, output } = await finished('script', ['-qec', line, '/dev/null'], options);
  return { code, text: output.replaceAll('\r\n', '\n') };
}

/** Returns the time limit for stopping a cluster, in milliseconds. A cluster that started slowly gets more time. */
export function soon(startMs: number): number {
  return Math.max(5_000, startMs);
}

/** A `synod up` command that runs in a process of its own. */
export class Up {
  private out = '';
  private err = '';
  private code: number | null | undefined;
  private readonly child: ChildProcess;
  private readonly startedMs = performance.now();
  private readyMs = 0;

  constructor(args: readonly string[], { start = STARTS.directly, env = {} }: UpOptions = {}) {
    const [program = '', ...first] = start;
    this.child = spawn(program, [...first, 'up', ...args], {
      cwd: WORKSPACE,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...shardVariables(args), ...env },
    });
    this.child.stdout?.on('data', (chunk: Buffer) => (this.out += chunk.toString()));
    this.child.stderr?.on('data', (chunk: Buffer) => (this.err += chunk.toString()));
    this.child.on('close', (code) => (this.code = code));
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  get stdout(): string {
    return this.out;
  }

  get stderr(): string {
    return this.err;
  }

  async ready(): Promise<ReadyLine> {
    await eventually('the ready line', () => this.out.includes('\n') || this.code !== undefined);
    if (!this.out.includes('\n')) throw new Error(`up ended before it was ready: ${this.err}`);
    this.readyMs = performance.now();
    return JSON.parse(this.out) as ReadyLine;
  }

  /** Time limit for stopping this cluster, in milliseconds. */
  get soonMs(): number {
    return soon(this.readyMs - this.startedMs);
  }

  async said(text: string | RegExp): Promise<void> {
    const isSaid = (): boolean => (typeof text === 'string' ? this.err.includes(text) : text.test(this.err));
    await eventually(`up to say ${String(text)}`, isSaid);
  }

  kill(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /**
   * Waits until the process has ended.
   * @returns the exit code, or null if a signal ended the process
   */
  async ended(): Promise<number | null> {
    await eventually('the end of up', () => this.code !== undefined);
    return this.code ?? null;
  }
}

/** Returns the ports that a default-sized cluster needs, including those for one extra storage node. `base` is the first port. */
const portsFrom = (base: number): number[] =>
  planCluster({ ...DEFAULT_SHAPE, 'storage-shard': 4 }, fixedPorts(base)).processes.flatMap(({ ports }) =>
    Object.values<number>({ ...ports }),
  );

/** Temporary folder and free network ports for one test. */
export class Place {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'synod-cli-'));
  private started: Up | undefined;

  private constructor(readonly portBase: number) {}

  static async find(): Promise<Place> {
    return new Place(await freePortBase(portsFrom));
  }

  get data(): string {
    return path.join(this.folder, 'data');
  }

  get endpoint(): string {
    return `127.0.0.1:${this.portBase}`;
  }

  up(args: readonly string[] = [], options?: UpOptions): Up {
    return new Up(['--data', this.data, '--port-base', String(this.portBase), ...args], options);
  }

  /** Starts the cluster that the tests of a file share, and waits until it is ready. `remove` stops the cluster. */
  start(args: readonly string[], options?: UpOptions): Promise<ReadyLine> {
    this.started = this.up(args, options);
    return this.started.ready();
  }

  /** Command that runs the cluster of `start`. */
  get cluster(): Up {
    if (this.started === undefined) throw new Error('no cluster was started here');
    return this.started;
  }

  synod(args: readonly string[], options: RunOptions = {}): Promise<Finished> {
    return synod(args, { ...options, env: { SYNOD_ENDPOINTS: this.endpoint, ...options.env } });
  }

  /** Returns the ids of the processes that have this folder in their command line. */
  processes(): number[] {
    return processesNaming(this.folder);
  }

  /** Stops the cluster of `start`, and removes the folder. Kills any leftover processes of the test, and throws an error if there were any. */
  async remove(): Promise<void> {
    this.started?.kill('SIGTERM');
    await this.started?.ended();
    const left = this.processes();
    for (const pid of left) process.kill(pid, 'SIGKILL');
    await eventually('what was left to be gone', () => this.processes().length === 0);
    rmSync(this.folder, { recursive: true });
    if (left.length > 0) throw new Error(`${left.length} processes were left behind`);
  }
}
