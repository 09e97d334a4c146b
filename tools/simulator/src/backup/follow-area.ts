import { followBackup } from '@synod/backup';
import { BackupClient, StoreAdmin } from '@synod/metadata';
import type { Disk } from '@synod/runtime';
import { drawFaultPlan, Draws, Nemesis, type SimNode, World } from '@synod/simulation';
import { Broken, textOf } from '../broken';
import { DATAGRAM_PROTOCOLS } from '../cluster-area';
import { drawLogLimits } from '../log-limits';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, SeedRun, type SeedOptions } from '../seed-run';
import { splitsOf } from '../splits/splits';
import { SimulatedCluster } from '../simulated-cluster';
import { Bank } from '../workload/bank';
import type { ClientHost, Tally } from '../workload/workload';
import { CoordinationSamples } from './coordination-samples';
import { ExpiringKeys } from './expiring-keys';
import { FOLDER_STATES, FolderFaults } from './folder-faults';
import { PromisedMoments } from './promised-moments';
import { StoreSamples } from './store-samples';
import { IndexedRows } from '../spans/indexed-rows';

export const FOLLOW_STATES = [
  'follower-met-gap',
  'moment-in-gap-refused',
  'moment-after-resume-restored',
  'follower-rewound',
  'bad-file-avoided',
  'follower-met-compaction',
  'follower-leapt',
  'moment-in-leap-refused',
  ...FOLDER_STATES,
];

const STORE_SERVERS = ['storage-1', 'storage-2', 'storage-3', 'coordinator-1', 'coordinator-2'];
const WORK_US = 3_000_000;
/** Absence of the follower that outlasts a retention time of one second, and the lease that protects its position. */
const LONG_ABSENCE_US = 6_000_000;
const KEEP_MS = 2_000;
const ACKNOWLEDGED_MIN = 100;
const RESTORED_MIN = 5;

/**
 * Follows the store into a folder while the cluster and the folder have faults, and the follower's machine loses its power. Then rebuilds
 * the moments at which a client has read the whole store. Every third seed has an absence that is too long, and others lose the coordination
 * service's history or stamps. At last, one file goes bad,
 * and a follower must repair the folder. Never rejects.
 */
export function runFollowSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new FollowArea(options));
}

class FollowArea {
  private readonly world: World;
  private readonly draws: Draws;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly run: SeedRun<ClientHost>;
  private readonly tally: Tally = { acknowledged: 0, unknown: 0, failed: 0 };
  private readonly samples: StoreSamples;
  private readonly coordination: CoordinationSamples;
  private readonly indexed: IndexedRows;
  /** Machine that runs the follower, and has the folder on its disk. */
  private readonly operator: SimNode<ClientHost>;
  private readonly promised: PromisedMoments;
  private readonly faults: FolderFaults;

  constructor(options: SeedOptions) {
    const { seed } = options;
    const members = seed % 4 === 2 ? ['consensus-1', 'consensus-2', 'consensus-3'] : ['consensus-1'];
    const plan = drawFaultPlan(seed, {
      servers: [...members, ...STORE_SERVERS],
      horizonUs: WORK_US,
      datagramProtocols: DATAGRAM_PROTOCOLS,
    });
    this.world = new World({ ...options, shape: plan.shape });
    this.draws = new Draws(seed, 'plan', 'follow');
    this.promised = new PromisedMoments(this.world);
    this.faults = new FolderFaults(this.world);
    this.cluster = new SimulatedCluster(this.world, {
      consensus: members.length,
      storage: 3,
      coordinators: 2,
      clients: 3,
      shards: this.draws.pick([2, 4]),
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: 600_000,
    });
    this.operator = this.cluster.clients[0] as SimNode<ClientHost>;
    this.nemesis = new Nemesis(this.world, plan, { leader: () => this.cluster.leader() });
    const context = { world: this.world, tally: this.tally };
    this.samples = new StoreSamples(context);
    this.coordination = new CoordinationSamples(context, () => this.cluster.consensus[0]?.host?.coordination);
    this.indexed = new IndexedRows(context, 1, WORK_US);
    this.run = new SeedRun({
      ...context,
      nemesis: this.nemesis,
      workloads: [
        this.samples,
        this.coordination,
        new ExpiringKeys(context),
        new Bank(context),
        this.indexed,
        ...splitsOf(this.cluster, options.splits),
      ],
      thinkUsMax: 200_000,
      patienceUs: 60_000_000,
      acknowledgedMin: ACKNOWLEDGED_MIN,
      excuse: () => undefined,
    });
  }

  async go(): Promise<void> {
    const { world, cluster, run, nemesis, draws } = this;
    const hasGap = world.seed % 3 === 0;
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    await run.prepare(this.host);
    if (hasGap) await run.finished('retention-set', () => this.shortenRetention());
    run.startClients(cluster.clients.slice(1).map(({ host }) => host));
    this.follow();
    await run.until('backup-becomes-current', () => this.promised.currentTs > 0n);
    // In the other seeds, a power cut may restart the follower before it must notice the new shard.
    if (world.seed % 2 === 1) {
      await run.finished('span-founded', () => this.indexed.begin(this.host));
      await run.finished('backup-becomes-current', () => this.markEnd());
    }
    nemesis.start();
    cluster.turbulent = draws.chance(1, 2);
    for (const endUs = world.now + WORK_US; world.now < endUs;) {
      await world.run(world.now + draws.below(WORK_US / 4));
      if (draws.chance(1, 2)) this.faults.startOutage();
      if (draws.chance(1, 4)) this.operator.disk.failNext(draws.pick(['write', 'sync'] as const), 'EIO');
      await world.run(world.now + draws.below(WORK_US / 4));
      await this.cutPower(draws.below(200_000));
      this.follow();
    }
    nemesis.heal();
    this.faults.endOutage();
    this.operator.disk.mend();
    cluster.turbulent = false;
    await run.until('cluster-heals', () => cluster.healthy);
    if (hasGap) {
      await this.cutPower(LONG_ABSENCE_US);
      this.follow();
    }
    if (world.seed % 4 === 1) {
      await this.cutPower(0);
      await run.finished('history-compacted', () => this.coordination.compact(this.host));
      this.follow();
    }
    if (world.seed % 2 === 0) await this.loseStamps();
    const { currentTs } = this.promised;
    await run.until('backup-becomes-current', () => this.promised.currentTs > currentTs);
    const sampleCount = this.samples.taken.length;
    await run.until('clients-progress', () => this.samples.taken.length >= sampleCount + 2 * RESTORED_MIN);
    await run.endClients();
    // One more change makes the follower write the time since the last.
    await run.finished('last-change', () => this.markEnd());
    await run.finished('followed-folder-is-intact', () => this.checkMoments());
    await this.repairOneFile();
    run.checkHistories();
    run.checkFloor();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.cluster.watcher.leaderChanges, states });
  }

  private get host(): ClientHost {
    return this.operator.host as ClientHost;
  }

  private get disk(): Disk {
    const { disk, incarnation } = this.operator;
    if (incarnation === undefined) throw new Broken('crash', 'client-started', 'the operator has no process');
    return disk.port(incarnation);
  }

  private async shortenRetention(): Promise<void> {
    const member = this.cluster.consensus[0]?.host;
    if (member === undefined) throw new Error('the consensus member is not running');
    await new StoreAdmin(member.coordination).changeSettings({ retentionMs: 1_000 });
  }

  /** Starts a follower, and returns the function that stops it. */
  private follow(keepMs?: number): () => Promise<void> {
    const stop = new AbortController();
    const { host, draws, world } = this;
    const ended = followBackup(host.client.store, host, this.faults.open(this.disk), {
      intervalMs: draws.pick([30, 300]),
      fullEveryMs: draws.pick([1_500, 3_600_000]),
      mergeCount: draws.pick([2, 8]),
      keepMs,
      coordination: new BackupClient(host.client.etcd),
      signal: stop.signal,
      report: (event) => this.promised.note(event),
    }).catch((error: unknown) => world.fail(new Broken('crash', 'followed-folder-is-intact', textOf(error))));
    return () => {
      stop.abort();
      return ended;
    };
  }

  /** Harms a file while no follower runs. The next one, which may also prune, must make the present restorable; no moment may be wrong. */
  private async repairOneFile(): Promise<void> {
    const { run, faults, promised, samples } = this;
    await this.cutPower(0);
    await run.finished('file-harmed', () => faults.harmOneFile(this.disk));
    const stop = this.follow(faults.mayDelete && this.draws.chance(1, 2) ? KEEP_MS : undefined);
    await run.finished('folder-is-repaired', async () => {
      await this.markEnd();
      promised.excuseBefore(promised.currentTs);
      await samples.step(this.host);
      await this.coordination.sample(this.host);
      await this.markEnd();
    });
    // Otherwise pruning would overtake the check.
    await run.finished('follower-stops', stop);
    await run.finished('followed-folder-is-intact', async () => {
      await promised.check(faults.open(this.disk), samples.taken, faults.harmed);
      await promised.checkCoordination(faults.open(this.disk), this.coordination.taken);
    });
  }

  /** Restarts the consensus members while no follower runs, after changes whose stamps only the leader knows. */
  private async loseStamps(): Promise<void> {
    const { cluster, run, coordination } = this;
    await this.cutPower(0);
    const sampleCount = coordination.taken.length;
    await run.until('clients-progress', () => coordination.taken.length >= sampleCount + 3);
    for (const member of cluster.consensus) member.kill('power');
    for (const member of cluster.consensus) member.start();
    await run.until('cluster-heals', () => cluster.healthy);
    this.follow();
  }

  private async cutPower(absenceUs: number): Promise<void> {
    const { operator, world } = this;
    operator.kill('power');
    this.promised.resumedTs ??= this.promised.currentTs;
    await world.run(world.now + absenceUs);
    operator.start();
    await this.run.until('client-started', () => operator.host !== undefined);
  }

  private async markEnd(): Promise<void> {
    const { client, timers } = this.host;
    const { ts } = await client.store.direct.mutate({ kind: 'put', key: Buffer.from('end'), value: Buffer.alloc(0) });
    while (this.promised.currentTs < ts) await new Promise<void>((resolve) => void timers.after(50_000, resolve));
  }

  private async checkMoments(): Promise<void> {
    const restoredCount = await this.promised.check(this.faults.open(this.disk), this.samples.taken);
    await this.promised.checkCoordination(this.faults.open(this.disk), this.coordination.taken);
    if (restoredCount < RESTORED_MIN)
      throw new Broken('liveness', 'moments-are-restorable', `only ${restoredCount} moments`);
  }
}
