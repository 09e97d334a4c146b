import { SLOT_HASH } from '@synod/consistent-hashing';
import { type Coordination, type InitialShards, Planner, PLANNER_DEFAULTS, type ShardPlacement } from '@synod/metadata';
import type { Clock, Log, LogFields, Probes, Random, Timers } from '@synod/runtime';
import type { AuditLog } from '../auth/security';
import type { BackgroundTask } from '../background-task';

export interface PlannerPorts {
  readonly coordination: Coordination;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly probes: Probes;
  readonly audit?: AuditLog | undefined;
}

export interface ClusterShape {
  readonly clusterId: string;
  readonly shards: InitialShards;
  /** Number of storage nodes that must be registered before the planner assigns the shards. */
  readonly foundingStorageNodes: number;
  /** Highest store version in which a new cluster may begin. By default, the newest version that all storage nodes support. */
  readonly initialStoreVersion?: number | undefined;
}

/** Assigns shards to storage nodes, and moves replicas when the nodes change. Works only while this member is the leader. */
export class ClusterPlanner implements BackgroundTask {
  private planner: Planner | undefined;

  constructor(
    private readonly ports: PlannerPorts,
    private readonly shape: ClusterShape,
  ) {}

  lead(): void {
    this.resign();
    const { clusterId, shards, foundingStorageNodes: bootstrapNodes, initialStoreVersion } = this.shape;
    const autoSplits = shards === 'auto';
    const cluster = { clusterId, shardCount: autoSplits ? 1 : shards, hash: SLOT_HASH, initialStoreVersion };
    const placed = ({ shard, members }: ShardPlacement): void =>
      this.ports.audit?.recordOwn('ShardPlace', { shard, nodes: members.map(({ nodeId }) => nodeId).join() });
    const ordered = (move: LogFields): void => this.ports.audit?.recordOwn('ShardMove', move);
    this.planner = new Planner(this.ports, {
      ...PLANNER_DEFAULTS,
      cluster,
      autoSplits,
      bootstrapNodes,
      placed,
      ordered,
    });
    this.planner.start();
  }

  resign(): void {
    this.planner?.stop();
    this.planner = undefined;
  }
}
