import type { StoreReader } from '@synod/runtime';
import type { SimNode } from '@synod/simulation';
import type { ConsensusNode } from '../../../../apps/consensus/src/node';
import { SimGauge } from './sim-gauge';

/** Simulated machine that can host a member. Tracks its data folder and disk faults. */
export class Machine {
  /** Whether the machine hosts no member. */
  idle = true;
  /** Number of data folders that the machine has had. It never falls: real folders have random ids, so none repeats. */
  private folders = 0;
  /** Id of the machine's current data folder. */
  incarnation = '';
  /** Whether the member joins a running cluster instead of taking part in the bootstrap. */
  joins = false;
  /** Cluster id in the data folder; absent until the member has joined. */
  clusterId: string | undefined;
  /** Id of the cluster that the member must rejoin after its corrupt data folder has been quarantined. */
  returnsTo: string | undefined;
  /** Unrepaired disk damage: a blank replacement disk, a corrupt folder, or flipped bits in tables that a merge may still replace. */
  damage: 'blank' | 'corrupt' | 'rotten' | undefined;
  /** Corruption that the member has recorded in its data folder. */
  recorded: string | undefined;
  /** Store of the latest process. */
  store: StoreReader | undefined;
  /** Id of the latest process's replica. */
  replicaId: number | undefined;
  /** Id of the replica whose data was lost or corrupted. No process may act as this replica again. */
  lostReplica: number | undefined;
  /** Whether the operator has requested this member's removal. If so, the member's process is allowed to exit. */
  removalAsked = false;
  /** Whether the process exited voluntarily, for an expected reason. */
  ended = false;
  /**
   * Planned disk failure, which must make the process exit. `backAfterUs` is the restart delay. `darkAfterUs`, if set, is the delay from
   * the restart to a power cut.
   */
  failing: { readonly backAfterUs: number; readonly darkAfterUs?: number } | undefined;
  /** Free space on the disk. */
  readonly gauge = new SimGauge();
  private node_: SimNode<ConsensusNode | undefined> | undefined;

  constructor(readonly name: string) {}

  get node(): SimNode<ConsensusNode | undefined> {
    if (this.node_ === undefined) throw new Error(`${this.name} has no machine`);
    return this.node_;
  }

  set node(node: SimNode<ConsensusNode | undefined>) {
    this.node_ = node;
  }

  /** Address for peers and clients. A simulated machine has only one. */
  get address(): string {
    return addressOf(this.name);
  }

  /** Member on this machine, if it is running. */
  get member(): ConsensusNode | undefined {
    return this.node.state === 'running' ? this.node.host : undefined;
  }

  /** Gives the machine a new, empty data folder. */
  install(joins: boolean): void {
    this.idle = false;
    this.folders++;
    this.incarnation = `${this.name}-disk-${this.folders}`;
    this.joins = joins;
    this.removalAsked = this.ended = false;
    this.damage = this.recorded = this.clusterId = this.returnsTo = this.failing = undefined;
  }

  /** Makes the machine idle, with an empty disk. */
  retire(): void {
    this.node.kill('process');
    this.node.replaceDisk();
    this.install(false);
    this.idle = true;
  }

  /** Replaces the disk of a replica by an empty one. The cluster is not notified. */
  loseDisk(replicaId: number): void {
    const { joins } = this;
    this.node.kill('power');
    this.node.replaceDisk();
    this.install(joins);
    this.damage = 'blank';
    this.lostReplica = replicaId;
  }

  /** Incarnation id that this machine will get if its data folder is replaced. */
  get nextIncarnation(): string {
    return `${this.incarnation}+`;
  }

  /** Quarantines the data folder, and starts a new process with an empty folder. */
  quarantine(): void {
    const { nextIncarnation: incarnation, clusterId, returnsTo = clusterId, lostReplica, removalAsked } = this;
    this.loseDisk(lostReplica ?? 0);
    this.incarnation = incarnation;
    this.returnsTo = returnsTo;
    // Restore this flag, because `loseDisk` has reset it. An earlier request to remove the member is still valid.
    this.removalAsked = removalAsked;
    this.node.start();
  }
}

export function addressOf(name: string): string {
  return `${name}:1`;
}

/** Scope of random faults: the machines to target, and the time window in which faults start. */
export interface FaultSetting {
  readonly leader: () => Machine | undefined;
  readonly machines: readonly Machine[];
  readonly withinUs: number;
}
