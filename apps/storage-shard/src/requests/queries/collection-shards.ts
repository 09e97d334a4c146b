import type { ByteRange } from '@synod/records';
import type { ShardMap } from '@synod/routing';
import { prefixEnd } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { isBelow } from '../../leader/reads/step-reads';
import { keyBytes, keyText } from '../../state/rows/key-text';

const known = new WeakMap<ShardMap, Map<string, CollectionShards>>();

/** Shards of one collection. Unlike `ShardMap`, it finds the owner of a place without making a key. */
export class CollectionShards {
  private readonly shards: readonly ShardId[];
  /** Place at which each shard but the first begins. */
  private readonly cuts: readonly ByteRange[];

  private constructor(map: ShardMap, prefix: Buffer) {
    this.shards = map.shardsOf({ start: prefix, end: prefixEnd(prefix) as Buffer });
    this.cuts = this.shards.slice(1).map((shard) => {
      const bytes = keyBytes(map.spanOf(shard)?.start ?? '');
      return { bytes, start: prefix.length, end: bytes.length };
    });
  }

  static in(map: ShardMap, prefix: Buffer): CollectionShards {
    const collections = known.getOrInsertComputed(map, () => new Map());
    return collections.getOrInsertComputed(keyText(prefix), () => new CollectionShards(map, prefix));
  }

  shardOf(place: ByteRange): ShardId {
    const { cuts } = this;
    let low = 0;
    for (let high = cuts.length; low < high;) {
      const middle = (low + high) >> 1;
      if (isBelow(place, cuts[middle] as ByteRange)) high = middle;
      else low = middle + 1;
    }
    return this.shards[low] as ShardId;
  }
}
