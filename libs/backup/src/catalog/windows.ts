import type { Timestamp } from '@synod/two-phase-commit';
import { checkSizes } from '../verify';
import { type Catalog, type Full, fullsIn, type ListedFull } from './catalog';
import { listLeaps } from './coordination-segments';
import { CHANGES, FULL, namesBetween, slicesOf } from './names';
import { type Segment, segmentsIn } from './segment';

/** Span of time, with both ends, to whose every moment the store can be restored. */
export interface Window {
  readonly fromTs: Timestamp;
  readonly throughTs: Timestamp;
}

/** Moments that a followed folder can restore, as far as the names and sizes of its files show. */
export interface Coverage {
  /** Windows, oldest first. The time between two of them is a gap. */
  readonly windows: readonly Window[];
  /** Whether the latest changes follow a gap, so that they cannot be restored. */
  readonly endsInGap: boolean;
  /** Beginning of the oldest full backup, if the time from then to the first window was not examined. */
  readonly uncheckedFromTs?: Timestamp | undefined;
}

/** Number of files up to which a folder is examined whole. S3 lists them in five requests. */
const SMALL_FOLDER_FILES = 5_000;

/** Examines a small folder whole. In a large one, examines only the time from the last complete full backup before `untilTs`. */
export async function recentCoverage(catalog: Catalog, untilTs?: Timestamp): Promise<Coverage> {
  if ((await catalog.folder.list({ limit: SMALL_FOLDER_FILES })).length < SMALL_FOLDER_FILES)
    return wholeCoverage(catalog);
  for await (const listed of catalog.fulls(untilTs)) {
    const fromTs = (await openComplete(catalog, listed))?.manifest.timestamp;
    if (fromTs === undefined) continue;
    const { throughTs, lastTs } = await catalog.chain(fromTs, untilTs);
    const firstTs = await catalog.firstTs(FULL);
    const uncheckedFromTs = firstTs === listed.beganTs ? undefined : firstTs;
    return {
      windows: [{ fromTs, throughTs }],
      endsInGap: untilTs === undefined && lastTs > throughTs,
      uncheckedFromTs,
    };
  }
  return untilTs === undefined ? { windows: [], endsInGap: true } : recentCoverage(catalog);
}

/** Lists all files. Reads only the manifests of the first and the last full backup in each window. */
export async function wholeCoverage(catalog: Catalog): Promise<Coverage> {
  const fulls = await finishedFulls(catalog);
  const { runs, lastTs } = await runsOf(catalog);
  const windows: Window[] = [];
  for (const [index, listed] of fulls.entries()) {
    const [coveredTs, next] = [windows.at(-1)?.throughTs ?? -1n, fulls[index + 1]];
    if (next !== undefined && next.beganTs <= coveredTs) continue;
    const fromTs = (await openComplete(catalog, listed))?.manifest.timestamp;
    if (fromTs === undefined || fromTs <= coveredTs) continue;
    const run = runs.find((each) => each.fromTs <= fromTs && fromTs < each.throughTs);
    windows.push({ fromTs, throughTs: run?.throughTs ?? fromTs });
  }
  return { windows, endsInGap: lastTs > (windows.at(-1)?.throughTs ?? 0n) };
}

/**
 * Returns the spans of some windows in which only the store can be restored, oldest first. Full backups of earlier releases and of the
 * store alone promise no more, so their time is left out.
 */
export async function storeOnlySpans(catalog: Catalog, windows: readonly Window[]): Promise<Segment[]> {
  const spans: Segment[] = [];
  const leaps = await listLeaps(catalog.coordination.folder);
  for (const window of windows) {
    let untilTs = window.throughTs;
    for await (const listed of catalog.fulls(untilTs)) {
      const manifest = (await catalog.open(listed))?.manifest;
      if (manifest === undefined || manifest.timestamp > untilTs) continue;
      const { cut, timestamp } = manifest;
      if (cut !== undefined) {
        const { throughTs: reachedTs } = await catalog.coordination.chain(timestamp, untilTs);
        if (reachedTs < untilTs) spans.push({ afterTs: reachedTs, throughTs: untilTs });
        for (const leap of leaps) {
          const afterTs = leap.afterTs > timestamp ? leap.afterTs : timestamp;
          const throughTs = leap.throughTs <= untilTs ? leap.throughTs - 1n : untilTs;
          if (afterTs < throughTs && afterTs < reachedTs) spans.push({ afterTs, throughTs });
        }
      }
      if (timestamp <= window.fromTs) break;
      untilTs = timestamp - 1n;
    }
  }
  return spans.toSorted((a, b) => Number(a.afterTs - b.afterTs));
}

/** Returns all finished full backups, oldest first. */
export async function finishedFulls({ folder }: Catalog): Promise<ListedFull[]> {
  const fulls: ListedFull[] = [];
  for await (const files of slicesOf(folder, namesBetween(FULL, 0n)))
    for (const full of fullsIn(files)) if (full.isFinished) fulls.push(full);
  return fulls;
}

/** Reports whether all files of a full backup exist with their sizes. */
export async function isComplete(catalog: Catalog, full: Full): Promise<boolean> {
  return (await catalog.attempt(full, () => checkSizes(full.folder, full.manifest).then(() => true))) === true;
}

async function openComplete(catalog: Catalog, listed: ListedFull): Promise<Full | undefined> {
  const full = await catalog.open(listed);
  return full !== undefined && (await isComplete(catalog, full)) ? full : undefined;
}

/** Returns the spans of time that segments cover without a gap, and the end of the last segment. */
async function runsOf(catalog: Catalog): Promise<{ readonly runs: Window[]; readonly lastTs: Timestamp }> {
  const runs: { fromTs: Timestamp; throughTs: Timestamp }[] = [];
  let lastTs = 0n;
  for await (const files of slicesOf(catalog.folder, namesBetween(CHANGES, 0n))) {
    for (const segment of segmentsIn(files)) {
      const { afterTs, throughTs } = segment;
      if (throughTs > lastTs) lastTs = throughTs;
      if (catalog.isBad(segment)) continue;
      const run = runs.at(-1);
      // A merge during the listing looks like a gap.
      if (run !== undefined && run.throughTs < afterTs)
        run.throughTs = (await catalog.chain(run.throughTs, afterTs)).throughTs;
      if (run === undefined || run.throughTs < afterTs) runs.push({ fromTs: afterTs, throughTs });
      else if (throughTs > run.throughTs) run.throughTs = throughTs;
    }
  }
  return { runs, lastTs };
}
