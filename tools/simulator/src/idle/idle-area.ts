import { DEFAULT_LOG_LIMITS, type GroupStatus } from '@synod/groups';
import { calmBut, Draws, type SimNode } from '@synod/simulation';
import { Broken } from '../broken';
import { DATAGRAM_PROTOCOLS } from '../cluster-area';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, SeedRun, type SeedOptions } from '../seed-run';
import { type ClusterShape, SimulatedCluster } from '../simulated-cluster';
import { CoordinationRegisters } from '../workload/coordination-registers';
import { KeyValueRegisters } from '../workload/key-value-registers';
import { ListAppend } from '../workload/list-append';
import { type ClientHost, counted, type Workload, type WorkloadContext } from '../workload/workload';
import { MeteredWorld } from './wake-ups';

const SECOND_US = 1_000_000;
const INCIDENTS_PER_RUN = 3;
/** Time after which a cluster without clients has ended its periodic work. */
const CALMING_US = 5 * SECOND_US;
/** Time limit for the election of a new leader: three rounds, because candidates may collide. */
const ELECTION_US = 4.5 * SECOND_US;
/** Time limit for a returning replica. Two nodes may need 3 s to connect again. */
const CATCH_UP_US = 8 * SECOND_US;
/** Maximum time between a key's deadline and its deletion: two ticks. */
const EXPIRY_LATE_US = SECOND_US;
/** Number of timers for each second that no idle server exceeds, whatever faults it has seen. */
const IDLE_TIMERS_MAX = 9;

/** Keys on all shards. A client that reads them together lets the nodes attest for each other. */
const SPREAD_KEYS = Array.from({ length: 24 }, (_, index) => `spread/${index}`);

const FAULTS = ['power-cut', 'crash', 'restart', 'pause', 'mute', 'isolate'] as const;
type Fault = (typeof FAULTS)[number];

export const IDLE_STATES: readonly string[] = [
  ...FAULTS.map((fault) => `idle-leader-${fault}`),
  'idle-follower-lagged',
  'idle-follower-outlived-leader',
  'idle-key-expired',
  'idle-watch-notified',
  'idle-leader-deposed-unawares',
];

/** Shape of a cluster in which nothing happens unless a client or a fault causes it. */
export const IDLE_SHAPE: ClusterShape = {
  consensus: 3,
  storage: 3,
  coordinators: 1,
  clients: 1,
  shards: 4,
  sessionRetentionMs: 600_000,
  logLimits: DEFAULT_LOG_LIMITS,
  undisturbed: true,
};

/**
 * Simulates faults in a cluster whose clients are silent most of the time. No request helps the cluster to notice a fault, so the run finds
 * work that nobody wakes, and work that never rests again. Never rejects.
 */
export function runIdleSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new IdleArea(options));
}

class IdleArea {
  private readonly world: MeteredWorld;
  private readonly cluster: SimulatedCluster;
  private readonly context: WorkloadContext;
  private readonly workloads: readonly Workload[];
  private readonly run: SeedRun<ClientHost>;
  private readonly draws: Draws;
  private readonly faults = new Map<string, number>();

  constructor(options: SeedOptions) {
    this.draws = new Draws(options.seed, 'plan', 'idle');
    const network = { datagramProtocols: DATAGRAM_PROTOCOLS, lossPermille: this.draws.pick([0, 20]) };
    this.world = new MeteredWorld({ ...options, shape: calmBut(network) });
    this.cluster = new SimulatedCluster(this.world, { ...IDLE_SHAPE, clients: 2 });
    const context = (this.context = { world: this.world, tally: { acknowledged: 0, unknown: 0, failed: 0 } });
    this.workloads = [
      new KeyValueRegisters(context, 1),
      new ListAppend(context, 1),
      new CoordinationRegisters(context),
    ];
    this.run = new SeedRun({
      ...context,
      nemesis: { counts: () => this.faults },
      workloads: this.workloads,
      thinkUsMax: 0,
      patienceUs: 60 * SECOND_US,
      acknowledgedMin: 30,
      excuse: () => undefined,
    });
  }

  async go(): Promise<void> {
    const { cluster, run, draws } = this;
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    await run.prepare(this.client);
    const incidents = [
      () => this.loseLeader(),
      () => this.loseLeader(),
      () => this.lagFollower(),
      () => this.expireKey(),
      () => this.suspendMember(),
    ];
    for (let round = 0; round < INCIDENTS_PER_RUN; round++) {
      await this.work();
      await this.calmDown();
      await draws.pick(incidents)();
      await run.until('cluster-heals', () => cluster.healthy);
    }
    if (draws.chance(1, 2)) await this.deposeLeader();
    await this.checkSilence();
    await this.work();
    await run.finish(this.client);
    run.checkHistories();
    run.checkFloor();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.cluster.watcher.leaderChanges, states });
  }

  private get client(): ClientHost {
    return this.cluster.clients[0]?.host as ClientHost;
  }

  /** Breaks a machine that leads a group, and expects every group to find a leader. */
  private async loseLeader(): Promise<void> {
    const victim = this.pickMachine(({ role }) => role === 'leader');
    const fault = this.draws.pick(FAULTS);
    this.world.probes.sometimes(`idle-leader-${fault}`);
    const repair = this.inject(fault, victim);
    const others = this.machines.filter((machine) => machine !== victim || fault === 'restart');
    const groupCount = IDLE_SHAPE.shards + 1;
    const ledCount = (): number =>
      new Set(this.statusesOf(others).flatMap(({ role, group }) => (role === 'leader' ? group : []))).size;
    await this.within(ELECTION_US, 'idle-leader-is-replaced', () => ledCount() === groupCount);
    await this.calmDown();
    repair();
    await this.within(CATCH_UP_US, 'idle-replicas-agree', () => this.agree());
  }

  /** Lets a follower miss some writes. The follower returns after its groups have fallen silent, and perhaps after their leader is gone. */
  private async lagFollower(): Promise<void> {
    const victim = this.pickMachine(({ role }) => role === 'follower');
    const repair = this.inject(this.draws.pick(FAULTS.filter((fault) => fault !== 'restart')), victim);
    await this.work();
    await this.calmDown();
    this.world.probes.sometimes('idle-follower-lagged');
    repair();
    if (this.draws.chance(1, 2)) {
      this.world.probes.sometimes('idle-follower-outlived-leader');
      this.inject(
        'restart',
        this.pickMachine(({ role }) => role === 'leader'),
      );
    }
    await this.within(CATCH_UP_US + ELECTION_US, 'idle-replicas-agree', () => this.agree());
  }

  /** Suspends a consensus member. A watch that has been idle for a while must leave that member by itself. */
  private async suspendMember(): Promise<void> {
    const { world, cluster, run } = this;
    const key = Buffer.from(`watched-${world.now}`);
    let notified = false;
    const handler = { events: () => void (notified = true), compacted: () => undefined };
    const cancel = this.client.coordination.watch({ key, startRevision: 0n }, handler);
    await this.calmDown();
    const victim = this.draws.pick(cluster.consensus);
    const repair = this.inject('pause', victim);
    const writer = this.draws.pick(cluster.consensus.filter((member) => member !== victim)).host?.coordination;
    await world.run(world.now + ELECTION_US);
    const put = { compare: [], success: [{ kind: 'put', key, value: key }], failure: [] } as const;
    await run.finished('key-written', async () => void (await writer?.transaction(put)));
    await this.within(SECOND_US, 'idle-watch-fails-over', () => notified);
    world.probes.sometimes('idle-watch-notified');
    cancel();
    repair();
  }

  /** Cuts a storage node off from all but one client. Without requests, the node does not notice that others take over its shards. */
  private async deposeLeader(): Promise<void> {
    const { world, cluster, run } = this;
    const [reader, writer] = cluster.clients as [SimNode<ClientHost>, SimNode<ClientHost>];
    const putAll = ({ host }: SimNode<ClientHost>, value: string): Promise<void> =>
      run.finished('keys-written', async () => {
        await Promise.all(SPREAD_KEYS.map((key) => (host as ClientHost).client.kv.put(key, value)));
      });
    await putAll(reader, 'old');
    await this.calmDown();
    const victim = this.draws.pick(cluster.storage);
    const out = [...cluster.storage, writer].map(({ name }) => ({ from: victim.name, to: name }));
    world.network.cut([...out, ...out.map(({ from, to }) => ({ from: to, to: from }))]);
    await world.run(world.now + 1.5 * SECOND_US + this.draws.below(SECOND_US));
    await putAll(writer, 'new');
    if (this.statusesOf([victim]).some(({ role }) => role === 'leader'))
      world.probes.sometimes('idle-leader-deposed-unawares');
    await run.finished('keys-read', async () => {
      const values = await Promise.all(SPREAD_KEYS.map((key) => this.client.client.kv.get(key)));
      if (values.some((value) => value !== 'new'))
        throw new Broken('history', 'deposed-leader-gives-no-old-values', `the keys hold ${values.join()}`);
    });
    world.network.clear();
    await run.until('cluster-heals', () => cluster.healthy);
  }

  /** Writes a key that expires while its shard is idle. */
  private async expireKey(): Promise<void> {
    const { world, run } = this;
    const { kv } = this.client.client;
    const ttlMs = this.draws.between(4_000, 12_000);
    await run.finished('key-written', () => counted(this.context, kv.put('expiring', 'value', { ttlMs })));
    await world.run(world.now + ttlMs * 1_000 + EXPIRY_LATE_US);
    await run.finished('key-read', async () => {
      // A get would delete the key itself.
      const value = await this.client.client.snapshot((snapshot) => snapshot.get('expiring'));
      if (value === undefined) return world.probes.sometimes('idle-key-expired');
      throw new Broken(
        'liveness',
        'idle-key-expires',
        `a key with a time to live of ${ttlMs} ms outlived its deadline`,
      );
    });
  }

  private async checkSilence(): Promise<void> {
    this.world.network.calm();
    // A node that has returned takes its shards back, and every node must have registered again.
    await this.world.run(this.world.now + 4 * CALMING_US);
    for (const [name, { timers }] of await this.world.measure(4)) {
      if (timers > IDLE_TIMERS_MAX)
        throw new Broken('liveness', 'idle-node-rests', `${timers} timers a second wake ${name}`);
    }
  }

  /** Starts a fault, and returns the function that ends it. */
  private inject(fault: Fault, victim: SimNode<unknown>): () => void {
    const { network, nodes } = this.world;
    this.faults.set(fault, (this.faults.get(fault) ?? 0) + 1);
    if (fault === 'pause') {
      victim.pause();
      return () => victim.resume();
    }
    if (fault === 'mute' || fault === 'isolate') {
      const out = [...nodes.keys()].map((to) => ({ from: victim.name, to }));
      network.cut(fault === 'mute' ? out : [...out, ...out.map(({ from, to }) => ({ from: to, to: from }))]);
      return () => network.clear();
    }
    victim.kill(fault === 'power-cut' ? 'power' : 'process');
    if (fault === 'restart') victim.start();
    return () => victim.start();
  }

  private work(): Promise<void> {
    return this.run.finished('clients-answered', async () => {
      for (let step = 0; step < 5; step++) await Promise.all(this.workloads.map((each) => each.step(this.client, 0)));
    });
  }

  /** Waits until the periodic work has ended, and then until a random moment between two idle ticks. */
  private async calmDown(): Promise<void> {
    await this.world.run(this.world.now + CALMING_US + this.draws.below(SECOND_US));
  }

  private async within(us: number, name: string, condition: () => boolean): Promise<void> {
    if (await this.world.run(condition, us)) return;
    const replicas = this.statusesOf(this.machines).map(
      (each) => `${each.group} ${each.role} at ${each.appliedThrough}`,
    );
    throw new Broken('liveness', name, `not reached within ${us / SECOND_US} virtual seconds: ${replicas.join(', ')}`);
  }

  /** Reports whether each group has three replicas that have applied the same entries and know the same leader. */
  private agree(): boolean {
    const statuses = this.statusesOf(this.machines);
    const views = new Set(statuses.map(({ group, leader, appliedThrough }) => `${group} ${leader} ${appliedThrough}`));
    const groupCount = IDLE_SHAPE.shards + 1;
    const leaderCount = statuses.filter(({ role }) => role === 'leader').length;
    return statuses.length === 3 * groupCount && views.size === groupCount && leaderCount === groupCount;
  }

  private get machines(): SimNode<unknown>[] {
    return [...this.cluster.consensus, ...this.cluster.storage];
  }

  /** Returns a random machine with a matching replica. */
  private pickMachine(matches: (status: GroupStatus) => boolean): SimNode<unknown> {
    return this.draws.pick(this.machines.filter((machine) => this.statusesOf([machine]).some(matches)));
  }

  private statusesOf(machines: readonly SimNode<unknown>[]): GroupStatus[] {
    const { consensus, storage } = this.cluster;
    return [
      ...consensus.flatMap((node) => (machines.includes(node) && node.host ? [node.host.host.group.status()] : [])),
      ...storage.flatMap((node) =>
        machines.includes(node) && node.host ? node.host.statuses().map(({ status }) => status) : [],
      ),
    ];
  }
}
