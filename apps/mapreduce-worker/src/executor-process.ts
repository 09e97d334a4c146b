import { fork, type ChildProcess } from 'node:child_process';
import type { ExecutorReport, Order } from '@synod/engine';

export interface ExecutorOptions {
  /** Path of the bundled `executor-main.js`. */
  readonly entry: string;
  /** Addresses of the consensus members. Tasks need them to read input from the store. */
  readonly consensus: readonly string[];
  /** File with the user name and password for the store. Required if the cluster has authentication enabled. */
  readonly credentialsFile?: string | undefined;
  /** Certificates folder of a secure cluster. An executor reads only the certificate authority. */
  readonly certsDir?: string | undefined;
  readonly heapMb: number;
}

/** Maximum number of characters of the executor's output in an error message. */
const TAIL_CHARACTERS = 2_000;

/** Executor process. It has its own process group, so that the worker can also kill any processes spawned by user code. */
export class ExecutorProcess {
  private readonly child: ChildProcess;
  private tail = '';
  private dead = false;
  /** Job or user program for which the process is reserved. The reservation lasts until the process ends. */
  tenant: string | undefined;
  private token: string | undefined;

  /**
   * @param report called for every report from the executor
   * @param exited called once, with the reason as text, when the process exits or fails to start
   */
  constructor(options: ExecutorOptions, report: (report: ExecutorReport) => void, exited: (how: string) => void) {
    this.child = fork(
      options.entry,
      [String(process.pid), options.consensus.join(','), options.credentialsFile ?? '', options.certsDir ?? ''],
      {
        // This serialization format preserves buffers.
        serialization: 'advanced',
        detached: true,
        stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
        // Hide the worker's environment variables from user code.
        env: { PATH: process.env['PATH'] },
        execArgv: [`--max-old-space-size=${options.heapMb}`, '--enable-source-maps'],
      },
    );
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream
        ?.setEncoding('utf8')
        .on('data', (text: string) => (this.tail = (this.tail + text).slice(-TAIL_CHARACTERS)));
    }
    this.child.on('message', (message) => {
      const said = message as ExecutorReport;
      report(
        said.kind === 'failed'
          ? { ...said, failure: { ...said.failure, message: this.redacted(said.failure.message) } }
          : said,
      );
    });
    this.child.on('error', (error) => this.end(`the executor could not be run: ${error.message}`, exited));
    // Wait for `close` instead of `exit`, because `close` comes after all output has been read.
    this.child.on('close', (code, signal) => this.end(this.ending(code, signal), exited));
  }

  send(order: Order): void {
    this.token = order.token;
    // Ignore errors here. If the process is dead, the event `close` reports it.
    if (this.child.connected) this.child.send(order, () => undefined);
  }

  /** Kills the process and all processes that it started. */
  kill(): void {
    const { pid } = this.child;
    if (pid === undefined || this.dead) return;
    try {
      process.kill(-pid, 'SIGKILL');
    } catch {
      // There is no process group if the process has just started or ended. In this case, kill only the process.
      this.child.kill('SIGKILL');
    }
  }

  private end(how: string, exited: (how: string) => void): void {
    if (this.dead) return;
    this.dead = true;
    exited(this.redacted(how));
  }

  /** Removes the job's token from a text of the executor, because the text reaches logs and clients. */
  private redacted(text: string): string {
    return this.token === undefined ? text : text.replaceAll(this.token, '[token]');
  }

  private ending(code: number | null, signal: string | null): string {
    const how = signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
    const lines = this.tail.split('\n').map((line) => line.trim());
    const cause =
      lines.find((line) => /^\w*Error\b|heap out of memory/.test(line)) ?? lines.filter((line) => line !== '').at(-1);
    return cause === undefined ? `the executor ${how}` : `the executor ${how}: ${cause}`;
  }
}
