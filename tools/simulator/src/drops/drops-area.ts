import { DiskFolder, followBackup } from '@synod/backup';
import { drawFaultPlan, Draws, Nemesis, type SimNode, World } from '@synod/simulation';
import { PromisedMoments } from '../backup/promised-moments';
import { StoreSamples } from '../backup/store-samples';
import { Broken, textOf } from '../broken';
import { DATAGRAM_PROTOCOLS, serversOf } from '../cluster-area';
import { ShortRetention } from '../forgetting/short-retention';
import { drawLogLimits } from '../log-limits';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, SeedRun, type SeedOptions } from '../seed-run';
import { SimulatedCluster } from '../simulated-cluster';
import { splitsOf } from '../splits/splits';
import { checkShardDigests } from '../state-check';
import { type ClientHost, counted, pause, sleep, type Tally, type Workload } from '../workload/workload';
import { DropWatchers } from './drop-watchers';
import { Droppers } from './droppers';
import { DroppedCollection, DroppedNamespace } from './targets';

export const DROP_STATES = [
  'drops-overlapped',
  'drop-repeated',
  'drop-freed',
  'watch-resumed-in-drop',
  'watch-expired',
  'watch-read-history',
  'late-copy-sent',
  'drop-freed',
  'digests-equal',
  'paxos.snapshot-installed',
];

const WORK_US = 8_000_000;
const RESTORED_MIN = 5;

/**
 * Drops indexes, a collection and a namespace under faults, and uses their names again, beside writers, watchers, a followed backup and
 * consistency checks. In odd seeds, shards split too. Two seeds in four keep one second of history. Never rejects.
 */
export function runDropsSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => new DropsArea(options.seed % 2 === 1 ? { ...options, splits: { crashes: true } } : options));
}

class DropsArea {
  private readonly world: World;
  private readonly draws: Draws;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly run: SeedRun<ClientHost>;
  private readonly samples: StoreSamples;
  private readonly promised: PromisedMoments;
  /** Machine that runs the follower, and has the folder on its disk. */
  private readonly operator: SimNode<ClientHost>;
  private openCount = 0;

  constructor(options: SeedOptions) {
    const { seed } = options;
    const forgets = seed % 4 >= 2;
    this.draws = new Draws(seed, 'plan', 'drops');
    const shape = {
      consensus: 1,
      storage: 3,
      coordinators: 2,
      clients: 4,
      shards: this.draws.pick([2, 4]),
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: forgets ? 2_000 : 600_000,
      checkPeriodUs: 1_000_000,
    };
    const servers = serversOf(shape);
    const plan = drawFaultPlan(seed, { servers, horizonUs: WORK_US, datagramProtocols: DATAGRAM_PROTOCOLS });
    const world = (this.world = new World({ ...options, shape: plan.shape }));
    const cluster = (this.cluster = new SimulatedCluster(world, shape));
    const tally: Tally = { acknowledged: 0, unknown: 0, failed: 0 };
    const context = { world, tally };
    const [collection, namespace] = [new DroppedCollection(), new DroppedNamespace()];
    const watched = [
      { key: collection.prefix, isPrefix: true },
      { key: namespace.prefix, isPrefix: true },
      { key: Buffer.concat([namespace.prefix, Buffer.from('key-1')]), isPrefix: false },
    ];
    const indexes: Workload = {
      name: 'indexes',
      clients: 1,
      step: (host) => pause(host, 1_000_000).then(() => counted(context, collection.buildAndDropIndex(host))),
      finish: (host) => collection.checkEntries(host),
      check: () => [],
    };
    this.operator = cluster.clients[0] as SimNode<ClientHost>;
    this.nemesis = new Nemesis(world, plan, { leader: () => cluster.leader() });
    this.promised = new PromisedMoments(world);
    this.samples = new StoreSamples(context);
    this.run = new SeedRun({
      ...context,
      nemesis: this.nemesis,
      workloads: [
        indexes,
        new Droppers(context, collection),
        new Droppers(context, namespace),
        new DropWatchers(context, cluster, watched, this.samples),
        this.samples,
        ...splitsOf(cluster, options.splits),
        ...(forgets ? [new ShortRetention(cluster)] : []),
      ],
      thinkUsMax: 400_000,
      patienceUs: 90_000_000,
      acknowledgedMin: 150,
      excuse: () => checkShardDigests(world),
    });
  }

  async go(): Promise<void> {
    const { world, cluster, run, nemesis, draws, operator } = this;
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    const hosts = cluster.clients.slice(1).map(({ host }) => host);
    await run.prepare(hosts[0]);
    this.follow();
    await run.until('backup-becomes-current', () => this.promised.currentTs > 0n);
    nemesis.start();
    cluster.turbulent = draws.chance(1, 2);
    run.startClients(hosts);
    const [startUs, cutUs] = [world.now, draws.below(WORK_US)];
    await world.run(startUs + cutUs);
    operator.kill('power');
    await world.run(world.now + draws.below(1_000_000));
    operator.start();
    await run.until('client-started', () => operator.host !== undefined);
    const stop = this.follow();
    await world.run(Math.max(world.now, startUs + WORK_US));
    nemesis.heal();
    cluster.turbulent = false;
    await run.until('cluster-heals', () => cluster.healthy);
    const sampleCount = this.samples.taken.length;
    await run.until('clients-progress', () => this.samples.taken.length >= sampleCount + 2 * RESTORED_MIN);
    await run.endClients();
    await run.finished('last-change', () => this.markEnd());
    const samples = [...this.samples.taken];
    // The follower protects its position, and so would keep the garbage from being collected.
    await run.finished('follower-stops', stop);
    await run.finish(hosts[0]);
    await run.finished('followed-folder-is-intact', async () => {
      const { currentTs } = this.promised;
      const restoredCount = await this.promised.check(
        this.folder(),
        samples.filter(({ ts }) => 0n < ts && ts <= currentTs),
      );
      if (restoredCount < RESTORED_MIN)
        throw new Broken('liveness', 'moments-are-restorable', `only ${restoredCount} moments`);
    });
    run.checkHistories();
    checkShardDigests(world);
    await run.until('replicas-agree', () => cluster.diverged().length === 0);
    run.checkFloor();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.cluster.watcher.leaderChanges, states });
  }

  private folder(): DiskFolder {
    const { disk, incarnation } = this.operator;
    if (incarnation === undefined) throw new Broken('crash', 'client-started', 'the operator has no process');
    return new DiskFolder(disk.port(incarnation), String(this.openCount++));
  }

  /** Starts a follower, and returns the function that stops it. */
  private follow(): () => Promise<void> {
    const stop = new AbortController();
    const { draws, world } = this;
    const host = this.operator.host as ClientHost;
    const ended = followBackup(host.client.store, host, this.folder(), {
      intervalMs: draws.pick([30, 300]),
      fullEveryMs: draws.pick([300, 1_500, 3_600_000]),
      mergeCount: draws.pick([2, 8]),
      signal: stop.signal,
      report: (event) => this.promised.note(event),
    }).catch((error: unknown) => world.fail(new Broken('crash', 'followed-folder-is-intact', textOf(error))));
    return () => {
      stop.abort();
      return ended;
    };
  }

  /** Waits until the follower has saved one more change, and so all time before it. */
  private async markEnd(): Promise<void> {
    const host = this.operator.host as ClientHost;
    const { ts } = await host.client.store.direct.mutate({
      kind: 'put',
      key: Buffer.from('end'),
      value: Buffer.alloc(0),
    });
    while (this.promised.currentTs < ts) await sleep(host, 50_000);
  }
}
