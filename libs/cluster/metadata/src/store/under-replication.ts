import { Roster, votersOf } from './roster';
import { type StoreState, wantedReplicas } from './store-state';

/**
 * Returns the shards that have too few running voters. A learner does not count as a running voter, nor does a replica whose disk was
 * replaced.
 */
export function underReplicated(state: StoreState): number[] {
  const roster = new Roster(state);
  const wanted = wantedReplicas(state);
  return state.shards
    .filter(({ report }) => votersOf(report).filter((voter) => roster.isUp(voter)).length < wanted)
    .map(({ report }) => report.shard);
}
