import { type Disk, RELEASE } from '@synod/runtime';
import type { Instance, Replica } from '@synod/paxos';
import { Wal, type WalRecord } from '@synod/wal';
import type { GroupBootstrap, GroupId } from '../api';
import { LogIndex } from './log-index';
import { decodeGroupRecord, encodeGroupRecord, RECORD_KIND, type GroupRecord } from './log-records';
import { ReplicaRegister } from './replica-register';

/**
 * Number of log segments that remain after a truncation: the current one, and the one that the truncation itself begins. Only a longer log
 * is truncated, or each truncation would cause the next.
 */
const SEGMENTS_KEPT = 2;
/**
 * Maximum size of the commands that one log truncation may copy to the newest segment, in bytes. A truncation that would copy more is
 * postponed.
 */
const REWRITTEN_BYTES_MAX = 16 << 20;

/** Log record with the id of its group. */
export interface LoggedRecord {
  readonly group: GroupId;
  readonly record: GroupRecord;
}

/** State of one group that the log needs in order to decide which records it can delete. */
export interface LoggedGroup {
  readonly bootstrap: GroupBootstrap;
  readonly replica: Pick<Replica, 'hardState' | 'recordsAbove' | 'truncatedThrough'>;
  /** Last Paxos instance whose effects are durable in the store. */
  readonly flushedThrough: Instance;
}

export interface NodeLogOptions {
  readonly disk: Disk;
  readonly folder: string;
  readonly segmentBytes: number;
  /** Called for every record in the log, in order, before `open` resolves. */
  readonly onRecord: (logged: LoggedRecord) => void;
}

/**
 * Write-ahead log of a node. All groups on the node share this log.
 *
 * Old segments may contain records that a restart still needs, such as Paxos promises and votes. The log copies these records to the newest
 * segment before it deletes the old segments.
 */
export class NodeLog {
  readonly register = new ReplicaRegister();
  /** Size of the records that were appended since the log was opened. */
  appendedBytes = 0;
  private readonly index = new LogIndex();
  private wal!: Wal;
  private truncating = false;

  private constructor() {}

  /**
   * Opens the log and replays its records.
   * @throws {SynodError} `corrupt` if the log is corrupt; `failed-precondition` if a later release wrote it
   */
  static async open({ disk, folder, segmentBytes, onRecord }: NodeLogOptions): Promise<NodeLog> {
    const log = new NodeLog();
    log.wal = await Wal.open({
      disk,
      folder,
      segmentBytes,
      release: RELEASE,
      knownKinds: Object.values(RECORD_KIND),
      onRecord: ({ group, kind, payload }, segment) => {
        const record = decodeGroupRecord(group, kind, Buffer.from(payload));
        log.index.add(segment, group, record);
        log.register.add(group, record);
        onRecord({ group, record });
      },
    });
    return log;
  }

  /** Size of the records that are not durable yet, in bytes. */
  get pendingBytes(): number {
    return this.wal.pendingBytes;
  }

  /** Waits until all records appended so far are durable. */
  flush(): Promise<void> {
    return this.append([]);
  }

  /** Appends records. The promise resolves once these and all earlier records are durable. */
  async append(records: readonly LoggedRecord[]): Promise<void> {
    for (const { group, record } of records) this.register.add(group, record);
    const encoded = records.map(({ group, record }) => walRecord(group, record));
    for (const { payload } of encoded) this.appendedBytes += payload.length;
    const segment = await this.wal.append(encoded);
    for (const { group, record } of records) this.index.add(segment, group, record);
  }

  /**
   * Deletes old segments. Records that are still needed are first copied to the newest segment. The host calls this method after each flush
   * of the store.
   */
  async truncate(groups: ReadonlyMap<GroupId, LoggedGroup>): Promise<void> {
    const before = this.wal.currentSegment;
    if (this.truncating || before - this.wal.oldestSegment < SEGMENTS_KEPT) return;
    const rewritten = this.recordsToRewrite(before, groups);
    if (rewritten === undefined) return;
    this.truncating = true;
    await this.append(rewritten);
    this.truncating = false;
    this.wal.truncateBefore(before);
    this.index.dropBefore(before);
  }

  close(): Promise<void> {
    return this.wal.close();
  }

  /**
   * Returns the records to re-append before old segments are deleted, or undefined if deletion must wait.
   * @param before number of the oldest segment to keep
   */
  private recordsToRewrite(before: number, groups: ReadonlyMap<GroupId, LoggedGroup>): LoggedRecord[] | undefined {
    const rewritten: LoggedRecord[] = [];
    let bytes = 0;
    for (const [id, highest] of this.index.before(before)) {
      for (const record of this.register.recordsOf(id)) rewritten.push({ group: id, record });
      if (!this.register.holds(id)) continue;
      const group = groups.get(id);
      if (group === undefined) return undefined; // The group has not started, so its needed records are unknown.
      const { bootstrap, replica, flushedThrough } = group;
      rewritten.push({ group: id, record: { kind: 'bootstrap', members: bootstrap.members } });
      const through = Math.max(this.index.startOf(id), Math.min(highest, flushedThrough));
      for (const record of replica.hardState(through)) rewritten.push({ group: id, record });
      if (highest <= flushedThrough) continue;
      // The log was truncated by a snapshot that is not durable yet. A crash may undo the snapshot, and then only the old segments contain
      // the truncated entries.
      if (replica.truncatedThrough > flushedThrough) return undefined;
      for (const record of replica.recordsAbove(flushedThrough)) {
        rewritten.push({ group: id, record });
        if ('value' in record) for (const command of record.value) bytes += command.length;
        if (bytes > REWRITTEN_BYTES_MAX) return undefined;
      }
    }
    return rewritten;
  }
}

function walRecord(group: GroupId, record: GroupRecord): WalRecord {
  return { kind: RECORD_KIND[record.kind], group, payload: encodeGroupRecord(record) };
}
