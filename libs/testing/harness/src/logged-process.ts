import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { eventually } from './eventually';
import { shardVariables } from './test-shards';

export interface Start {
  /** Path of the script to run. */
  readonly program: string;
  /** Program that runs the script. The default is Node.js. */
  readonly interpreter?: string;
  readonly flags: readonly string[];
  /** Environment variables in addition to those of this process, and to `shardVariables`. */
  readonly env?: Readonly<Record<string, string>>;
  readonly folder?: string;
}

/** Child process whose stdout and stderr lines are recorded. */
export class LoggedProcess {
  private readonly child: ChildProcess;
  private readonly lines: string[] = [];
  private readonly closed: Promise<number | null>;

  /**
   * Starts the process.
   * @param name name of the process in error messages
   */
  constructor(
    private readonly name: string,
    { program, interpreter = process.execPath, flags, env = {}, folder }: Start,
  ) {
    this.child = spawn(interpreter, [program, ...flags], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...shardVariables(flags), ...env },
      ...(folder === undefined ? {} : { cwd: folder }),
    });
    for (const input of [this.child.stdout, this.child.stderr]) {
      if (input === null) throw new TypeError('the output must be a pipe');
      createInterface({ input }).on('line', (line) => this.lines.push(line));
    }
    this.closed = new Promise((resolve) => this.child.on('close', resolve));
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  get runs(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  get log(): string {
    return this.lines.join('\n');
  }

  /**
   * Waits until the log has a line that contains `text`, and returns the first such line. Rejects if the process ends and the log has no
   * such line.
   */
  async logged(text: string): Promise<string> {
    let over = false;
    void this.closed.then(() => (over = true));
    return eventually(`${this.name} to log ${text}`, () => {
      const line = this.lines.find((each) => each.includes(text));
      if (line === undefined && over) throw new Error(`${this.name} ended without logging ${text}:\n${this.log}`);
      return line;
    });
  }

  /**
   * Waits until the process has ended and its log is complete. Returns the exit code; null if a signal ended the
   * process.
   */
  async ended(): Promise<number | null> {
    return this.closed;
  }

  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<number | null> {
    this.child.kill(signal);
    return this.closed;
  }

  /** Suspends or resumes the process. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.child.kill(signal);
  }
}
