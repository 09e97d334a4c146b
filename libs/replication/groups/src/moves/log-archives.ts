import type { ChosenEntry, Instance } from '@synod/paxos';
import { type Clock, type PointStore, type Probes, SynodError, type Timers } from '@synod/runtime';
import type { GroupId, GroupMember } from '../api';
import { clearPrefix } from '../disk/clear-range';
import { stateRange } from '../disk/group-states';
import { decodeGroupRecord, encodeGroupRecord, RECORD_KIND } from '../disk/log-records';
import type { HostedGroup } from '../hosted-group';

/** Key prefix of all log archives in the store. A full key consists of this prefix, the archive number and the log instance. */
const ARCHIVES = Buffer.of(0x00, 0x01);
/** Maximum size of one log archive. A larger archive is deleted, and the replica that needed it must fetch a new snapshot. */
const ARCHIVE_BYTES_MAX = 4 * 2 ** 30;
/** Time for which an archive outlasts its last use, or the return of the member for which it was kept. */
const LINGER_US = 15_000_000;
/** Longest time for which an archive grows without a reader. By default, a node that is away for this long is replaced. */
const ABSENCE_US_MAX = 600_000_000;
/**
 * Size limits for one page of archived log entries. A lagging replica fetches one page per round trip, so a page must hold more than clients
 * write in that time. The pages of all groups of a returning node share one connection with the heartbeats.
 */
const PAGE_MAX = { bytes: 1 << 20, entries: 1_000 };
/**
 * Size that the pages of all archives share, and the least that each gets. A returning node asks for all its groups at once. If the pages
 * take longer than its timeout, it asks another member, and receives them twice.
 */
const SHARED_PAGES = { bytes: 4 << 20, eachBytesMin: 256 << 10 };

type Group = HostedGroup<unknown>;

interface Archive {
  readonly prefix: Buffer;
  bytes: number;
  /** Last archived instance. */
  through: Instance;
  /** Time until which a reader is expected: the receiver of a snapshot, or a member that is catching up. */
  readUntilUs: number;
  /** Last time at which a member was silent or behind. */
  missedAtUs: number;
}

export interface LogArchivesOptions {
  readonly store: PointStore;
  readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly probes: Probes };
  readonly groups: ReadonlyMap<GroupId, Group>;
  /** See `LogLimits`. */
  readonly tailFlushes: number;
  readonly isResponsive: (member: GroupMember) => boolean;
  /** Returns the free space of the disk beyond its reserve. */
  readonly spareBytes: (() => Promise<number>) | undefined;
  readonly storeFailed: (error: unknown) => void;
}

/**
 * Continues the groups' logs on disk. An entry that leaves a replica's memory goes into the store if another member may still need it: one
 * that is silent, that lags behind this leader, or that fetches a snapshot. That member then receives only what it has missed.
 *
 * An archive is a cache. It is given up when a snapshot would be smaller, when the disk gets tight, and at a restart.
 */
export class LogArchives {
  private readonly archives = new Map<GroupId, Archive>();
  /** Groups whose archive was given up. They start no other for the same absence. */
  private readonly abandoned = new WeakSet<Group>();
  /** Flushed instance of each group at its latest flushes, newest first. */
  private readonly flushes = new WeakMap<Group, Instance[]>();
  private created = 0;
  private running = false;
  private isTruncating = false;

  constructor(private readonly options: LogArchivesOptions) {}

  get isEmpty(): boolean {
    return this.archives.size === 0;
  }

  /** Deletes the log archives from before the restart, and enables archiving. */
  async start(): Promise<void> {
    await clearPrefix(this.options.store, this.options.ports.timers, ARCHIVES, () => true);
    this.running = true;
  }

  /** Keeps a group's log entries for at least the next `forUs` microseconds. */
  keep(group: GroupId, forUs: number): void {
    if (this.running) this.open(group).readUntilUs = this.nowUs + forUs + LINGER_US;
  }

  /** Reports whether further flushes would change nothing for a group, until it applies another entry. */
  isDoneWith(group: Group): boolean {
    if (this.archives.has(group.bootstrap.group) || this.abandoned.has(group)) return false;
    return this.flushes.get(group)?.[this.options.tailFlushes] === group.state.appliedThrough;
  }

  /** Removes old entries from the memory of replicas, after archiving those that are needed. The host calls this after each flush. */
  async truncateTails(groups: ReadonlyMap<GroupId, Group>): Promise<void> {
    if (this.isTruncating) return;
    this.isTruncating = true;
    const { tailFlushes } = this.options;
    for (const [id, group] of groups) {
      const flushes = [group.flushedThrough, ...(this.flushes.get(group) ?? [])].slice(0, tailFlushes + 1);
      this.flushes.set(group, flushes);
      const through = group.replica.truncationPoint(flushes[tailFlushes] ?? 0);
      const archive = this.running ? this.archiveFor(id, group, through) : undefined;
      if (archive !== undefined) await this.append(archive, group, through);
      if (through > group.replica.truncatedThrough) group.push({ kind: 'truncate', flushedThrough: through });
    }
    if (this.archives.size > 0) await this.dropUseless();
    this.isTruncating = false;
  }

  /** Returns consecutive entries from `firstInstance` on. The result is empty if that instance is not archived. */
  page(group: GroupId, firstInstance: Instance): ChosenEntry[] {
    const archive = this.archives.get(group);
    const entries: ChosenEntry[] = [];
    const share = Math.max(SHARED_PAGES.eachBytesMin, SHARED_PAGES.bytes / this.archives.size);
    const bytesMax = Math.min(PAGE_MAX.bytes, share);
    for (let bytes = 0; archive !== undefined && bytes < bytesMax && entries.length < PAGE_MAX.entries;) {
      const stored = this.read(numbered(archive.prefix, firstInstance + entries.length));
      if (stored === undefined) break;
      const { instance, value } = decodeGroupRecord(group, RECORD_KIND.learned, stored) as ChosenEntry;
      entries.push({ instance, value });
      bytes += stored.length;
    }
    if (entries.length === 0) return entries;
    this.options.ports.probes.sometimes('archive-read');
    this.keep(group, 0);
    return entries;
  }

  stop(): void {
    this.running = false;
  }

  private get nowUs(): number {
    return this.options.ports.clock.monotonicUs();
  }

  private open(id: GroupId): Archive {
    const { nowUs } = this;
    const archive = this.archives.get(id) ?? {
      prefix: numbered(ARCHIVES, this.created++),
      bytes: 0,
      through: 0,
      readUntilUs: nowUs,
      missedAtUs: -Infinity,
    };
    this.archives.set(id, archive);
    return archive;
  }

  /** Returns the archive for a group's entries up to `through`; undefined if no member needs them. */
  private archiveFor(id: GroupId, group: Group, through: Instance): Archive | undefined {
    const { replica, configuration, self } = group;
    const isMissed = configuration.members.some((member) => {
      if (member.replicaId === self.replicaId || member.learner) return false;
      return !this.options.isResponsive(member) || (replica.progressOf(member.replicaId) ?? through) < through;
    });
    if (!isMissed) this.abandoned.delete(group);
    else if (!this.abandoned.has(group) && (this.archives.has(id) || through > replica.truncatedThrough))
      this.open(id).missedAtUs = this.nowUs;
    // Only a leader knows that all members have the entries.
    const hasAll = ({ replicaId }: GroupMember): boolean =>
      replicaId === self.replicaId || (replica.progressOf(replicaId) ?? 0) >= through;
    return configuration.members.every(hasAll) ? undefined : this.archives.get(id);
  }

  /** Copies entries from a replica's memory to the store, one page in each turn. */
  private async append(archive: Archive, group: Group, through: Instance): Promise<void> {
    const { store, ports } = this.options;
    while (this.running && !group.isStopped) {
      const first = Math.max(archive.through, group.replica.truncatedThrough) + 1;
      const entries = first > through ? [] : group.replica.page(first);
      if (entries.length === 0) return;
      store.transaction((transaction) => {
        for (const { instance, value } of entries) {
          const bytes = encodeGroupRecord({ kind: 'learned', instance, value });
          transaction.put(numbered(archive.prefix, instance), bytes);
          archive.bytes += bytes.length;
          archive.through = instance;
        }
      });
      await new Promise<void>((resolve) => ports.timers.after(0, resolve));
    }
  }

  private async dropUseless(): Promise<void> {
    const { store, groups, spareBytes, ports, storeFailed } = this.options;
    // The archives may take as much as they leave free.
    let roomBytes = (await spareBytes?.()) ?? Infinity;
    for (const [id, archive] of this.archives) {
      if (!this.running) return;
      const group = groups.get(id);
      const stateBytes = group && (await store.approximateBytes?.(stateRange(store, id, group.options.prefix)));
      if (group !== undefined && this.isUseful(archive, Math.min(roomBytes, stateBytes ?? Infinity))) {
        roomBytes -= archive.bytes;
        continue;
      }
      if (group !== undefined) this.abandoned.add(group);
      this.archives.delete(id);
      if (archive.bytes > 0) clearPrefix(store, ports.timers, archive.prefix, () => this.running).catch(storeFailed);
    }
  }

  /** @param unreadBytesMax limit for an archive that has no reader yet */
  private isUseful({ bytes, readUntilUs, missedAtUs }: Archive, unreadBytesMax: number): boolean {
    const { nowUs } = this;
    if (bytes > ARCHIVE_BYTES_MAX) return false;
    if (nowUs < readUntilUs) return true;
    return bytes <= unreadBytesMax && nowUs < missedAtUs + LINGER_US && nowUs < readUntilUs + ABSENCE_US_MAX;
  }

  /** Treats a damaged entry as missing. The store reports the damage itself. */
  private read(key: Buffer): Buffer | undefined {
    try {
      return this.options.store.get(key);
    } catch (error) {
      if (error instanceof SynodError && error.kind === 'corrupt') return undefined;
      throw error;
    }
  }
}

function numbered(prefix: Buffer, number: number): Buffer {
  const key = Buffer.concat([prefix], prefix.length + 6);
  key.writeUIntBE(number, prefix.length, 6);
  return key;
}
