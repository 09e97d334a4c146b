import { drawFaultPlan, Nemesis, type NodePorts, type SimNode, World } from '@synod/simulation';
import { DATAGRAM_PROTOCOLS } from '../cluster-area';
import { drawLogLimits } from '../log-limits';
import { FilterUsers } from '../queries/filter-users';
import { RecordLists } from '../queries/record-lists';
import { RelationUsers } from '../queries/relation-users';
import { withRequestFaults } from '../request-faults';
import { RuleUsers } from '../rules/rule-users';
import { Application } from '../sdk/application';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, SeedRun, type SeedOptions } from '../seed-run';
import { splitsOf } from '../splits/splits';
import { SimulatedCluster } from '../simulated-cluster';
import { CounterUsers } from './counter-users';
import { ItemUsers } from './item-users';
import { JobReplacers } from './job-replacers';
import { JobWriters } from './job-writers';
import { LiveViewers } from './live-viewers';

/** Length of the phase in which applications work and faults are injected. */
const WORK_US = 10_000_000;
const SHAPE = { consensus: 3, storage: 3, coordinators: 2, clients: 0, shards: 2, sessionRetentionMs: 600_000 };
/** Size of a page, at which a build or a migration of the few items has several batches. */
const PAGE_ROWS = 6;
const USERS = { items: ItemUsers, counters: CounterUsers, rules: RuleUsers };

export const COLLECTION_STATES = [
  'build-met-duplicates',
  'bulk-changed',
  'filter-compared',
  'index-built',
  'index-half-built',
  'late-attempt-refused',
  'old-release-kept-new-index',
  'relation-compared',
  'snapshot-chosen-again',
  'sweep-interrupted',
];

/** Simulates applications with two declarations of one collection, on a cluster under faults. Never rejects. */
export function runCollectionsSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new CollectionsArea(options, 'items'));
}

/** Simulates increments of records, with lost answers and late copies of requests. In odd seeds, shards split too. Never rejects. */
export function runIncrementsSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new CollectionsArea(sometimesSplit(options), 'counters'));
}

/** Simulates writes under checks and references that come and go, with the faults and splits of `runIncrementsSeed`. Never rejects. */
export function runRulesSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new CollectionsArea(sometimesSplit(options), 'rules'));
}

function sometimesSplit(options: SeedOptions): SeedOptions {
  return options.seed % 2 === 1 ? { ...options, splits: { crashes: true } } : options;
}

class CollectionsArea {
  private readonly world: World;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly machines: readonly SimNode<Application>[];
  private readonly users: ItemUsers | CounterUsers | RuleUsers;
  private readonly viewers: LiveViewers | undefined;
  private readonly run: SeedRun<Application>;

  constructor(options: SeedOptions, work: keyof typeof USERS) {
    const [members, clients] = [named('consensus', SHAPE.consensus), named('app', 3)];
    const servers = [...members, ...named('storage', SHAPE.storage), ...named('coordinator', SHAPE.coordinators)];
    const plan = drawFaultPlan(options.seed, {
      servers,
      clients,
      horizonUs: WORK_US,
      datagramProtocols: DATAGRAM_PROTOCOLS,
    });
    const world = (this.world = new World({ ...options, shape: plan.shape }));
    const tally = { acknowledged: 0, unknown: 0, failed: 0 };
    const endpoints = members.map((name) => `${name}:1`);
    this.cluster = new SimulatedCluster(world, { ...SHAPE, logLimits: drawLogLimits(options.seed) });
    this.nemesis = new Nemesis(world, plan, { leader: () => this.cluster.leader() });
    const portsOf = (ports: NodePorts): NodePorts =>
      work === 'items' ? ports : { ...ports, transport: withRequestFaults(ports, () => this.cluster.turbulent) };
    this.machines = clients.map((name) =>
      world.addNode(
        name,
        (ports) => new Application(world, name, portsOf(ports), endpoints, tally, { pageRows: PAGE_ROWS }),
        {
          role: 'client',
        },
      ),
    );
    this.users = new USERS[work](world, () => this.apps());
    if (this.users instanceof ItemUsers) this.viewers = new LiveViewers(world, () => this.apps(), this.users.replay);
    this.run = new SeedRun({
      world,
      nemesis: this.nemesis,
      tally,
      workloads: [
        this.users,
        ...(work === 'items' ? [new FilterUsers(world, () => this.apps()), new JobWriters(world)] : []),
        ...(work === 'items' ? [new RecordLists({ world, tally }, ({ synod }: Application) => synod)] : []),
        ...(work === 'items' ? [new RelationUsers(world, () => this.apps())] : []),
        ...(work === 'rules' ? [new JobReplacers(world)] : []),
        ...(this.viewers ? [this.viewers] : []),
        ...splitsOf(this.cluster, options.splits),
      ],
      thinkUsMax: 250_000,
      patienceUs: 90_000_000,
      acknowledgedMin: 120,
      excuse: () => undefined,
    });
  }

  async go(): Promise<void> {
    const { world, cluster, nemesis, run, machines } = this;
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    for (const machine of machines) machine.start();
    await run.until('client-started', () => machines.every(({ host }) => host !== undefined));
    const apps = this.apps();
    await run.prepare(apps[0]);
    nemesis.start();
    cluster.turbulent = world.draws('plan', 'turbulence').chance(1, 2);
    run.startClients(apps);
    await world.run(world.now + WORK_US);
    nemesis.heal();
    cluster.turbulent = false;
    await run.endClients();
    await run.until('cluster-heals', () => cluster.healthy);
    await run.finish(apps[0]);
    await run.until('live-pages-catch-up', () => this.users.hasCaughtUp);
    run.checkHistories();
    await run.until('live-results-catch-up', () => this.viewers?.hasCaughtUp ?? true);
    this.viewers?.check();
    await run.finished('no-handle-left', async () => void (await Promise.all(apps.map((app) => app.reconnect()))));
    run.checkFloor();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.cluster.watcher.leaderChanges, states });
  }

  private apps(): Application[] {
    return this.machines.map(({ host }) => host as Application);
  }
}

function named(service: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${service}-${index + 1}`);
}
