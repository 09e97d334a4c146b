import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { open, rm } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { connect, type Synod } from '@synod/sdk';
import { READY_MS } from '../store/synod-cluster';
import type { System } from '../store/system';

const CLI = path.resolve(__dirname, '../../apps/cli/main.js');
/** First port of the cluster. It lies below the ports that the system gives to clients. */
const PORT_BASE = 29_379;

/** Cluster of `synod up --single` with default settings. Like its peers, it keeps one copy of the data. */
export class SingleProcess implements System {
  private constructor(
    private readonly child: ChildProcess,
    private readonly data: string,
    readonly endpoints: readonly string[],
    readonly synod: Synod,
  ) {}

  /** @param folder working folder of the cluster, whose files its jobs may read */
  static async start(folder: string): Promise<SingleProcess> {
    const data = path.join(folder, 'cluster');
    const flags = ['--single', '--data', data, '--port-base', String(PORT_BASE), '--json'];
    const child = spawn(process.execPath, [CLI, 'up', ...flags], { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] });
    process.once('exit', () => child.kill());
    const signal = AbortSignal.timeout(READY_MS);
    const [line] = (await once(createInterface(child.stdout), 'line', { signal })) as [string];
    const { consensus: endpoints } = JSON.parse(line) as { consensus: string[] };
    return new SingleProcess(child, data, endpoints, await connect({ endpoints }));
  }

  processes(): { role: string; pid: number }[] {
    return [{ role: 'server', pid: this.child.pid ?? 0 }];
  }

  /** Returns the program and the arguments of a command of `synod` for this cluster. */
  command(...args: string[]): string[] {
    return [process.execPath, CLI, ...args, '--endpoints', this.endpoints.join()];
  }

  async remove(): Promise<void> {
    await this.synod.close();
    const exited = once(this.child, 'exit');
    this.child.kill('SIGINT');
    await exited;
    await rm(this.data, { recursive: true, force: true });
  }
}

/** Runs a program to its end, and rejects if it fails. Its standard output goes into the file `output`, or nowhere. */
export async function runProgram([program = '', ...args]: readonly string[], output?: string): Promise<undefined> {
  await using file = output === undefined ? undefined : await open(output, 'w');
  const child = spawn(program, args, { stdio: ['ignore', file?.fd ?? 'ignore', 'pipe'] });
  let errors = '';
  child.stderr?.on('data', (chunk: Buffer) => (errors += chunk.toString()));
  const [code] = (await once(child, 'close')) as [number | null];
  if (code !== 0) throw new Error(`${args.join(' ')} failed: ${errors}`);
}
