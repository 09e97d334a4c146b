import { identifyWith, type Guard, Permit } from '@synod/access';
import { DirectClient, RecentReader, Routing, ShardRouter, TimestampClient } from '@synod/client';
import { type Coordination, type FoundedCluster, Registration, type ShardPlacement } from '@synod/metadata';
import {
  type Caller,
  type Cancel,
  type Clock,
  type Disk,
  type Log,
  type Probes,
  type Random,
  serveRequests,
  type PointStore,
  SynodError,
  type Timers,
  type Transport,
} from '@synod/runtime';
import { storageProtocol, type StorageRequest, type StorageResponse } from '@synod/messages';
import {
  DEFAULT_LOG_LIMITS,
  type Group,
  type GroupBootstrap,
  type GroupOptions,
  type GroupStatus,
  type LogLimits,
  lostLogError,
  type NodeId,
  peerProtocol,
  ReplicaHost,
  type ReplicationObserver,
  type ReplicationTimes,
} from '@synod/groups';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardHostOptions } from './host/options';
import { ReadBudget } from './host/read-budget';
import { ShardHost } from './host/shard-host';
import { WriteFlow } from './host/write-flow';
import { LocalFirstRouter } from './local-first-router';
import { AUDIENCES, authorize } from './request-access';
import { checkPlaced, foundingOf, prefixOf, shardOfGroup } from './shard-groups';
import type { ShardResult } from './state/shard-state-machine';

/** Log limits for one replica. They are low, because a node has many replicas. */
const LOG_LIMITS: LogLimits = {
  ...DEFAULT_LOG_LIMITS,
  tailInstances: 1_000,
  tailBytes: 2 << 20,
  behindBytes: 64 << 20,
};
/** Maximum number of requests that this node handles at the same time. */
const REQUESTS_INFLIGHT_MAX = 8_192;
/** Interval between sweeps for old in-doubt transactions. */
const SWEEP_US = 500_000;

export interface StorageNodeOptions {
  readonly nodeId: NodeId;
  /** Random id of the data folder, created together with the folder. */
  readonly incarnation: string;
  /** Id of the cluster to which this data folder belongs; undefined for a new folder. */
  readonly clusterId: string | undefined;
  /** Writes the cluster id to the data folder durably. */
  readonly join: (clusterId: string) => Promise<void>;
  /** Addresses at which other nodes and clients reach this node. */
  readonly advertised: { readonly address: string; readonly peerAddress: string; readonly httpAddress?: string };
  readonly ports: {
    readonly clock: Clock;
    readonly timers: Timers;
    readonly random: Random;
    readonly disk: Disk;
    readonly log: Log;
    readonly probes: Probes;
  };
  readonly store: PointStore;
  /** Network transport between the replicas of a shard. */
  readonly peerTransport: Transport;
  /** Separate transport for snapshot transfers. Defaults to `peerTransport`. */
  readonly bulkTransport?: Transport;
  /** Transport for requests from clients, coordinators and other shards. Simulations reuse `peerTransport`. */
  readonly clientTransport: Transport;
  readonly guard: Guard;
  readonly coordination: Coordination;
  /** Initial addresses of the consensus members. The node uses them until it learns the current ones. */
  readonly consensus: readonly string[];
  /** Called once if the log or the store fails. The process must then end. */
  readonly failed: (error: unknown) => void;
  readonly times?: ReplicationTimes;
  readonly logLimits?: LogLimits;
  readonly observer?: ReplicationObserver;
  readonly shardOptions?: Partial<ShardHostOptions>;
}

/** Replica that has read its stored state but has not started yet. */
interface LoadedShard {
  readonly shard: ShardId;
  readonly host: ShardHost;
  readonly options: GroupOptions<ShardResult>;
}

/** Storage node. Stores replicas of shards, and handles requests for the shards that it leads. */
export class StorageNode {
  readonly routing: Routing;
  readonly timestamps: TimestampClient;
  readonly router: ShardRouter;
  readonly direct: DirectClient;
  readonly recent: RecentReader;
  /** Paxos group of each shard on this node. */
  readonly groups = new Map<ShardId, Group<unknown>>();
  private readonly registration: Registration;
  private readonly hosts = new Map<ShardId, ShardHost>();
  private readonly local: LocalFirstRouter;
  private readonly flow = new WriteFlow({ congestion: () => this.opened().backlog.congestion() });
  private readonly readBudget: ReadBudget;
  private replicas: ReplicaHost | undefined;
  private cancels: Cancel[] = [];
  private hosting = false;
  private stopped = false;

  constructor(private readonly options: StorageNodeOptions) {
    const { nodeId, incarnation, advertised, coordination } = options;
    const ports = { ...options.ports, transport: options.clientTransport };
    this.routing = new Routing({ ...ports, coordination });
    this.timestamps = new TimestampClient(ports, () => this.oracleAddresses());
    this.router = new ShardRouter(ports, this.routing);
    this.direct = new DirectClient(ports, this.routing, this.router, this.timestamps);
    this.recent = new RecentReader(ports, this.routing, this.router, { cacheBytes: 0 });
    this.readBudget = new ReadBudget(ports.timers);
    this.local = new LocalFirstRouter(this.hosts, this.router);
    const self = { service: 'storage-shard', nodeId, incarnation, ...advertised } as const;
    this.registration = new Registration({ ...ports, coordination }, self);
    serveRequests(ports, storageProtocol(), (request, caller) => this.handle(request, caller), {
      identify: identifyWith(this.options.guard, 'synod.storage.v1.Storage/Exchange'),
      inflightMax: REQUESTS_INFLIGHT_MAX,
      failed: (error) => ports.log.error('a storage request failed', { error: String(error) }),
    });
  }

  /**
   * Starts the replicas of this node. A new node first waits until shards are assigned to it.
   * @throws {SynodError} `failed-precondition` if this data folder must not join the cluster; `corrupt` if stored data is invalid
   */
  async start(): Promise<void> {
    const { clusterId } = this.options;
    // Read the log before creating shards, because a shard that is already in the log must not be created again.
    if (clusterId !== undefined) this.replicas = await this.openReplicas(clusterId);
    this.registration.update({ heldShards: this.heldFoundings().size });
    this.registration.start();
    const founded = await this.meetCluster();
    this.replicas ??= await this.openReplicas(founded.cluster.clusterId);
    const shards = await Promise.all(
      this.shardsToHost(founded).map(([shard, bootstrap]) => this.loadShard(shard, bootstrap, founded)),
    );
    if (this.stopped) return this.replicas.stop();
    for (const shard of shards) this.addShard(shard);
    await this.replicas.synced();
    await this.options.join(founded.cluster.clusterId);
    this.replicas.start();
    this.hosting = true;
    this.followPeers(this.replicas);
    this.registration.update({ heldShards: this.hosts.size });
    this.sweepAfter(SWEEP_US);
  }

  get nodeId(): NodeId {
    return this.options.nodeId;
  }

  /** Size of the data that waits in memory for the disk, in bytes. */
  get backlogBytes(): number {
    return this.replicas?.backlog.bytes ?? 0;
  }

  /** Reason why this node is not ready; undefined if the node is ready. */
  get obstacle(): string | undefined {
    if (!this.hosting) return 'waiting to learn which shards are placed here';
    const leaderless = this.statuses().filter(({ status }) => status.leader === undefined);
    return leaderless.length === 0 ? undefined : `${leaderless.length} of ${this.hosts.size} shards have no leader`;
  }

  /** Returns the status of each replica on this node. */
  statuses(): { readonly shard: ShardId; readonly status: GroupStatus; readonly inDoubtCount: number }[] {
    return [...this.groups].map(([shard, group]) => ({
      shard,
      status: group.status(),
      inDoubtCount: this.hosts.get(shard)?.inDoubtCount ?? 0,
    }));
  }

  /** Returns how many gets with an age limit this node has answered, or has redirected to a leader. */
  recentGets(result: 'answered' | 'redirected'): number {
    return [...this.hosts.values()].reduce((sum, { replicaReads }) => sum + replicaReads.counts[result], 0);
  }

  /** Removes the node's registration, then closes the connections and the log. The store stays open, because it belongs to the caller. */
  async stop(): Promise<void> {
    this.stopped = true;
    for (const cancel of this.cancels) cancel();
    await this.registration.stop();
    this.timestamps.close();
    this.router.close();
    this.routing.close();
    await this.replicas?.stop();
  }

  /**
   * Handles a request for a shard.
   * @throws {SynodError} `not-leader` if this node does not lead the shard; the errors of `Guard.admit`
   */
  async handle(asked: StorageRequest, caller?: Caller): Promise<StorageResponse> {
    const admitted = this.options.guard.admit(caller, asked.kind, AUDIENCES[asked.kind]);
    const permit = admitted instanceof Permit ? admitted : await admitted;
    const request = authorize(asked, permit);
    if (request.kind === 'identify') return { kind: 'identity', user: permit.user?.name };
    const host = this.hosts.get(request.shard);
    if (host !== undefined) return host.handle(request);
    const { cluster } = this.routing;
    if (cluster !== undefined && request.shard >= cluster.shardCount) {
      throw new SynodError(
        'invalid-argument',
        `shard ${request.shard} does not exist: there are ${cluster.shardCount}`,
      );
    }
    const hint = this.routing
      .shard(request.shard)
      .candidates()
      .find((address) => address !== this.options.advertised.address);
    const message = `shard ${request.shard} is not held by ${this.nodeId}`;
    throw new SynodError('not-leader', message, hint === undefined ? {} : { hint });
  }

  private openReplicas(clusterId: string): Promise<ReplicaHost> {
    const { nodeId, incarnation, advertised, ports, store, peerTransport, failed, times, observer } = this.options;
    const { bulkTransport = peerTransport, logLimits = LOG_LIMITS } = this.options;
    return ReplicaHost.open({
      identity: { clusterId, nodeId, incarnation, address: advertised.peerAddress },
      ports: { ...ports, transport: peerTransport, bulkTransport },
      store,
      logLimits,
      peerProtocol: peerProtocol(),
      messaging: 'thrifty',
      // Version 3 changed commands and rows. An older node would install a snapshot and then find no values in it.
      release: { speaks: 3, understands: 3 },
      walFolder: 'wal',
      failed,
      ...(times === undefined ? {} : { times }),
      ...(observer === undefined ? {} : { observer }),
    });
  }

  /** Waits until the cluster is created, and checks that this data folder belongs to the cluster. */
  private async meetCluster(): Promise<FoundedCluster> {
    const cluster = await this.routing.ready();
    const { clusterId, nodeId } = this.options;
    if (clusterId !== undefined && clusterId !== cluster.clusterId) {
      throw new SynodError(
        'failed-precondition',
        `the data folder of ${nodeId} belongs to cluster ${clusterId}, the coordination service to ${cluster.clusterId}: use the folder's own`,
      );
    }
    const placements = Array.from({ length: cluster.shardCount }, (_, shard) => this.routing.placementOf(shard)).filter(
      (placement): placement is ShardPlacement => placement !== undefined,
    );
    for (const placement of placements) checkPlaced(placement, this.options);
    return { cluster, placements };
  }

  /** Returns the shards that this node already holds, and the shards that are newly assigned to this node. */
  private shardsToHost({ placements }: FoundedCluster): [ShardId, GroupBootstrap][] {
    const held = this.heldFoundings();
    const placed = placements.some(({ members }) => members.some(({ nodeId }) => nodeId === this.nodeId));
    // A data folder that belongs to a cluster must have its shards in the log. If it has none, the log was lost.
    if (this.options.clusterId !== undefined && placed && held.size === 0)
      throw lostLogError(`${this.nodeId} has held shards`);
    for (const placement of placements) {
      if (held.has(placement.shard) || !placement.members.some(({ nodeId }) => nodeId === this.nodeId)) continue;
      held.set(placement.shard, foundingOf(placement));
    }
    return [...held];
  }

  private async loadShard(
    shard: ShardId,
    bootstrap: GroupBootstrap,
    { placements }: FoundedCluster,
  ): Promise<LoadedShard> {
    const { ports, shardOptions } = this.options;
    const host = new ShardHost({
      shard,
      shardCount: placements.length,
      ports,
      timestamps: this.timestamps,
      flow: this.flow,
      readBudget: this.readBudget,
      router: this.local,
      owns: (key) => this.routing.shardOf(key) === shard,
      addressOf: (node) => this.routing.find('storage-shard', node)?.address,
      ...(shardOptions === undefined ? {} : { options: shardOptions }),
    });
    const options: GroupOptions<ShardResult> = {
      bootstrap,
      stateMachine: host.stateMachine,
      prefix: prefixOf(shard),
      preferred: placements[shard]?.members[0]?.nodeId === this.nodeId,
      leadershipChanged: (leads) => host.leadershipChanged(leads),
    };
    await this.opened().preload(options);
    return { shard, host, options };
  }

  private addShard({ shard, host, options }: LoadedShard): void {
    const group = this.opened().addGroup(options);
    host.attach(group);
    this.groups.set(shard, group);
    this.hosts.set(shard, host);
  }

  private opened(): ReplicaHost {
    if (this.replicas === undefined) throw new Error('the log is not open yet');
    return this.replicas;
  }

  private heldFoundings(): Map<ShardId, GroupBootstrap> {
    const held = new Map<ShardId, GroupBootstrap>();
    for (const founding of this.replicas?.loggedGroups() ?? []) {
      const shard = shardOfGroup(founding.group);
      if (shard !== undefined) held.set(shard, founding);
    }
    return held;
  }

  /** Updates the addresses of the other storage nodes whenever they change. */
  private followPeers(replicas: ReplicaHost): void {
    const follow = (): void => {
      for (const { nodeId, peerAddress } of this.routing.nodes('storage-shard')) {
        if (nodeId !== this.nodeId && peerAddress !== undefined) replicas.setPeer(nodeId, peerAddress);
      }
    };
    follow();
    this.cancels.push(this.routing.onChange(follow));
  }

  private sweepAfter(delayUs: number): void {
    if (this.stopped) return;
    const cancel = this.options.ports.timers.after(delayUs, () => {
      this.cancels = this.cancels.filter((other) => other !== cancel);
      for (const host of this.hosts.values()) host.sweep();
      this.sweepAfter(SWEEP_US);
    });
    this.cancels.push(cancel);
  }

  private oracleAddresses(): readonly string[] {
    const known = this.routing.nodes('consensus').map(({ address }) => address);
    return known.length > 0 ? known : this.options.consensus;
  }
}
