import { type Span, spanOfRoot } from '@synod/messages';
import * as z from 'zod';
import { codec, type MetadataCodec, name, reserved, type ShardPlacement } from '../metadata';

/**
 * Descriptor of a shard that was founded in a running cluster, with its first span and its initial members. The first such shard is the
 * ordered root, and all others come from splits. They have no record under `placement/`.
 */
export interface SpanPlacement extends ShardPlacement, Span {
  /** Shard from whose end the span is cut. */
  readonly parent?: number | undefined;
  /** Whether the split is unfinished. The descriptor is then the order to split, and requests still go to the parent. */
  readonly pending?: boolean | undefined;
}

export function spansPrefix(): Buffer {
  return reserved('store/spans/');
}

export function spanKey(shard: number): Buffer {
  return reserved(`store/spans/${String(shard).padStart(5, '0')}`);
}

export const spanCodec: MetadataCodec<SpanPlacement> = codec(
  z.object({
    shard: z.int().min(1).max(0xffff),
    version: z.int().min(1),
    members: z.array(z.object({ replicaId: z.int().min(1), nodeId: name, incarnation: name })).min(1),
    start: z.string(),
    end: z.string(),
    parent: z.int().min(0).optional(),
    pending: z.boolean().optional(),
  }),
);

/** Returns all descriptors. Their numbers follow those of the hashed roots without a gap. */
export function spansAfter(
  hashedCount: number,
  records: { spanOf(shard: number): SpanPlacement | undefined },
): SpanPlacement[] {
  const spans: SpanPlacement[] = [];
  for (let span = records.spanOf(hashedCount); span !== undefined; span = records.spanOf(hashedCount + spans.length))
    spans.push(span);
  return spans;
}

/** Returns the present span of each shard, by number; undefined for the child of an unfinished split. */
export function presentSpans(hashedCount: number, descriptors: readonly SpanPlacement[]): (Span | undefined)[] {
  const spans: (Span | undefined)[] = Array.from({ length: hashedCount }, (_, root) => spanOfRoot(root, hashedCount));
  for (const { start, end, parent, pending } of descriptors) {
    spans.push(pending === true ? undefined : { start, end });
    if (pending !== true && parent !== undefined) spans[parent] = { start: (spans[parent] as Span).start, end: start };
  }
  return spans;
}
