import { ORDERED_PREFIX, ORDERED_SPAN } from '@synod/messages';
import { ShardMap } from '../routing/shard-map';

/** Returns a key of the ordered span. */
export function orderedKey(path: string): Buffer {
  return Buffer.from(ORDERED_PREFIX + path);
}

/** Returns a map whose ordered span starts at shard 1. Each of the ascending `cuts` splits the last shard, and so starts shard 2, 3 and so on. */
export function splitMap(...cuts: string[]): ShardMap {
  const root = { shard: 1, version: 1, members: [], ...ORDERED_SPAN };
  const children = cuts.map((cut, index) => ({
    ...root,
    shard: index + 2,
    parent: index + 1,
    start: ORDERED_PREFIX + cut,
  }));
  return new ShardMap(1, [root, ...children]);
}
