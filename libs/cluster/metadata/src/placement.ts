import type { Cancel, Log, Random, Timers } from '@synod/runtime';
import {
  clusterCodec,
  clusterKey,
  placementCodec,
  placementKey,
  placementPrefix,
  prefixRange,
  type ClusterRecord,
  type ShardPlacement,
} from './metadata';
import type { Coordination } from './port';
import { RangeMirror } from './range-mirror';

/** Settings of a created cluster, and the initial members of each shard. */
export interface BootstrappedCluster {
  readonly cluster: ClusterRecord;
  readonly placements: readonly ShardPlacement[];
}

/** Cache of the cluster settings and the initial shard placements. It may lag behind the coordination store. */
export class PlacementView {
  private readonly clusterMirror: RangeMirror;
  private readonly placementMirror: RangeMirror;

  constructor(ports: {
    readonly coordination: Coordination;
    readonly timers: Timers;
    readonly random: Random;
    readonly log: Log;
  }) {
    this.clusterMirror = new RangeMirror(ports, { key: clusterKey() });
    this.placementMirror = new RangeMirror(ports, prefixRange(placementPrefix()));
  }

  /** Whether the settings and the initial members have been read at least once. */
  get ready(): boolean {
    return this.clusterMirror.ready && this.placementMirror.ready;
  }

  /**
   * Settings of the cluster; undefined before the cluster is created.
   * @throws {SynodError} `corrupt` if the stored settings are invalid
   */
  get cluster(): ClusterRecord | undefined {
    const entry = this.clusterMirror.get(clusterKey());
    return entry === undefined ? undefined : clusterCodec.decode(entry);
  }

  /**
   * Returns the initial members of a shard; undefined before the cluster is created.
   * @throws {SynodError} `corrupt` if the stored members are invalid
   */
  placementOf(shard: number): ShardPlacement | undefined {
    const entry = this.placementMirror.get(placementKey(shard));
    return entry === undefined ? undefined : placementCodec.decode(entry);
  }

  /** Returns the cluster settings and every shard's initial members, or undefined while any are missing. */
  bootstrapped(): BootstrappedCluster | undefined {
    const cluster = this.ready ? this.cluster : undefined;
    if (cluster === undefined) return undefined;
    const placements: ShardPlacement[] = [];
    for (let shard = 0; shard < cluster.shardCount; shard++) {
      const placement = this.placementOf(shard);
      if (placement === undefined) return undefined;
      placements.push(placement);
    }
    return { cluster, placements };
  }

  /** Waits until the cluster is created, and returns its settings. */
  async whenBootstrapped(): Promise<BootstrappedCluster> {
    // The settings and the initial members may arrive in any order. Wait for both before the final check.
    const cluster = await this.clusterMirror.waitFor(() => this.cluster);
    await this.placementMirror.waitFor(() => this.placementOf(cluster.shardCount - 1));
    return this.placementMirror.waitFor(() => this.bootstrapped());
  }

  onChange(listener: () => void): Cancel {
    const cancels = [this.clusterMirror.onChange(listener), this.placementMirror.onChange(listener)];
    return () => cancels.forEach((cancel) => cancel());
  }

  close(): void {
    this.clusterMirror.close();
    this.placementMirror.close();
  }
}
