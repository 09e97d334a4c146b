import type { GroupMember } from '@synod/groups';
import type { StoreState } from '@synod/metadata';
import type { SimNode } from '@synod/simulation';
import type { StorageNode } from '../../../../apps/storage-shard/src/node/storage-node';
import type { SimulatedCluster } from '../simulated-cluster';
import { type ClientHost, sleep } from '../workload/workload';
import { MemberWatcher } from './member-watcher';

export type Machine = SimNode<StorageNode>;

/** Time limit for a graceful shutdown of a process. */
const STOP_US = 2_000_000;

/** Storage machines of a simulated cluster. Also tracks the actual membership of each shard. */
export class Fleet {
  readonly members: MemberWatcher;

  constructor(readonly cluster: SimulatedCluster) {
    this.members = new MemberWatcher(cluster.world);
    cluster.watcher.listener = this.members;
  }

  /** Machines that are in service. Includes machines whose process is temporarily down because of a fault. */
  get present(): Machine[] {
    return this.cluster.storage.filter(({ name }) => !this.cluster.absent.has(name));
  }

  get absent(): Machine[] {
    return this.cluster.storage.filter(({ name }) => this.cluster.absent.has(name));
  }

  /** Records the initial members of the shards that have had no change of members. */
  bootstrapped(): void {
    for (const { bootstrap, configuration } of this.present.flatMap(({ host }) => [...(host?.groups.values() ?? [])]))
      this.members.watch(bootstrap.group, configuration);
  }

  /** Returns the number of shard replicas on a machine. Ignores replicas on its earlier, replaced disks. */
  replicasOn({ name }: Machine): number {
    const members = [...this.members.configurations.values()].flatMap((configuration) => configuration.members);
    return members.filter(({ incarnation }) => incarnation === this.cluster.incarnationOf(name)).length;
  }

  /**
   * Reports whether an operator would expect the cluster to survive the loss of a machine's data. While lost data is being rebuilt, only
   * the machine that lost it may lose data again.
   *
   * The operator judges by the shards' reports, and by its own actions: the disks that it has replaced, the machines that it has switched
   * off, and the number of replicas that it has asked for.
   * @param status state of the store, as `synod status` reads it
   */
  toleratesLossOf({ name }: Machine, status: StoreState): boolean {
    const shards = status.shards.map(({ report }) => report.members);
    const lost = shards.flat().filter((member) => !this.exists(member));
    const keepsTwo = shards.every(
      (members) => members.filter(({ nodeId, learner }) => nodeId !== name && !learner).length >= 2,
    );
    return !this.cluster.shrinks && keepsTwo && lost.every(({ nodeId }) => nodeId === name);
  }

  /** Reports whether a member's data still exists: its machine is in service, and its disk has not been replaced. */
  exists({ nodeId = '', incarnation }: GroupMember): boolean {
    return !this.cluster.absent.has(nodeId) && incarnation === this.cluster.incarnationOf(nodeId);
  }

  switchOn(machine: Machine): void {
    this.cluster.absent.delete(machine.name);
    machine.kill('process');
    machine.start();
  }

  switchOff(machine: Machine): void {
    this.cluster.absent.add(machine.name);
    machine.kill('power');
  }

  /** Shuts down a machine gracefully: its node first transfers its leaderships and removes its registration. */
  async shutDown(machine: Machine, host: ClientHost): Promise<void> {
    if (machine.state === 'running') await Promise.race([machine.host?.resign(), sleep(host, STOP_US)]);
    await sleep(host, 0); // A process must not be killed from one of its own events.
    this.switchOff(machine);
  }

  replaceDisk(machine: Machine): void {
    this.cluster.loseDisk(machine);
    this.switchOn(machine);
  }
}
