import type { RequestOf, ScanRange } from '@synod/messages';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardRequestOptions, ShardRouter } from '../pipeline/shard-router';
import type { ShardMap } from '../routing/shard-map';

/** Number of shards that are asked for their size at a time. */
const PARALLEL_MAX = 16;

/** Range of keys with its estimated size. */
export interface SizedRange extends ScanRange {
  readonly bytes: number;
}

/**
 * Divides a range of a root into pieces of about `pieceBytes`, which cover the range whatever the estimates are. If a hashed root has split,
 * its largest heir chooses the bounds for all. Heirs differ in their number of slots, and one may have a large hash tag.
 * @param map may come from another client, because a router that has just been opened has none yet
 */
export async function surveyRoot(
  router: ShardRouter,
  map: ShardMap,
  { shard: root, start, end, limit, pieceBytes }: Omit<RequestOf<'survey'>, 'kind'>,
  options: ShardRequestOptions = {},
): Promise<SizedRange[]> {
  const survey = async (shard: ShardId, bytes: number): Promise<SizedRange[]> => {
    const { pieces } = await router.send({ kind: 'survey', shard, start, end, limit, pieceBytes: bytes }, options);
    return pieces.map((piece, at) => ({ ...piece, end: pieces[at + 1]?.start ?? end }));
  };
  const sizeOf = async (shard: ShardId): Promise<{ shard: ShardId; bytes: number }> => ({
    shard,
    bytes: totalBytes(await survey(shard, Number.MAX_SAFE_INTEGER)),
  });
  const heirs = [...map.heirsOf(root, { start, end })];
  if (heirs.length <= 1) return survey(heirs[0] ?? root, Math.ceil(pieceBytes));
  const sizes: { shard: ShardId; bytes: number }[] = [];
  while (heirs.length > 0) sizes.push(...(await Promise.all(heirs.splice(0, PARALLEL_MAX).map(sizeOf))));
  const bytes = totalBytes(sizes);
  if (bytes <= pieceBytes) return [{ start, end, bytes }];
  const largest = sizes.reduce((a, b) => (b.bytes > a.bytes ? b : a));
  const scale = bytes / largest.bytes;
  const pieces = await survey(largest.shard, Math.ceil(pieceBytes / scale));
  return pieces.map((piece) => ({ ...piece, bytes: Math.ceil(piece.bytes * scale) }));
}

function totalBytes(parts: readonly { readonly bytes: number }[]): number {
  return parts.reduce((sum, { bytes }) => sum + bytes, 0);
}
