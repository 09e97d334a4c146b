import {
  type DroppedKeys,
  overlapOf,
  type Row,
  type ScanRange,
  slotsOf,
  spanOfRoot,
  spanOwns,
  contains,
} from '@synod/messages';
import type { ShardMap } from '@synod/routing';
import type { ShardId } from '@synod/two-phase-commit';

/** Rows that a scan reads. */
export interface Scope {
  readonly range: ScanRange;
  readonly roots: readonly ShardId[];
}

/** Returns a scan that meets all keys of some drops, and few others. */
export function scopeOf({ roots, hashedCount }: ShardMap, drops: readonly DroppedKeys[]): Scope {
  const ranges = drops.map(rangeOf);
  const hasDrop = (root: ShardId): boolean => {
    const { start, end } = spanOfRoot(root, hashedCount);
    return drops.some(({ span }) => start <= span.start && span.start < end);
  };
  const start = ranges.map((range) => range.start).reduce((a, b) => (a.compare(b) < 0 ? a : b));
  const end = ranges
    .map((range) => range.end)
    .reduce((a, b) => (a.length === 0 || (b.length > 0 && a.compare(b) > 0) ? a : b));
  return { range: { start, end }, roots: roots.filter(hasDrop) };
}

function rangeOf(drop: DroppedKeys): ScanRange {
  const { span } = drop;
  if (slotsOf(span) !== undefined) return drop;
  const owned = { start: Buffer.from(span.start, 'latin1'), end: Buffer.from(span.end, 'latin1') };
  return overlapOf(drop, owned) ?? { start: drop.start, end: drop.start };
}

/** Reports whether a key lies in the range and the span of a drop. */
export function isInDrop(drop: DroppedKeys, key: Buffer): boolean {
  return contains(drop, key) && spanOwns(drop.span, key);
}

/** Reports whether a drop deletes a row that was there just before it. */
export function isDropped(drop: DroppedKeys, { key, version }: Pick<Row, 'key' | 'version'>): boolean {
  return version <= drop.upTo && isInDrop(drop, key);
}
