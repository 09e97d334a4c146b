import type { ShardReport } from '@synod/metadata';
import type { ShardId } from '@synod/two-phase-commit';
import { type TaskNode, votersOf } from '../replicas/shard-replicas';

/** Facts from the beginning of a comparison. They tell which replicas the comparison vouches for if it finds the whole shard equal. */
export interface Proof {
  /** Log position of the newest snapshot that any voter had installed. */
  readonly snapshotThrough: number;
  /** Highest replica id of a voter. */
  readonly highestId: number;
}

/** Tells which replicas have proved equal to all voters, from this node's own comparisons and from the shards' reports. */
export class Proofs {
  /** Latest comparison of each shard that this node has run, and that found all voters equal. */
  private readonly latest = new Map<ShardId, Proof>();
  /** Log position of the latest order to rebuild a voter of each shard. The voter's snapshot lies above this position. */
  private readonly rebuilds = new Map<ShardId, number>();

  constructor(private readonly node: TaskNode) {}

  add(shard: ShardId, proof: Proof): void {
    this.latest.set(shard, proof);
    // A voter that awaits its rebuild sends no digest. The proof therefore covers that voter, unless the voter has left the shard.
    this.rebuilds.delete(shard);
  }

  /** Reports whether a shard has a single voter. If so, there is nothing to compare, and nothing is owed any longer. */
  addIfAlone(shard: ShardId): boolean {
    const [voter, ...others] = votersOf(this.node.replicas.groups.get(shard));
    if (voter === undefined || others.length > 0) return false;
    this.add(shard, { snapshotThrough: this.verifiedThrough(shard), highestId: voter.replicaId });
    return true;
  }

  /** Remembers the rebuilds that a shard's configuration orders. The next configuration no longer mentions them. */
  noteRebuilds(shard: ShardId): void {
    for (const { rebuildAfter } of votersOf(this.node.replicas.groups.get(shard)))
      if (rebuildAfter !== undefined) this.rebuilds.set(shard, rebuildAfter);
  }

  /**
   * Returns the log position of a shard's newest verified snapshot, or 0 if there is none. An installed snapshot counts as verified once a
   * later comparison of the whole shard has found the same data on all voters.
   */
  verifiedThrough(shard: ShardId): number {
    return Math.max(
      this.latest.get(shard)?.snapshotThrough ?? 0,
      this.node.routing.reportOf(shard)?.verifiedThrough ?? 0,
    );
  }

  /** Returns the fields of a shard's report that tell the results of comparisons. */
  findingsOf(
    shard: ShardId,
  ): Pick<ShardReport, 'verifiedThrough' | 'comparedThroughId' | 'comparedAfterUpgrade' | 'dispute'> {
    const { routing, replicas } = this.node;
    const dispute = replicas.hosts.get(shard)?.disputes.dispute;
    const comparedThroughId = this.comparedThroughId(shard);
    const wasAsked = routing.store.settings.comparesAfterUpgrade === true;
    // Every report goes to every client, so the report omits what has no consequence.
    return {
      verifiedThrough: this.verifiedThrough(shard) || undefined,
      comparedThroughId: comparedThroughId > this.highestInitialId(shard) ? comparedThroughId : undefined,
      comparedAfterUpgrade: (wasAsked && this.isComparedAfterUpgrade(shard)) || undefined,
      dispute: dispute && { keys: dispute.keys.length, wholeShard: dispute.wholeShard },
    };
  }

  /** Reports whether a shard has a new or rebuilt voter that was never compared, or has not been compared since an upgrade. */
  isOwed(shard: ShardId): boolean {
    const comparedThroughId = this.comparedThroughId(shard);
    const hasNewVoter = votersOf(this.node.replicas.groups.get(shard)).some(
      ({ replicaId }) => replicaId > comparedThroughId,
    );
    const hasRebuiltVoter = (this.rebuilds.get(shard) ?? -1) >= this.verifiedThrough(shard);
    return hasNewVoter || hasRebuiltVoter || this.isOwedAfterUpgrade(shard);
  }

  /** Old rows: the engine of store versions 1 to 3 could damage rows, so each shard compares its replicas once after the upgrade. */
  isOwedAfterUpgrade(shard: ShardId): boolean {
    return this.node.routing.store.settings.comparesAfterUpgrade === true && !this.isComparedAfterUpgrade(shard);
  }

  private isComparedAfterUpgrade(shard: ShardId): boolean {
    return this.latest.has(shard) || this.node.routing.reportOf(shard)?.comparedAfterUpgrade === true;
  }

  private comparedThroughId(shard: ShardId): number {
    const reported = this.node.routing.reportOf(shard)?.comparedThroughId ?? this.highestInitialId(shard);
    return Math.max(this.latest.get(shard)?.highestId ?? 0, reported);
  }

  private highestInitialId(shard: ShardId): number {
    return Math.max(0, ...(this.node.routing.placementOf(shard)?.members ?? []).map(({ replicaId }) => replicaId));
  }
}
