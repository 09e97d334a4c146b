import {
  DEFAULT_LOG_LIMITS,
  type GroupBootstrap,
  type GroupConfiguration,
  type GroupOptions,
  type LogLimits,
  lostLogError,
  peerProtocol,
  type ReconfigurableGroup,
  ReplicaHost,
  type GroupMember,
  type ServiceReach,
} from '@synod/groups';
import { type BootstrappedCluster, isSameFolder, type ShardPlacement } from '@synod/metadata';
import { OLDEST_STORE_VERSION, peerProtocolAt, STORE_VERSION } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { Routing } from '@synod/routing';
import type { BackgroundTasks } from '../background-task';
import type { ShardHost } from '../../leader/shard-host';
import type { StorageNodeOptions } from '../node-options';
import { bootstrapOf, groupOf, prefixOf, shardOfGroup } from '../../state/shard-groups';
import type { ShardResult } from '../../state/shard-state-machine';
import type { Throttle } from './throttle';
import { WAL_FOLDER } from '../folders';

/** Log limits for one replica. They are low, because a node has many replicas. */
const LOG_LIMITS: LogLimits = {
  ...DEFAULT_LOG_LIMITS,
  tailInstances: 1_000,
  tailBytes: 2 << 20,
  tailFlushes: 2,
  behindBytes: 64 << 20,
};

/** Replica that has read its stored state but has not started yet. */
interface LoadedShard {
  readonly shard: ShardId;
  readonly host: ShardHost;
  readonly options: GroupOptions<ShardResult>;
}

interface LocalReplica {
  readonly shard: ShardId;
  readonly host: ShardHost;
  readonly group: ReconfigurableGroup<ShardResult>;
}

/** Parts of a storage node that its background tasks use. */
export interface TaskNode {
  readonly options: StorageNodeOptions;
  readonly routing: Routing;
  readonly replicas: ShardReplicas;
}

/** Replicas that run on this node, at most one for each shard. */
export class ShardReplicas {
  readonly groups = new Map<ShardId, ReconfigurableGroup<ShardResult>>();
  readonly hosts = new Map<ShardId, ShardHost>();
  /** Versions of the peer protocol that this node sends and accepts. */
  private readonly release = {
    speaks: peerProtocolAt(STORE_VERSION, 'storage'),
    understands: peerProtocolAt(OLDEST_STORE_VERSION, 'storage'),
  };
  private opened: ReplicaHost | undefined;
  /** Initial members of the hashed shards. */
  private placements: readonly ShardPlacement[] = [];
  private stopped = false;

  constructor(
    private readonly options: StorageNodeOptions & { readonly service: ServiceReach },
    private readonly tasks: BackgroundTasks,
    private readonly throttle: Throttle,
    private readonly createHost: (shard: ShardId) => ShardHost,
  ) {}

  /** Log and peer connections that the replicas share. Available after `open`. */
  get replication(): ReplicaHost {
    if (this.opened === undefined) throw new Error('the log is not open yet');
    return this.opened;
  }

  /** Opens the node's log and replays its records. */
  async open(clusterId: string): Promise<void> {
    const { nodeId, incarnation, advertised, ports, store, peerTransport, failed, times, observer } = this.options;
    const { bulkTransport = peerTransport, logLimits = LOG_LIMITS, space } = this.options;
    this.opened = await ReplicaHost.open({
      identity: { clusterId, nodeId, incarnation, address: advertised.peerAddress },
      ports: { ...ports, transport: peerTransport, bulkTransport },
      store,
      logLimits,
      peerProtocol: peerProtocol(),
      messaging: 'thrifty',
      release: this.release,
      moves: {
        prefixOf: (group) => prefixOf(shardOfGroup(group) as ShardId),
        pace: (group, bytes) => this.throttle.pace(shardOfGroup(group) as ShardId, bytes),
        bytesPerSecond: (group) => this.throttle.limitOf(shardOfGroup(group) as ShardId),
        spareBytes: async () => (space ? (await space.freeBytes().catch(() => 0)) - space.reserveBytes : Infinity),
      },
      service: this.options.service,
      walFolder: WAL_FOLDER,
      failed,
      ...(times === undefined ? {} : { times }),
      ...(observer === undefined ? {} : { observer }),
    });
  }

  /** Starts this node's replicas: those recorded in the write-ahead log, and those assigned to the node when the cluster was created. */
  async start(bootstrapped: BootstrappedCluster): Promise<void> {
    this.placements = bootstrapped.placements;
    const shards = await Promise.all(this.shardsToHost().map(([shard, bootstrap]) => this.load(shard, bootstrap)));
    if (this.stopped) return this.replication.stop();
    for (const shard of shards) this.add(shard);
    await this.replication.synced();
    await this.options.join(bootstrapped.cluster.clusterId);
    this.replication.start();
  }

  /** Starts an empty replica of a running shard. `configuration` must list this node as a learner. */
  async join(placement: ShardPlacement, configuration: GroupConfiguration): Promise<void> {
    await this.replication.join(bootstrapOf(placement), configuration);
    if (!this.stopped) await this.create(placement);
  }

  /** Starts a replica while the node runs. Without `join`, this node must be an initial member that has never started its replica. */
  async create(placement: ShardPlacement): Promise<void> {
    const loaded = await this.load(placement.shard, bootstrapOf(placement));
    if (!this.stopped) this.add(loaded);
  }

  /** Refuses new connections from nodes that do not support `storeVersion`. */
  rejectPeersBelow(storeVersion: number): void {
    this.release.understands = peerProtocolAt(storeVersion, 'storage');
  }

  leads(shard: ShardId): boolean {
    return this.hosts.get(shard)?.leads === true;
  }

  /** Returns the shards that this node leads, with their groups. */
  led(): [ShardId, ReconfigurableGroup<ShardResult>][] {
    return [...this.groups].filter(([shard]) => this.leads(shard));
  }

  /** Returns the shards that do not rest. */
  active(): ShardId[] {
    return this.tasks.active.shards;
  }

  /** Returns the replicas that lead and do not rest. Periodic work visits only these. */
  activeLeaders(): LocalReplica[] {
    return this.active()
      .filter((shard) => this.leads(shard))
      .map((shard) => ({ shard, host: this.hosts.get(shard), group: this.groups.get(shard) }) as LocalReplica);
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await this.opened?.stop();
  }

  /** Returns the shards in the node's log, with their initial members. */
  logged(): Map<ShardId, GroupBootstrap> {
    const held = new Map<ShardId, GroupBootstrap>();
    for (const bootstrap of this.opened?.loggedGroups() ?? []) {
      const shard = shardOfGroup(bootstrap.group);
      if (shard !== undefined) held.set(shard, bootstrap);
    }
    return held;
  }

  /** Returns the shards that this node already holds, and the shards that are newly assigned to this node. */
  private shardsToHost(): [ShardId, GroupBootstrap][] {
    const held = this.logged();
    for (const placement of this.placements) {
      const { shard, members } = placement;
      const self = members.find((member) => isSameFolder(member, this.options));
      if (self === undefined || held.has(shard) || this.replication.hasTombstone(groupOf(shard), self.replicaId))
        continue;
      // A data folder joins its cluster only after its first shards are in the log.
      if (this.options.clusterId !== undefined) throw lostLogError(`${this.options.nodeId} has held shards`);
      held.set(placement.shard, bootstrapOf(placement));
    }
    return [...held];
  }

  private async load(shard: ShardId, bootstrap: GroupBootstrap): Promise<LoadedShard> {
    const host = this.createHost(shard);
    const options: GroupOptions<ShardResult> = {
      bootstrap,
      stateMachine: host.digesting,
      prefix: prefixOf(shard),
      preferred: bootstrap.members[0]?.nodeId === this.options.nodeId,
      leadershipChanged: (leads) => {
        host.leadershipChanged(leads);
        this.tasks.notify('leadershipChanged', shard);
      },
      applied: () => {
        this.tasks.active.touch(shard);
        this.tasks.wake();
        this.options.applied?.();
      },
      leaderChanged: () => this.tasks.notify('leaderChanged', shard),
      configurationChanged: () => this.tasks.notify('configurationChanged', shard),
      removed: () => {
        host.rows.retire();
        this.groups.delete(shard);
        this.hosts.delete(shard);
        this.tasks.active.remove(shard);
        this.tasks.notify('removed', shard);
      },
    };
    await this.replication.preload(options);
    return { shard, host, options };
  }

  private add({ shard, host, options }: LoadedShard): void {
    const group = this.replication.addGroup(options);
    host.leadership.attach(group);
    this.groups.set(shard, group);
    this.hosts.set(shard, host);
    this.tasks.active.add(shard);
  }
}

export function votersOf(group: ReconfigurableGroup<unknown> | undefined): GroupMember[] {
  return group?.configuration.members.filter(({ learner }) => !learner) ?? [];
}
