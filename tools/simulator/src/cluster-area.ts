import { drawFaultPlan, Nemesis, World } from '@synod/simulation';
import { Broken } from './broken';
import { withDistance } from './distance';
import { withGroupCuts } from './group-cuts';
import type { Scenario } from './scenarios';
import type { SeedFault, SeedResult } from './seed-result';
import { runSeed, SeedRun, type SeedOptions } from './seed-run';
import { splitsOf } from './splits/splits';
import { checkShardDigests, checkStates } from './state-check';
import { SimulatedCluster, type ClusterShape } from './simulated-cluster';
import type { ClientHost, Tally } from './workload/workload';

const SECOND_US = 1_000_000;
/** Duration of a fault plan. If a run is shorter than this, it executes only the beginning of the plan. */
const PLAN_US = 15 * SECOND_US;
/** Time limit for the cluster to recover after all faults have ended. */
const HEAL_US = 30 * SECOND_US;
/** Minimum number of acknowledged operations. A run with fewer proves nothing. */
const ACKNOWLEDGED_MIN = 300;
/** Protocols that must tolerate lost, duplicated and reordered messages. */
export const DATAGRAM_PROTOCOLS = ['/synod.peer.v1.Peer/Exchange'];

/**
 * Simulates one run of the whole cluster. Bootstraps the cluster, runs clients under faults, ends all faults, waits
 * until the cluster has recovered, and runs the checkers. Never rejects.
 */
export function runClusterSeed(scenario: Scenario, options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new ClusterArea(scenario, options));
}

class ClusterArea {
  private readonly world: World;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly run: SeedRun<ClientHost>;

  constructor(
    private readonly scenario: Scenario,
    options: SeedOptions,
  ) {
    const { seed } = options;
    const { shape } = scenario;
    const servers = serversOf(shape);
    const clients = Array.from({ length: shape.clients }, (_, index) => `client-${index + 1}`);
    const drawn = drawFaultPlan(seed, {
      servers,
      clients,
      horizonUs: PLAN_US,
      datagramProtocols: DATAGRAM_PROTOCOLS,
    });
    const services = ['consensus', 'storage'].map((service) => servers.filter((name) => name.startsWith(service)));
    const plan = drawn.kinds.length === 0 ? drawn : withGroupCuts(drawn, services, PLAN_US);
    this.world = new World({
      seed,
      shape: withDistance(plan.shape, shape.roundTripUs ?? 0),
      ...(options.onTraceLine === undefined ? {} : { onTraceLine: options.onTraceLine }),
    });
    this.cluster = new SimulatedCluster(this.world, shape);
    this.nemesis = new Nemesis(this.world, plan, { leader: () => this.cluster.leader() });
    const tally: Tally = { acknowledged: 0, unknown: 0, failed: 0 };
    this.run = new SeedRun({
      world: this.world,
      nemesis: this.nemesis,
      tally,
      workloads: [
        ...scenario.workloads({ world: this.world, tally }, this.cluster),
        ...splitsOf(this.cluster, options.splits),
      ],
      thinkUsMax: scenario.thinkUsMax,
      patienceUs: scenario.patienceUs ?? HEAL_US,
      acknowledgedMin: ACKNOWLEDGED_MIN,
      excuse: () => this.checkStates(),
    });
  }

  async go(): Promise<void> {
    const { run, cluster, scenario } = this;
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    const [first] = cluster.clients;
    await run.prepare(first?.host);
    this.nemesis.start();
    cluster.turbulent = scenario.turbulent;
    cluster.lagging = scenario.lagging === true;
    run.startClients(
      cluster.clients.slice(0, scenario.shape.clients - (scenario.idleMachines ?? 0)).map(({ host }) => host),
    );
    await this.world.run(this.world.now + scenario.workUs);
    this.nemesis.heal();
    cluster.turbulent = false;
    cluster.lagging = false;
    await run.endClients();
    await run.until('cluster-heals', () => cluster.healthy);
    await run.until('no-orphan-intents', () => this.inDoubt() === 0);
    await run.finish(first?.host);
    await run.until('replicas-catch-up', () => this.lagging() === 0);
    this.checkStates();
    run.checkHistories();
    this.checkReplicas();
    run.checkFloor();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    return this.run.result(fault, {
      cpuSeconds,
      leaderChanges: this.cluster.watcher.leaderChanges,
      states: Object.fromEntries(this.world.probes.counts()),
    });
  }

  private inDoubt(): number {
    return this.cluster.storage
      .flatMap((node) => node.host?.statuses() ?? [])
      .reduce((sum, { inDoubtCount }) => sum + inDoubtCount, 0);
  }

  /** Returns the number of replicas that are behind another replica of their group. */
  private lagging(): number {
    const most = new Map<string, number>();
    const statuses = this.cluster.storage.flatMap((node) => node.host?.statuses().map(({ status }) => status) ?? []);
    for (const { group, appliedThrough } of statuses) {
      most.set(group, Math.max(most.get(group) ?? 0, appliedThrough));
    }
    return statuses.filter(({ group, appliedThrough }) => appliedThrough < (most.get(group) ?? 0)).length;
  }

  /** Checks that no consensus member and no storage node has detected a mismatch of state digests. */
  private checkStates(): void {
    checkStates(this.cluster.consensus.flatMap((node) => node.host?.host ?? []));
    checkShardDigests(this.world);
  }

  private checkReplicas(): void {
    const diverged = this.cluster.diverged();
    if (diverged.length > 0) throw new Broken('invariant', 'replicas-agree', diverged.join(', '));
  }
}

export function serversOf({ consensus, storage, spares = 0, coordinators }: ClusterShape): string[] {
  const named = (service: string, count: number): string[] =>
    Array.from({ length: count }, (_, index) => `${service}-${index + 1}`);
  return [
    ...named('consensus', consensus),
    ...named('storage', storage + spares),
    ...named('coordinator', coordinators),
  ];
}
