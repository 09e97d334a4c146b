// Functions that map a key to its shard. Data on disk and clients depend on them.
export { hashOf, hashTag, isShardCount, shardOf, shardOfSlot, SLOT_COUNT, SLOT_HASH, slotOf } from './slot';
export { murmur3 } from './murmur3';
// Functions that place shards on nodes. The planner decides by them, and tools show them.
export { NotEnoughNodesError, Ring, TOKEN_COUNT, tokenOfShard, VNODES_PER_WEIGHT, type RingNode } from './ring';
export { loadBounds, type LoadBounds } from './load';
export type { PlanNode } from './draft';
export { planPlacement, type Move, type PlacementPlan, type PlanRequest } from './plan';
export { planSwaps } from './swaps';
export { spreadLeaders } from './leaders';
export { busyLeaders, relieveLeaders } from './busy-leaders';
