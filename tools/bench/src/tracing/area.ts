import { type ChildProcess, execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { freePortBase } from '@synod/harness';
import { fixedPorts, planCluster, SINGLE_SHAPE } from '@synod/launcher';
import { median, table, whole } from '../measure';

const WORKSPACE = path.resolve(__dirname, '../../..');
const PROGRAM = path.join(WORKSPACE, 'tools/bench/programs/tracing-process.cjs');
const WORKLOADS = ['get', 'put', 'transaction', 'coordination put'];
/**
 * Number of operations that one configuration runs before the next takes over. Short turns expose all configurations to the same background
 * load.
 */
const TURN_OPERATIONS = 50;
const WARM_UP_ROUNDS = 7;
const ROUNDS = 11;

/** Processor time and allocated bytes of a cluster and its client together. */
interface Usage {
  readonly cpuUs: number;
  readonly bytes: number;
}

/** Single-process cluster and its client. The client sends one operation at a time, so batching cannot spread the cost of spans. */
class Pair {
  private constructor(
    readonly name: string,
    private readonly cluster: ChildProcess,
    private readonly client: ChildProcess,
    private readonly folder: string,
  ) {}

  static async start(name: string, checkout: string, variables: Record<string, string> = {}): Promise<Pair> {
    const folder = mkdtempSync(path.join(tmpdir(), 'synod-bench-'));
    const base = await freePortBase((first) =>
      planCluster(SINGLE_SHAPE, fixedPorts(first)).processes.flatMap(({ ports }) =>
        Object.values<number>({ ...ports }),
      ),
    );
    const env = { ...process.env, ...variables, SYNOD_ENDPOINTS: `127.0.0.1:${base}` };
    const up = ['up', '--single', '--data', folder, '--port-base', String(base)];
    const cluster = fork(PROGRAM, [checkout, 'cluster', ...up], { env, stdio: ['ignore', 'pipe', 'inherit', 'ipc'] });
    await Promise.race([once(cluster.stdout as Readable, 'data'), once(cluster, 'exit')]);
    return new Pair(name, cluster, fork(PROGRAM, [checkout, 'client'], { env }), folder);
  }

  /** Runs `TURN_OPERATIONS` operations, and returns the average processor time and allocated bytes per operation. */
  async turn(workload: string): Promise<Usage> {
    const before = await this.usageAfter({});
    const after = await this.usageAfter({ workload, count: TURN_OPERATIONS });
    return {
      cpuUs: (after.cpuUs - before.cpuUs) / TURN_OPERATIONS,
      bytes: (after.bytes - before.bytes) / TURN_OPERATIONS,
    };
  }

  async stop(): Promise<void> {
    for (const child of [this.client, this.cluster]) {
      if (child.kill('SIGKILL')) await once(child, 'exit');
    }
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }

  private async usageAfter(order: object): Promise<Usage> {
    const client = await ask(this.client, order);
    const cluster = await ask(this.cluster, {});
    return { cpuUs: client.cpuUs + cluster.cpuUs, bytes: client.bytes + cluster.bytes };
  }
}

/**
 * Measures the processor time and the allocations for each operation, with tracing off and on.
 * @param other folder of another checkout, such as one from before a change; empty for none
 */
export async function tracingArea(say: (text: string) => void, other: string): Promise<string> {
  const others = other === '' ? [] : [path.resolve(other)];
  for (const cwd of [...others, WORKSPACE])
    execFileSync(process.execPath, ['tools/run.mjs', 'package', 'dist'], { cwd });
  const collector = createServer((request, response) => request.resume().on('end', () => response.end()));
  await once(collector.listen(0, '127.0.0.1'), 'listening');
  // Export soon, so that the export of a turn's spans falls into that turn.
  const on = {
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${(collector.address() as AddressInfo).port}`,
    OTEL_BSP_SCHEDULE_DELAY: '100',
  };
  const sampled = { ...on, OTEL_TRACES_SAMPLER: 'parentbased_traceidratio', OTEL_TRACES_SAMPLER_ARG: '0.01' };
  const pairs: Pair[] = [];
  try {
    pairs.push(await Pair.start('off', WORKSPACE));
    pairs.push(await Pair.start('off, again', WORKSPACE));
    for (const checkout of others) pairs.push(await Pair.start('other checkout', checkout));
    pairs.push(await Pair.start('on, 1 % sampled', WORKSPACE, sampled));
    pairs.push(await Pair.start('on, all sampled', WORKSPACE, on));
    const rows = [['', 'CPU µs', 'ratio', 'bytes', 'ratio']];
    for (const workload of WORKLOADS) {
      const measured = await compare(pairs, workload);
      say(table(measured));
      rows.push(...measured);
    }
    return table(rows);
  } finally {
    await Promise.all(pairs.map((pair) => pair.stop()));
  }
}

/** Returns a table row for each cluster-client pair. Each round compares every pair with the first pair; the row shows the median ratio. */
async function compare(pairs: readonly Pair[], workload: string): Promise<string[][]> {
  const rounds: Usage[][] = [];
  for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
    const turns: Usage[] = [];
    for (const pair of pairs) turns.push(await pair.turn(workload));
    if (round >= 0) rounds.push(turns);
  }
  const cells = (index: number, figure: keyof Usage): string[] => {
    const of = (turns: readonly Usage[], at: number): number => (turns[at] as Usage)[figure];
    const ratio = median(rounds.map((turns) => of(turns, index) / of(turns, 0)));
    return [whole(median(rounds.map((turns) => of(turns, index)))), ratio.toFixed(2)];
  };
  return pairs.map(({ name }, index) => [`${workload}: ${name}`, ...cells(index, 'cpuUs'), ...cells(index, 'bytes')]);
}

function ask(child: ChildProcess, order: object): Promise<Usage> {
  return new Promise((resolve, reject) => {
    const ended = (): void => reject(new Error('a process of the benchmark has ended; its error is above'));
    child.once('exit', ended).once('message', (usage: Usage) => {
      child.off('exit', ended);
      resolve(usage);
    });
    child.send(order, (error) => error && ended());
  });
}
