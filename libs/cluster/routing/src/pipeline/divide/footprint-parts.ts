import {
  type Epochs,
  type Footprint,
  isDefinitionKey,
  type Mutation,
  type ReadRange,
  type ReadVersion,
  type Write,
} from '@synod/messages';
import { prefixEnd } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardMap } from '../../routing/shard-map';

interface Part {
  readonly reads: ReadVersion[];
  readonly ranges: ReadRange[];
  readonly writes: Write[];
  epochs?: Epochs['epochs'];
}

/**
 * Returns the part of a transaction that each shard votes on. Every shard of a collection has its definition. A write of the definition
 * goes to all of them, and a read is checked at those that take part anyway. So no shard takes part in all writes of a collection.
 */
export function divide(map: ShardMap, { reads, ranges, writes }: Footprint): Map<ShardId, Footprint & Epochs> {
  const parts = new Map<ShardId, Part>();
  const at = (shard: ShardId): Part => {
    const known = parts.get(shard) ?? { reads: [], ranges: [], writes: [] };
    parts.set(shard, known);
    return known;
  };
  const covering = (range: Pick<ReadRange, 'start' | 'end'>): Part[] =>
    map.shardsOf(range).map((shard) => {
      const epochs = map.epochsOf([shard]);
      return epochs === undefined ? at(shard) : Object.assign(at(shard), { epochs });
    });
  const { hasSplits } = map;
  const definitions: ReadVersion[] = [];
  for (const read of reads)
    (hasSplits && isDefinitionKey(read.key) ? definitions : at(map.shardOf(read.key)).reads).push(read);
  // Invariant `every-shard-is-listed`: a key can appear on a shard at which the scan found none.
  for (const range of ranges) for (const part of covering(range)) part.ranges.push(range);
  for (const write of writes) {
    const { key } = write;
    if (!hasSplits || !isDefinitionKey(key)) at(map.shardOf(key)).writes.push(write);
    else for (const part of covering({ start: key, end: prefixEnd(key) as Buffer })) part.writes.push(write);
  }
  for (const read of definitions) {
    const holders = [...parts.keys()].filter((shard) => map.holds(shard, read.key));
    for (const shard of holders.length > 0 ? holders : [map.shardOf(read.key)]) at(shard).reads.push(read);
  }
  return parts;
}

/** Returns the shard that has all keys of a mutation; undefined if splits have spread them. */
export function shardOfMutation(map: ShardMap, mutation: Mutation): ShardId | undefined {
  const shard = map.shardOf(mutation.key);
  if (mutation.kind !== 'conditional' || !map.hasSplits) return shard;
  const parts = divide(map, { reads: mutation.checks, ranges: [], writes: mutation.writes });
  return parts.size === 1 && parts.has(shard) ? shard : undefined;
}
