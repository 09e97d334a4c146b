import type { Timestamp } from '@synod/two-phase-commit';
import type { Catalog, Full } from '../catalog/catalog';
import { listLeaps } from '../catalog/coordination-segments';
import { CHANGES, COORDINATION, FULL, namesBetween, SLICE_NAMES, slicesOf } from '../catalog/names';
import { segmentsIn } from '../catalog/segment';
import { isIntact } from '../catalog/verify';
import { MANIFEST_FILE } from '../manifest';
import type { Removals } from './removals';

/**
 * Returns the oldest full backup that the moments from `sinceTs` on need. Invariant `an-intact-backup-stays`: a full backup goes only
 * after every byte of a later one was checked.
 * @param known result of the previous call, which is not read again
 */
export async function oldestNeeded(catalog: Catalog, sinceTs: Timestamp, known?: Full): Promise<Full | undefined> {
  const firstTs = await catalog.firstTs(FULL);
  if (firstTs === undefined || firstTs > sinceTs) return undefined;
  for await (const listed of catalog.fulls(sinceTs)) {
    if (listed.prefix === known?.prefix && !catalog.damage.has(listed.prefix)) return known;
    const full = await catalog.open(listed);
    if (full === undefined || full.manifest.timestamp > sinceTs) continue;
    if (listed.beganTs === firstTs || (await isIntact(catalog, full))) return full;
  }
  return undefined;
}

/** Removes the files before a full backup; of the segments, at most one slice. */
export async function prune(
  { folder, coordination }: Catalog,
  removals: Removals,
  { prefix, manifest }: Full,
): Promise<void> {
  for await (const files of slicesOf(folder, { prefix: FULL, before: prefix })) {
    // Manifests go first, so that a reader finds no backup that claims to be complete.
    await removals.remove(files.filter(({ name }) => name.endsWith(MANIFEST_FILE)));
    await removals.remove(files.filter(({ name }) => !name.endsWith(MANIFEST_FILE)));
  }
  const range = { ...namesBetween(CHANGES, 0n, manifest.timestamp), limit: SLICE_NAMES };
  const ofCoordination = [
    ...segmentsIn(await coordination.folder.list(range)),
    ...(await listLeaps(coordination.folder)),
  ];
  const spans = [
    ...segmentsIn(await folder.list(range)),
    ...ofCoordination.map((span) => ({ ...span, name: COORDINATION + span.name })),
  ];
  await removals.remove(spans.filter(({ throughTs }) => throughTs <= manifest.timestamp));
}

/** Removes the unfinished full backups that follow the last finished one. */
export async function removeUnfinishedFulls(catalog: Catalog, removals: Removals): Promise<void> {
  for await (const { prefix, isFinished } of catalog.fulls()) {
    if (isFinished) return;
    const files = await catalog.folder.list({ prefix });
    // During a takeover, the other follower may have finished it just now.
    if (files.every(({ name }) => name !== prefix + MANIFEST_FILE)) await removals.remove(files);
  }
}
