// Functions that map a key to its shard. Data on disk and clients depend on them.
export { hashTag, isShardCount, shardOf, shardOfSlot, SLOT_COUNT, SLOT_HASH, slotOf } from './slot';
export { murmur3 } from './murmur3';
// Functions that place shards on nodes. Only the planner uses them.
export { NotEnoughNodesError, Ring, tokenOfShard, VNODES_PER_WEIGHT, type RingNode } from './ring';
export { loadBounds, type LoadBounds } from './load';
export type { PlanNode } from './draft';
export { planPlacement, type Move, type PlacementPlan, type PlanRequest } from './plan';
export { planSwaps } from './swaps';
export { spreadLeaders } from './leaders';
export { busyLeaders, relieveLeaders } from './busy-leaders';
