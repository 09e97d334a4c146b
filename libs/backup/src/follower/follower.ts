// A follower runs three tasks, because a full backup may take longer than the store keeps its changes.
//   - The first writes segments: in each interval one of the coordination service, and then one of the store.
//   - The second checks that the files of the latest moment exist. Its first check also reads them.
//   - The third repeats a round. If a step fails, the others still run: on a full volume, only pruning helps.
//       1. prune  the files that are older than `keepMs`, before a full backup needs their space
//       2. save   a full backup, if the last one is old or bad, or a gap follows it
//       3. merge  small segments
import { onAbort, pause, SynodError, UNLIMITED, type WaitPorts } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import { Catalog } from '../catalog/catalog';
import { fullPrefix, ticksOf } from '../catalog/names';
import { type BackupFolder, withPrefix } from '../files';
import type { Manifest } from '../manifest';
import { saveBackup } from '../save';
import { checkSizes } from '../verify';
import { CoordinationWriter } from './coordination-writer';
import { Cover } from './cover';
import { FolderError, guarded, isInterruption } from './failures';
import { Housekeeping } from './housekeeping';
import type { FollowContext, FollowOptions } from './options';
import { checkFollowable, findPosition } from './resume';
import { SegmentWriter } from './segment-writer';

/** Time between two checks and between two rounds, in intervals: a minute by default. */
const ROUND_INTERVALS = 12;
/** Longest pause after a failed full backup. Each try reads the store, and leaves parts where the keys may not delete. */
const FULL_PAUSE_US_MAX = 900_000_000;

/**
 * Keeps a folder current until the signal aborts: writes the cluster's changes in segments, and a full backup now and then. Continues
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
  const roundUs = ROUND_INTERVALS * options.intervalMs * 1_000;
  const context = { ...options, client, ports, clusterId, roundUs, signal: ending.signal };
  await new Follower(context, folder, ending).run().finally(cancel);
}

class Follower {
  private readonly catalog: Catalog;
  private readonly writer: SegmentWriter;
  private readonly coordination: CoordinationWriter | undefined;
  private readonly cover: Cover;
  private startTs: Timestamp = 0n;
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
      this.cover.distrust();
      report({ kind: 'damage', error });
    });
    // The last segment is written after the signal.
    this.coordination =
      context.coordination && new CoordinationWriter(context, context.coordination, this.catalog, guarded(folder));
    this.writer = new SegmentWriter(context, guarded(folder), this.coordination, (ts, savedTs) => {
      if (this.cover.reaches(savedTs)) report({ kind: 'current', ts, savedTs });
    });
    this.cover = new Cover(context, this.catalog, this.writer, this.coordination);
  }

  async run(): Promise<void> {
    while (!this.context.signal.aborted && !(await this.attempt(() => this.resume()))) await this.pause();
    const housekeeping = new Housekeeping(
      this.context,
      this.catalog,
      this.cover.base?.manifest.timestamp ?? this.startTs,
    );
    const ends = await Promise.allSettled([
      this.repeat(() => this.writer.run()),
      this.repeat(() => this.cover.checkIfDue()),
      this.repeat(() => this.runRoundIfDue(housekeeping)),
    ]);
    this.writer.close();
    for (const end of ends) if (end.status === 'rejected') throw end.reason;
  }

  private get nowUs(): number {
    return this.context.ports.clock.monotonicUs();
  }

  private async resume(): Promise<void> {
    const { client, clusterId } = this.context;
    this.startTs = await client.timestamps.next();
    this.catalog.damage.clear();
    this.catalog.coordination.damage.clear();
    await checkFollowable(this.catalog).catch((error: unknown) => {
      // Wrong keys or a misspelled bucket are mistakes in the command.
      throw error instanceof FolderError && error.kind !== 'unavailable'
        ? new SynodError(error.kind, error.message)
        : error;
    });
    const { full, lastTs } = await findPosition(this.catalog, clusterId, this.startTs);
    this.cover.setFull(full);
    this.coordination?.resume(full?.manifest);
    if (lastTs !== undefined) this.writer.advanceTo(lastTs);
  }

  private async runRoundIfDue(housekeeping: Housekeeping): Promise<void> {
    const isFirst = this.nextRoundUs === undefined;
    const isDue = this.nowUs >= (this.nextRoundUs ?? -Infinity);
    const needsFull = this.isFullDue;
    if (isFirst || needsFull) await this.attempt(() => housekeeping.removeUnfinishedFulls());
    if (isDue || needsFull) await this.attempt(() => housekeeping.prune());
    if (needsFull && !(await this.attempt(() => this.saveFull())))
      await this.attempt(() => housekeeping.removeUnfinishedFulls());
    if (!isDue) return;
    const { savedTs } = this.writer;
    if (!isFirst && savedTs !== undefined) await this.attempt(() => housekeeping.merge(savedTs));
    this.nextRoundUs = this.nowUs + this.context.roundUs;
  }

  private get isFullDue(): boolean {
    const [{ readTs, rewindTs }, fullTs] = [this.writer, this.cover.base?.manifest.timestamp];
    if (readTs === undefined || rewindTs !== undefined || this.nowUs < this.fullRetry.atUs) return false;
    // Both kinds of segments must begin before the full backup.
    if (this.coordination !== undefined && this.coordination.savedTs === undefined) return false;
    return fullTs === undefined || readTs - fullTs >= ticksOf(this.context.fullEveryMs);
  }

  private async saveFull(): Promise<void> {
    const { client, coordination, report, signal, intervalMs } = this.context;
    const { saveFull = (into, onProgress) => saveBackup(client, into, { onProgress, coordination }) } = this.context;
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
    this.cover.renew({ prefix, folder, manifest });
    report({ kind: 'full-saved', manifest });
  }

  private async repeat(step: () => Promise<void>): Promise<void> {
    while (!this.context.signal.aborted) {
      await this.attempt(step);
      await this.pause();
    }
  }

  /** Runs a step, and reports whether it succeeded. An error that no retry can cure ends all tasks. */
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
