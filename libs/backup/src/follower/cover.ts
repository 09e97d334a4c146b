import type { Timestamp } from '@synod/two-phase-commit';
import type { Catalog, Full } from '../catalog/catalog';
import { readChanges } from '../catalog/changes';
import { isIntact } from '../catalog/verify';
import { isComplete } from '../catalog/windows';
import type { CoordinationWriter } from './coordination-writer';
import type { FollowContext } from './options';
import { findPosition } from './resume';
import type { SegmentWriter } from './segment-writer';

/** Time for which the first report waits until all files are read. A large backup then counts as current if its files exist. */
const READING_US = 30_000_000;

/** Files that the latest moment needs: a full backup, and the segments since. */
export class Cover {
  /** Latest full backup, unless it is bad. */
  private full: Full | undefined;
  /** Whether this follower has read or written all files of the latest moment. */
  private isVerified = false;
  /** Time from which the backup may be reported as current. After a failed check or a bad file, it waits for the next check. */
  private trustedFromUs = Infinity;
  private nextCheckUs = -Infinity;

  constructor(
    private readonly context: FollowContext,
    private readonly catalog: Catalog,
    private readonly writer: SegmentWriter,
    private readonly coordination: CoordinationWriter | undefined,
  ) {}

  /** Full backup from which the latest moment is restored. */
  get base(): Full | undefined {
    const { full, writer } = this;
    if (full !== undefined && this.coordination?.continues(full.manifest) === false) return undefined;
    return full !== undefined && full.manifest.timestamp >= writer.unbrokenSinceTs ? full : undefined;
  }

  /** Reports whether the folder can restore the end of the saved segments, as far as the last check shows. */
  reaches(savedTs: Timestamp): boolean {
    const fullTs = this.base?.manifest.timestamp;
    if (this.coordination !== undefined && (this.coordination.savedTs ?? 0n) < savedTs) return false;
    return fullTs !== undefined && savedTs >= fullTs && this.nowUs >= this.trustedFromUs;
  }

  /** Takes a full backup that this follower has written, and so need not read. */
  renew(full: Full): void {
    this.setFull(full);
    this.isVerified = true;
  }

  setFull(full: Full | undefined): void {
    this.full = full;
    this.writer.wantedTs = full?.manifest.timestamp ?? -1n;
  }

  /** Checks the files of the latest moment. A bad full backup is replaced; lost changes are asked of the store again. */
  async checkIfDue(): Promise<void> {
    const { base, writer } = this;
    if (this.nowUs < this.nextCheckUs) return;
    this.nextCheckUs = Infinity;
    try {
      if (base !== undefined) await this.checkFiles(base, writer.rewindTs ?? writer.savedTs ?? 0n);
    } catch (error) {
      this.distrust();
      throw error;
    }
    // A bad file that was found meanwhile needs another check.
    if (this.nextCheckUs === Infinity)
      [this.trustedFromUs, this.nextCheckUs] = [-Infinity, this.nowUs + this.context.roundUs];
  }

  distrust(): void {
    [this.trustedFromUs, this.nextCheckUs] = [Infinity, -Infinity];
  }

  private async checkFiles(base: Full, untilTs: Timestamp): Promise<void> {
    const { catalog, writer } = this;
    const { clusterId } = this.context;
    await this.coordination?.check(base);
    const chain = await catalog.chain(base.manifest.timestamp, untilTs);
    let reachedTs = chain.throughTs;
    if (catalog.damage.has(base.prefix) || !(await isComplete(catalog, base))) {
      // Another volume may have taken the folder's place.
      await findPosition(catalog, clusterId, untilTs);
      this.dropFull(base);
    } else if (!this.isVerified) {
      if (reachedTs >= untilTs) this.trustedFromUs = this.nowUs + READING_US;
      reachedTs = await readChanges(catalog, { ...chain, clusterId, untilTs });
    }
    // The store forgets its changes soon, so they go before the parts.
    if (reachedTs < untilTs && this.base === base) writer.rewind(reachedTs);
    if (!this.isVerified && this.base === base && !(await isIntact(catalog, base))) this.dropFull(base);
    this.isVerified = true;
  }

  private dropFull(bad: Full): void {
    if (this.full === bad) this.setFull(undefined);
  }

  private get nowUs(): number {
    return this.context.ports.clock.monotonicUs();
  }
}
