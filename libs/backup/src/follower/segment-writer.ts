import type { SnapshotHold } from '@synod/routing';
import { ByteReader, type Cancel, onAbort, SynodError, UNLIMITED } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { ticksOf } from '../catalog/names';
import { type ChangePage, changePage, decodeChanges, SEGMENT_BYTES, SPAN_MAX, writeSegment } from '../catalog/segment';
import type { BackupFolder } from '../files';
import type { CoordinationWriter } from './coordination-writer';
import type { FollowContext } from './options';
import { withPlainDrops } from './plain-drops';

/** Span of a segment without changes. It proves that nothing happened, which a missing file could not. */
const IDLE_SEGMENT_MS = 60_000;
/** Time for which a stopped follower still reads, to save all changes up to its stop. */
const DRAIN_US = 1_000_000;
const ALL_KEYS = { key: Buffer.alloc(0), isPrefix: true };

/** Watches the store, and writes its changes as segments. */
export class SegmentWriter {
  /** Timestamp after which the next segment begins; undefined if it begins in the present. */
  savedTs: Timestamp | undefined;
  /** Timestamp up to which the changes are read; undefined until the watch has answered. */
  readTs: Timestamp | undefined;
  /** Lowest timestamp of a full backup that the segments continue without a gap. */
  unbrokenSinceTs: Timestamp = 0n;
  /** Timestamp that the segments must pass soon, even if nothing changes. */
  wantedTs: Timestamp = -1n;
  /** Timestamp from which the next watch must save the changes again. */
  rewindTs: Timestamp | undefined;
  /** Protection of the changes that were never saved. Its timestamp is the end of the last segment. */
  private hold: SnapshotHold | undefined;
  private watching: AbortController | undefined;

  /** @param onSaved called in each interval in which the folder has all changes up to `ts` */
  constructor(
    private readonly context: FollowContext,
    private readonly folder: BackupFolder,
    private readonly coordination: CoordinationWriter | undefined,
    private readonly onSaved: (ts: Timestamp, savedTs: Timestamp) => void,
  ) {}

  /** Records that the folder has the changes up to a timestamp. */
  advanceTo(ts: Timestamp): Timestamp {
    const before = this.hold;
    if (before === undefined || before.ts < ts) {
      this.hold = this.context.client.holds.hold(ts);
      before?.release();
    }
    this.savedTs = ts;
    return ts;
  }

  /** Saves the changes after a timestamp again, because the folder has lost some. */
  rewind(afterTs: Timestamp): void {
    this.rewindTs = afterTs;
    this.watching?.abort();
    this.context.report({ kind: 'rewound', afterTs });
  }

  /** Runs one watch until it ends. */
  async run(): Promise<void> {
    const watching = new AbortController();
    this.watching = watching;
    let cancelDrain: Cancel | undefined;
    const cancel = onAbort(this.context.signal, () => {
      cancelDrain = this.context.ports.timers.after(DRAIN_US, () => watching.abort());
    });
    [this.savedTs, this.rewindTs] = [this.rewindTs ?? this.savedTs, undefined];
    // An earlier watch may have read changes that it did not save.
    this.readTs = undefined;
    try {
      await this.writeSegments(watching.signal);
    } catch (error) {
      if (error instanceof SynodError && error.kind === 'expired') this.skipGap();
      else if (error !== watching.signal.reason) throw error;
    } finally {
      cancel();
      cancelDrain?.();
    }
  }

  close(): void {
    this.hold?.release();
  }

  private skipGap(): void {
    const [afterTs, lastTs = 0n] = [this.savedTs, this.hold?.ts];
    this.readTs = undefined;
    if (afterTs === undefined) return;
    // After a failed rewind, the last segment is continued. If the bad file becomes readable again, no moment is lost.
    this.savedTs = lastTs > afterTs ? lastTs : undefined;
    this.unbrokenSinceTs = lastTs;
    this.context.report({ kind: 'gap', afterTs });
  }

  /** Invariant `segments-hold-whole-commits`: a segment has all changes up to its end, so it never ends after the last batch. */
  private async writeSegments(signal: AbortSignal): Promise<void> {
    const { client, ports, intervalMs } = this.context;
    const { roots, hasOrderedSpan } = client.routing.map;
    const watch = client.watches.open(ALL_KEYS, {
      after: this.savedTs,
      progress: true,
      roots,
      signal,
      drops: 'ranges',
    });
    let [pages, bytes] = [[] as ChangePage[], 0];
    // A full backup waits for the first cut of the coordination service.
    let isDue = this.coordination !== undefined && this.coordination.savedTs === undefined;
    const tick = (): void => {
      isDue = true;
      watch.askForProgress();
      cancelTick = ports.timers.after(intervalMs * 1_000, tick);
    };
    let cancelTick = ports.timers.after(intervalMs * 1_000, tick);
    let stopTs: Timestamp | undefined;
    const stopAt = (ts: Timestamp): void => {
      stopTs = ts;
      watch.askForProgress();
    };
    const cancelStop = onAbort(this.context.signal, () => {
      client.timestamps.next().then(stopAt, () => this.watching?.abort());
    });
    try {
      for await (const { changes: reported, ts } of watch.batches) {
        // The watch lacks a shard that was founded since its start. The next watch reads this batch again.
        if (!hasOrderedSpan && (await this.mayHaveSpan(signal))) break;
        const changes = await withPlainDrops(client, reported, signal);
        if (changes === undefined) break;
        // The first batch of a watch in the present is empty, and gives its starting point.
        if (this.savedTs === undefined) this.unbrokenSinceTs = ts;
        const afterTs = this.savedTs ?? this.advanceTo(ts);
        this.readTs = ts;
        const page = changePage(changes);
        pages.push(page);
        bytes += page.bytes.length;
        const isLast = stopTs !== undefined && ts >= stopTs;
        if (stopTs !== undefined) watch.askForProgress();
        if (!isLast && !isDue && bytes < SEGMENT_BYTES) continue;
        const isWanted = afterTs <= this.wantedTs || afterTs < (this.hold?.ts ?? 0n);
        const isNeeded = isLast || bytes > 0 || isWanted || ts - afterTs >= ticksOf(IDLE_SEGMENT_MS);
        // Invariant `the-latest-moment-is-whole`: the store's segments end where those of the coordination service do, and not in a leap.
        await this.coordination?.save(ts, isNeeded ? 'write' : 'skip');
        const coordinatedTs = this.coordination?.savedTs ?? 0n;
        if (coordinatedTs > ts && bytes < SEGMENT_BYTES) continue;
        if (isLast) return await this.save(afterTs, ts, pages);
        isDue = false;
        if (isNeeded || coordinatedTs > afterTs) await this.saveWhole(afterTs, ts, pages);
        [pages, bytes] = [[], 0];
        if (this.rewindTs === undefined) this.onSaved(ts, this.savedTs ?? afterTs);
      }
      if (this.savedTs !== undefined && this.readTs !== undefined)
        await this.saveWhole(this.savedTs, this.readTs, pages);
    } finally {
      cancelTick();
      cancelStop();
    }
  }

  private mayHaveSpan(signal: AbortSignal): Promise<boolean> {
    return this.context.client.spans.exists({ ...UNLIMITED, signal }).catch((error: unknown) => {
      if (signal.aborted) return true;
      throw error;
    });
  }

  private async saveWhole(fromTs: Timestamp, untilTs: Timestamp, pages: readonly ChangePage[]): Promise<void> {
    await this.coordination?.save(untilTs, 'write');
    await this.save(fromTs, untilTs, pages);
  }

  /** Writes one segment; after a long outage, one for each `SPAN_MAX`. */
  private async save(fromTs: Timestamp, untilTs: Timestamp, pages: readonly ChangePage[]): Promise<void> {
    const all =
      untilTs - fromTs > SPAN_MAX
        ? decodeChanges(new ByteReader(Buffer.concat(pages.map(({ bytes }) => bytes)), 'changes'))
        : undefined;
    for (let afterTs = fromTs; afterTs < untilTs; afterTs += SPAN_MAX) {
      const throughTs = afterTs + SPAN_MAX < untilTs ? afterTs + SPAN_MAX : untilTs;
      const share = all?.filter(({ version }) => version > afterTs && version <= throughTs);
      await writeSegment(
        this.folder,
        this.context.clusterId,
        { afterTs, throughTs },
        share ? [changePage(share)] : pages,
      );
      this.advanceTo(throughTs);
    }
  }
}
