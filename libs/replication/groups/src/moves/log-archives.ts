import type { ChosenEntry, Instance } from '@synod/paxos';
import type { Cancel, PointStore, PointTransaction, Timers } from '@synod/runtime';
import type { GroupId } from '../api';
import { clearPrefix } from '../disk/clear-range';
import { decodeGroupRecord, encodeGroupRecord, RECORD_KIND } from '../disk/log-records';

/** Key prefix of all log archives in the store. A full key consists of this prefix, the archive number and the log instance. */
const ARCHIVES = Buffer.of(0x00, 0x01);
/** Maximum size of one log archive. A larger archive is deleted, and the replica that needed it must fetch a new snapshot. */
const ARCHIVE_BYTES_MAX = 4 * 2 ** 30;
/** Time for which an unused log archive is kept after its snapshot transfer has finished. Each read of the archive resets the timer. */
const LINGER_US = 15_000_000;
/**
 * Size limits for one page of archived log entries. A lagging replica fetches one page per round trip. It can catch up only if a page holds
 * more data than clients write during one round trip.
 */
const PAGE_MAX = { bytes: 4 << 20, entries: 1_000 };

interface Archive {
  readonly prefix: Buffer;
  bytes: number;
  cancelExpiry: Cancel;
}

/**
 * Archives a group's newly chosen log entries on disk while this node sends a snapshot of the group. The receiver needs these entries to
 * catch up afterwards, and they may not fit into memory.
 */
export class LogArchives {
  private readonly archives = new Map<GroupId, Archive>();
  private created = 0;
  private running = false;

  constructor(
    private readonly store: PointStore,
    private readonly timers: Timers,
    private readonly storeFailed: (error: unknown) => void,
  ) {}

  /** Deletes the log archives from before the restart, and enables archiving. */
  async start(): Promise<void> {
    await clearPrefix(this.store, this.timers, ARCHIVES, () => true);
    this.running = true;
  }

  /** Keeps a group's new log entries in an on-disk archive, for at least the next `forUs` microseconds. */
  keep(group: GroupId, forUs: number): void {
    if (!this.running) return;
    const archive = this.archives.get(group) ?? {
      prefix: numbered(ARCHIVES, this.created++),
      bytes: 0,
      cancelExpiry: () => undefined,
    };
    this.archives.set(group, archive);
    archive.cancelExpiry();
    archive.cancelExpiry = this.timers.after(forUs + LINGER_US, () => this.drop(group, archive));
  }

  /** Adds entries to a group's archive, if the group has an archive. */
  append(transaction: PointTransaction, group: GroupId, entries: readonly ChosenEntry[]): void {
    const archive = this.archives.get(group);
    if (archive === undefined) return;
    for (const { instance, value } of entries) {
      const bytes = encodeGroupRecord({ kind: 'learned', instance, value });
      transaction.put(numbered(archive.prefix, instance), bytes);
      archive.bytes += bytes.length;
    }
    if (archive.bytes > ARCHIVE_BYTES_MAX) this.drop(group, archive);
  }

  /** Returns consecutive entries from `firstInstance` on. The result is empty if that instance is not archived. */
  page(group: GroupId, firstInstance: Instance): ChosenEntry[] {
    const archive = this.archives.get(group);
    const entries: ChosenEntry[] = [];
    for (let bytes = 0; archive !== undefined && bytes < PAGE_MAX.bytes && entries.length < PAGE_MAX.entries;) {
      const stored = this.store.get(numbered(archive.prefix, firstInstance + entries.length));
      if (stored === undefined) break;
      const { instance, value } = decodeGroupRecord(group, RECORD_KIND.learned, stored) as ChosenEntry;
      entries.push({ instance, value });
      bytes += stored.length;
    }
    if (entries.length > 0) this.keep(group, 0);
    return entries;
  }

  stop(): void {
    this.running = false;
    for (const archive of this.archives.values()) archive.cancelExpiry();
  }

  private drop(group: GroupId, { prefix, cancelExpiry }: Archive): void {
    cancelExpiry();
    this.archives.delete(group);
    // Clear in a later turn, because the caller may be inside a store transaction.
    this.timers.after(
      0,
      () => void clearPrefix(this.store, this.timers, prefix, () => this.running).catch(this.storeFailed),
    );
  }
}

function numbered(prefix: Buffer, number: number): Buffer {
  const key = Buffer.concat([prefix], prefix.length + 6);
  key.writeUIntBE(number, prefix.length, 6);
  return key;
}
