import { slotsOf, type Span } from '@synod/messages';
import type { ShardReport } from '../store-records';
import { presentSpans, type SpanPlacement } from './spans';
import type { StoreState } from './store-state';

/** State of the store, with the descriptors from which the spans of its shards follow. */
export interface SpannedState extends StoreState {
  readonly descriptors: readonly SpanPlacement[];
}

/** Shard as an operator sees it. */
export interface ShardOutline {
  readonly shard: number;
  /** Span that the shard owns, or will own after its split. */
  readonly span: Span;
  /** First slot and the slot after the last; undefined for an ordered shard. */
  readonly slots: readonly [number, number] | undefined;
  /** Parent of the shard, while their split is unfinished. */
  readonly splitsFrom: number | undefined;
  readonly report: ShardReport;
}

/** Returns all shards, by number. */
export function outlineShards({ shards, descriptors }: SpannedState): ShardOutline[] {
  const hashedCount = shards.length - descriptors.length;
  const spans = presentSpans(hashedCount, descriptors);
  return shards.map(({ report }, shard) => {
    const descriptor = descriptors[shard - hashedCount];
    const span = (spans[shard] ?? descriptor) as Span;
    const splitsFrom = descriptor?.pending === true ? descriptor.parent : undefined;
    return { shard, span, slots: slotsOf(span), splitsFrom, report };
  });
}

/** Compares shards by their spans, the hashed shards first. */
export function bySpan(a: ShardOutline, b: ShardOutline): number {
  return Number(a.slots === undefined) - Number(b.slots === undefined) || (a.span.start < b.span.start ? -1 : 1);
}
