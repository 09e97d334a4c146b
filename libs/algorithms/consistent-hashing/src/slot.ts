import { invariant } from '@synod/invariant';
import { murmur3 } from './murmur3';

/** Number of hash slots. Each shard owns a fixed range of them. */
export const SLOT_COUNT = 16_384;

const SLOT_SEED = 0;

/** Identifier of the key-to-slot hash scheme. It must match on all nodes and clients of a cluster. */
export const SLOT_HASH = 'murmur3-x86-32/seed=0/tag={}/slots=16384';

const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

/**
 * Returns the hash slot of a key: `hash(tag or key) mod 16384`. This function must never change, because data on disk depends on the
 * result.
 * @param key bytes of any length
 * @returns a number from 0 to 16,383
 */
export function slotOf(key: Uint8Array): number {
  return murmur3(hashTag(key), SLOT_SEED) % SLOT_COUNT;
}

/** Returns the 32-bit hash from which `slotOf` takes a key's slot. */
export function hashOf(key: Uint8Array): number {
  return murmur3(hashTag(key), SLOT_SEED);
}

/**
 * Returns a key's hash tag, which determines its slot. As in Redis Cluster, the tag is the text between the first `{` and the next `}`. If
 * the tag is missing or empty, the whole key is used. Keys with the same tag always share a shard.
 */
export function hashTag(key: Uint8Array): Uint8Array {
  const open = key.indexOf(OPEN_BRACE);
  if (open < 0) return key;
  const close = key.indexOf(CLOSE_BRACE, open + 1);
  return close <= open + 1 ? key : key.subarray(open + 1, close);
}

/**
 * Returns the shard of a key. The shard depends on the key and the number of shards, never on the nodes (invariant `key-keeps-its-shard`).
 * @param shardCount power of two up to 16,384, fixed when the cluster is created
 */
export function shardOf(key: Uint8Array, shardCount: number): number {
  return shardOfSlot(slotOf(key), shardCount);
}

/** Returns the shard that owns a hash slot. Shards own contiguous slot ranges of equal size. */
export function shardOfSlot(slot: number, shardCount: number): number {
  invariant(isShardCount(shardCount), 'shard-count-is-a-power-of-two', () => String(shardCount));
  return slot >> Math.log2(SLOT_COUNT / shardCount);
}

/** Reports whether a number of shards is valid: a power of two up to 16,384. */
export function isShardCount(count: number): boolean {
  return Number.isInteger(count) && count >= 1 && count <= SLOT_COUNT && SLOT_COUNT % count === 0;
}
