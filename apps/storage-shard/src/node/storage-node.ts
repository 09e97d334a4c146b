import { identifyWith, Permit } from '@synod/access';
import { checkUnfenced, type BootstrappedCluster, foundSpan, Registration, type StoreChange } from '@synod/metadata';
import { type Caller, Patience, serveRequests, SynodError, URGENT, type Work } from '@synod/runtime';
import { type AnswerTo, storageProtocol, type StorageRequest, type StorageResponse } from '@synod/messages';
import type { GroupStatus, NodeId, ReconfigurableGroup, ReplicaHost } from '@synod/groups';
import { DirectClient, RecentReader, Routing, ShardRouter, SnapshotHolds, TimestampClient } from '@synod/routing';
import { checkRowsSupported, StoreWatches } from '@synod/store-client';
import type { ShardId } from '@synod/two-phase-commit';
import { REST_US_MAX } from '../maintenance/active-shards';
import { BackgroundTasks, IDLE_TICK_US } from '../maintenance/background-task';
import { Admission, otherCluster } from '../maintenance/disk/admission';
import { ConsistencyChecks } from '../maintenance/consistency/consistency-checks';
import { DiskSpace } from '../maintenance/disk/disk-space';
import { PromptChecks } from '../maintenance/consistency/prompt-checks';
import { Vacancies } from '../maintenance/replicas/vacancies';
import { Withdrawal } from '../maintenance/moves/withdrawal';
import { Collection } from '../maintenance/gc/collection';
import { SafePointDriver } from '../maintenance/gc/safe-point-driver';
import { LOCK_ABANDONED_US } from '../leader/recovery/recovery';
import { ShardHost } from '../leader/shard-host';
import { WriteFlow } from '../leader/pipeline/write-flow';
import { GroupCommit } from '../leader/pipeline/group-commit';
import type { StorageNodeOptions } from '../maintenance/node-options';
import { fenceOlderReleases } from '../maintenance/replicas/upgrade-fence';
import { Mover } from '../maintenance/moves/mover';
import { PeerAddresses } from '../maintenance/replicas/peer-addresses';
import { Reconciler } from '../maintenance/replicas/reconciler';
import { Reporter } from '../maintenance/moves/reporter';
import { ShardReplicas } from '../maintenance/replicas/shard-replicas';
import { ShardSizes } from '../maintenance/replicas/shard-sizes';
import { Throttle } from '../maintenance/replicas/throttle';
import { SplitTrigger } from '../maintenance/splits/split-trigger';
import { Splitter } from '../maintenance/splits/splitter';
import { SpreadExpiry } from '../maintenance/splits/spread-expiry';
import { fencesMetBy } from '../maintenance/usage/namespace-rules';
import { QuotaGuard } from '../maintenance/usage/quota-guard';
import { QuotaMeter } from '../maintenance/usage/quota-meter';
import { NodeAccounts } from '../requests/accounts/node-accounts';
import { authorize, countRefused, demandOf, runAtShard } from '../requests/dispatch';
import type { RequestNode } from '../requests/declaration';
import { attestationsOf } from '../requests/kinds/get';
import { declarationOf } from '../requests/table';
import { NodeWatches } from '../requests/watches/node-watches';
import { DispatchService } from './dispatch-service';
import { Notifier } from './notifier';
import { StorageReach } from './storage-reach';

/** Maximum number of requests that this node handles at the same time. */
const REQUESTS_INFLIGHT_MAX = 8_192;

/** Storage node. Stores replicas of shards, and handles requests for the shards that it leads. */
export class StorageNode implements RequestNode {
  readonly routing: Routing;
  readonly timestamps: TimestampClient;
  readonly router: ShardRouter;
  readonly direct: DirectClient;
  readonly recent: RecentReader;
  /** Watches that this node runs for simple clients. */
  readonly clientWatches: StoreWatches;
  readonly watches: NodeWatches;
  readonly accounts: NodeAccounts;
  readonly notifier: Notifier;
  readonly dispatch: DispatchService;
  readonly replicas: ShardReplicas;
  readonly space: DiskSpace;
  readonly quotas: QuotaGuard;
  readonly digests: ConsistencyChecks;
  readonly withdrawal: Withdrawal;
  readonly admission: Admission;
  readonly tasks: BackgroundTasks;
  readonly vacancies: Vacancies;
  readonly reach: StorageReach;
  readonly recentGets = { answered: 0, redirected: 0 };
  private readonly holds: SnapshotHolds;
  private readonly safePoints: SafePointDriver;
  private readonly mover: Mover;
  private readonly spreadExpiry: SpreadExpiry;
  private readonly registration: Registration;
  private readonly local = { send: this.sendLocalFirst.bind(this) };
  private readonly flow = new WriteFlow({ congestion: () => this.replicas.replication.backlog.congestion() });
  private readonly groupCommit: GroupCommit;
  private readonly lockPatience: Patience;
  /** Returns the longer of the two round trips of a write: to the oracle, and to the peers. */
  private readonly roundTripUs = (): number =>
    Math.max(this.timestamps.roundTripUs, this.replicas.replication.roundTripUs);
  private readonly mayBeNew = (shard: ShardId): boolean => this.routing.mayBeNew(shard);
  private hosting = false;
  private stopped = false;

  constructor(readonly options: StorageNodeOptions) {
    const { nodeId, incarnation, advertised, coordination } = options;
    const ports = {
      ...options.ports,
      transport: options.clientTransport,
      zone: advertised.zone,
      application: 'synod storage',
    };
    this.accounts = new NodeAccounts(ports, options.answered);
    this.routing = new Routing({ ...ports, coordination });
    this.timestamps = new TimestampClient(ports, () => this.oracleAddresses(), this.routing);
    this.router = new ShardRouter(ports, this.routing, {
      address: advertised.address,
      attest: (shards) =>
        this.hosting && !this.stopped && this.withdrawal.obstacle === undefined
          ? attestationsOf(this.groups, shards)
          : undefined,
    });
    this.direct = new DirectClient(ports, this.router, this.timestamps);
    this.recent = new RecentReader(ports, this.router, { cacheBytes: 0 });
    this.groupCommit = new GroupCommit(this.timestamps, this.flow, ports, this.roundTripUs);
    this.lockPatience = new Patience(ports.clock, LOCK_ABANDONED_US);
    this.holds = new SnapshotHolds(ports, this.routing.store, this.router);
    const { router, timestamps, holds } = this;
    this.clientWatches = new StoreWatches(ports, { router, timestamps, holds });
    this.watches = new NodeWatches(() => this.replicas.hosts, ports, options.watchLimits);
    this.notifier = new Notifier(this.watches, options.guard, () => this.routing.cluster?.clusterId, ports);
    this.tasks = new BackgroundTasks(ports);
    this.routing.onChange(() => this.tasks.wake());
    this.routing.store.onChange((change) => this.metadataChanged(change));
    const throttle = new Throttle(options, this.routing);
    const peers = (): ReplicaHost | undefined => (this.hosting ? this.replicas.replication : undefined);
    this.reach = new StorageReach(ports, { nodeId, advertised, routing: this.routing, timestamps, peers });
    this.replicas = new ShardReplicas({ ...options, service: this.reach }, this.tasks, throttle, (shard) =>
      this.createHost(shard),
    );
    const self = { service: 'storage-shard', nodeId, incarnation, ...advertised } as const;
    this.registration = new Registration({ ...ports, coordination }, self, undefined, this.reach.links);
    this.admission = new Admission({ ...ports, coordination }, options);
    this.space = new DiskSpace(this, this.registration);
    this.quotas = new QuotaGuard(this, () => {
      meter.wake();
      this.tasks.wake();
    });
    const meter = new QuotaMeter(this, this.quotas);
    this.digests = new ConsistencyChecks(ports, this, options.checkPeriodUs);
    this.withdrawal = new Withdrawal(this, this.registration);
    this.vacancies = new Vacancies(this.replicas);
    this.mover = new Mover(this, this.digests);
    const sizes = new ShardSizes(this);
    this.tasks.add(this.admission, this.space, this.digests, this.withdrawal, this.vacancies);
    this.tasks.add(new PromptChecks(this, this.digests), this.mover, throttle, new Reconciler(this));
    this.tasks.add(sizes, new Reporter(this, sizes, this.digests, this.mover));
    this.tasks.add({ start: () => void fenceOlderReleases(this).catch(options.failed) }, new PeerAddresses(this));
    this.safePoints = new SafePointDriver(ports, this, this.local);
    this.tasks.add(this.safePoints, new Collection(this), this.quotas, meter);
    this.tasks.add({
      tick: () => this.replicas.activeLeaders().forEach(({ host }) => host.sweep()),
      hasWork: () => this.replicas.activeLeaders().some(({ host }) => host.needsSweepWithin(IDLE_TICK_US)),
      // A rest ends at one tick, and the next tick visits the shard.
      needs: (shard) => this.replicas.hosts.get(shard)?.needsSweepWithin(REST_US_MAX + 2 * IDLE_TICK_US) === true,
    });
    this.spreadExpiry = new SpreadExpiry(ports, { router, timestamps, holds });
    this.tasks.add(new SplitTrigger(this, sizes), new Splitter(this, this.digests), this.spreadExpiry);
    const store = {
      routing: this.routing,
      router,
      timestamps,
      holds,
      direct: this.direct,
      watches: this.clientWatches,
    };
    this.dispatch = new DispatchService(this, store, options.guard, ports, options.dispatchBudget);
    this.tasks.add(this.dispatch);
    const refused = (request: StorageRequest): void => countRefused(this.replicas.hosts, request);
    serveRequests(ports, storageProtocol(), this.handle.bind(this), {
      identify: identifyWith(this.options.guard, 'synod.storage.v1.Storage/Exchange'),
      inflightMax: REQUESTS_INFLIGHT_MAX,
      schedule: { scheduler: ports.scheduler, clock: ports.clock, demandOf, refused },
      answered: this.accounts.record.bind(this.accounts),
      clusterId: () => this.routing.cluster?.clusterId,
      storeVersion: () => this.routing.store.version,
      obstacle: () => this.groupCommit.obstacle(),
      // A write may wait for the disk although its shard has another leader.
      isStuck: () => this.hosting && this.replicas.replication.hasHungDisk && this.replicas.led().length === 0,
      failed: (error) => ports.log.error('a storage request failed', { error: String(error) }),
    });
  }

  /**
   * Starts the replicas of this node. A new node first waits until the cluster is created.
   * @throws {SynodError} `failed-precondition` if this data folder must not join the cluster; `corrupt` if stored data is invalid
   */
  async start(): Promise<void> {
    const { clusterId } = this.options;
    await this.admission.pass();
    if (this.stopped) return;
    // Read the log before creating shards, because a shard that is already in the log must not be created again.
    if (clusterId !== undefined) await this.replicas.open(clusterId);
    const { address, peerAddress } = this.options.advertised;
    this.registration.update({ address, peerAddress, heldShards: this.replicas.logged().size });
    this.registration.start();
    const bootstrapped = await this.meetCluster();
    if (clusterId === undefined) await this.replicas.open(bootstrapped.cluster.clusterId);
    this.replicas.rejectPeersBelow(this.routing.store.settings.storeVersion);
    await this.replicas.start(bootstrapped);
    if (this.stopped) return;
    this.hosting = true;
    this.registration.update({ heldShards: this.replicas.hosts.size });
    this.tasks.start();
  }

  /** Paxos group of each shard on this node. */
  get groups(): ReadonlyMap<ShardId, ReconfigurableGroup<unknown>> {
    return this.replicas.groups;
  }

  get nodeId(): NodeId {
    return this.options.nodeId;
  }

  /** Size of the data that waits in memory for the disk, in bytes. */
  get backlogBytes(): number {
    return this.hosting ? this.replicas.replication.backlog.bytes : 0;
  }

  /** Reason why this node is not ready; undefined if the node is ready. */
  get obstacle(): string | undefined {
    if (this.withdrawal.obstacle !== undefined) return this.withdrawal.obstacle;
    if (!this.hosting) return this.routing.upgradeObstacle ?? 'waiting to learn which shards are placed here';
    if (this.replicas.replication.hasHungDisk) return 'the disk hangs: a write to the log has not ended for seconds';
    const vacant = this.vacancies.count();
    return vacant === 0 ? undefined : `it hears no leader for ${vacant} of ${this.replicas.hosts.size} shards`;
  }

  /** Returns the status of each replica on this node. */
  statuses(): { readonly shard: ShardId; readonly status: GroupStatus; readonly inDoubtCount: number }[] {
    return [...this.groups].map(([shard, group]) => ({
      shard,
      status: group.status(),
      inDoubtCount: this.replicas.hosts.get(shard)?.recovery.inDoubtCount ?? 0,
    }));
  }

  /** Prepares a planned stop: removes the node's registration and transfers its leaderships. The node still redirects clients. */
  async resign(): Promise<void> {
    await Promise.all([this.registration.stop(), this.mover.resign()]);
  }

  /** Removes the node's registration, then closes the connections and the log. The store stays open, because it belongs to the caller. */
  async stop(): Promise<void> {
    this.stopped = true;
    this.tasks.stop();
    await this.registration.stop();
    this.watches.stop();
    this.holds.close();
    this.timestamps.close();
    this.router.close();
    this.routing.close();
    await this.replicas.stop();
  }

  /**
   * Handles a request for a shard.
   * @throws {SynodError} `not-leader` if this node does not lead the shard; the errors of `Guard.admit`
   */
  async handle(asked: StorageRequest, caller?: Caller, work: Work = URGENT): Promise<StorageResponse> {
    const declaration = declarationOf(asked);
    const admitted = this.options.guard.admit(caller, asked.kind, declaration.callers);
    const permit = admitted instanceof Permit ? admitted : await admitted;
    const request = authorize(asked, permit);
    const { obstacle } = this.withdrawal;
    if (obstacle !== undefined && !('needsNoData' in declaration)) throw new SynodError('unavailable', obstacle);
    if (this.mayBeNew(request.shard) || declaration.otherShards?.(request).some(this.mayBeNew) === true)
      await this.routing.readMap();
    try {
      if ('runAtNode' in declaration) return await declaration.runAtNode(this, request, work, permit);
      const host = this.hostOf(request.shard);
      const writes = declaration.keys.writes?.(request);
      if (writes !== undefined && host.leads) {
        const { fenced } = this.routing.store.settings;
        if (fenced !== undefined)
          for (const name of fencesMetBy(request, fenced)) await checkUnfenced(this.options.coordination, name);
        this.space.check(request.shard, writes);
        this.quotas.check(request);
      }
      return await runAtShard(host, request, work);
    } catch (error) {
      if (request.kind !== 'get-recent') this.reach.refused(error);
      throw this.withdrawal.explain(error);
    }
  }

  async foundSpan(): Promise<void> {
    const { hashedCount, hasOrderedSpan } = this.routing.map;
    if (!hasOrderedSpan) await foundSpan(this.options.coordination, hashedCount);
  }

  hostOf(shard: ShardId): ShardHost {
    this.tasks.active.touch(shard);
    const host = this.replicas.hosts.get(shard);
    if (host !== undefined) return host;
    const { routing } = this;
    if (routing.cluster !== undefined && shard >= routing.shardCount) {
      throw new SynodError('invalid-argument', `shard ${shard} does not exist: there are ${routing.shardCount}`);
    }
    const hint = this.routing
      .shard(shard)
      .candidates()
      .find((address) => address !== this.options.advertised.address);
    const message = `shard ${shard} is not held by ${this.nodeId}`;
    throw new SynodError('not-leader', message, hint === undefined ? {} : { hint });
  }

  private metadataChanged({ shards, hasSpans }: StoreChange): void {
    this.accounts.configure(this.routing.store.settings);
    this.quotas.follow();
    const { active } = this.tasks;
    if (shards === undefined) active.touchAll();
    for (const shard of shards ?? []) {
      active.touch(shard);
      // The descriptor of a child is an order to its parent.
      if (hasSpans) active.touch(this.routing.store.spanOf(shard)?.parent ?? shard);
    }
    this.safePoints.askSoon(shards);
    this.tasks.wake();
  }

  /** Sends a request to the leader of a shard. If the leader is on this node, calls it directly instead of over the network. */
  private async sendLocalFirst<R extends StorageRequest>(request: R): Promise<AnswerTo<R>> {
    const { shard } = request;
    this.tasks.active.touch(shard);
    const host = this.replicas.hosts.get(shard);
    try {
      if (host?.leads === true) return (await runAtShard(host, request)) as AnswerTo<R>;
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'not-leader') throw error;
    }
    return this.router.send(request);
  }

  /** Waits until the cluster is created, and checks that this data folder belongs to the cluster. */
  private async meetCluster(): Promise<BootstrappedCluster> {
    const cluster = await this.routing.ready();
    const { clusterId, nodeId } = this.options;
    if (clusterId !== undefined && clusterId !== cluster.clusterId)
      throw otherCluster(nodeId, clusterId, cluster.clusterId);
    const placements = Array.from({ length: cluster.shardCount }, (_, shard) => this.routing.placementOf(shard) ?? []);
    return { cluster, placements: placements.flat() };
  }

  private createHost(shard: ShardId): ShardHost {
    const { ports, shardOptions } = this.options;
    const isChild = shard > this.routing.map.hashedCount;
    return new ShardHost({
      shard,
      isChild,
      expireSpread: (keys) => this.spreadExpiry.expire(keys),
      shardCount: () => this.routing.shardCount,
      isFoundedLate: shard >= this.routing.map.hashedCount,
      initialStoreVersion: this.routing.cluster?.initialStoreVersion ?? 1,
      ports,
      timestamps: this.timestamps,
      flow: this.flow,
      roundTripUs: this.roundTripUs,
      lockPatience: this.lockPatience,
      groupCommit: this.groupCommit,
      router: this.local,
      checkDropsSupported: () => this.router.require('range-drops', 'a drop of a range', {}),
      checkRowsSupported: () => checkRowsSupported(this.router, {}),
      watches: this.watches,
      recentGets: this.recentGets,
      retentionMs: () => this.routing.store.settings.retentionMs,
      owns: (key) => isChild || this.routing.map.rootOf(key) === shard,
      overlaps: (range) => isChild || this.routing.map.rootsOf(range).includes(shard),
      addressOf: (node) => this.routing.find('storage-shard', node)?.address,
      ...(shardOptions === undefined ? {} : { options: shardOptions }),
    });
  }

  private oracleAddresses(): readonly string[] {
    const known = this.routing.candidates('consensus');
    return known.length > 0 ? known : this.options.consensus;
  }
}
