import type { ShardReport } from '../store-records';
import { Roster, votersOf } from './roster';
import { type StoreState, wantedReplicas } from './store-state';

/**
 * Returns the shards that have too few running voters. A learner does not count as a running voter, nor does a replica whose disk was
 * replaced.
 *
 * A shard whose learner is down counts too. The report lags behind the shard's log, so that learner may already have replaced a voter.
 */
export function underReplicated(state: StoreState): number[] {
  const roster = new Roster(state);
  const wanted = wantedReplicas(state);
  const isThin = (report: ShardReport): boolean =>
    votersOf(report).filter((voter) => roster.isUp(voter)).length < wanted ||
    report.members.some((member) => member.learner && !roster.isUp(member));
  return state.shards.filter(({ report }) => isThin(report)).map(({ report }) => report.shard);
}
