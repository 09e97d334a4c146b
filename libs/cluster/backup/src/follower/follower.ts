// A follower runs two tasks, because the changes must not wait for work that may take longer than the store keeps them.
// One task writes segments. The other repeats a round:
//   1. check  that the files of the latest moment exist; the first round also reads them
//   2. prune  the files that are older than `keepMs`, before a full backup needs their space
//   3. save   a full backup, if the last one is old or bad, or a gap follows it
//   4. merge  small segments
// If one of the last three steps fails, the others still run: on a full volume, only pruning helps.
import type { StoreClient } from '@synod/routing';
import { onAbort, pause, SynodError, UNLIMITED, type WaitPorts } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { Catalog, type Full } from '../catalog/catalog';
import { readChanges } from '../catalog/changes';
import { fullPrefix, ticksOf } from '../catalog/names';
import { isIntact } from '../catalog/verify';
import { isComplete } from '../catalog/windows';
import { type BackupFolder, withPrefix } from '../files';
import type { Manifest } from '../manifest';
import { saveBackup } from '../save';
import { checkSizes } from '../verify';
import { FolderError, guarded, isInterruption } from './failures';
import { Housekeeping } from './housekeeping';
import type { FollowContext, FollowOptions } from './options';
import { findPosition } from './resume';
import { SegmentWriter } from './segment-writer';

/** Time between two rounds, in intervals: a minute by default. */
const ROUND_INTERVALS = 12;
/** Time for which the first report waits until all files are read. A large backup then counts as current if its files exist. */
const READING_US = 30_000_000;
/** Longest pause after a failed full backup. Each try reads the store, and leaves parts where the keys may not delete. */
const FULL_PAUSE_US_MAX = 900_000_000;

/**
 * Keeps a folder current until the signal aborts: writes the store's changes in segments, and a full backup now and then. Continues
 * where an earlier follower has stopped. Waits through failures of the cluster and of the folder.
 * @throws {SynodError} `already-exists` if the folder has other files; `failed-precondition` if it is that of another cluster; and
 * the folder's error if it refuses the first listing
 */
export async function followBackup(
  client: StoreClient,
  ports: WaitPorts,
  folder: BackupFolder,
  options: FollowOptions,
): Promise<void> {
  const { clusterId } = await client.routing.ready();
  const ending = new AbortController();
  const cancel = onAbort(options.signal, () => ending.abort());
  if (options.signal.aborted) ending.abort();
  const context = { ...options, client, ports, clusterId, signal: ending.signal };
  await new Follower(context, folder, ending).run().finally(cancel);
}

class Follower {
  private readonly catalog: Catalog;
  private readonly writer: SegmentWriter;
  private startTs: Timestamp = 0n;
  /** Latest full backup, unless it is bad. */
  private full: Full | undefined;
  /** Whether this follower has read or written all files of the latest moment. */
  private isVerified = false;
  /** Time from which the backup may be reported as current. After a failed check or a bad file, it waits for the next check. */
  private trustedFromUs = Infinity;
  private nextRoundUs: number | undefined;
  private fullRetry = { atUs: -Infinity, pauseUs: 0 };

  constructor(
    private readonly context: FollowContext,
    folder: BackupFolder,
    private readonly ending: AbortController,
  ) {
    const { signal, report } = context;
    const now = (): Timestamp => this.writer.readTs ?? this.startTs;
    this.catalog = new Catalog(guarded(folder, signal), now, (error) => {
      // After the signal, every read fails.
      signal.throwIfAborted();
      this.trustedFromUs = Infinity;
      report({ kind: 'damage', error });
    });
    // The last segment is written after the signal.
    this.writer = new SegmentWriter(context, guarded(folder), (ts, savedTs) => {
      const fullTs = this.base?.manifest.timestamp;
      if (fullTs !== undefined && savedTs >= fullTs && this.nowUs >= this.trustedFromUs)
        report({ kind: 'current', ts, savedTs });
    });
  }

  async run(): Promise<void> {
    while (!this.context.signal.aborted && !(await this.attempt(() => this.resume()))) await this.pause();
    const housekeeping = new Housekeeping(this.context, this.catalog, this.full?.manifest.timestamp ?? this.startTs);
    const ends = await Promise.allSettled([
      this.repeat(() => this.writer.run()),
      this.repeat(() => this.runRoundIfDue(housekeeping)),
    ]);
    this.writer.close();
    for (const end of ends) if (end.status === 'rejected') throw end.reason;
  }

  /** Full backup from which the latest moment is restored. */
  private get base(): Full | undefined {
    const { full, writer } = this;
    return full !== undefined && full.manifest.timestamp >= writer.unbrokenSinceTs ? full : undefined;
  }

  private get nowUs(): number {
    return this.context.ports.clock.monotonicUs();
  }

  private async resume(): Promise<void> {
    const { client, clusterId } = this.context;
    this.startTs = await client.timestamps.next();
    this.catalog.damage.clear();
    const { full, lastTs } = await findPosition(this.catalog, clusterId, this.startTs).catch((error: unknown) => {
      // Wrong keys or a misspelled bucket are mistakes in the command.
      throw error instanceof FolderError && error.kind !== 'unavailable'
        ? new SynodError(error.kind, error.message)
        : error;
    });
    this.setFull(full);
    if (lastTs !== undefined) this.writer.advanceTo(lastTs);
  }

  private async runRoundIfDue(housekeeping: Housekeeping): Promise<void> {
    const isFirst = this.nextRoundUs === undefined;
    const isDue = this.nowUs >= (this.nextRoundUs ?? -Infinity);
    if (isDue || this.trustedFromUs === Infinity) await this.check();
    const needsFull = this.isFullDue;
    if (isFirst || needsFull) await this.attempt(() => housekeeping.removeUnfinishedFulls());
    if (isDue || needsFull) await this.attempt(() => housekeeping.prune());
    if (needsFull && !(await this.attempt(() => this.saveFull())))
      await this.attempt(() => housekeeping.removeUnfinishedFulls());
    if (!isDue) return;
    const { savedTs } = this.writer;
    if (!isFirst && savedTs !== undefined) await this.attempt(() => housekeeping.merge(savedTs));
    this.nextRoundUs = this.nowUs + ROUND_INTERVALS * this.context.intervalMs * 1_000;
  }

  /** Checks the files of the latest moment. A bad full backup is replaced; lost changes are asked of the store again. */
  private async check(): Promise<void> {
    const { base, writer } = this;
    try {
      if (base !== undefined) await this.checkFiles(base, writer.rewindTs ?? writer.savedTs ?? 0n);
      this.trustedFromUs = -Infinity;
    } catch (error) {
      this.trustedFromUs = Infinity;
      throw error;
    }
  }

  private async checkFiles(base: Full, untilTs: Timestamp): Promise<void> {
    const { catalog, writer } = this;
    const { clusterId } = this.context;
    const chain = await catalog.chain(base.manifest.timestamp, untilTs);
    let reachedTs = chain.throughTs;
    if (catalog.damage.has(base.prefix) || !(await isComplete(catalog, base))) {
      // Another volume may have taken the folder's place.
      await findPosition(catalog, clusterId, untilTs);
      this.setFull(undefined);
    } else if (!this.isVerified) {
      if (reachedTs >= untilTs) this.trustedFromUs = this.nowUs + READING_US;
      reachedTs = await readChanges(catalog, { ...chain, clusterId, untilTs });
    }
    // The store forgets its changes soon, so they go before the parts.
    if (reachedTs < untilTs && this.base === base) writer.rewind(reachedTs);
    if (!this.isVerified && this.base === base && !(await isIntact(catalog, base))) this.setFull(undefined);
    this.isVerified = true;
  }

  private get isFullDue(): boolean {
    const [{ readTs, rewindTs }, fullTs] = [this.writer, this.base?.manifest.timestamp];
    if (readTs === undefined || rewindTs !== undefined || this.nowUs < this.fullRetry.atUs) return false;
    return fullTs === undefined || readTs - fullTs >= ticksOf(this.context.fullEveryMs);
  }

  private async saveFull(): Promise<void> {
    const { client, report, signal, intervalMs } = this.context;
    const { saveFull = (into, onProgress) => saveBackup(client, into, { onProgress }) } = this.context;
    const prefix = fullPrefix(await client.timestamps.next());
    const folder = withPrefix(this.catalog.folder, prefix);
    report({ kind: 'full-begun' });
    let manifest: Manifest;
    try {
      manifest = await saveFull(folder, () => signal.throwIfAborted());
      // Parts may have vanished during a long backup.
      await checkSizes(folder, manifest);
    } catch (error) {
      const pauseUs = Math.min(FULL_PAUSE_US_MAX, Math.max(intervalMs * 1_000, 2 * this.fullRetry.pauseUs));
      this.fullRetry = { atUs: this.nowUs + pauseUs, pauseUs };
      throw error;
    }
    this.fullRetry.pauseUs = 0;
    this.setFull({ prefix, folder, manifest });
    this.isVerified = true;
    // An unreadable file may have recovered.
    this.catalog.damage.clear();
    report({ kind: 'full-saved', manifest });
  }

  private setFull(full: Full | undefined): void {
    this.full = full;
    this.writer.wantedTs = full?.manifest.timestamp ?? -1n;
  }

  private async repeat(step: () => Promise<void>): Promise<void> {
    while (!this.context.signal.aborted) {
      await this.attempt(step);
      await this.pause();
    }
  }

  /** Runs a step, and reports whether it succeeded. An error that no retry can cure ends both tasks. */
  private async attempt(step: () => Promise<void>): Promise<boolean> {
    const { signal, report } = this.context;
    if (signal.aborted) return false;
    try {
      await step();
      return true;
    } catch (error) {
      if (isInterruption(error)) report({ kind: 'interrupted', error });
      else if (error !== signal.reason) {
        this.ending.abort();
        throw error;
      }
      return false;
    }
  }

  private pause(): Promise<void> {
    const { ports, signal, intervalMs } = this.context;
    return pause(ports, { ...UNLIMITED, signal }, Math.min(1_000, intervalMs) * 1_000);
  }
}
