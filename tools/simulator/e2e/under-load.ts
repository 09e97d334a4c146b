import { eventually, succeeds } from '@synod/harness';
import { callWithin, systemClock, systemRandom, systemTimers } from '@synod/runtime';
import { type Client, openClient } from '@synod/sdk';
import { verdictLines } from '@synod/simulation';
import { Bank } from '../src/workload/bank';
import { ListAppend } from '../src/workload/list-append';
import { RecentCounters } from '../src/workload/recent-counters';
import { type ClientHost, pause, type Workload } from '../src/workload/workload';
import { ProcessCluster } from './process-cluster';

const THINK_US_MAX = 40_000;
/** Number of acknowledged operations that each workload must reach to pass the progress check. */
const PROGRESS = 3;
const REAL_TIME = {
  get now() {
    return systemClock.monotonicUs();
  },
};

type Faults = (cluster: ProcessCluster, progress: () => Promise<void>) => Promise<void>;

/**
 * Runs the simulator's workloads against real processes while `faults` runs, and checks their histories.
 * @param faults function that injects the faults. Its `progress` argument waits until every shard answers and every workload has completed
 * more operations.
 */
export async function underLoad(faults: Faults): Promise<void> {
  const cluster = await ProcessCluster.plan();
  try {
    await cluster.heal();
    await underLoadOn(cluster, faults);
  } finally {
    await cluster.remove();
  }
}

/** Like `underLoad`, on a cluster that runs already. */
export async function underLoadOn(cluster: ProcessCluster, faults: Faults): Promise<void> {
  const load = new Load(cluster.endpoints);
  try {
    const host = await load.connect();
    await load.start(host);
    await load.progress(host);
    await faults(cluster, () => load.progress(host));
    expect(await load.finish(host)).toEqual([]);
    expect(cluster.crashes).toEqual([]);
  } finally {
    await load.close();
  }
}

/** Clients that run the workloads in a loop. Each client has its own connection. */
class Load {
  private readonly contexts = [newContext(), newContext(), newContext()] as const;
  private readonly workloads: readonly Workload[] = [
    new Bank(this.contexts[0]),
    new ListAppend(this.contexts[1], 3),
    new RecentCounters(this.contexts[2], 2),
  ];
  private readonly clients: Client[] = [];
  private readonly loops: Promise<unknown>[] = [];
  private readonly problems: unknown[] = [];
  private running = true;

  constructor(private readonly endpoints: readonly string[]) {}

  async connect(): Promise<ClientHost> {
    const client = await openClient({ endpoints: this.endpoints }, callWithin(systemClock, 60_000_000));
    this.clients.push(client);
    const [coordination, { timestamps }] = [client.etcd, client.store];
    return { client, clock: systemClock, coordination, timestamps, random: systemRandom, timers: systemTimers };
  }

  async start(host: ClientHost): Promise<void> {
    for (const workload of this.workloads) {
      await workload.prepare?.(host);
      for (let client = 0; client < workload.clients; client++) {
        this.loops.push(this.loop(workload, await this.connect(), client).catch((error) => this.problems.push(error)));
      }
    }
  }

  async progress({ client }: ClientHost): Promise<void> {
    await eventually('the consensus service', () => succeeds(client.etcd.range(Buffer.from('none'))));
    await eventually('every shard', () => succeeds(client.kv.entries('none/')[Symbol.asyncIterator]().next()));
    const goals = this.contexts.map(({ tally }) => ({ tally, goal: tally.acknowledged + PROGRESS }));
    await eventually('every workload', () => {
      expect(this.problems).toEqual([]);
      return goals.every(({ tally, goal }) => tally.acknowledged >= goal);
    });
  }

  /** Stops the clients and reads all data. Returns unexpected errors, and the anomalies in the histories. */
  async finish(host: ClientHost): Promise<unknown[]> {
    this.running = false;
    await Promise.all(this.loops);
    for (const workload of this.workloads) await workload.finish?.(host);
    const failed = this.workloads
      .flatMap((workload) => workload.check())
      .filter(({ verdict }) => verdict.verdict !== 'legal');
    return [...this.problems, ...failed.flatMap(({ name, verdict }) => [name, ...verdictLines(verdict)])];
  }

  async close(): Promise<void> {
    this.running = false;
    await Promise.all(this.clients.map((client) => client.close()));
  }

  private async loop(workload: Workload, host: ClientHost, client: number): Promise<void> {
    while (this.running) {
      await workload.step(host, client);
      await pause(host, THINK_US_MAX);
    }
  }
}

function newContext() {
  return { world: REAL_TIME, tally: { acknowledged: 0, unknown: 0, failed: 0 } };
}
