import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import type { Random } from '@synod/runtime';
import type { ConnectOptions } from '@synod/sdk';
import type { Anomaly } from '@synod/simulation';

const PROCESSES = 3;
/** Most messages that a process starts before it is killed or closed. */
const LIFE_MESSAGES_MAX = 30;

/** Worker processes of one queue. Each is killed or closed while a handler runs, and then replaced. */
export class Fleet {
  /** Processes that have failed by themselves. */
  readonly crashes: Anomaly[] = [];
  private readonly running = new Set<ChildProcess>();
  private readonly slots: Promise<void>[];
  private isStopped = false;

  constructor(
    private readonly prefix: string,
    private readonly login: ConnectOptions,
    private readonly random: Random,
  ) {
    this.slots = Array.from({ length: PROCESSES }, async () => {
      while (!this.isStopped && this.crashes.length === 0) await this.runProcess();
    });
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    for (const child of this.running) child.kill('SIGKILL');
    await Promise.all(this.slots);
  }

  private async runProcess(): Promise<void> {
    const { prefix, login, random } = this;
    const child = fork(path.join(__dirname, 'fleet-main.js'), [prefix, JSON.stringify(login)]);
    let left = 1 + random.below(LIFE_MESSAGES_MAX);
    child.on('message', () => {
      if (--left !== 0) return;
      if (random.below(2) === 0) child.kill('SIGKILL');
      else child.send(random.below(2) * 5_000, () => undefined);
    });
    this.running.add(child);
    const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
    this.running.delete(child);
    if (code !== 0 && !child.killed)
      this.crashes.push({ name: 'crash', detail: `a worker ended with ${code ?? signal}`, operations: [] });
  }
}
