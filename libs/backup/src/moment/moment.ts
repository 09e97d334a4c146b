import type { StoreClient } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Catalog, Full } from '../catalog/catalog';
import { readChanges } from '../catalog/changes';
import { CHANGES } from '../catalog/names';
import type { BackupFolder } from '../files';
import { readManifest } from '../manifest';
import type { OnProgress } from '../progress';
import { type Restored, type RestoreRest, type SourcePart, writeParts } from '../restore';
import { RestoreMarker } from '../restore-marker';
import { CoordinationGap, followedCoordination } from './coordination-moment';
import { RowJoin, type RowOptions, type Rows } from './moment-rows';

/** Contents of the store at one timestamp, from files whose checksums were right. */
export interface Moment extends Rows {
  readonly timestamp: Timestamp;
  readonly full: Pick<Full, 'folder' | 'manifest'>;
  readonly restoreRest?: Awaited<ReturnType<RestoreRest>>;
}

export interface MomentOptions extends RowOptions {
  /** Moment to read; by default the end of the latest changes. */
  readonly atTs?: Timestamp | undefined;
  readonly rest?: RestoreRest | undefined;
}

/**
 * Reads one moment of a followed folder from the last full backup before it, and the changes since. If that full backup is bad, adds
 * the changes since the one before, and so on. Never takes an earlier moment instead.
 * @returns undefined if the intact files do not have the moment; the catalog then knows the bad files
 */
export async function openMoment(catalog: Catalog, options: MomentOptions): Promise<Moment | undefined> {
  const { atTs, rest, onProgress } = options;
  const join = new RowJoin(options);
  let timestamp = atTs;
  /** Timestamp after which the join has all changes. */
  let joinedTs = atTs;
  /** Beginning of the newest full backup. Even if it is bad, the latest moment is no earlier. */
  let newestTs: Timestamp | undefined;
  let owner: string | undefined;
  for await (const listed of catalog.fulls(atTs)) {
    if (listed.isFinished) newestTs ??= listed.beganTs;
    const full = await catalog.open(listed);
    if (full === undefined || (joinedTs !== undefined && full.manifest.timestamp > joinedTs)) continue;
    const { clusterId, timestamp: afterTs } = full.manifest;
    owner ??= clusterId;
    const chain = await catalog.chain(afterTs, joinedTs);
    const untilTs = joinedTs ?? chain.lastTs;
    timestamp ??= untilTs;
    // An earlier full backup would meet the same gap.
    if (chain.throughTs < untilTs || timestamp < (newestTs ?? 0n) || clusterId !== owner) return undefined;
    const add = join.prependSpan();
    const reachedTs = await readChanges(catalog, { ...chain, clusterId, untilTs }, (changes, ts) => {
      onProgress?.({ phase: 'reading', fraction: Number(ts - afterTs) / Number(untilTs - afterTs) });
      return add(changes);
    });
    if (reachedTs < untilTs) return undefined;
    joinedTs = afterTs;
    const momentTs = timestamp;
    const coordination = (): ReturnType<typeof followedCoordination> => {
      // The snapshot of an earlier release must not stand in for a bad one that was exact.
      const standsIn = listed.beganTs !== newestTs && catalog.damage.size > 0;
      return full.manifest.cut === undefined && standsIn
        ? refuseIfPromised(catalog, momentTs)
        : followedCoordination(catalog, full.manifest, momentTs);
    };
    const read = await catalog.attempt(full, async () => ({
      restoreRest: await rest?.(full.manifest, full.folder, coordination),
      ...(await join.finish(full)),
    }));
    if (read !== undefined) return { timestamp, full, ...read };
  }
  return undefined;
}

/** @throws {CoordinationGap} if a follower has saved changes of the coordination service before a moment */
async function refuseIfPromised({ coordination }: Catalog, atTs: Timestamp): Promise<undefined> {
  if (((await coordination.firstTs(CHANGES)) ?? atTs) < atTs) throw new CoordinationGap();
}

/** Reads the only moment of a backup of `saveBackup`. @throws {BadFile} */
export async function openSaved(folder: BackupFolder, options: RowOptions): Promise<Moment> {
  const full = { folder, manifest: await readManifest(folder) };
  return { timestamp: full.manifest.timestamp, full, ...(await new RowJoin(options).finish(full)) };
}

/** Restores a moment, as `restoreBackup` restores a backup. */
export function restoreMoment(client: StoreClient, moment: Moment, onProgress?: OnProgress): Promise<Restored> {
  const { timestamp, full, pages, restoreRest } = moment;
  async function* parts(): AsyncGenerator<SourcePart> {
    for await (const { rows, fraction } of pages())
      yield { keyCount: rows.length, fraction, read: () => Promise.resolve(rows.values()) };
  }
  const marker = new RestoreMarker(client, full.manifest, moment);
  return writeParts(client, { timestamp, marker, parts, restoreRest }, onProgress);
}
