import type { ClusterView, ShardView } from './api';

/**
 * - `unavailable`: no majority of the voters answers
 * - `leaderless`: a majority answers, but the last known leader does not
 * - `weakened`: the leader answers, but another voter does not
 */
export type ShardState = 'unavailable' | 'leaderless' | 'weakened' | 'well';

/** Returns the ids of the storage nodes that do not answer. */
export function silentStorage({ nodes }: Pick<ClusterView, 'nodes'>): Set<string> {
  return new Set(
    nodes.filter(({ role, health }) => role === 'storage-shard' && health === 'silent').map(({ id }) => id),
  );
}

/** Judges a shard by its nodes. Its own report cannot tell, because only a leader writes one. */
export function stateOfShard({ leader, voters }: ShardView, silent: ReadonlySet<string>): ShardState {
  const silentCount = voters.filter((id) => silent.has(id)).length;
  if (silentCount > 0 && 2 * silentCount >= voters.length) return 'unavailable';
  if (silent.has(leader)) return 'leaderless';
  return silentCount > 0 ? 'weakened' : 'well';
}

export function hasLeader(state: ShardState): state is 'weakened' | 'well' {
  return state === 'weakened' || state === 'well';
}
