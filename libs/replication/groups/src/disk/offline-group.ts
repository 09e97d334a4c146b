import { type ReplicaRecord, survivingEntries, type SurvivingEntry } from '@synod/paxos';
import { type Disk, type StoreReader, SynodError } from '@synod/runtime';
import { replay } from '@synod/wal';
import type { GroupId } from '../api';
import { readGroupState, slotPrefix, type GroupState } from './group-states';
import { decodeGroupRecord, RECORD_KIND } from './log-records';

/** State and log entries of a group, as found on the disk of one stopped member. */
export interface OfflineGroup {
  /** Progress of the group in the store: its last applied instance and its term. */
  readonly state: GroupState;
  /** Key prefix of the group's state in the store. */
  readonly prefix: Buffer;
  /** Log entries that are newer than the state in the store. The caller must apply them in order. */
  readonly entries: readonly SurvivingEntry[];
  /** True if the group has removed this member. The member's data can be out of date. */
  readonly removed: boolean;
}

export interface OfflineGroupOptions {
  readonly store: StoreReader;
  readonly group: GroupId;
  /** Key prefix of the group's data, as passed to `ReplicaHost`. */
  readonly prefix: Buffer;
  /** Location of the member's write-ahead log. If omitted, only the store is read, which is useful when the log is corrupt. */
  readonly log?: { readonly disk: Disk; readonly folder: string };
}

/**
 * Reads a group from the disk of one stopped member, for disaster recovery. The result contains everything that the member had applied. It
 * may also contain log entries that were never chosen.
 * @throws {SynodError} `corrupt` if the log is corrupt or does not belong to the store; `failed-precondition` if a later release wrote it
 */
export async function readOfflineGroup(options: OfflineGroupOptions): Promise<OfflineGroup> {
  const { store, group, log } = options;
  const state = readGroupState(store, group);
  const prefix = slotPrefix(options.prefix, state.slot);
  if (log === undefined) return { state, prefix, entries: [], removed: false };
  const records: ReplicaRecord[] = [];
  let hasBootstrap = false;
  let removed = false;
  await replay({
    ...log,
    knownKinds: Object.values(RECORD_KIND),
    onRecord: ({ group: of, kind, payload }) => {
      if (of !== group) return;
      const record = decodeGroupRecord(of, kind, Buffer.from(payload));
      if (record.kind === 'bootstrap') hasBootstrap = true;
      else if (record.kind === 'destroyed' || record.kind === 'erased') removed = true;
      else if (record.kind !== 'joined') records.push(record);
    },
  });
  if (!hasBootstrap) throw mismatchError(`the log has no record of group ${group}`);
  const truncated = Math.max(0, ...records.map((record) => (record.kind === 'truncated' ? record.through : 0)));
  if (truncated > state.appliedThrough) {
    throw mismatchError(
      `the log of group ${group} begins after instance ${truncated}, but the store ends at instance ${state.appliedThrough}`,
    );
  }
  return { state, prefix, entries: survivingEntries(records, state), removed };
}

function mismatchError(detail: string): SynodError {
  return new SynodError('corrupt', `log and store do not belong together: ${detail}`);
}
