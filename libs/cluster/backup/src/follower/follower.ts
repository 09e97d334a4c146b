import { LOGICAL_BITS } from '@synod/metadata';
import type { SnapshotHold, StoreClient } from '@synod/routing';
import { onAbort, pause, SynodError, UNLIMITED, type WaitPorts } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { type BackupFolder, withPrefix } from '../files';
import type { Manifest } from '../manifest';
import type { OnProgress } from '../progress';
import { saveBackup } from '../save';
import { Catalog, fullPrefix, fullPrefixOf } from './catalog';
import { prune } from './prune';
import { encodeChanges, readSegment, segmentNamed, UNFINISHED, writeSegment } from './segment';

export type FollowEvent =
  /** The store of this timestamp can be restored, and no later commit is known to be missing from the folder. */
  | { readonly kind: 'current'; readonly ts: Timestamp }
  | { readonly kind: 'full-begun' }
  | { readonly kind: 'full-saved'; readonly manifest: Manifest }
  /** The store has forgotten the changes after this timestamp. A new full backup follows. */
  | { readonly kind: 'gap'; readonly afterTs: Timestamp }
  /** The cluster did not answer. The follower tries again. */
  | { readonly kind: 'interrupted'; readonly error: SynodError };

export interface FollowOptions {
  /** Time after which a change is written to the folder. */
  readonly intervalMs: number;
  /** Age of the latest full backup at which the next begins. It bounds the changes that a restore must read. */
  readonly fullEveryMs: number;
  /** Time for which a moment stays restorable; by default for ever. */
  readonly keepMs?: number | undefined;
  readonly signal: AbortSignal;
  readonly report: (event: FollowEvent) => void;
  /** Saves a full backup; by default of the store alone. `onProgress` throws when the follower ends. */
  readonly saveFull?: (folder: BackupFolder, onProgress: OnProgress) => Promise<Manifest>;
}

/** Size at which a segment is written before its time. */
const SEGMENT_BYTES = 8 << 20;
/** Span of a segment without changes. It proves that nothing happened, which a missing file could not. */
const IDLE_SEGMENT_MS = 60_000;
const ALL_KEYS = { key: Buffer.alloc(0), isPrefix: true };

/**
 * Keeps a folder current until the signal aborts: writes the store's changes in segments, and a full backup now and then. Continues
 * where an earlier follower has stopped.
 * @throws {SynodError} `already-exists` if the folder has other files; `failed-precondition` if it is that of another cluster; and the
 * errors of the folder
 */
export async function followBackup(
  client: StoreClient,
  ports: WaitPorts,
  folder: BackupFolder,
  options: FollowOptions,
): Promise<void> {
  const { clusterId } = await client.routing.ready();
  const catalog = await Catalog.read(folder);
  await checkFolder(folder, catalog, clusterId);
  await new Follower(client, ports, folder, options, clusterId, catalog).run();
}

/** Runs two tasks. The changes do not wait for a full backup, which may take longer than the store keeps them. */
class Follower {
  private readonly ending = new AbortController();
  /** Timestamp after which the next segment begins; undefined in a new folder, and after a gap. */
  private savedTs: Timestamp | undefined;
  /** Timestamp up to which the changes are read; undefined until the watch has answered. */
  private readTs: Timestamp | undefined;
  /** Lowest timestamp of a full backup that the segments continue without a gap. */
  private unbrokenSinceTs: Timestamp;
  /** Timestamp of the latest full backup. */
  private fullTs: Timestamp;
  /** Protection of the changes that are not saved yet. */
  private hold: SnapshotHold | undefined;

  constructor(
    private readonly client: StoreClient,
    private readonly ports: WaitPorts,
    private readonly folder: BackupFolder,
    private readonly options: FollowOptions,
    private readonly clusterId: string,
    catalog: Catalog,
  ) {
    const fullTs = catalog.fulls.at(-1)?.manifest.timestamp;
    this.savedTs = catalog.lastSegment?.throughTs ?? fullTs;
    this.fullTs = fullTs ?? -1n;
    const endTs = this.savedTs ?? 0n;
    this.unbrokenSinceTs = (catalog.windows().at(-1)?.throughTs ?? -1n) >= endTs ? 0n : endTs;
  }

  async run(): Promise<void> {
    const cancel = onAbort(this.options.signal, () => this.ending.abort());
    if (this.options.signal.aborted) this.ending.abort();
    const ends = await Promise.allSettled([
      this.repeat(() => this.followChanges()),
      this.repeat(() => this.saveFullIfDue()),
    ]);
    cancel();
    this.hold?.release();
    for (const end of ends) if (end.status === 'rejected') throw end.reason;
  }

  private async repeat(step: () => Promise<void>): Promise<void> {
    const { signal } = this.ending;
    while (!signal.aborted) {
      try {
        await step();
      } catch (error) {
        if (error === signal.reason) return;
        if (!isInterruption(error)) {
          this.ending.abort();
          throw error;
        }
        this.options.report({ kind: 'interrupted', error });
      }
      await pause(this.ports, { ...UNLIMITED, signal }, Math.min(1_000, this.options.intervalMs) * 1_000);
    }
  }

  private async followChanges(): Promise<void> {
    try {
      await this.writeSegments();
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'expired') throw error;
      const afterTs = this.savedTs;
      this.savedTs = undefined;
      this.readTs = undefined;
      if (afterTs !== undefined) this.options.report({ kind: 'gap', afterTs });
    }
  }

  /** Invariant `segments-hold-whole-commits`: a segment ends only where a batch of the watch ends. */
  private async writeSegments(): Promise<void> {
    const { signal } = this.ending;
    // An earlier watch may have read changes that it did not save.
    this.readTs = undefined;
    const { roots, hasOrderedSpan } = this.client.routing.map;
    const watch = this.client.watches.open(ALL_KEYS, { after: this.savedTs, progress: true, roots, signal });
    if (this.savedTs !== undefined) this.advanceTo(this.savedTs);
    let [pages, bytes, isDue] = [[] as Buffer[], 0, false];
    const tick = (): void => {
      isDue = true;
      watch.askForProgress();
      cancelTick = this.ports.timers.after(this.options.intervalMs * 1_000, tick);
    };
    let cancelTick = this.ports.timers.after(this.options.intervalMs * 1_000, tick);
    try {
      for await (const { changes, ts } of watch.batches) {
        // The watch lacks a shard that was founded since its start. The next watch reads this batch again.
        if (!hasOrderedSpan && (await this.mayHaveSpan())) break;
        // The first batch of a watch in the present is empty, and gives its starting point.
        if (this.savedTs === undefined) this.unbrokenSinceTs = ts;
        const afterTs = this.savedTs ?? this.advanceTo(ts);
        this.readTs = ts;
        const page = encodeChanges(changes);
        pages.push(page);
        bytes += page.length;
        if (!isDue && bytes < SEGMENT_BYTES) continue;
        isDue = false;
        const isNeeded = bytes > 0 || afterTs <= this.fullTs || ts - afterTs >= ticksOf(IDLE_SEGMENT_MS);
        if (isNeeded) await this.save(afterTs, ts, pages);
        [pages, bytes] = [[], 0];
        if (this.hasFull && ts >= this.fullTs) this.options.report({ kind: 'current', ts });
      }
      if (this.savedTs !== undefined && this.readTs !== undefined) await this.save(this.savedTs, this.readTs, pages);
    } finally {
      cancelTick();
    }
  }

  private mayHaveSpan(): Promise<boolean> {
    const { signal } = this.ending;
    return this.client.spans.exists({ ...UNLIMITED, signal }).catch((error: unknown) => {
      if (signal.aborted) return true;
      throw error;
    });
  }

  private async save(afterTs: Timestamp, throughTs: Timestamp, pages: readonly Buffer[]): Promise<void> {
    if (throughTs <= afterTs) return;
    await writeSegment(this.folder, this.clusterId, { afterTs, throughTs }, pages);
    this.advanceTo(throughTs);
  }

  private advanceTo(ts: Timestamp): Timestamp {
    const before = this.hold;
    this.hold = this.client.holds.hold(ts);
    before?.release();
    this.savedTs = ts;
    return ts;
  }

  private get hasFull(): boolean {
    return this.fullTs >= this.unbrokenSinceTs;
  }

  private async saveFullIfDue(): Promise<void> {
    const { client, folder, readTs } = this;
    const { fullEveryMs, keepMs, report } = this.options;
    if (readTs === undefined || (this.hasFull && readTs - this.fullTs < ticksOf(fullEveryMs))) return;
    const { saveFull = (into, onProgress) => saveBackup(client, into, { onProgress }) } = this.options;
    const into = withPrefix(folder, fullPrefix(await client.timestamps.next()));
    report({ kind: 'full-begun' });
    const manifest = await saveFull(into, () => this.ending.signal.throwIfAborted());
    this.fullTs = manifest.timestamp;
    report({ kind: 'full-saved', manifest });
    await prune(folder, keepMs === undefined ? 0n : manifest.timestamp - ticksOf(keepMs));
  }
}

async function checkFolder(folder: BackupFolder, catalog: Catalog, clusterId: string): Promise<void> {
  const { files, fulls, lastSegment } = catalog;
  const isOwn = (file: string): boolean =>
    (fullPrefixOf(file) ?? segmentNamed(file.replace(UNFINISHED, ''))) !== undefined;
  if (files.length > 0 && !files.some(isOwn))
    throw new SynodError('already-exists', 'the folder has other files; name a new folder, or one that was followed');
  const owners = [fulls.at(-1)?.manifest.clusterId, lastSegment && (await readSegment(folder, lastSegment)).clusterId];
  const other = owners.find((owner) => owner !== undefined && owner !== clusterId);
  if (other === undefined) return;
  throw new SynodError(
    'failed-precondition',
    `the folder follows cluster ${other}, and this is cluster ${clusterId}; name a new folder`,
  );
}

function isInterruption(error: unknown): error is SynodError {
  if (!(error instanceof SynodError) || error.details.reason === 'other-cluster') return false;
  return ['unavailable', 'overloaded', 'expired', 'disputed'].includes(error.kind);
}

function ticksOf(ms: number): Timestamp {
  return BigInt(ms) << LOGICAL_BITS;
}
