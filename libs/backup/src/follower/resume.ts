import { SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Catalog, Full } from '../catalog/catalog';
import { fullPrefix } from '../catalog/names';
import { readSegment } from '../catalog/segment';
import { BadFile, isEmpty } from '../files';
import { MANIFEST_FILE } from '../manifest';

/** State in which an earlier follower has left a folder. */
export interface Position {
  /** Latest finished full backup, unless its manifest is bad. */
  readonly full: Full | undefined;
  /** End of the last segment, or else the timestamp of the full backup. */
  readonly lastTs: Timestamp | undefined;
}

/** Number of segments that are tried to learn the folder's cluster. */
const OWNER_TRIES = 3;

/** @throws {SynodError} `already-exists` if the folder has files, and none of a follower */
export async function checkFollowable(catalog: Catalog): Promise<void> {
  if (!(await catalog.isFollowed()) && !(await isEmpty(catalog.folder)))
    throw new SynodError('already-exists', 'the folder has other files; name a new folder, or one that was followed');
}

/**
 * @throws {SynodError} `failed-precondition` if the folder is that of another cluster
 * @throws {BadFile} if no file that names the folder's cluster can be read now
 */
export async function findPosition(catalog: Catalog, clusterId: string, nowTs: Timestamp): Promise<Position> {
  const { folder } = catalog;
  const { full, beganTs } = await latestFull(catalog);
  const segments = await catalog.segmentsAround(beganTs ?? nowTs);
  const latest = segments.toSorted((a, b) => Number(a.throughTs - b.throughTs)).slice(-OWNER_TRIES);
  const reads = await Promise.allSettled(
    full === undefined ? latest.map((segment) => readSegment(folder, segment)) : [],
  );
  const owner = full?.manifest.clusterId ?? reads.findLast((read) => read.status === 'fulfilled')?.value.clusterId;
  const errors = reads.map((read) => (read.status === 'rejected' ? (read.reason as BadFile) : undefined));
  if (beganTs !== undefined) errors.push(catalog.damage.get(fullPrefix(beganTs)));
  const unreadable = errors.find((error) => error !== undefined && error.kind !== 'corrupt');
  // Without knowing the owner, the follower could prune the backup of another cluster.
  if (owner === undefined && unreadable !== undefined) throw unreadable;
  if (owner !== undefined && owner !== clusterId) {
    const message = `the folder follows cluster ${owner}, and this is cluster ${clusterId}; name a new folder`;
    throw new SynodError('failed-precondition', message);
  }
  return { full, lastTs: latest.at(-1)?.throughTs ?? full?.manifest.timestamp };
}

async function latestFull(
  catalog: Catalog,
): Promise<{ readonly full?: Full | undefined; readonly beganTs?: Timestamp }> {
  for await (const listed of catalog.fulls()) {
    if (listed.isFinished) return { full: await catalog.open(listed), beganTs: listed.beganTs };
    catalog.note(new BadFile(listed.prefix + MANIFEST_FILE, 'is missing, so that full backup is unfinished'));
  }
  return {};
}
