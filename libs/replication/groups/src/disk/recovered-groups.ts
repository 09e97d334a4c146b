import type { ReplicaRecord } from '@synod/paxos';
import type { GroupBootstrap, GroupId, Member } from '../api';
import type { LoggedRecord } from './node-log';

/** Records of one group, as found in the log at startup. */
interface RecoveredGroup {
  initialMembers: readonly Member[] | undefined;
  readonly records: ReplicaRecord[];
}

/** Log records recovered at startup, by group. They are held until the host adds the group. */
export class RecoveredGroups {
  private readonly groups = new Map<GroupId, RecoveredGroup>();

  add({ group, record }: LoggedRecord): void {
    if (record.kind === 'erased') return this.remove(group);
    if (record.kind === 'destroyed' || record.kind === 'joined') return; // See `ReplicaRegister`.
    let known = this.groups.get(group);
    if (known === undefined) this.groups.set(group, (known = { initialMembers: undefined, records: [] }));
    if (record.kind === 'bootstrap') known.initialMembers = record.members;
    else known.records.push(record);
  }

  get(group: GroupId): RecoveredGroup | undefined {
    return this.groups.get(group);
  }

  /** Frees a group's recovered log records after the host has read them with `get`. */
  remove(group: GroupId): void {
    this.groups.delete(group);
  }

  bootstraps(): GroupBootstrap[] {
    return [...this.groups].flatMap(([group, { initialMembers }]) =>
      initialMembers === undefined ? [] : [{ group, members: initialMembers }],
    );
  }
}
