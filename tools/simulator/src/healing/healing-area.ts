import { drawFaultPlan, Draws, Nemesis, World } from '@synod/simulation';
import { CHECK_PERIOD_US } from '../../../../apps/storage-shard/src/maintenance/consistency/consistency-checks';
import { Broken } from '../broken';
import { DATAGRAM_PROTOCOLS } from '../cluster-area';
import { drawLogLimits } from '../log-limits';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, SeedRun, type SeedOptions } from '../seed-run';
import { SimulatedCluster } from '../simulated-cluster';
import { KeyValueRegisters } from '../workload/key-value-registers';
import { ListAppend } from '../workload/list-append';
import type { ClientHost } from '../workload/workload';
import { AilingDisks, type Machine } from './ailing-disks';
import { divergence, spreadingDivergence, upgradedDivergence } from './divergence';
import { fullDisk, impostor, rottenLog, type Scene } from './incidents';
import { rottenRows, rottenStore } from './rotten-tables';

const INCIDENTS = [
  impostor,
  rottenLog,
  divergence,
  fullDisk,
  rottenStore,
  spreadingDivergence,
  upgradedDivergence,
  rottenRows,
];
const DIVERGENCES = [divergence, spreadingDivergence, upgradedDivergence];
const SERVERS = ['consensus-1', 'storage-1', 'storage-2', 'storage-3', 'coordinator-1', 'coordinator-2'];
const REPLICAS = 3;
const SECOND_US = 1_000_000;
const STORM_US = 4 * SECOND_US;
/** Time limit for the cluster to detect and rebuild a diverged replica, in seconds. */
const AGREE_SECONDS = 30;

/** Simulates a disk problem on a storage node, under load and random faults. The seed selects the kind of problem. Never rejects. */
export function runHealingSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new HealingArea(options));
}

class HealingArea {
  private readonly incident: ((scene: Scene) => Promise<void>) | undefined;
  private readonly world: World;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly run: SeedRun<ClientHost>;

  constructor(options: SeedOptions) {
    const { seed } = options;
    const plan = drawFaultPlan(seed, { servers: SERVERS, horizonUs: STORM_US, datagramProtocols: DATAGRAM_PROTOCOLS });
    this.incident = INCIDENTS[seed % INCIDENTS.length];
    const spreads = this.incident === spreadingDivergence;
    const upgrades = this.incident === upgradedDivergence;
    // In these runs the periodic comparison never comes, so only a prompt comparison can find the wrong rows.
    const isPromptOnly = upgrades || (spreads && new Draws(seed, 'plan', 'period').chance(1, 2));
    this.world = new World({ ...options, shape: plan.shape });
    this.cluster = new SimulatedCluster(this.world, {
      consensus: 1,
      storage: REPLICAS,
      spares: spreads ? 1 : 0,
      // A frequent check would find a wrong row before the copy.
      checkPeriodUs: isPromptOnly ? CHECK_PERIOD_US : spreads ? STORM_US : SECOND_US / 2,
      ...(upgrades && { initialStoreVersion: 3 }),
      coordinators: 2,
      clients: 2,
      shards: 2,
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: 600_000,
    });
    this.nemesis = new Nemesis(this.world, plan, { leader: () => this.cluster.leader() });
    const context = { world: this.world, tally: { acknowledged: 0, unknown: 0, failed: 0 } };
    this.run = new SeedRun({
      ...context,
      nemesis: this.nemesis,
      workloads: [new KeyValueRegisters(context, 2), new ListAppend(context, 2)],
      thinkUsMax: 300_000,
      patienceUs: 60 * SECOND_US,
      acknowledgedMin: 100,
      excuse: () => undefined,
    });
  }

  async go(): Promise<void> {
    const { world, cluster, run, incident } = this;
    const draws = new Draws(world.seed, 'plan', 'healing');
    const disks = new AilingDisks(cluster);
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    run.startClients(cluster.clients.map(({ host }) => host));
    await world.run(world.now + SECOND_US);

    const victim = draws.pick(this.holders);
    const neighbour = draws.pick(this.holders.filter((machine) => machine !== victim));
    await incident?.({ cluster, disks, run, draws, victim, neighbour, storm: () => this.storm() });

    await run.endClients();
    await this.awaitAgreement();
    if (!DIVERGENCES.some((each) => each === incident)) this.checkNoFalseAlarm();
    await run.finish(cluster.clients[0]?.host);
    run.checkHistories();
    run.checkFloor();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.cluster.watcher.leaderChanges, states });
  }

  /** Storage machines that run replicas. */
  private get holders(): Machine[] {
    return this.cluster.storage.filter(({ host }) => (host?.groups.size ?? 0) > 0);
  }

  private async storm(): Promise<void> {
    this.nemesis.start();
    await this.world.run(this.world.now + STORM_US);
    this.nemesis.heal();
    await this.run.until('cluster-heals', () => this.cluster.healthy);
  }

  /** Waits until three nodes have a voting replica of every shard, and all replicas hold the same rows. */
  private async awaitAgreement(): Promise<void> {
    const { world, cluster, run } = this;
    for (let second = 0; second < AGREE_SECONDS; second++) {
      await run.until(
        'shards-are-replicated',
        () => this.holders.length === REPLICAS && this.holders.every((machine) => this.isComplete(machine)),
      );
      if (cluster.diverged().length === 0) return;
      await world.run(world.now + SECOND_US);
    }
    throw new Broken('invariant', 'replicas-agree', cluster.diverged().join(', '));
  }

  private isComplete({ host }: Machine): boolean {
    const { shape } = this.cluster;
    if (host?.groups.size !== shape.shards) return false;
    return [...host.groups].every(([shard, group]) => {
      const { members } = group.configuration;
      const isInStep =
        group.status().appliedThrough === this.holders[0]?.host?.groups.get(shard)?.status().appliedThrough;
      return isInStep && members.length === REPLICAS && !members.some(({ learner }) => learner);
    });
  }

  private checkNoFalseAlarm(): void {
    const counts = new Map(this.world.probes.counts());
    if (counts.has('digests-outvoted') || counts.has('digests-no-majority'))
      throw new Broken('invariant', 'digest-is-of-its-position', 'equal replicas computed different digests');
  }
}
