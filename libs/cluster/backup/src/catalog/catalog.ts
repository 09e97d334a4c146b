import { SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { type BackupFolder, withPrefix } from '../files';
import { type Manifest, MANIFEST_FILE, readManifest } from '../manifest';
import { type Segment, segmentNamed, sortable } from './segment';

/** Full backup in a followed folder. Its files are those of any backup, after a prefix. */
export interface Full {
  readonly prefix: string;
  readonly folder: BackupFolder;
  readonly manifest: Manifest;
}

/** Span of time, with both ends, to whose every moment the store can be restored. */
export interface Window {
  readonly fromTs: Timestamp;
  readonly throughTs: Timestamp;
}

/** Files from which the store of one moment follows. */
export interface Moment {
  readonly ts: Timestamp;
  readonly full: Full;
  /** Segments from the full backup to the moment, in order. They may overlap. */
  readonly segments: readonly Segment[];
}

const FULL_PREFIX = /^full-\d{19}-/;

/** Returns the prefix for the files of a full backup that begins at `ts`. */
export function fullPrefix(ts: Timestamp): string {
  return `full-${sortable(ts)}-`;
}

/** Returns undefined for a file of no full backup. */
export function fullPrefixOf(file: string): string | undefined {
  return FULL_PREFIX.exec(file)?.[0];
}

/** Reports whether a folder was written by `followBackup`. */
export async function isFollowed(folder: BackupFolder): Promise<boolean> {
  return (await folder.list('')).some((file) => (fullPrefixOf(file) ?? segmentNamed(file)) !== undefined);
}

/** Contents of a followed folder, from one listing and the manifests. */
export class Catalog {
  private constructor(
    readonly files: readonly string[],
    /** Finished full backups, oldest first. */
    readonly fulls: readonly Full[],
    /** Errors of the full backups whose manifests are damaged. An earlier full backup may stand in for them. */
    readonly damage: readonly SynodError[],
    /** Segments in the order of their beginnings. */
    readonly segments: readonly Segment[],
  ) {}

  static async read(place: BackupFolder): Promise<Catalog> {
    const files = (await place.list('')).toSorted();
    const fulls: Full[] = [];
    const damage: SynodError[] = [];
    for (const file of files) {
      const prefix = fullPrefixOf(file);
      if (prefix === undefined || file !== prefix + MANIFEST_FILE) continue;
      const folder = withPrefix(place, prefix);
      try {
        fulls.push({ prefix, folder, manifest: await readManifest(folder) });
      } catch (error) {
        if (!(error instanceof SynodError) || error.kind !== 'corrupt') throw error;
        damage.push(inFull(prefix, error));
      }
    }
    fulls.sort((a, b) => Number(a.manifest.timestamp - b.manifest.timestamp));
    const segments = files.flatMap((file) => segmentNamed(file) ?? []);
    return new Catalog(files, fulls, damage, segments);
  }

  /** Segment that ends last. */
  get lastSegment(): Segment | undefined {
    let last: Segment | undefined;
    for (const segment of this.segments) if (segment.throughTs > (last?.throughTs ?? 0n)) last = segment;
    return last;
  }

  /** Returns the windows, oldest first. The time between two of them is a gap. */
  windows(): Window[] {
    const windows: Window[] = [];
    for (const { timestamp: fromTs } of this.fulls.map(({ manifest }) => manifest)) {
      if (fromTs <= (windows.at(-1)?.throughTs ?? -1n)) continue;
      windows.push({ fromTs, throughTs: this.chainAfter(fromTs).at(-1)?.throughTs ?? fromTs });
    }
    return windows;
  }

  /** Returns undefined unless the folder has every change from a full backup up to `ts` (invariant `gaps-are-never-restored`). */
  moment(ts: Timestamp): Moment | undefined {
    const full = this.fulls.findLast(({ manifest }) => manifest.timestamp <= ts);
    if (full === undefined) return undefined;
    const segments = this.chainAfter(full.manifest.timestamp, ts);
    const reachedTs = segments.at(-1)?.throughTs ?? full.manifest.timestamp;
    return reachedTs >= ts ? { ts, full, segments } : undefined;
  }

  /** Returns the segments that follow a timestamp without a gap, up to the one that contains `untilTs`. */
  private chainAfter(ts: Timestamp, untilTs?: Timestamp): Segment[] {
    const chain: Segment[] = [];
    let reachedTs = ts;
    for (const segment of this.segments) {
      if (segment.afterTs > reachedTs || (untilTs !== undefined && reachedTs >= untilTs)) break;
      if (segment.throughTs <= reachedTs) continue;
      chain.push(segment);
      reachedTs = segment.throughTs;
    }
    return chain;
  }
}

/** Adds to an error about a file of a full backup which backup that is. */
export function inFull(prefix: string, error: SynodError): SynodError {
  return new SynodError(error.kind, `in the files ${prefix}*, ${error.message}`, { cause: error });
}
