import { BadFile, MissingFile } from '../files';
import { MANIFEST_FILE } from '../manifest';
import type { OnProgress } from '../progress';
import { verifyFiles } from '../verify';
import { readAhead } from '../workers';
import type { Catalog, Full } from './catalog';
import { CHANGES, namesBetween, slicesOf } from './names';
import { type ListedSegment, readSegment, segmentsIn } from './segment';
import { type Coverage, finishedFulls, wholeCoverage } from './windows';

/** Reads all files of a full backup, and reports whether their checksums are right. */
export async function isIntact(catalog: Catalog, full: Full, onProgress?: OnProgress): Promise<boolean> {
  const verify = (): Promise<boolean> => verifyFiles(full.folder, full.manifest, onProgress).then(() => true);
  return (await catalog.attempt(full, verify)) === true;
}

/**
 * Reads all files of a followed folder, and notes the bad ones in the catalog. A missing segment shows only as a gap.
 * @returns the moments that the intact files can restore
 */
export async function verifyFollowed(catalog: Catalog, onProgress?: OnProgress): Promise<Coverage> {
  const { folder } = catalog;
  for (const listed of await finishedFulls(catalog)) {
    const full = await catalog.open(listed);
    if (full !== undefined && (await isIntact(catalog, full, onProgress))) continue;
    const wasPruned = (await folder.list({ prefix: listed.prefix + MANIFEST_FILE })).length === 0;
    if (wasPruned) catalog.damage.delete(listed.prefix);
  }
  for (const each of [catalog, catalog.coordination])
    for await (const files of slicesOf(each.folder, namesBetween(CHANGES, 0n)))
      await verifySegments(each, segmentsIn(files), onProgress);
  return wholeCoverage(catalog);
}

/** Verifies segments. For those that a follower merges meanwhile, verifies the merged ones. */
async function verifySegments(
  catalog: Catalog,
  segments: readonly ListedSegment[],
  onProgress?: OnProgress,
): Promise<void> {
  const vanished: ListedSegment[] = [];
  const check = (segment: ListedSegment): Promise<{ segment: ListedSegment; error?: Error }> =>
    readSegment(catalog.folder, segment).then(
      () => ({ segment }),
      (error: unknown) => ({ segment, error: error as Error }),
    );
  let doneCount = 0;
  for await (const { segment, error } of readAhead(segments, check)) {
    onProgress?.({ phase: 'reading', fraction: doneCount++ / segments.length });
    if (error instanceof MissingFile) vanished.push(segment);
    else if (error instanceof BadFile) catalog.note(error);
    else if (error !== undefined) throw error;
  }
  if (vanished[0] === undefined) return;
  const present = await catalog.segmentsAround(vanished[0].afterTs, vanished.at(-1)?.afterTs);
  const [tried, missing] = [namesOf(segments), namesOf(vanished)];
  for (const { name } of present) if (missing.has(name)) catalog.note(new MissingFile(name));
  await verifySegments(
    catalog,
    present.filter(({ name }) => !tried.has(name) && !catalog.damage.has(name)),
  );
}

function namesOf(segments: readonly ListedSegment[]): Set<string> {
  return new Set(segments.map(({ name }) => name));
}
