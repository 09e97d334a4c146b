import type { NodeRegistration } from '../metadata';
import { isSameFolder } from './move';
import type { NodeFolder, ShardMember, ShardReport, StoreNode } from '../store-records';
import type { StoreState } from './store-state';

/** Lookup table of the storage nodes. Used to check the health of replicas. */
export class Roster {
  private readonly records: ReadonlyMap<string, StoreNode>;
  private readonly running: ReadonlyMap<string, NodeRegistration>;

  constructor({ nodes, running }: Pick<StoreState, 'nodes' | 'running'>) {
    this.records = new Map(nodes.map((node) => [node.nodeId, node]));
    this.running = new Map(running.map((node) => [node.nodeId, node]));
  }

  node(nodeId: string): StoreNode | undefined {
    return this.records.get(nodeId);
  }

  /** Reports whether a data folder is the one with which its node last registered. */
  isCurrent(folder: NodeFolder): boolean {
    return isSameFolder(this.node(folder.nodeId), folder);
  }

  /** Reports whether a running node serves this data folder. Returns false if the folder is corrupt. */
  isUp(folder: NodeFolder): boolean {
    return this.canVote(folder) && this.running.get(folder.nodeId)?.corrupt !== true;
  }

  isActive({ nodeId }: NodeFolder): boolean {
    return this.node(nodeId)?.state === 'active';
  }

  isFull({ nodeId }: NodeFolder): boolean {
    return this.running.get(nodeId)?.full === true;
  }

  /**
   * Reports whether a storage node's data folder is permanently lost. This is the case if the disk was replaced, or if the node is down and
   * is marked as `gone` or `removed`.
   */
  isLost(folder: NodeFolder): boolean {
    const node = this.node(folder.nodeId);
    return !this.isUp(folder) && (!this.isCurrent(folder) || node?.gone === true || node?.state === 'removed');
  }

  /** Reports whether a voter has left its shard to the others, because its disk is full and they form a majority with room. */
  isAbsent(voter: NodeFolder, voters: readonly NodeFolder[]): boolean {
    return (
      this.isFull(voter) && 2 * voters.filter((each) => this.canVote(each) && !this.isFull(each)).length > voters.length
    );
  }

  canReceive(folder: NodeFolder): boolean {
    return this.isUp(folder) && this.isActive(folder) && !this.isFull(folder);
  }

  hasMajority(voters: readonly NodeFolder[]): boolean {
    return 2 * voters.filter((voter) => this.canVote(voter)).length > voters.length;
  }

  private canVote(folder: NodeFolder): boolean {
    return isSameFolder(this.running.get(folder.nodeId), folder);
  }
}

export function votersOf({ members }: ShardReport): ShardMember[] {
  return members.filter(({ learner }) => !learner);
}
