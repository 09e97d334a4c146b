// A commit names at most 100 ranges, so a transaction with more merges neighbours into wider ones. Invariant `merged-ranges-cover-the-reads`:
// each key that was scanned lies in a merged range with the same shards or more. A write into a closed gap is a needless conflict, and no
// conflict is lost.
import {
  definitionKeyOf,
  isOrderedKey,
  isWithinOneTag,
  Namespace,
  QUEUES_PREFIX,
  type ReadRange,
  type ScanRange,
  subjectOf,
  TRANSACTION_RANGES_MAX,
} from '@synod/messages';
import { compareBytes, prefixEnd } from '@synod/runtime';

/** Reports whether the user of a transaction has the right to scan a range. */
export type MayScan = (range: ScanRange) => boolean;

/** Keys within which ranges may merge: a collection, a queue, or a stretch of one namespace's `kv`. */
interface Area {
  readonly name: string;
  /** Length of the beginning that all its keys share. */
  readonly prefixLength: number;
}

/** Keys that lie between a range and the one before it, and were not read. */
interface Gap {
  readonly before: ReadRange;
  /** Whether closing the gap may add all hashed shards to the commit. */
  readonly spreads: boolean;
  /** Number of bytes that its two ends share within their area. The more, the fewer keys are likely to lie between. */
  readonly sharedLength: number;
}

/** Beginnings of Synod's own rows among the keys of `kv`. They change all the time, and belong to others. */
const FENCES = ['\0synod/', QUEUES_PREFIX].map((text) => Buffer.from(text));

/**
 * Merges ranges of one snapshot until a commit can name them, the narrowest gaps first. Closes no gap between two areas, and none that
 * `mayScan` refuses, so the result may still be too long.
 */
export function mergedRanges(ranges: readonly ReadRange[], mayScan: MayScan): ReadRange[] {
  const areas = byArea(ranges).map(({ area, members }) => ({ area, members: withoutOverlaps(members) }));
  const surplus = areas.reduce((sum, { members }) => sum + members.length, -TRANSACTION_RANGES_MAX);
  const gaps = areas.flatMap(({ area, members }) => gapsIn(area, members, mayScan));
  gaps.sort((a, b) => Number(a.spreads) - Number(b.spreads) || b.sharedLength - a.sharedLength);
  const closed = new Set(gaps.slice(0, Math.max(0, surplus)).map(({ before }) => before));
  return areas.flatMap(({ members }) => joinWhere(members, (_, next) => closed.has(next)));
}

/** Returns the union of two ranges that touch; undefined if it would lie in other shards than they do, or might need another right. */
export function joinedRange(a: ReadRange, b: ReadRange): ReadRange | undefined {
  const [low, high] = a.end.equals(b.start) ? [a, b] : [b, a];
  const joined = { ...low, end: high.end };
  const fits = (part: ReadRange): boolean => !isEmpty(part) && isOrderedKey(part.start) === isOrderedKey(joined.start);
  const widens = isWithinOneTag(low) && isWithinOneTag(high) && !isWithinOneTag(joined);
  // The prefixes `user1` and `user2` touch, and may have a right each. One right covers a whole collection.
  const endsPrefix = !isOrderedKey(low.start) && prefixEnd(low.start.subarray(0, low.end.length))?.equals(low.end);
  return fits(low) && fits(high) && !widens && endsPrefix !== true ? joined : undefined;
}

function byArea(ranges: readonly ReadRange[]): { area: Area; members: ReadRange[] }[] {
  const groups = new Map<string, { area: Area; members: ReadRange[] }>();
  for (const range of ranges) {
    if (isEmpty(range)) continue;
    const area = areaOf(range.start);
    const group = groups.get(area.name) ?? { area, members: [] };
    group.members.push(range);
    groups.set(area.name, group);
  }
  return [...groups.values()];
}

function areaOf(key: Buffer): Area {
  const under = (prefix: Buffer): Area => ({ name: `under ${prefix.toString('latin1')}`, prefixLength: prefix.length });
  if (isOrderedKey(key)) return under(definitionKeyOf(key) ?? key);
  const { kind, prefixLength } = subjectOf(key);
  if (kind !== 'keys') return under(kind === 'queue' ? key.subarray(0, prefixLength) : key);
  const { name, keys } = Namespace.ofKey(key);
  const stretch = FENCES.filter((fence) => fence.compare(keys.remove(key)) < 0).length;
  return { name: `stretch ${stretch} of ${name}`, prefixLength: keys.bytes.length };
}

/** Sorts ranges, and joins those that share a key. Rights are granted on prefixes, so the wider of their two rights covers the union. */
function withoutOverlaps(ranges: ReadRange[]): ReadRange[] {
  ranges.sort((a, b) => compareBytes(a.start, b.start));
  return joinWhere(ranges, (last, next) => next.start.compare(last.end) < 0);
}

/** @param sorted ranges in the order of their starts */
function joinWhere(sorted: readonly ReadRange[], joins: (last: ReadRange, next: ReadRange) => boolean): ReadRange[] {
  const joined: ReadRange[] = [];
  for (const next of sorted) {
    const last = joined.at(-1);
    if (last === undefined || !joins(last, next)) joined.push(next);
    else if (last.end.compare(next.end) < 0) joined[joined.length - 1] = { ...last, end: next.end };
  }
  return joined;
}

/** Returns the gaps that may be closed. Two neighbouring gaps share a range, so one right covers both if each has one. */
function gapsIn({ prefixLength }: Area, sorted: readonly ReadRange[], mayScan: MayScan): Gap[] {
  return sorted.slice(1).flatMap((high, at) => {
    const low = sorted[at] as ReadRange;
    const union = { start: low.start, end: high.end };
    // Whoever queries a collection reads its definition, and so has a right to all its rows.
    if (!isOrderedKey(low.start) && !mayScan(union)) return [];
    const spreads = isWithinOneTag(low) && !isWithinOneTag(union);
    return { before: high, spreads, sharedLength: sharedLengthOf(low.end, high.start) - prefixLength };
  });
}

function sharedLengthOf(a: Buffer, b: Buffer): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}

function isEmpty({ start, end }: ScanRange): boolean {
  return start.compare(end) >= 0;
}
