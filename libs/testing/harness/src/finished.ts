import { spawn, type ChildProcess } from 'node:child_process';
import { descendantsOf } from './process-table';

/** Result of a program. */
export interface Finished {
  /** Exit code; null if a signal ended the program. */
  readonly code: number | null;
  readonly out: Buffer;
  readonly err: string;
  /** Standard output and standard error, interleaved in order of arrival. */
  readonly output: string;
}

export interface RunOptions {
  /** Data for standard input. If absent, the program has no standard input. */
  readonly input?: Buffer | string;
  /** Working directory of the program; inherited from this process by default. */
  readonly cwd?: string;
  /** Environment variables in addition to those of this process. */
  readonly env?: Readonly<Record<string, string>>;
  /** Stop pattern for a long-running program. The program receives SIGINT as soon as its output matches. */
  readonly until?: RegExp;
  /** Abort signal that kills the program and all its descendants. */
  readonly signal?: AbortSignal;
  /** Time limit in milliseconds; overrides the default for slow programs. */
  readonly withinMs?: number;
}

/** Default time limit. Must be shorter than the time limit of a test (`testTimeout` in `jest.e2e.config.cjs`). */
const WITHIN_MS = 100_000;
/** Maximum number of characters of process output to include in an error message. */
const QUOTED_MAX = 1_000;

/**
 * Runs a program without blocking the test. Waits until the program has ended and its output is closed.
 * @throws {Error} if the program does not exist
 * @throws {Error} if the time limit passes; the program and its descendants are then killed
 */
export function finished(command: string, args: readonly string[], options: RunOptions = {}): Promise<Finished> {
  const { input, env = {}, until, signal, withinMs = WITHIN_MS, cwd } = options;
  const child = spawn(command, args, {
    cwd,
    env: { ...process.env, ...env },
    stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
  });
  // The program may end before it has read its input.
  child.stdin?.on('error', () => undefined);
  child.stdin?.end(input);
  const kill = (): void => killTree(child);
  signal?.addEventListener('abort', kill);

  const out: Buffer[] = [];
  let [err, output] = ['', ''];
  let interrupted = false;
  const receive = (bytes: Buffer): void => {
    output += bytes.toString();
    if (!interrupted && until?.test(output) === true) interrupted = child.kill('SIGINT');
  };
  child.stdout?.on('data', (bytes: Buffer) => {
    out.push(bytes);
    receive(bytes);
  });
  child.stderr?.on('data', (bytes: Buffer) => {
    err += bytes.toString();
    receive(bytes);
  });
  let limit: NodeJS.Timeout | undefined;
  return new Promise<Finished>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => resolve({ code, out: Buffer.concat(out), err, output: output }));
    limit = setTimeout(() => {
      kill();
      // `kill` does not find orphaned processes. Such a process may keep the output open.
      child.stdout?.destroy();
      child.stderr?.destroy();
      const last = output.slice(-QUOTED_MAX);
      reject(
        new Error(`${command} ${args.join(' ')} did not end within ${withinMs / 1_000} s; its last output was ${last}`),
      );
    }, withinMs);
  }).finally(() => {
    clearTimeout(limit);
    signal?.removeEventListener('abort', kill);
  });
}

/**
 * Kills a process and its descendants. The descendants are killed first, because they can only be found while their
 * parent lives.
 */
function killTree(child: ChildProcess): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  for (const { pid } of descendantsOf(child.pid)) {
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // The process has already ended.
    }
  }
  child.kill('SIGKILL');
}
