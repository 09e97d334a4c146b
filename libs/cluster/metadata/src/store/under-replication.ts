import { Roster, votersOf } from './roster';
import { type StoreState, wantedReplicas } from './store-state';

/** Returns the shards with fewer running voters than wanted. A replica on a replaced disk does not count, and neither does a learner. */
export function underReplicated(state: StoreState): number[] {
  const roster = new Roster(state);
  const wanted = wantedReplicas(state);
  return state.shards
    .filter(({ report }) => votersOf(report).filter((voter) => roster.isUp(voter)).length < wanted)
    .map(({ report }) => report.shard);
}
