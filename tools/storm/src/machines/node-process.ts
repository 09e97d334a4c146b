import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { PlacedNode } from './layout';
import { NodeJudge } from './node-judge';

export interface Launch {
  /** Arguments of Node.js. */
  readonly args: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  readonly logFile: string;
}

/** Process of one node, over all its restarts. */
export class NodeProcess {
  readonly judge: NodeJudge;
  private running: { readonly child: ChildProcess; readonly closed: Promise<unknown> } | undefined;

  constructor(
    readonly node: PlacedNode,
    private readonly launch: Launch,
  ) {
    this.judge = new NodeJudge(node.id);
  }

  /** Starts the process on its machine, unless it runs. */
  start(): void {
    if (this.running !== undefined) return;
    const { args, environment, logFile } = this.launch;
    // `ip` and `env` replace themselves, so the child is the node. The variables apply to the node alone.
    const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
    const line = ['netns', 'exec', this.node.machine, 'env', '-i', ...variables, process.execPath, ...args];
    const child = spawn('ip', line, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.judge.started();
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (text) => {
        appendFileSync(logFile, `${text}\n`);
        this.judge.logged(text);
      });
    }
    const closed = once(child, 'close').then(() => {
      this.running = undefined;
      this.judge.ended(child.signalCode ?? `exit code ${child.exitCode}`);
    });
    this.running = { child, closed };
  }

  /** Kills the process and waits for it to exit. Returns false if it was not running. */
  async kill(): Promise<boolean> {
    if (this.running === undefined) return false;
    const { child, closed } = this.running;
    this.judge.killing();
    child.kill('SIGKILL');
    await closed;
    return child.signalCode === 'SIGKILL';
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.running?.child.kill(signal);
  }

  /** Returns whether the kernel lists the process as stopped. */
  isStopped(): boolean {
    const { pid, exitCode, signalCode } = this.running?.child ?? {};
    if (exitCode !== null || signalCode !== null) return false;
    return /^State:\s+T/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  }
}
