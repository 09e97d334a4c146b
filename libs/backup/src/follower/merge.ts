import type { Timestamp } from '@synod/two-phase-commit';
import type { Catalog } from '../catalog/catalog';
import { readChanges } from '../catalog/changes';
import { CHANGES, namesBetween, SLICE_NAMES } from '../catalog/names';
import {
  type ChangePage,
  changePage,
  fileOf,
  type ListedSegment,
  readSegment,
  SEGMENT_BYTES,
  segmentsIn,
  SPAN_MAX,
  writeSegment,
} from '../catalog/segment';
import { UNFINISHED } from '../files';
import type { FollowContext } from './options';
import type { Removals } from './removals';

interface MergeContext extends Pick<FollowContext, 'clusterId' | 'mergeCount'> {
  readonly catalog: Catalog;
  readonly removals: Pick<Removals, 'remove'>;
}

/** Segments that cover a time without a gap, and fit into one. */
interface Group {
  readonly afterTs: Timestamp;
  throughTs: Timestamp;
  bytes: number;
  readonly segments: ListedSegment[];
}

/** Default of `mergeCount`. With the default interval, a change is rewritten at most four times. */
const MERGE_COUNT = 200;
/** Number of segments below which a merge saves too few files for the bytes that it copies. */
const GROUP_COUNT_MIN = 4;

/**
 * Merges the small segments that begin in the time `[fromTs, beforeTs)`, at most one slice of them. A merged segment keeps every change
 * with its version, so no moment is lost.
 * @returns the timestamp at which the next call continues, and whether the slice has left work
 */
export async function mergeSegments(
  context: MergeContext,
  fromTs: Timestamp,
  beforeTs: Timestamp,
): Promise<{ readonly nextTs: Timestamp; readonly hasMore: boolean }> {
  const { catalog, removals, mergeCount = MERGE_COUNT } = context;
  const files = await catalog.folder.list({ ...namesBetween(CHANGES, fromTs, beforeTs - 1n), limit: SLICE_NAMES });
  await removals.remove(files.filter(({ name }) => name.endsWith(UNFINISHED)));
  // The last segment stays, so that a listing during the merge never takes an earlier moment for the latest.
  const segments = segmentsIn(files).filter(({ throughTs }) => throughTs < beforeTs);
  const groups = groupsOf(segments.filter((segment) => !catalog.isBad(segment)));
  const bad = segments.filter((segment) => catalog.isBad(segment));
  for (const group of groups) {
    const replaced = bad.filter(({ afterTs, throughTs }) => group.afterTs <= afterTs && throughTs <= group.throughTs);
    // The last group still grows.
    const countMin = group === groups.at(-1) ? mergeCount : GROUP_COUNT_MIN;
    if (group.segments.length >= countMin || replaced.length > 0) await merge(context, group, replaced);
  }
  const hasMore = files.length === SLICE_NAMES;
  // A slice without a usable segment must not be listed for ever.
  return { nextTs: groups.at(-1)?.afterTs ?? segments.at(-1)?.afterTs ?? fromTs, hasMore };
}

function groupsOf(segments: readonly ListedSegment[]): Group[] {
  const groups: Group[] = [];
  for (const segment of segments) {
    const { afterTs, throughTs, bytes } = segment;
    const group = groups.at(-1);
    // An interrupted merge leaves segments inside the merged one.
    if (group !== undefined && throughTs <= group.throughTs) group.segments.push(segment);
    else if (group !== undefined && continues(group, segment)) {
      group.segments.push(segment);
      group.throughTs = throughTs;
      group.bytes += bytes;
    } else groups.push({ afterTs, throughTs, bytes, segments: [segment] });
  }
  return groups;
}

function continues(group: Group, { afterTs, throughTs, bytes }: ListedSegment): boolean {
  return afterTs <= group.throughTs && throughTs - group.afterTs <= SPAN_MAX && group.bytes + bytes <= SEGMENT_BYTES;
}

/**
 * Replaces a group, and the bad segments in its time, by one segment. Invariant `merges-lose-no-moment`: a segment goes only after a
 * longer one that contains it was written and read back. So two followers cannot remove each other's last copy.
 */
async function merge(
  { catalog, removals, clusterId }: MergeContext,
  group: Group,
  bad: readonly ListedSegment[],
): Promise<void> {
  const { folder } = catalog;
  const { afterTs, throughTs: untilTs } = group;
  const pages: ChangePage[] = [];
  const wanted = { clusterId, afterTs, untilTs, segments: catalog.link(group.segments, afterTs) };
  const reachedTs = await readChanges(catalog, wanted, (changes) => {
    pages.push(changePage(changes));
  });
  if (reachedTs < untilTs) return;
  const merged = fileOf(group);
  const obsolete = [...group.segments, ...bad].filter(({ name }) => name !== merged);
  // After an interrupted merge, the merged segment may be the only copy, and must not be overwritten. If none of the small ones is gone,
  // its name may not be durable yet, so it is written again.
  const isOnlyCopy =
    wanted.segments[0]?.name === merged && catalog.link(obsolete, afterTs).at(-1)?.throughTs !== untilTs;
  if (!isOnlyCopy) await writeSegment(folder, clusterId, group, pages);
  await readSegment(folder, group);
  catalog.damage.delete(merged);
  await removals.remove(obsolete);
}
