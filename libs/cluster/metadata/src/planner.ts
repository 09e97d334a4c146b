import { isShardCount, planPlacement, spreadLeaders } from '@synod/consistent-hashing';
import { invariant } from '@synod/invariant';
import {
  type Cancel,
  type Clock,
  type Log,
  OLDER_RELEASE_ADVICE,
  type Probes,
  type Random,
  SynodError,
  type Timers,
} from '@synod/runtime';
import {
  clusterCodec,
  clusterKey,
  nodeCodec,
  nodesPrefix,
  placementCodec,
  placementKey,
  placementPrefix,
  prefixRange,
  type ClusterRecord,
  type NodeRegistration,
  type ShardPlacement,
} from './metadata';
import type { Compare, Coordination, CoordinationEntry, Operation } from './port';
import { PlacementView } from './placement';
import { isRefused, NodeDirectory } from './registry';
import { Rebalancer, type RebalancerEvents } from './store/rebalancer';
import { DEFAULT_SETTINGS, settingsCodec, settingsKey, STORE_VERSION } from './store-records';

export interface PlannerOptions extends RebalancerEvents {
  /** Settings for a new cluster. Ignored if the cluster exists already. A storage node of the previous release lowers `initialStoreVersion`. */
  readonly cluster: ClusterRecord;
  /** Whether the hashed shards of a new cluster split by themselves. Ignored if the cluster exists already. */
  readonly autoSplits?: boolean;
  /** Number of storage nodes to wait for before the shards are created. */
  readonly bootstrapNodes: number;
  /** Desired number of replicas per shard. If there are fewer storage nodes than this number, each shard starts with a single replica. */
  readonly replicas: number;
  /** Time to wait for the remaining storage nodes after the first node has registered. */
  readonly graceUs: number;
  /** Called for each placement that the planner has stored. */
  readonly placed?: (placement: ShardPlacement) => void;
}

export const PLANNER_DEFAULTS = { bootstrapNodes: 3, replicas: 3, graceUs: 15_000_000 } as const;

export type PlannerStatus =
  | { readonly state: 'waiting'; readonly reason: string }
  | { readonly state: 'bootstrapped' }
  /** Problem that only an operator can solve. `reason` describes the problem. */
  | { readonly state: 'alarm'; readonly reason: string };

const RETRY_US = 500_000;

/**
 * Creates the shards of a new cluster, assigns them to storage nodes, and then runs the `Rebalancer`. The planner runs on the leader of the
 * consensus service.
 * Invariant `bootstrap-is-written-once`: one transaction writes the cluster record and all placements. The transaction fails if one of these
 * entries already exists.
 * Invariant `no-bootstrap-over-data`: the planner creates no shards if any storage node already stores shards.
 */
export class Planner {
  private readonly view: PlacementView;
  private readonly directory: NodeDirectory;
  private readonly cancels: Cancel[] = [];
  private current: PlannerStatus = { state: 'waiting', reason: 'the coordination store has not been read yet' };
  private waitingSinceUs: number | undefined;
  private cancelRetry: Cancel = () => undefined;
  private rebalancer: Rebalancer | undefined;
  private busy = false;
  private stopped = false;

  constructor(
    private readonly ports: {
      readonly coordination: Coordination;
      readonly clock: Clock;
      readonly timers: Timers;
      readonly random: Random;
      readonly log: Log;
      readonly probes: Probes;
    },
    private readonly options: PlannerOptions,
  ) {
    invariant(isShardCount(options.cluster.shardCount), 'shard-count-is-a-power-of-two');
    this.view = new PlacementView(ports);
    this.directory = new NodeDirectory(ports, 'storage-shard');
  }

  get status(): PlannerStatus {
    return this.current;
  }

  start(): void {
    this.cancels.push(this.view.onChange(() => this.look()));
    this.cancels.push(this.directory.onChange(() => this.look()));
    this.look();
  }

  stop(): void {
    this.stopped = true;
    this.cancelRetry();
    for (const cancel of this.cancels) cancel();
    this.rebalancer?.stop();
    this.view.close();
    this.directory.close();
  }

  /** Tries to create the shards if the cluster has none yet. */
  private look(): void {
    if (this.stopped || this.busy || !this.view.ready || !this.directory.ready) return;
    if (this.view.bootstrapped() !== undefined && this.current.state === 'bootstrapped') return;
    const nodes = this.directory.nodes();
    if (nodes.length > 0) this.waitingSinceUs ??= this.ports.clock.monotonicUs();
    this.busy = true;
    void this.decide().finally(() => (this.busy = false));
  }

  private lookLater(delayUs: number): void {
    if (this.stopped) return;
    this.cancelRetry();
    this.cancelRetry = this.ports.timers.after(delayUs, () => this.look());
  }

  private async decide(): Promise<void> {
    try {
      this.report(await this.judge());
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (error.kind === 'corrupt') this.report({ state: 'alarm', reason: error.message });
      else
        this.ports.log.debug('the planner could not reach the coordination store; trying again', {
          error: error.message,
        });
    }
    if (this.current.state !== 'bootstrapped') this.lookLater(RETRY_US);
    else if (!this.stopped) this.rebalancer ??= new Rebalancer(this.ports, this.view, this.directory, this.options);
  }

  /**
   * Creates the shards if the cluster is new and enough storage nodes have registered. Reads the current state from the coordination store,
   * because the local copies may be outdated.
   */
  private async judge(): Promise<PlannerStatus> {
    const { ranges } = await this.ports.coordination.transaction({
      compare: [],
      success: [
        { kind: 'range', ...prefixRange(nodesPrefix('storage-shard')) },
        { kind: 'range', key: clusterKey() },
        { kind: 'range', ...prefixRange(placementPrefix()) },
      ],
      failure: [],
    });
    const [nodeEntries = [], [clusterEntry] = [], { length: placed } = []] = ranges;
    const nodes = nodeEntries.map((entry) => nodeCodec.decode(entry));
    const holding = nodes.filter((node) => (node.heldShards ?? 0) > 0);

    if (clusterEntry !== undefined) return this.checkBootstrapped(clusterCodec.decode(clusterEntry), placed);
    if (holding.length > 0 || placed > 0) return missingPlacement(holding, placed);
    const refused = nodes.filter(isRefused).map(({ nodeId }) => nodeId);
    if (refused.length > 0)
      return { state: 'alarm', reason: `refusing ${refused.join(', ')}: ${OLDER_RELEASE_ADVICE}` };
    const waiting = this.stillWaiting(nodes.length);
    if (waiting !== undefined) return waiting;
    return this.found(nodeEntries, nodes);
  }

  private checkBootstrapped(cluster: ClusterRecord, placed: number): PlannerStatus {
    const { clusterId, hash } = this.options.cluster;
    if (cluster.clusterId !== clusterId) {
      return { state: 'alarm', reason: `the store belongs to cluster ${cluster.clusterId}, this node to ${clusterId}` };
    }
    if (cluster.hash !== hash) {
      return { state: 'alarm', reason: `the cluster hashes keys by ${cluster.hash}, this version by ${hash}` };
    }
    if (placed < cluster.shardCount) {
      const reason = `${cluster.shardCount - placed} of ${cluster.shardCount} placements are missing: restore them from the shards' logs`;
      return { state: 'alarm', reason };
    }
    return { state: 'bootstrapped' };
  }

  private stillWaiting(nodeCount: number): PlannerStatus | undefined {
    const { bootstrapNodes, graceUs } = this.options;
    if (nodeCount >= bootstrapNodes) return undefined;
    const waitedUs = this.ports.clock.monotonicUs() - (this.waitingSinceUs ?? this.ports.clock.monotonicUs());
    if (nodeCount > 0 && waitedUs >= graceUs) return undefined;
    return { state: 'waiting', reason: `${nodeCount} of ${bootstrapNodes} storage nodes have registered` };
  }

  private async found(
    entries: readonly CoordinationEntry[],
    nodes: readonly NodeRegistration[],
  ): Promise<PlannerStatus> {
    const { cluster, replicas: wanted, autoSplits } = this.options;
    const replicas = nodes.length >= wanted ? wanted : 1;
    if (replicas < wanted) {
      this.ports.log.warn(
        'too few storage nodes for replication: every shard gets a single replica until more nodes join',
        {
          nodes: nodes.length,
          wanted,
        },
      );
      this.ports.probes.sometimes('bootstrap-without-replication');
    }
    const placements = initialPlacements(cluster.shardCount, replicas, nodes);
    const storeVersion = Math.min(
      cluster.initialStoreVersion ?? STORE_VERSION,
      ...nodes.map((node) => node.storeVersion ?? 1),
    );
    const settings = { ...DEFAULT_SETTINGS, replicas: wanted, storeVersion, ...(autoSplits && { autoSplits }) };
    const puts: Operation[] = [
      { kind: 'put', key: settingsKey(), value: settingsCodec.encode(settings) },
      { kind: 'put', key: clusterKey(), value: clusterCodec.encode({ ...cluster, initialStoreVersion: storeVersion }) },
      ...placements.map((placement): Operation => ({
        kind: 'put',
        key: placementKey(placement.shard),
        value: placementCodec.encode(placement),
      })),
    ];
    const absent = puts.map((put): Compare => ({ key: put.key, target: 'create-revision', equals: 0n }));
    // If a node registers again in the meantime, for example with another disk, nothing is written. The planner then checks everything
    // again.
    const unchanged = entries.map((entry): Compare => ({
      key: entry.key,
      target: 'mod-revision',
      equals: entry.modRevision,
    }));
    const result = await this.ports.coordination.transaction({
      compare: [...absent, ...unchanged],
      success: puts,
      failure: [],
    });
    if (!result.succeeded)
      return { state: 'waiting', reason: 'nodes or placements changed during the bootstrap; looking again' };
    for (const placement of placements) this.options.placed?.(placement);
    this.ports.log.info('the cluster is bootstrapped', {
      clusterId: cluster.clusterId,
      shards: cluster.shardCount,
      replicas,
    });
    return { state: 'bootstrapped' };
  }

  private report(status: PlannerStatus): void {
    const news = JSON.stringify(status) !== JSON.stringify(this.current);
    this.current = status;
    if (!news) return;
    if (status.state === 'alarm') {
      this.ports.probes.sometimes('planner-alarm');
      this.ports.log.error(status.reason);
    } else if (status.state === 'waiting') {
      this.ports.log.info(`the bootstrap waits: ${status.reason}`);
    }
  }
}

/** Chooses the initial members of each shard. The first member is the preferred leader. Replica ids start at 1. */
export function initialPlacements(
  shardCount: number,
  replicas: number,
  nodes: readonly Pick<NodeRegistration, 'nodeId' | 'incarnation' | 'zone' | 'weight'>[],
): ShardPlacement[] {
  const plan = planPlacement({
    shardCount,
    replicas,
    nodes: nodes.map(({ nodeId, zone, weight }) => ({ id: nodeId, zone, weight })),
  });
  const leaders = spreadLeaders(plan.replicas);
  const incarnations = new Map(nodes.map(({ nodeId, incarnation }) => [nodeId, incarnation]));
  return plan.replicas.map((holders, shard) => ({
    shard,
    version: 1,
    members: holders
      .toSorted((a, b) => Number(b === leaders[shard]) - Number(a === leaders[shard]))
      .map((nodeId, index) => ({
        replicaId: index + 1,
        nodeId,
        incarnation: incarnations.get(nodeId) ?? '',
      })),
  }));
}

function missingPlacement(holding: readonly NodeRegistration[], placed: number): PlannerStatus {
  const what = holding.map((node) => `${node.nodeId} holds ${node.heldShards ?? 0} shards`).join(', ');
  return {
    state: 'alarm',
    reason: `the cluster record is missing although ${placed > 0 ? `${placed} placements exist` : what}: the metadata was lost; restore it, the planner does not bootstrap the cluster again`,
  };
}
