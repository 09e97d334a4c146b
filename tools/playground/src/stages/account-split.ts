import { slotOf } from '@synod/consistent-hashing';
import type { Ownership } from '../../../../apps/storage-shard/src/state/splits/ownership';
import type { SimulatedCluster } from '../../../simulator/src/simulated-cluster';
import type { PlayWorld } from '../engine/play-world';

const MILESTONES = ['split-begun', 'split-committed', 'split-published'] as const;

/** Split that moves one key to a new shard. */
export class AccountSplit {
  private reachedCount = 0;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly parent: number,
    private readonly key: Buffer,
  ) {}

  /** Orders the split. A repeat has no effect. */
  order(): Promise<number> {
    return this.cluster.admin.split(this.parent, slotOf(this.key));
  }

  /** Notes the progress of the parent. Returns the child if one of its running replicas owns the key. */
  observe(world: PlayWorld): number | undefined {
    const parents = this.replicasOf(this.parent);
    const count = Math.max(this.reachedCount, ...parents.map(milestonesOf));
    for (const topic of MILESTONES.slice(this.reachedCount, count)) world.note({ topic, args: { shard: this.parent } });
    this.reachedCount = count;
    const children = parents.flatMap(({ owner }) => owner?.children ?? []);
    return children.find((child) => this.replicasOf(child).some(({ owner }) => owner !== undefined));
  }

  private replicasOf(shard: number): Ownership[] {
    return this.cluster.storage.flatMap(({ host }) => host?.replicas.hosts.get(shard)?.stateMachine.ownership ?? []);
  }
}

function milestonesOf({ owner, split }: Ownership): number {
  return owner === undefined ? 0 : { copying: 1, committed: 2, purging: 3 }[split?.phase ?? 'purging'];
}
