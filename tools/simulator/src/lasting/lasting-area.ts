import { remainingMoves, type StoreState, type UnreachableNode } from '@synod/metadata';
import type { Cancel } from '@synod/runtime';
import { drawFaultPlan, Nemesis, type SimNode, World } from '@synod/simulation';
import { Broken } from '../broken';
import { DATAGRAM_PROTOCOLS, serversOf } from '../cluster-area';
import { insist } from '../elastic/settling';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, SeedRun, type SeedOptions } from '../seed-run';
import { type ClusterShape, SimulatedCluster } from '../simulated-cluster';
import { checkShardDigests } from '../state-check';
import { Bank } from '../workload/bank';
import { KeyValueRegisters } from '../workload/key-value-registers';
import { type ClientHost, sleep, type Tally } from '../workload/workload';
import { EveryCall } from './every-call';
import { FullDisks } from './full-disk';
import { inject, isSickness, type LastingFault, machineOf, widenToMachines } from './lasting-faults';
import { checkLeadsNothing } from './sick-machines';
import { withRightClocks, type WrongClock, WrongClocks } from './wrong-clocks';

const SECOND_US = 1_000_000;
/** Time for which calls go on after the limit, and must all succeed. */
const STEADY_US = 3 * SECOND_US;
/** The same beside a single sick machine, and share of those calls that must end within a second. */
const SICK = { steadyUs: 18 * SECOND_US, quickShare: 0.97 } as const;
/** Time without calls afterwards. It spans the expiry of a registration, and two tries of the balancer. */
const REST_US = 20 * SECOND_US;
/** Most changes of its leader that a group may have after the limit. */
const LEADER_CHANGES_MAX = 2;
const POLL_US = 500_000;

export const LASTING_STATES = [
  'route-relayed',
  'route-direct-again',
  'unfit-leader-handed-over',
  'sick-leader-handed-over',
];

/** Cluster with the faults that stay. */
export interface LastingCase {
  readonly shape: ClusterShape;
  readonly replicas: number;
  /** Length of the phase with the usual faults, which come first. */
  readonly usualFaultsUs: number;
  /** Machines on which the usual faults heal. So do those of the clients. */
  readonly core: readonly number[];
  readonly faults: readonly LastingFault[];
  /** Clocks that stay wrong. They replace the usual faults of clocks. */
  readonly wrongClocks?: readonly WrongClock[] | undefined;
  /** Machines that lead when the faults begin. Without `leaders`, the shards' leaders stay spread over all machines. */
  readonly placement?: { readonly oracle: number; readonly leaders: number | undefined } | undefined;
  /** Machine whose storage node an operator drains while the faults last. */
  readonly drains?: number | undefined;
  /** Time within which every kind of call must work again. */
  readonly limitUs: number;
}

/**
 * Simulates a cluster whose faults stay, and demands progress all the same. Never rejects.
 * Source: TigerBeetle, "Simulation Testing For Liveness", 2023.
 */
export function runLastingSeed(lasting: LastingCase, options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new LastingArea(lasting, options));
}

class LastingArea {
  private readonly world: World;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly clocks: WrongClocks | undefined;
  private readonly disks: FullDisks;
  private readonly run: SeedRun<ClientHost>;
  private readonly tally: Tally = { acknowledged: 0, unknown: 0, failed: 0 };

  constructor(
    private readonly lasting: LastingCase,
    { seed, onTraceLine }: SeedOptions,
  ) {
    const { shape, usualFaultsUs } = lasting;
    const plan = drawFaultPlan(seed, {
      servers: serversOf(shape),
      clients: ['client-1'],
      // Faults are at their height when the healing begins.
      horizonUs: 2 * usualFaultsUs,
      datagramProtocols: DATAGRAM_PROTOCOLS,
      ...(usualFaultsUs === 0 && { kinds: [] }),
    });
    this.world = new World({ seed, shape: plan.shape, ...(onTraceLine && { onTraceLine }) });
    this.cluster = new SimulatedCluster(this.world, shape);
    this.clocks = lasting.wrongClocks && new WrongClocks(this.world, this.cluster, lasting.wrongClocks);
    this.nemesis = new Nemesis(this.world, this.clocks ? withRightClocks(plan) : plan, {
      leader: () => this.cluster.leader(),
    });
    this.disks = new FullDisks(this.cluster, lasting.faults);
    const { world, nemesis, tally } = this;
    this.run = new SeedRun({
      world,
      nemesis,
      tally,
      workloads: usualFaultsUs === 0 ? [] : [new KeyValueRegisters({ world, tally }, 1), new Bank({ world, tally })],
      thinkUsMax: 2 * SECOND_US,
      patienceUs: 60 * SECOND_US,
      acknowledgedMin: 0,
      excuse: () => checkShardDigests(world),
    });
  }

  async go(): Promise<void> {
    const { world, cluster, run, lasting } = this;
    const [first, second] = cluster.clients as [SimNode<ClientHost>, SimNode<ClientHost>];
    for (const node of [...cluster.servers, first]) node.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    const host = first.host as ClientHost;
    const application = await this.begin(host, 'first');
    await run.finished('prepared', () => this.replicate(host));
    await run.prepare(host);
    await this.place();

    this.nemesis.start();
    this.clocks?.start();
    run.startClients([host]);
    await world.run(world.now + lasting.usualFaultsUs);
    const endFaults = this.freeze();
    const frozenUs = world.now;
    const drained = lasting.drains && insist(host, () => cluster.admin.drain(`storage-${lasting.drains}`));
    await world.run(frozenUs + lasting.limitUs);
    application.checkSucceededSince(frozenUs, 'every-call-works-again');

    const steadyUs = world.now;
    this.disks.mark();
    const before = new Map(cluster.watcher.campaigns);
    const sick = lasting.faults.length === 1 ? lasting.faults.find(isSickness) : undefined;
    await world.run(steadyUs + (sick === undefined ? STEADY_US : SICK.steadyUs));
    if (sick !== undefined) checkLeadsNothing(cluster, sick.at);
    application.pause();
    await run.endClients();
    await run.until('clients-answered', () => !application.isBusy);
    application.checkNoneFailedSince(steadyUs, 'no-call-fails-after-the-limit');
    if (sick !== undefined) application.checkQuickSince(steadyUs, SICK.quickShare, 'sick-machine-slows-few-calls');
    await run.until('no-orphan-intents', () => this.inDoubt() === 0);
    if (drained) await run.finished('moves-go-on', () => drained.then(() => this.movesEnded(host)));

    await world.run(world.now + REST_US);
    second.start();
    await run.until('client-started', () => second.host !== undefined);
    const newcomer = await this.begin(second.host as ClientHost, 'second');
    newcomer.pause();
    this.checkLeadersRest(before);

    const hasCaughtUp = this.disks.empty(lasting.usualFaultsUs === 0);
    for (const end of endFaults) end();
    this.nemesis.heal();
    await run.until('cluster-heals', () => cluster.healthy);
    await run.until('full-node-catches-up', hasCaughtUp);
    await run.finish(host);
    await run.until('routes-return', () => this.brokenLinks().length === 0);
    checkShardDigests(world);
    run.checkHistories();
    await this.clocks?.checkCommonSteps(host);
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const { faults, placement, core } = this.lasting;
    const told = fault && { ...fault, message: `${fault.message}\nin ${JSON.stringify({ core, faults, placement })}` };
    const { leaderChanges } = this.cluster.watcher;
    const states = Object.fromEntries(this.world.probes.counts());
    const result = this.run.result(told, { cpuSeconds, leaderChanges, states });
    const counts = { ...result.faults };
    for (const { kind } of faults) counts[`lasting-${kind}`] = (counts[`lasting-${kind}`] ?? 0) + 1;
    return { ...result, faults: counts };
  }

  /** Starts an application, and waits until each kind of its calls has succeeded. */
  private async begin(host: ClientHost, name: string): Promise<EveryCall> {
    const { world, tally, lasting } = this;
    const startUs = world.now;
    const application = new EveryCall({ world, tally }, host, name);
    await this.run.finished('new-client-works', () => application.open());
    application.resume();
    await world.run(() => application.missingSince(startUs).length === 0, startUs + lasting.limitUs - world.now);
    application.checkSucceededSince(startUs, 'new-client-works');
    return application;
  }

  /** Waits until every shard has its replicas. */
  private async replicate(host: ClientHost): Promise<void> {
    const { replicas } = this.lasting;
    await this.cluster.admin.changeSettings({ replicas });
    const isWhole = (state: StoreState): boolean =>
      remainingMoves(state).length === 0 && state.shards.every(({ report }) => report.members.length === replicas);
    await untilStore(host, isWhole);
  }

  private async place(): Promise<void> {
    const { cluster, lasting, run } = this;
    if (lasting.placement === undefined) return;
    const { oracle, leaders } = lasting.placement;
    for (const { host } of cluster.consensus) void host?.host.group.transferLeadership(`consensus-${oracle}`);
    await run.until('placed', () => cluster.leader() === `consensus-${oracle}`);
    if (leaders === undefined) return;
    for (const { host } of cluster.storage)
      for (const group of host?.groups.values() ?? []) void group.transferLeadership(`storage-${leaders}`);
    const { replicas } = cluster.storage[leaders - 1]?.host ?? {};
    await run.until('placed', () => replicas?.led().length === replicas?.groups.size);
  }

  /** Heals the core, leaves the other machines as they are, and adds the lasting faults. */
  private freeze(): Cancel[] {
    const { world, lasting } = this;
    const healed = [...world.nodes.values()].filter((node) => [...lasting.core, 'client'].includes(machineOf(node)));
    const names = new Set(healed.map(({ name }) => name));
    world.network.clear(names);
    // The second client starts later.
    names.delete('client-2');
    this.nemesis.heal(names);
    widenToMachines(world);
    const endFaults = lasting.faults.map((fault) => inject(world, fault));
    this.disks.fill();
    return endFaults;
  }

  /** Waits until no move is left among the machines of the core. The other moves need a node that may never answer. */
  private async movesEnded(host: ClientHost): Promise<void> {
    const { core, faults } = this.lasting;
    const cut = faults.flatMap((fault) => (fault.kind === 'process-cut' ? [fault.a, fault.b] : []));
    const isSound = (nodeId: string): boolean =>
      core.some((machine) => nodeId === `storage-${machine}`) && !cut.includes(nodeId);
    const isLeft = (state: StoreState): boolean =>
      remainingMoves(state).some(({ shard, to }) => {
        const members = state.shards[shard]?.report.members.map(({ nodeId }) => nodeId) ?? [];
        return [...members, to ?? []].flat().every(isSound);
      });
    const isDraining = (state: StoreState): boolean => state.nodes.some((node) => node.state === 'draining');
    await untilStore(host, (state) => isDraining(state) && !isLeft(state));
  }

  /** Returns the number of transactions that the leaders on working machines hold in doubt. */
  private inDoubt(): number {
    const statuses = this.cluster.storage.flatMap(({ host, state }) => (state === 'running' && host?.statuses()) || []);
    return statuses.reduce((sum, each) => sum + (each.status.role === 'leader' ? each.inDoubtCount : 0), 0);
  }

  private checkLeadersRest(before: ReadonlyMap<string, number>): void {
    for (const [group, count] of this.cluster.watcher.campaigns) {
      const changes = count - (before.get(group) ?? 0);
      if (changes > LEADER_CHANGES_MAX)
        throw new Broken('liveness', 'leaders-come-to-rest', `${group} has had ${changes} further elections`);
    }
  }

  private brokenLinks(): UnreachableNode[] {
    const { storage, coordinators, clients } = this.cluster;
    const routings = [
      ...[...storage, ...coordinators].map(({ host }) => host?.routing),
      ...clients.map(({ host }) => host?.client.store.routing),
    ];
    return routings.flatMap((routing) => routing?.routes.broken() ?? []);
  }
}

/** Waits until the client's copy of the store's metadata meets a condition. */
async function untilStore(host: ClientHost, holds: (state: StoreState) => boolean): Promise<void> {
  for (; ; await sleep(host, POLL_US)) {
    const state = host.client.store.routing.storeState();
    if (state !== undefined && holds(state)) return;
  }
}
