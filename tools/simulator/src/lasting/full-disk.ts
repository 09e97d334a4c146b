import type { GroupStatus } from '@synod/groups';
import { Broken } from '../broken';
import { SimGauge } from '../consensus/sim-gauge';
import type { SimulatedCluster } from '../simulated-cluster';
import type { LastingFault } from './lasting-faults';

const RESERVE_BYTES = 64 << 20;

/** Disks that fill up and stay full. The member and the storage node of a machine share its disk. */
export class FullDisks {
  /** Gauges by the number of their machine. The other machines have endless room, and do not measure it. */
  private readonly gauges = new Map<number, SimGauge>();
  /** Applied position of each replica on a full disk, from the time at which it must be absent. */
  private positions = new Map<string, number>();

  constructor(
    private readonly cluster: SimulatedCluster,
    faults: readonly LastingFault[],
  ) {
    for (const fault of faults) if (fault.kind === 'full-disk') this.gauges.set(fault.at, new SimGauge());
    const gaugeOf = (name: string): SimGauge | undefined => this.gauges.get(Number(name.split('-')[1]));
    cluster.prepareStorage = (options) => {
      const gauge = gaugeOf(options.nodeId);
      const space = gauge && { freeBytes: () => gauge.freeBytes(), reserveBytes: RESERVE_BYTES };
      return Promise.resolve(space === undefined ? options : { ...options, space });
    };
    cluster.memberStorageOf = (name) => {
      const gauge = gaugeOf(name);
      return gauge && { gauge, limits: { quotaBytes: Infinity, reserveBytes: RESERVE_BYTES } };
    };
  }

  fill(): void {
    const { world } = this.cluster;
    const draws = world.draws('nemesis', 'full disks');
    for (const gauge of this.gauges.values()) gauge.fill(world.now, draws.below(RESERVE_BYTES));
  }

  /** Notes how far the replicas on full disks have got. */
  mark(): void {
    this.positions = new Map([...this.replicas()].map(([name, { appliedThrough }]) => [name, appliedThrough]));
  }

  /**
   * Frees the disks. Returns a function that reports whether their replicas have caught up with the present state.
   * @param isReached whether the full machines have had working links; otherwise they cannot know that the others have room
   * @throws {Broken} if a replica on a full disk leads, or has applied an entry since `mark`
   */
  empty(isReached: boolean): () => boolean {
    for (const [name, { role, appliedThrough }] of isReached ? this.replicas() : []) {
      const count = appliedThrough - (this.positions.get(name) ?? appliedThrough);
      if (role === 'leader') throw new Broken('invariant', 'full-node-counts-as-absent', `${name} leads`);
      if (count > 0)
        throw new Broken('invariant', 'full-node-counts-as-absent', `${name} has applied ${count} entries`);
    }
    for (const gauge of this.gauges.values()) gauge.empty();
    const all = [...this.replicas(this.cluster.storage.map((_, index) => index + 1)).values()];
    return () =>
      [...this.replicas().values()].every(({ group, appliedThrough }) =>
        this.targets(all, group).every((target) => appliedThrough >= target),
      );
  }

  private targets(all: readonly Position[], group: string): number[] {
    return all.filter((other) => other.group === group).map(({ appliedThrough }) => appliedThrough);
  }

  private replicas(machines: Iterable<number> = this.gauges.keys()): Map<string, Position> {
    const replicas = new Map<string, Position>();
    for (const machine of machines) {
      const member = this.cluster.consensus[machine - 1]?.host?.host.group.status() ?? [];
      const shards = this.cluster.storage[machine - 1]?.host?.statuses().map(({ status }) => status) ?? [];
      for (const { group, role, appliedThrough } of [member, shards].flat())
        replicas.set(`${group} on machine ${machine}`, { group, role, appliedThrough });
    }
    return replicas;
  }
}

type Position = Pick<GroupStatus, 'group' | 'role' | 'appliedThrough'>;
