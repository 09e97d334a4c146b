import { isShardCount } from '@synod/consistent-hashing';

/** Hashed shards of a new cluster: their number, or `auto` for one shard that splits by itself. */
export type InitialShards = number | 'auto';

export const DEFAULT_SHARDS: InitialShards = 'auto';
/** A single transaction assigns all shards to nodes, so their number is limited. */
export const INITIAL_SHARDS_MAX = 2_048;
export const SHARDS_WANTED = `a power of two up to ${INITIAL_SHARDS_MAX}, or auto`;

/** Returns the value of `--shards`; undefined if the text is none. */
export function initialShardsOf(text: string): InitialShards | undefined {
  if (text === 'auto') return text;
  const count = Number(text);
  return /^\d+$/.test(text) && isShardCount(count) && count <= INITIAL_SHARDS_MAX ? count : undefined;
}
