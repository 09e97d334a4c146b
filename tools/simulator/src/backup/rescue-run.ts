import { shardOf } from '@synod/consistent-hashing';
import { type Row, spanOwns, type StorageRequest } from '@synod/messages';
import { StoreAdmin } from '@synod/metadata';
import { type Numbered, STORE_VERSION, SynodError, type Transport } from '@synod/runtime';
import { drawFaultPlan, Draws, Nemesis, type SimNode, World } from '@synod/simulation';
import type { StoppedFolder } from '../../../../apps/storage-shard/src/maintenance/rescue/best-copies';
import { type Rescue, rescue, type RescuedShard } from '../../../../apps/storage-shard/src/maintenance/rescue/rescue';
import { Broken } from '../broken';
import { DATAGRAM_PROTOCOLS } from '../cluster-area';
import { drawLogLimits } from '../log-limits';
import type { SeedFault, SeedResult } from '../seed-result';
import { SeedRun, type SeedOptions } from '../seed-run';
import { splitsOf } from '../splits/splits';
import { SimulatedCluster } from '../simulated-cluster';
import type { ClientHost, Tally } from '../workload/workload';
import { Journals } from './journals';
import { IndexedRows } from '../spans/indexed-rows';

/** Maximum time between the start of the faults and the stop of the last storage node. */
const WORK_US = 4_000_000;
const SILENCE_US_MAX = 2_000_000;
const ACKNOWLEDGED_MIN = 40;

/** Rare states that the runs with a rescue must reach. */
export const RESCUE_STATES: readonly string[] = [
  'rescue-complete',
  'rescue-committed-in-doubt',
  'rescue-met-torn-transaction',
  'rescue-rolled-back',
  'rescue-left-out-shard',
  'rescue-unconfirmed-entries',
];

/**
 * Simulates the loss of a cluster under load and faults. The storage nodes stop at different times, and some of their disks are lost. The
 * rest is read as `synod backup save --data-dir` reads it.
 */
export class RescueRun {
  private readonly world: World;
  private readonly draws: Draws;
  private readonly cluster: SimulatedCluster;
  private readonly nemesis: Nemesis;
  private readonly run: SeedRun<ClientHost>;
  private readonly tally: Tally = { acknowledged: 0, unknown: 0, failed: 0 };
  private readonly journals: Journals;
  private readonly indexed: IndexedRows | undefined;
  /** Ordered shard that each node has recorded in its folder. */
  private readonly orderedShards = new Map<string, number>();
  /** Names of the storage machines whose node has stopped for good. */
  private readonly stopped = new Set<string>();
  /** Folder of each such machine that has started again, to run the rescue instead of a node. */
  private readonly folders = new Map<string, StoppedFolder>();
  private hasShortRetention = false;

  constructor(options: SeedOptions) {
    const { seed } = options;
    this.draws = new Draws(seed, 'plan', 'rescue');
    const storage = this.draws.pick([3, 3, 5]);
    const storageNames = Array.from({ length: storage }, (_, index) => `storage-${index + 1}`);
    const servers = [...storageNames, 'coordinator-1', 'coordinator-2'];
    const plan = drawFaultPlan(seed, { servers, horizonUs: WORK_US, datagramProtocols: DATAGRAM_PROTOCOLS });
    this.world = new World({ ...options, shape: plan.shape });
    this.cluster = new SimulatedCluster(this.world, {
      consensus: 1,
      storage,
      coordinators: 2,
      clients: 2,
      shards: this.draws.pick([2, 4, 8]),
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: 600_000,
      initialStoreVersion: this.draws.chance(1, 4) && options.splits === undefined ? 3 : STORE_VERSION,
    });
    this.cluster.prepareStorage = async (node) => {
      const { nodeId, incarnation, ports, store } = node;
      const recordOrderedShard = (shard: number): Promise<void> =>
        Promise.resolve(void this.orderedShards.set(nodeId, shard));
      const clientTransport =
        this.cluster.shape.initialStoreVersion === 3 ? withoutLists(node.clientTransport) : node.clientTransport;
      if (!this.stopped.has(nodeId)) return { ...node, clientTransport, recordOrderedShard };
      const orderedShard = this.orderedShards.get(nodeId);
      this.folders.set(nodeId, { name: nodeId, nodeId, incarnation, orderedShard, disk: ports.disk, store });
      return new Promise<never>(() => undefined);
    };
    this.nemesis = new Nemesis(this.world, plan, { leader: () => this.cluster.storage[0]?.name });
    const context = { world: this.world, tally: this.tally };
    this.journals = new Journals(context);
    const hasSpan = seed % 5 === 4 && this.cluster.shape.initialStoreVersion === STORE_VERSION;
    this.indexed = hasSpan ? new IndexedRows(context, 2, WORK_US / 4) : undefined;
    this.run = new SeedRun({
      ...context,
      nemesis: this.nemesis,
      workloads: [this.journals, ...(this.indexed ? [this.indexed] : []), ...splitsOf(this.cluster, options.splits)],
      thinkUsMax: 30_000,
      patienceUs: 60_000_000,
      acknowledgedMin: ACKNOWLEDGED_MIN,
      excuse: () => undefined,
    });
  }

  async go(): Promise<void> {
    const { cluster, run } = this;
    cluster.start();
    await run.until('cluster-bootstrapped', () => cluster.healthy);
    if (this.draws.chance(1, 3)) await run.finished('retention-set', () => this.shortenRetention());
    run.startClients(cluster.clients.map(({ host }) => host));
    await run.until('clients-progress', () => this.tally.acknowledged >= ACKNOWLEDGED_MIN);
    const survivors = [...cluster.storage];
    const count = this.draws.pick([1, 1, 2, survivors.length - 2, survivors.length]);
    while (survivors.length > count) survivors.splice(this.draws.below(survivors.length), 1);
    await this.stopUnderFaults(survivors);
    const folders = await this.foldersOf(survivors);
    await run.finished('rescue-finishes', () => this.rescue(folders));
    run.checkHistories();
  }

  result(fault: SeedFault | undefined, cpuSeconds: number): SeedResult {
    const states = Object.fromEntries(this.world.probes.counts());
    return this.run.result(fault, { cpuSeconds, leaderChanges: this.cluster.watcher.leaderChanges, states });
  }

  private async shortenRetention(): Promise<void> {
    const member = this.cluster.consensus[0]?.host;
    if (member === undefined) throw new Error('the consensus member is not running');
    this.hasShortRetention = true;
    await new StoreAdmin(member.coordination).changeSettings({ retentionMs: this.draws.pick([1_000, 2_000]) });
  }

  /** Stops most storage nodes at one moment, and the others earlier. */
  private async stopUnderFaults(survivors: readonly SimNode<unknown>[]): Promise<void> {
    const { world, cluster, nemesis, draws } = this;
    nemesis.start();
    cluster.turbulent = draws.chance(1, 2);
    const lastUs = draws.below(WORK_US);
    // The survivors stop hearing one of the other nodes, so their copies of the shards end at different moments.
    const silent = cluster.storage.find((node) => !survivors.includes(node));
    if (silent !== undefined && draws.chance(2, 3)) {
      const links = survivors.map(({ name }) => ({ from: silent.name, to: name }));
      world.after(Math.max(0, lastUs - draws.below(SILENCE_US_MAX)), () => world.network.cut(links));
    }
    for (const node of cluster.storage) {
      const crash = draws.pick(['power', 'process'] as const);
      world.after(draws.chance(1, 3) ? draws.below(lastUs + 1) : lastUs, () => {
        this.stopped.add(node.name);
        node.kill(crash);
      });
    }
    await this.run.until('nodes-stopped', () => this.stopped.size === cluster.storage.length);
    nemesis.heal();
    cluster.turbulent = false;
  }

  private async foldersOf(left: readonly SimNode<unknown>[]): Promise<StoppedFolder[]> {
    for (const node of left) node.kill('process');
    this.folders.clear();
    for (const node of left) node.start();
    await this.run.until('folders-opened', () => left.every(({ name }) => this.folders.has(name)));
    return left.flatMap(({ name }) => this.folders.get(name) ?? []);
  }

  private async rescue(folders: readonly StoppedFolder[]): Promise<void> {
    const { shards: shardCount, storage } = this.cluster.shape;
    const found = (finding: string): never => {
      throw new Broken('invariant', 'crash-is-no-damage', finding);
    };
    const rescued = await rescue(folders, { shardCount, allowMissingShards: true, found }).catch((error: unknown) =>
      this.checkRefusal(error, folders),
    );
    if (rescued === undefined) return;
    const { descriptors } = await (this.cluster.clients[0]?.host as ClientHost).client.store.router.readMap({
      timeoutUs: 30_000_000,
    });
    const saved: Row[] = [];
    for await (const page of rescued.pages()) saved.push(...page.rows);
    if (new Set(saved.map(({ key }) => key.toString('latin1'))).size < saved.length)
      throw new Broken('invariant', 'one-owner-per-key', 'the rescue has saved a key twice');
    if (rescued.missingShards.every((shard) => shard < shardCount))
      this.indexed?.checkEntries(saved, 'after the rescue');
    const rows = new Map(saved.map(({ key, value }) => [key.toString(), value.toString()]));
    // A key may have been on any shard from its root to its last owner.
    const shardsFor = (key: string): (RescuedShard | undefined)[] =>
      [
        shardOf(Buffer.from(key), shardCount),
        ...descriptors.filter((span) => spanOwns(span, Buffer.from(key))).map(({ shard }) => shard),
      ]
        .filter((shard) => shard < rescued.shardCount)
        .map((shard) =>
          rescued.missingShards.includes(shard) ? undefined : rescued.shards.find((each) => each.shard === shard),
        );
    const isWhole = rescued.shards.filter(({ isComplete }) => isComplete).length === rescued.shardCount;
    if (folders.length === storage && (!isWhole || rescued.rolledBackToTs !== undefined))
      throw new Broken(
        'invariant',
        'all-folders-lose-nothing',
        `the rescue had all folders, and is not complete: ${JSON.stringify({ missing: rescued.missingShards, incomplete: rescued.shards.filter(({ isComplete }) => !isComplete).map(({ shard }) => shard) })}`,
      );
    this.journals.rescued = {
      rows,
      isSaved: (key) => !shardsFor(key).includes(undefined),
      isComplete: (key) =>
        shardsFor(key).every((shard) => shard?.isComplete === true && shard.rolledBackKeyCount === 0),
    };
    this.noteStates(rescued, isWhole);
  }

  /** Accepts a refusal only if folders are lost, and either nothing is left or the versions for a rollback may be collected. */
  private checkRefusal(error: unknown, folders: readonly StoppedFolder[]): undefined {
    const { storage } = this.cluster.shape;
    if (!(error instanceof SynodError) || folders.length === storage) throw error;
    const isEmpty = storage > 3 && error.message.includes('no readable copy of any shard');
    if (!isEmpty && !(this.hasShortRetention && error.message.includes('--allow-partial-transactions'))) throw error;
    this.world.probes.sometimes('rescue-refused');
  }

  private noteStates({ shards, missingShards, inDoubt, tears }: Rescue, isWhole: boolean): void {
    const { probes } = this.world;
    if (isWhole) probes.sometimes('rescue-complete');
    if (inDoubt.committed > 0) probes.sometimes('rescue-committed-in-doubt');
    if (shards.some(({ rolledBackKeyCount }) => rolledBackKeyCount > 0)) probes.sometimes('rescue-rolled-back');
    if (tears.named.some(({ isProven }) => isProven)) probes.sometimes('rescue-met-torn-transaction');
    if (missingShards.length > 0) probes.sometimes('rescue-left-out-shard');
    if (shards.some(({ unconfirmed }) => unconfirmed > 0)) probes.sometimes('rescue-unconfirmed-entries');
  }
}

/** Removes the list of participants from each commit that a node receives. It then stores the decision records of store version 3. */
function withoutLists(transport: Transport): Transport {
  const unlisted = <M>(message: M): M => {
    const { body } = message as Partial<Numbered<StorageRequest>>;
    return body?.kind === 'commit-one-phase' ? { ...message, body: { ...body, otherShards: undefined } } : message;
  };
  return {
    connect: transport.connect.bind(transport),
    serve: (protocol, accept, identify) =>
      transport.serve(
        protocol,
        (connection) => {
          const handler = accept(connection);
          return {
            receive: (message) => handler.receive(unlisted(message)),
            arriving: () => handler.arriving?.(),
            closed: (...cause) => handler.closed(...cause),
          };
        },
        identify,
      ),
  };
}
