import type { ReplicaId } from '@synod/paxos';
import type { GroupConfiguration, GroupId } from '../api';
import type { GroupRecord } from './log-records';

/** Register of the replicas that were added to this node or removed from it. Built from the node's log. */
export class ReplicaRegister {
  /**
   * Id of the replica most recently removed from this node, for each group. Replica ids only increase, so all lower ids also count as
   * removed.
   */
  private readonly tombstones = new Map<GroupId, ReplicaId>();
  private readonly joins = new Map<GroupId, GroupConfiguration>();
  /** Groups that were bootstrapped on this node and have not been erased since. */
  private readonly held = new Set<GroupId>();

  add(group: GroupId, record: GroupRecord): void {
    if (record.kind === 'bootstrap') this.held.add(group);
    else if (record.kind === 'joined') this.joins.set(group, record.configuration);
    else if (record.kind === 'destroyed') this.tombstones.set(group, record.replicaId);
    else if (record.kind === 'erased') {
      this.tombstones.set(group, record.replicaId);
      this.joins.delete(group);
      this.held.delete(group);
    }
  }

  /** Reports whether a replica must never run on this node again. */
  hasTombstone(group: GroupId, replicaId: ReplicaId): boolean {
    return replicaId <= (this.tombstones.get(group) ?? -1);
  }

  /** Returns the configuration with which the current replica joined its group; undefined for an initial member. */
  joinedWith(group: GroupId): GroupConfiguration | undefined {
    return this.joins.get(group);
  }

  holds(group: GroupId): boolean {
    return this.held.has(group);
  }

  /** Returns the groups whose replica was removed from this node and has not been replaced by a new replica here. */
  erasedGroups(): GroupId[] {
    return [...this.tombstones.keys()].filter((group) => !this.holds(group));
  }

  /** Returns a group's tombstone and join records, which the host must append again before it truncates the log. */
  recordsOf(group: GroupId): GroupRecord[] {
    const records: GroupRecord[] = [];
    const [replicaId, configuration] = [this.tombstones.get(group), this.joins.get(group)];
    if (replicaId !== undefined) records.push({ kind: 'destroyed', replicaId });
    if (configuration !== undefined) records.push({ kind: 'joined', configuration });
    return records;
  }
}
