import type { Timestamp } from '@synod/two-phase-commit';
import { type BackupFolder, BadFile, type ListedFile, withPrefix } from '../files';
import { type Manifest, MANIFEST_FILE, readManifest } from '../manifest';
import { beginningOf, CHANGES, COORDINATION, FULL, fullPrefix, type Kind, namesBetween, ticksOf } from './names';
import { type ListedSegment, SEGMENT_BYTES_MIN, segmentsIn, SPAN_MAX } from './segment';

/** Files of one full backup in a followed folder. They are those of any backup, after a prefix. */
export interface ListedFull {
  readonly prefix: string;
  /** Timestamp in the prefix. The backup shows a moment just after it. */
  readonly beganTs: Timestamp;
  /** Whether the backup has a manifest. */
  readonly isFinished: boolean;
}

export interface Full {
  readonly prefix: string;
  readonly folder: BackupFolder;
  readonly manifest: Manifest;
}

/** Segments that follow a timestamp without a gap. */
export interface Chain {
  readonly afterTs: Timestamp;
  readonly throughTs: Timestamp;
  /** Segments in order. They may overlap. */
  readonly segments: readonly ListedSegment[];
  /** End of the last listed segment. It exceeds `throughTs` if the chain ends at a gap. */
  readonly lastTs: Timestamp;
}

/** Time in which the first listing looks for a full backup. */
const RECENT = ticksOf(2 * 86_400_000);
/** Factor by which each further listing reaches back. */
const WIDENING = 4n;

/**
 * Index of a followed folder. The names sort by time, so each question lists only the time that it concerns. The catalog remembers
 * nothing but the bad files, because a follower may merge and remove files at any time.
 */
export class Catalog {
  /** Errors of the files that the catalog avoids, by the name of a segment or the prefix of a full backup. */
  readonly damage = new Map<string, BadFile>();
  private ofCoordination: Catalog | undefined;

  /** @param now returns the approximate present, where the search for the latest files begins */
  constructor(
    readonly folder: BackupFolder,
    private readonly now: () => Timestamp,
    private readonly onDamage?: (error: BadFile) => void,
  ) {}

  /** Index of the segments of the coordination service. Their damage is noted here too. */
  get coordination(): Catalog {
    return (this.ofCoordination ??= new Catalog(
      withPrefix(this.folder, COORDINATION),
      this.now,
      ({ file, problem, kind }) => this.note(new BadFile(COORDINATION + file, problem, kind)),
    ));
  }

  /** Reports whether the folder was written by `followBackup`. */
  async isFollowed(): Promise<boolean> {
    return (
      ((await this.firstTs(FULL)) ?? (await this.firstTs(CHANGES)) ?? (await this.coordination.firstTs(CHANGES))) !==
      undefined
    );
  }

  /** Returns the timestamp in the oldest name of a kind. */
  async firstTs(kind: Kind): Promise<Timestamp | undefined> {
    const files = await this.folder.list({ ...namesBetween(kind, 0n), limit: 10 });
    return files.map(({ name }) => beginningOf(name)).find((ts) => ts !== undefined);
  }

  /** Yields the full backups that began up to a timestamp, newest first. */
  async *fulls(untilTs?: Timestamp): AsyncGenerator<ListedFull> {
    for await (const files of this.backwards(FULL, RECENT, untilTs ?? this.now(), untilTs))
      yield* fullsIn(files).toReversed();
  }

  /** Reads the manifest of a full backup. Returns undefined if the backup is unfinished or bad. */
  async open({ prefix, isFinished }: ListedFull): Promise<Full | undefined> {
    if (!isFinished || this.damage.has(prefix)) return undefined;
    const folder = withPrefix(this.folder, prefix);
    return this.attempt({ prefix }, async () => ({ prefix, folder, manifest: await readManifest(folder) }));
  }

  /** Runs work that reads a full backup. If it meets a bad file, notes the damage and returns undefined. */
  async attempt<T>({ prefix }: Pick<Full, 'prefix'>, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof BadFile)) throw error;
      this.note(new BadFile(prefix + error.file, error.problem, error.kind), prefix);
      return undefined;
    }
  }

  /** Reports whether a segment is known to be bad. */
  isBad({ name, bytes }: ListedFile): boolean {
    return bytes < SEGMENT_BYTES_MIN || this.damage.has(name);
  }

  note(error: BadFile, name: string = error.file): void {
    if (this.damage.has(name)) return;
    this.damage.set(name, error);
    this.onDamage?.(error);
  }

  /** Returns the chain from `afterTs` to the segment that contains `untilTs`, or as far as it goes. */
  async chain(afterTs: Timestamp, untilTs?: Timestamp): Promise<Chain> {
    const segments: ListedSegment[] = [];
    let [throughTs, lastTs] = [afterTs, afterTs];
    // A listing that overlaps a merge can miss both the old files and the new one. So a gap counts only if two listings show it.
    let gapTs: Timestamp | undefined;
    while (untilTs === undefined || throughTs < untilTs) {
      const listed = await this.segmentsAround(throughTs, untilTs);
      for (const segment of listed) if (segment.throughTs > lastTs) lastTs = segment.throughTs;
      for (const segment of this.link(listed, throughTs, untilTs)) segments.push(segment);
      throughTs = segments.at(-1)?.throughTs ?? afterTs;
      if (throughTs >= (untilTs ?? lastTs) || throughTs === gapTs) break;
      gapTs = throughTs;
    }
    return { afterTs, throughTs, segments, lastTs };
  }

  /** Returns the segments of a listing that follow a timestamp without a gap (invariant `gaps-are-never-restored`). */
  link(listed: readonly ListedSegment[], afterTs: Timestamp, untilTs?: Timestamp): ListedSegment[] {
    const chain: ListedSegment[] = [];
    let reachedTs = afterTs;
    for (const segment of listed) {
      if (segment.afterTs > reachedTs || (untilTs !== undefined && reachedTs >= untilTs)) break;
      if (segment.throughTs <= reachedTs || this.isBad(segment)) continue;
      chain.push(segment);
      reachedTs = segment.throughTs;
    }
    return chain;
  }

  /** Returns the segments that begin between two timestamps, and the earlier ones that may contain the first timestamp. */
  async segmentsAround(fromTs: Timestamp, untilTs?: Timestamp): Promise<ListedSegment[]> {
    let segments: ListedSegment[] = [];
    // One listing is enough, except for old data: release 0.3.0 wrote segments that are longer than `SPAN_MAX`.
    for await (const files of this.backwards(CHANGES, SPAN_MAX, fromTs, untilTs)) {
      segments = [...segmentsIn(files), ...segments];
      if (segments[0] !== undefined && segments[0].afterTs <= fromTs) break;
    }
    return segments;
  }

  /** Yields listings of ever earlier and longer times. The first one reaches from `span` before `anchorTs` to `untilTs`. */
  private async *backwards(
    kind: Kind,
    span: Timestamp,
    anchorTs: Timestamp,
    untilTs?: Timestamp,
  ): AsyncGenerator<ListedFile[]> {
    yield await this.folder.list(namesBetween(kind, anchorTs - span, untilTs));
    const firstTs = await this.firstTs(kind);
    if (firstTs === undefined) return;
    for (let listed = span; anchorTs - listed > firstTs; listed *= WIDENING)
      yield await this.folder.list(namesBetween(kind, anchorTs - listed * WIDENING, anchorTs - listed - 1n));
  }
}

/** Groups a listing into full backups, oldest first. */
export function fullsIn(files: readonly ListedFile[]): ListedFull[] {
  const fulls = new Map<Timestamp, ListedFull>();
  for (const { name } of files) {
    const beganTs = beginningOf(name);
    if (beganTs === undefined || fulls.get(beganTs)?.isFinished === true) continue;
    const prefix = fullPrefix(beganTs);
    fulls.set(beganTs, { prefix, beganTs, isFinished: name === prefix + MANIFEST_FILE });
  }
  return [...fulls.values()];
}
