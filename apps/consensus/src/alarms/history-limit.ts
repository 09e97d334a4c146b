import { type Cancel, type StoreReader, SynodError, type Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import { compactionPending } from '../state/compaction';
import { type KeySpace, RECORD_BYTES, type Version } from '../state/key-space';
import type { Revision } from '../state/requests';
import type { VersionPlace } from '../state/results';

/** Amount of history that one step of the survey reads. */
const STEP_MAX = { versions: 1_000, bytes: 4 << 20 };
/** Number of slices into which the quota is divided. A compaction removes whole slices. */
const SLICES = 1_024;
/** Pause after a compaction that has failed. */
const RETRY_US = 1_000_000;

/** Bytes that a compaction at `revision` frees, beyond those of the earlier slices. */
interface Slice {
  revision: Revision;
  bytes: number;
}

export interface HistoryLimitOptions {
  readonly keySpace: KeySpace;
  readonly store: StoreReader;
  readonly quotaBytes: number;
  /** Returns the number of bytes that the store may still grow. */
  readonly freeBytes: () => number;
  readonly compact: (revision: Revision) => Promise<unknown>;
}

/**
 * Compacts the history by default, as late as is safe. Invariant `history-leaves-room`: overwritten and deleted values take no more of the
 * quota than they leave free. Beyond that, their older half goes.
 *
 * Every member watches its own quota. It surveys each version once, and only while at least half of the quota is used.
 */
export class HistoryLimit implements BackgroundTask {
  /** Surveyed history, oldest first. */
  private slices: Slice[] = [];
  private cursor: VersionPlace = { revision: 0n, sub: 0 };
  /** Size of the deletions at the cursor's revision. Only a compaction at a later revision removes them. */
  private tombstoneBytes = 0;
  /** Revision of the latest compaction that this member has proposed. */
  private proposed: Revision = -1n;
  private cancel: Cancel | undefined;
  private isStopped = false;

  constructor(
    private readonly timers: Timers,
    private readonly options: HistoryLimitOptions,
  ) {}

  applied(): void {
    if (this.options.freeBytes() <= this.options.quotaBytes / 2) this.checkAfter(0);
  }

  reloaded(): void {
    this.applied();
  }

  stop(): void {
    this.isStopped = true;
    this.cancel?.();
  }

  /** Compacts at once, because the store is full. Reports whether that may help; false if the store has no history to give up. */
  makeRoom(): boolean {
    return this.check(0);
  }

  private checkAfter(delayUs: number): void {
    if (this.isStopped) return;
    this.cancel ??= this.timers.after(delayUs, () => {
      this.cancel = undefined;
      this.check(Math.max(0, this.options.freeBytes()));
    });
  }

  /** Starts a compaction if the history exceeds a size. Reports whether a compaction is under way, or may follow the survey. */
  private check(historyBytesMax: number): boolean {
    const { keySpace, store } = this.options;
    const { compacted } = keySpace.meta(store);
    // The free space means nothing until the last compaction has removed its versions. Each of its steps causes another check.
    if (compacted < this.proposed || compactionPending(keySpace, store)) return true;
    this.forgetThrough(compacted);
    const isSurveyed = this.survey();
    const historyBytes = this.slices.reduce((sum, { bytes }) => sum + bytes, 0);
    if (historyBytes > historyBytesMax) {
      this.compact(historyBytes / 2);
      return true;
    }
    if (!isSurveyed) this.checkAfter(0);
    return !isSurveyed;
  }

  private forgetThrough(compacted: Revision): void {
    this.slices = this.slices.filter(({ revision }) => revision > compacted);
    if (this.cursor.revision >= compacted) return;
    this.cursor = { revision: compacted, sub: 0 };
    this.tombstoneBytes = 0;
  }

  /** Reads the next versions. Reports whether it has reached the newest one. */
  private survey(): boolean {
    const { keySpace, store } = this.options;
    let versions = 0;
    let bytes = 0;
    try {
      for (const version of keySpace.versionsFrom(store, this.cursor)) {
        if (++versions > STEP_MAX.versions || bytes > STEP_MAX.bytes) return false;
        const previous = version.previous && keySpace.version(store, version.previous);
        bytes += sizeOf(version) + (previous?.value.length ?? 0);
        this.count(version, previous);
      }
    } catch (error) {
      // The store has reported the damage itself.
      if (!(error instanceof SynodError) || error.kind !== 'corrupt') throw error;
    }
    return true;
  }

  private count(version: Version, previous: Version | undefined): void {
    const { revision, sub } = version.place;
    // A previous deletion was counted in its own turn.
    let bytes = previous === undefined || previous.version === 0n ? 0 : sizeOf(previous);
    if (revision > this.cursor.revision) {
      bytes += this.tombstoneBytes;
      this.tombstoneBytes = 0;
    }
    // A deletion also keeps the record that locates its key.
    if (version.version === 0n) this.tombstoneBytes += 2 * sizeOf(version);
    this.cursor = { revision, sub: sub + 1 };
    if (bytes === 0) return;
    const last = this.slices.at(-1);
    if (last === undefined || last.bytes >= this.options.quotaBytes / SLICES) this.slices.push({ revision, bytes });
    else Object.assign(last, { revision, bytes: last.bytes + bytes });
  }

  /** Proposes the earliest compaction that frees a number of bytes. */
  private compact(wantedBytes: number): void {
    let freedBytes = 0;
    for (const { revision, bytes } of this.slices) {
      if (freedBytes >= wantedBytes) break;
      freedBytes += bytes;
      this.proposed = revision;
    }
    // Another member may have been quicker.
    this.options.compact(this.proposed).catch(() => {
      this.timers.after(RETRY_US, () => {
        this.proposed = -1n;
        this.applied();
      });
    });
  }
}

/** Returns about the size that the quota counts for a version. */
function sizeOf({ key, value }: Version): number {
  return RECORD_BYTES + key.length + value.length;
}
