import type { Instance } from '@synod/paxos';
import type { GroupId } from '../api';
import type { GroupRecord } from './log-records';

/** Index of the write-ahead log. For each log segment, it stores the highest Paxos instance of each group in that segment. */
export class LogIndex {
  private readonly segments = new Map<number, Map<GroupId, Instance>>();
  private readonly starts = new Map<GroupId, Instance>();

  add(segment: number, group: GroupId, record: GroupRecord): void {
    if (record.kind === 'erased') this.forget(group);
    let groups = this.segments.get(segment);
    if (groups === undefined) this.segments.set(segment, (groups = new Map<GroupId, Instance>()));
    groups.set(group, Math.max(groups.get(group) ?? 0, instanceOf(record)));
    if (record.kind === 'truncated') this.starts.set(group, Math.max(this.startOf(group), record.through));
  }

  /** Returns the last truncated instance of a group, or 0. */
  startOf(group: GroupId): Instance {
    return this.starts.get(group) ?? 0;
  }

  /** Returns each group's highest Paxos instance in the log segments older than `segment`. */
  before(segment: number): Map<GroupId, Instance> {
    const highest = new Map<GroupId, Instance>();
    for (const [number, groups] of this.segments) {
      if (number >= segment) continue;
      for (const [group, instance] of groups) highest.set(group, Math.max(highest.get(group) ?? 0, instance));
    }
    return highest;
  }

  dropBefore(segment: number): void {
    for (const number of this.segments.keys()) if (number < segment) this.segments.delete(number);
  }

  private forget(group: GroupId): void {
    this.starts.delete(group);
    for (const groups of this.segments.values()) groups.delete(group);
  }
}

/** Returns the Paxos instance that a log record refers to. Returns 0 unless the record is a vote or a learned value. */
function instanceOf(record: GroupRecord): Instance {
  switch (record.kind) {
    case 'voted':
    case 'copied-vote':
    case 'learned':
      return record.instance;
    case 'bootstrap':
    case 'promised':
    case 'lease-granted':
    case 'truncated':
    case 'destroyed':
    case 'erased':
    case 'joined':
      return 0;
  }
}
