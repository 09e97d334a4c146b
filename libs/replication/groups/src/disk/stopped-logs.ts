import {
  changeIn,
  hasQuorum,
  initialConfiguration,
  type ReplicaRecord,
  survivingEntries,
  type SurvivingEntry,
} from '@synod/paxos';
import type { Disk, PointReader } from '@synod/runtime';
import { replay } from '@synod/wal';
import type { GroupConfiguration, GroupId, GroupMember, Member } from '../api';
import { ReplicaRegister } from './replica-register';
import { type GroupState, readGroupState } from './group-states';
import { decodeGroupRecord, RECORD_KIND } from './log-records';
import { RecoveredGroups } from './recovered-groups';
import { readConfiguration } from './stored-configurations';

/** Write-ahead log of a stopped node, for disaster recovery. */
export class StoppedLog {
  /** Groups that the log mentions, including those that have left the node. */
  readonly groups = new Set<GroupId>();
  private readonly recovered = new RecoveredGroups();
  private readonly register = new ReplicaRegister();
  private whole = false;

  constructor(readonly owner: Omit<Member, 'replicaId'>) {}

  /**
   * Reads the log without changing it. After an error, the records before the damage stay available.
   * @throws {SynodError} `corrupt` if the log is damaged; `failed-precondition` if a later release wrote it
   */
  async read(disk: Disk, folder: string): Promise<void> {
    const { newestSegment } = await replay({
      disk,
      folder,
      knownKinds: Object.values(RECORD_KIND),
      onRecord: ({ group, kind, payload }) => {
        const record = decodeGroupRecord(group, kind, Buffer.from(payload));
        this.groups.add(group);
        this.register.add(group, record);
        this.recovered.add({ group, record });
      },
    });
    this.whole = newestSegment > 0;
  }

  /** Whether the log exists and was read to its end. */
  get isWhole(): boolean {
    return this.whole;
  }

  /** Reports whether the node has a replica of a group. The store may still contain some rows of a removed replica. */
  holds(group: GroupId): boolean {
    return this.register.holds(group);
  }

  /** Reports whether the node's replica was added to a running group. Such a replica starts without the group's data. */
  hasJoined(group: GroupId): boolean {
    return this.register.joinedWith(group) !== undefined;
  }

  /** Reports whether the log shows that a group has had any entries. */
  hasSeenEntries(group: GroupId): boolean {
    return this.recordsOf(group).some(
      (record) => 'value' in record || (record.kind === 'truncated' && record.through > 0),
    );
  }

  initialMembersOf(group: GroupId): readonly Member[] | undefined {
    return this.recovered.get(group)?.initialMembers;
  }

  recordsOf(group: GroupId): readonly ReplicaRecord[] {
    return this.recovered.get(group)?.records ?? [];
  }
}

/** Continuation of one stored copy of a group. */
export interface SurvivingLog {
  readonly state: GroupState;
  /** Entries after the stored state, up to the first gap. */
  readonly entries: readonly SurvivingEntry[];
  /** Whether the logs of a quorum were read. If so, the state and the entries include every entry that any replica has applied. */
  readonly hasQuorum: boolean;
}

/**
 * Continues a group's stored state with the logs of stopped nodes. For each instance, takes the chosen value, or else the vote with the
 * highest ballot in any of the logs. With the logs of a quorum, a new leader would choose the same values.
 * Source: Lamport, "Paxos Made Simple", §2.2 phase 2(a).
 */
export function survivingLog(store: PointReader, group: GroupId, logs: readonly StoppedLog[]): SurvivingLog {
  const state = readGroupState(store, group);
  const entries = survivingEntries(
    logs.flatMap((log) => log.recordsOf(group)),
    state,
  );
  // A log that was truncated above the stored state lacks votes, so it proves nothing about the next instances.
  const witnesses = logs.filter(
    (log) =>
      log.isWhole &&
      log.holds(group) &&
      log.recordsOf(group).every((record) => record.kind !== 'truncated' || record.through <= state.appliedThrough),
  );
  // A new group may have started on a minority. A member whose log has never mentioned it has cast no vote.
  const isNew = state.appliedThrough === 0 && entries.length === 0;
  const unaware = isNew ? logs.filter((log) => log.isWhole && !log.groups.has(group)) : [];
  const isWitness = ({ nodeId, incarnation }: GroupMember): boolean =>
    [...witnesses, ...unaware].some(({ owner }) => owner.nodeId === nodeId && owner.incarnation === incarnation);
  const initialMembers = witnesses[0]?.initialMembersOf(group);
  if (initialMembers === undefined) return { state, entries, hasQuorum: false };
  const configurations: GroupConfiguration[] = [
    readConfiguration(store, group) ?? initialConfiguration(initialMembers),
    ...entries.flatMap(({ value }) => changeIn<GroupMember>(value) ?? []),
  ];
  return { state, entries, hasQuorum: configurations.every((each) => hasQuorum(each, isWitness)) };
}
