// Shards, their moves, and the way from a key to its nodes.

export interface ShardView {
  /** Id of the last reported leader, which may have fallen silent since. */
  leader: string;
  voters: string[];
  learners: string[];
  bytes: number;
}

export const SHARD_ORDERS = ['span', 'size', 'load'] as const;
export type ShardOrder = (typeof SHARD_ORDERS)[number];

export interface ListedShard {
  shard: number;
  span: string;
  hashed: boolean;
  leader: string;
  bytes: number;
  /** Operations a second; absent if there are few. */
  load?: number | undefined;
  /** Parent of the shard, while their split is unfinished. `bytes` is then the size copied so far. */
  splitsFrom?: number | undefined;
}

export const SOUGHT_KINDS = ['key', 'record', 'queue'] as const;

/** Subject of the call `locate`. */
export interface Sought {
  kind: (typeof SOUGHT_KINDS)[number];
  /** Key, key of a record as JSON, or name of a queue. */
  name: string;
  /** Collection of a record, or group within a queue; empty for none. */
  scope: string;
}

/** Way from a key to its nodes; `Location` of @synod/sdk explains the fields. */
export interface Location {
  hashed: string | null;
  tagged: boolean;
  hash: number | null;
  slot: number | null;
  shard: number;
  span: string;
  position: number;
  leader: string | null;
  leaderless: boolean;
  nodes: readonly {
    node: string;
    position: number | null;
    role: 'leader' | 'follower' | 'voter' | 'learner' | null;
    down: boolean;
  }[];
  followsRing: boolean;
  moves: readonly { from: string | null; to: string | null }[];
  nextShard: number | null;
}

export interface Move {
  shard: number;
  from?: string | undefined;
  to?: string | undefined;
  /** Share of the shard that has been copied; absent while the move waits. */
  progress?: number | undefined;
}
