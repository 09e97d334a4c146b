import { type BackupFolder, DiskFolder, type Manifest, restoreBackup, saveBackup } from '@synod/backup';
import { BackupClient, StoreAdmin } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { drawFaultPlan, Draws, Nemesis, type SimNode, World } from '@synod/simulation';
import { Broken } from '../broken';
import { DATAGRAM_PROTOCOLS } from '../cluster-area';
import { drawLogLimits } from '../log-limits';
import type { SeedFault, SeedResult } from '../seed-result';
import { runSeed, SeedRun, type SeedOptions } from '../seed-run';
import { splitsOf } from '../splits/splits';
import { SimulatedCluster } from '../simulated-cluster';
import { Bank } from '../workload/bank';
import { type ClientHost, pause, type Tally } from '../workload/workload';
import { ExpiringKeys } from './expiring-keys';
import { RescueRun } from './rescue-run';
import { SavedCounters } from './saved-counters';
import { IndexedRows } from '../spans/indexed-rows';

const SERVERS = ['consensus-1', 'storage-1', 'storage-2', 'storage-3', 'coordinator-1', 'coordinator-2'];
/** Length of the phase with faults. The backup starts in its second half. */
const WORK_US = 3_000_000;
/** Time after the restore during which clients retry their old requests against the new cluster. */
const REPEAT_US = 3_000_000;
const ACKNOWLEDGED_MIN = 100;

/**
 * Simulates disaster recovery: takes a backup under faults, destroys the cluster, and restores into a new cluster at the same addresses.
 * The restore is interrupted along the way, and the old clients keep running. Two seeds in five run a `RescueRun` instead. Never rejects.
 */
export function runBackupSeed(options: SeedOptions): Promise<SeedResult> {
  return runSeed(() => ([2, 4].includes(options.seed % 5) ? new RescueRun(options) : new BackupArea(options)));
}

export class BackupArea {
  private readonly world: World;
  private readonly draws: Draws;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly run: SeedRun<ClientHost>;
  private readonly tally: Tally = { acknowledged: 0, unknown: 0, failed: 0 };
  private readonly counters: SavedCounters;
  private readonly expiring: ExpiringKeys;
  private readonly indexed: IndexedRows | undefined;
  /** Machine that runs the backup and the restore, and stores the backup on its disk. */
  private readonly operator: SimNode<ClientHost>;
  private readonly oldClients: readonly SimNode<ClientHost>[];

  constructor(options: SeedOptions) {
    const { seed } = options;
    const plan = drawFaultPlan(seed, { servers: SERVERS, horizonUs: WORK_US, datagramProtocols: DATAGRAM_PROTOCOLS });
    this.world = new World({ ...options, shape: plan.shape });
    this.draws = new Draws(seed, 'plan', 'backup');
    this.cluster = new SimulatedCluster(this.world, {
      consensus: 1,
      storage: 3,
      coordinators: 2,
      clients: 4,
      shards: this.draws.pick([2, 4]),
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: 600_000,
    });
    this.operator = this.cluster.clients[0] as SimNode<ClientHost>;
    this.oldClients = this.cluster.clients.slice(1);
    this.nemesis = new Nemesis(this.world, plan, { leader: () => this.cluster.leader() });
    const context = { world: this.world, tally: this.tally };
    this.counters = new SavedCounters(context);
    this.expiring = new ExpiringKeys(context);
    this.indexed =
      seed % 5 === 3 || options.splits !== undefined ? new IndexedRows(context, 2, WORK_US / 3) : undefined;
    this.run = new SeedRun({
      ...context,
      nemesis: this.nemesis,
      workloads: [
        this.counters,
        this.expiring,
        new Bank(context),
        ...(this.indexed ? [this.indexed] : []),
        ...splitsOf(this.cluster, options.splits),
      ],
      thinkUsMax: 60_000,
      patienceUs: 60_000_000,
      acknowledgedMin: ACKNOWLEDGED_MIN,
      excuse: () => undefined,
    });
  }

  async go(): Promise<void> {
    const { world, cluster, run, indexed } = this;
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    await run.prepare(this.host);
    if (indexed) await run.finished('span-founded', () => indexed.begin(this.host));
    if (this.draws.chance(1, 2)) await run.finished('retention-set', () => this.shortenRetention());
    run.startClients(this.oldClients.map(({ host }) => host));
    await this.saveUnderFaults();
    await run.finished('expired-keys-are-deleted', () => this.expiring.finish(this.host));
    await run.until('clients-progress', () => this.tally.acknowledged >= ACKNOWLEDGED_MIN);
    const diverged = cluster.diverged();
    if (diverged.length > 0) throw new Broken('invariant', 'replicas-agree', diverged.join(', '));
    world.network.cut(this.oldClients.flatMap(({ name: from }) => SERVERS.map((to) => ({ from, to }))));
    cluster.replace({ shards: this.draws.pick([1, 2, 4, 8]) });
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    await this.restoreWithCrash();
    world.network.clear();
    await world.run(world.now + REPEAT_US);
    await run.finish(this.host);
    run.checkHistories();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.cluster.watcher.leaderChanges, states });
  }

  private get host(): ClientHost {
    return this.operator.host as ClientHost;
  }

  private get folder(): BackupFolder {
    const { disk, incarnation } = this.operator;
    if (incarnation === undefined) throw new Broken('crash', 'client-started', 'the operator has no process');
    return new DiskFolder(disk.port(incarnation));
  }

  /** Shortens the retention time of old versions, so that garbage collection runs during the backup. */
  private async shortenRetention(): Promise<void> {
    const member = this.cluster.consensus[0]?.host;
    if (member === undefined) throw new Error('the consensus member is not running');
    await new StoreAdmin(member.coordination).changeSettings({ retentionMs: 1_000 });
  }

  private async saveUnderFaults(): Promise<void> {
    const { world, cluster, nemesis } = this;
    const endUs = world.now + WORK_US;
    nemesis.start();
    cluster.turbulent = this.draws.chance(1, 2);
    await world.run(endUs - this.draws.below(WORK_US / 2));
    // The backup will contain writes whose answers this client never receives.
    const deaf = this.oldClients.slice(0, 1);
    this.deafen(deaf);
    world.after(endUs - world.now, () => {
      nemesis.heal();
      cluster.turbulent = false;
      this.deafen(deaf);
    });
    await this.run.finished('backup-saved', async () => {
      this.counters.savedTs = (await saveUntilDone(this.host, this.folder)).timestamp;
    });
    await this.run.until('cluster-heals', () => world.now > endUs && cluster.healthy);
  }

  /** Starts a restore, interrupts it with a power cut on the restoring machine, and then runs it again. */
  private async restoreWithCrash(): Promise<void> {
    const { world, run } = this;
    await this.restartOperator();
    let startedParts = 0;
    const crashPart = this.draws.between(1, 2);
    restoreBackup(this.host.client.store, this.folder, {
      onProgress: ({ phase }) => void (phase === 'restoring' && startedParts++),
    }).catch((error: unknown) => world.fail(error));
    await run.until('restore-started', () => startedParts >= crashPart);
    await world.run(() => startedParts > crashPart, crashPart === 1 ? this.draws.below(20_000) : 0);
    await this.restartOperator();
    await run.finished('restore-finished', async () => {
      const { earlier } = await restoreBackup(this.host.client.store, this.folder);
      if (earlier > 0) world.probes.sometimes('restore-skipped-parts');
      await this.counters.readRestored(this.host);
    });
  }

  private async restartOperator(): Promise<void> {
    this.operator.kill('power');
    this.operator.start();
    await this.run.until('client-started', () => this.operator.host !== undefined);
  }

  /** Drops all messages from the servers to the given clients. */
  private deafen(clients: readonly SimNode<ClientHost>[]): void {
    this.world.network.cut(clients.flatMap(({ name: to }) => SERVERS.map((from) => ({ from, to }))));
  }
}

/** Saves a backup, split into as many parts as possible. Starts over if the cluster is unavailable or the snapshot has expired. */
async function saveUntilDone(host: ClientHost, folder: BackupFolder): Promise<Manifest> {
  for (;;) {
    await pause(host, 200_000);
    try {
      return await saveBackup(host.client.store, folder, {
        partBytes: 1,
        coordination: new BackupClient(host.client.etcd),
      });
    } catch (error) {
      if (!(error instanceof SynodError) || !['unavailable', 'expired'].includes(error.kind)) throw error;
      for (const { name } of await folder.list({})) await folder.remove(name);
    }
  }
}
