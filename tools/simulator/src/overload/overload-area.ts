import { DEFAULT_LOG_LIMITS } from '@synod/groups';
import { calmBut, Draws, type NodePorts, World } from '@synod/simulation';
import { StorageNode } from '../../../../apps/storage-shard/src/node/storage-node';
import { Broken } from '../broken';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, type SeedOptions, SeedRun } from '../seed-run';
import { type ClusterShape, SimulatedCluster } from '../simulated-cluster';
import { CoordinationRegisters } from '../workload/coordination-registers';
import { KeyValueRegisters } from '../workload/key-value-registers';
import { ListAppend } from '../workload/list-append';
import { type ClientHost, sleep } from '../workload/workload';
import { BURSTS, ROWS, times } from './bursts';
import { chargedStore, chargedTransport } from './processor-costs';
import { SLOW_DISKS } from './slow-disks';

const SECOND_US = 1_000_000;
/** Longest time that a get of a client beside the load may take. */
const GET_US_MAX = 500_000;
const SHAPE: ClusterShape = {
  consensus: 3,
  storage: 3,
  coordinators: 2,
  clients: 7,
  shards: 8,
  sessionRetentionMs: 600_000,
  logLimits: DEFAULT_LOG_LIMITS,
  undisturbed: true,
};
const INCIDENTS = [...Object.keys(BURSTS), ...Object.keys(SLOW_DISKS)];

/** Simulates storage nodes whose work takes processor time, under one burst or with slow disks. Never rejects. */
export function runOverloadSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new OverloadArea(options));
}

class OverloadArea {
  private readonly world: World;
  private readonly cluster: SimulatedCluster;
  private readonly run: SeedRun<ClientHost>;
  private readonly incident: string;
  private readonly counts = { rangeRows: 0 };

  constructor(options: SeedOptions) {
    this.incident = INCIDENTS[options.seed % INCIDENTS.length] as string;
    this.world = new World({ ...options, shape: calmBut({}) });
    this.cluster = new SimulatedCluster(this.world, SHAPE);
    this.cluster.createStorage = async (given, open) => {
      const { compute } = given.ports as NodePorts;
      const store = chargedStore((await open()).tables, compute, this.counts);
      const node = new StorageNode({
        ...given,
        store,
        clientTransport: chargedTransport(given.clientTransport, compute),
      });
      await node.start();
      return node;
    };
    const context = { world: this.world, tally: { acknowledged: 0, unknown: 0, failed: 0 } };
    this.run = new SeedRun({
      ...context,
      nemesis: { counts: () => new Map([[this.incident, 1]]) },
      workloads: [new KeyValueRegisters(context, 1), new ListAppend(context, 1), new CoordinationRegisters(context)],
      thinkUsMax: 500_000,
      patienceUs: 300 * SECOND_US,
      acknowledgedMin: 30,
      excuse: () => undefined,
    });
  }

  async go(): Promise<void> {
    const { world, cluster, run, incident } = this;
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    const [bystander, ...crowd] = cluster.clients.map(({ host }) => host) as [ClientHost, ...ClientHost[]];
    await run.prepare(bystander);
    await run.finished('prepared', async () => {
      await Promise.all(times(ROWS.count, (index) => bystander.client.kv.put(`${ROWS.prefix}${index}`, ROWS.value)));
      // The planner spreads the leaders, and then the clients find them.
      await sleep(bystander, 5 * SECOND_US);
      for (const { client } of crowd) await client.kv.entries(ROWS.prefix).toArray();
    });
    run.startClients([bystander]);
    const draws = new Draws(world.seed, 'plan', 'overload');
    const nodes = cluster.storage.flatMap(({ host }) => host ?? []);
    await run.finished('overload-ends', async () => {
      const burst = BURSTS[incident]?.({ crowd, nodes, draws, counts: this.counts });
      await (burst === undefined ? SLOW_DISKS[incident]?.(cluster, draws.pick(crowd)) : this.beside(burst, bystander));
    });
    await run.endClients();
    await run.finish(bystander);
    run.checkHistories();
    run.checkFloor();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.cluster.watcher.leaderChanges, states });
  }

  /** Checks that a burst delays no other client for long, and costs no leadership. */
  private async beside(burst: Promise<void>, bystander: ClientHost): Promise<void> {
    const { world, cluster } = this;
    const { leaderChanges } = cluster.watcher;
    let isOver = false;
    void Promise.allSettled([burst]).then(() => (isOver = true));
    for (let count = 0; !isOver; count++) {
      const startUs = world.now;
      await bystander.client.kv.get(`${ROWS.prefix}${count % ROWS.count}`);
      const [tookUs, elections] = [world.now - startUs, cluster.watcher.leaderChanges - leaderChanges];
      if (tookUs > GET_US_MAX || elections > 0)
        throw new Broken(
          'liveness',
          'turns-stay-short',
          `a get took ${tookUs} µs, and ${elections} leaders have changed`,
        );
      await sleep(bystander, 20_000);
    }
    await burst;
  }
}
