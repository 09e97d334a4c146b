import type { Lock } from '@synod/sdk';
import { drawFaultPlan, Nemesis, type SimNode, World } from '@synod/simulation';
import { Broken } from '../broken';
import { DATAGRAM_PROTOCOLS } from '../cluster-area';
import { drawLogLimits } from '../log-limits';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, SeedRun, type SeedOptions } from '../seed-run';
import { SimulatedCluster } from '../simulated-cluster';
import { Application } from './application';
import { Closers, Holders, LeasedKeys, TTLS_MS } from './holders';
import { Watchers, Writers } from './writers';

const SECOND_US = 1_000_000;
/** Length of the phase in which applications work and faults are injected. */
const WORK_US = 12 * SECOND_US;
const PATIENCE_US = 60 * SECOND_US;
const APPLICATIONS = ['app-1', 'app-2', 'app-3'];

export const SDK_STATES = [
  'call-aborted',
  'client-closed',
  'client-frozen',
  'lock-busy',
  'lock-lost',
  'watch-compacted',
];

/** Simulates applications that use the public client. Every fourth seed has a store, and the others only consensus. Never rejects. */
export function runSdkSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new SdkArea(options));
}

class SdkArea {
  private readonly world: World;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly applications: readonly SimNode<Application>[];
  private readonly watchers: Watchers;
  private readonly run: SeedRun<Application>;

  constructor(options: SeedOptions) {
    const { seed } = options;
    const hasStore = seed % 4 === 0;
    const [storage, coordinators] = hasStore ? [3, 2] : [0, 0];
    const named = (service: string, count: number): string[] =>
      Array.from({ length: count }, (_, index) => `${service}-${index + 1}`);
    const members = named('consensus', 3);
    const servers = [...members, ...named('storage', storage), ...named('coordinator', coordinators)];
    const plan = drawFaultPlan(seed, {
      servers,
      clients: APPLICATIONS,
      horizonUs: WORK_US,
      datagramProtocols: DATAGRAM_PROTOCOLS,
    });
    const world = (this.world = new World({ ...options, shape: plan.shape }));
    const shape = { consensus: members.length, storage, coordinators, clients: 0, shards: 2 };
    this.cluster = new SimulatedCluster(world, {
      ...shape,
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: 600_000,
    });
    this.nemesis = new Nemesis(world, plan, { leader: () => this.cluster.leader() });
    const tally = { acknowledged: 0, unknown: 0, failed: 0 };
    const endpoints = members.map((name) => `${name}:1`);
    this.applications = APPLICATIONS.map((name) =>
      world.addNode(name, (ports) => new Application(world, name, ports, endpoints, tally), { role: 'client' }),
    );
    const writers = new Writers(hasStore);
    this.watchers = new Watchers(world, writers);
    this.run = new SeedRun({
      world,
      nemesis: this.nemesis,
      tally,
      workloads: [new Closers(world), new Holders(world), new LeasedKeys(), writers, this.watchers],
      thinkUsMax: 400_000,
      patienceUs: PATIENCE_US,
      acknowledgedMin: 100,
      excuse: () => this.run.checkHistories(),
    });
  }

  async go(): Promise<void> {
    const { world, cluster, nemesis, run, watchers } = this;
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    for (const node of this.applications) node.start();
    await run.until('client-started', () => this.applications.every(({ host }) => host !== undefined));
    const applications = this.applications.map(({ host }) => host as Application);
    // No workload closes the last client. This lock keeps its lease alive, so a key that it leaves behind would stay for ever.
    const steady = applications.at(-1) as Application;
    let anchor: Lock | undefined;
    await run.finished(
      'prepared',
      async () => void (anchor = await steady.synod.locks.acquire('anchor', { ttlMs: TTLS_MS[1] })),
    );
    nemesis.start();
    this.freezeApplications();
    run.startClients(applications);
    await world.run(world.now + WORK_US);
    nemesis.heal();
    await run.endClients();
    await run.until('cluster-heals', () => cluster.healthy);
    await run.finished('no-handle-left', () => this.awaitEmptyQueues(steady));
    await run.finish(steady);
    await run.until('no-change-is-lost', () => watchers.haveCaughtUp);
    run.checkHistories();
    watchers.end();
    await run.finished('released', async () => anchor?.release());
    await run.until('no-handle-left', () =>
      cluster.consensus.every(({ host }) => host?.host.watches.ofClients().length === 0),
    );
    await run.finished('closed', async () => void (await Promise.all(applications.map((each) => each.reconnect()))));
    run.checkFloor();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.cluster.watcher.leaderChanges, states });
  }

  /** Suspends each application at most once, often for longer than a lease lasts. */
  private freezeApplications(): void {
    const { world } = this;
    const draws = world.draws('plan', 'frozen applications');
    for (const node of this.applications) {
      const [atUs, forUs] = [draws.below(WORK_US / 2), draws.between(SECOND_US / 2, WORK_US / 2)];
      if (draws.chance(1, 3)) continue;
      world.after(atUs, () => {
        (node.host as Application).thawsAtUs = world.now + forUs;
        world.probes.sometimes('client-frozen');
        node.pause();
        world.after(forUs, () => node.resume());
      });
    }
  }

  /** Waits until the keys of all locks and leases that the workloads have used are gone. */
  private async awaitEmptyQueues(application: Application): Promise<void> {
    const endUs = this.world.now + PATIENCE_US / 2;
    for (;;) {
      const left = await application.synod.coordination.list('l', { timeoutMs: 20_000 });
      if (left.length === 0) return;
      if (this.world.now > endUs)
        throw new Broken('invariant', 'no-handle-left', `keys stay: ${left.map(({ key }) => key).join()}`);
      await application.sleep(SECOND_US);
    }
  }
}
