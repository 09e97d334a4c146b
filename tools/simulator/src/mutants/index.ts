import type { AreaName } from '../areas';
import { BACKUP_MUTANTS } from './backup';
import { CLOCK_MUTANTS } from './clocks';
import { CLUSTER_MUTANTS } from './cluster';
import { COLLECTION_MUTANTS } from './collections';
import { QUERY_MUTANTS } from './queries';
import { INCREMENT_MUTANTS } from './increments';
import { CONSENSUS_MUTANTS } from './consensus';
import { CONTENTION_MUTANTS } from './contention';
import { DROP_MUTANTS } from './drops';
import { ELASTIC_MUTANTS } from './elastic';
import { FORGETTING_MUTANTS } from './forgetting';
import { HEALING_MUTANTS } from './healing';
import { IDLE_MUTANTS } from './idle';
import { JOBS_MUTANTS } from './jobs';
import { PIPELINE_MUTANTS } from './pipelines';
import { REPEATED_RUN_MUTANTS } from './repeated-runs';
import { JOINT_MUTANTS } from './joint';
import { LASTING_MUTANTS } from './lasting';
import { SICKNESS_MUTANTS } from './sickness';
import { LIVE_QUERY_MUTANTS } from './live-queries';
import type { Mutant } from './mutant';
import { OVERLOAD_MUTANTS } from './overload';
import { QUEUE_MUTANTS } from './queues';
import { RANGE_DROP_MUTANTS } from './range-drops';
import { RELATION_MUTANTS } from './relations';
import { RULE_MUTANTS } from './rules';
import { SDK_MUTANTS } from './sdk';
import { SHARED_WRITE_MUTANTS } from './shared-writes';
import { SPACE_MUTANTS } from './space';
import { SPANS_MUTANTS } from './spans';
import { SHARD_CONTENTS_MUTANTS } from './shard-contents';
import { SPLIT_QUERY_MUTANTS } from './split-queries';
import { SPLITS_MUTANTS } from './splits';
import { STORE_MUTANTS } from './store';
import { STORED_FIELD_MUTANTS } from './stored-fields';
import { USERS_MUTANTS } from './users';
import { WATCHES_MUTANTS } from './watches';
import { ZONES_MUTANTS } from './zones';

export type { Mutant };

/** All mutants. Each area of the simulation has one file in this folder; `joint.ts` spans three areas. */
export const MUTANTS: readonly Mutant[] = [
  ...CONSENSUS_MUTANTS,
  ...CLUSTER_MUTANTS,
  ...STORE_MUTANTS,
  ...CONTENTION_MUTANTS,
  ...WATCHES_MUTANTS,
  ...ZONES_MUTANTS,
  ...USERS_MUTANTS,
  ...HEALING_MUTANTS,
  ...IDLE_MUTANTS,
  ...LASTING_MUTANTS,
  ...CLOCK_MUTANTS,
  ...SPACE_MUTANTS,
  ...SICKNESS_MUTANTS,
  ...OVERLOAD_MUTANTS,
  ...ELASTIC_MUTANTS,
  ...JOINT_MUTANTS,
  ...BACKUP_MUTANTS,
  ...SPANS_MUTANTS,
  ...SPLITS_MUTANTS,
  ...SHARD_CONTENTS_MUTANTS,
  ...RANGE_DROP_MUTANTS,
  ...FORGETTING_MUTANTS,
  ...JOBS_MUTANTS,
  ...PIPELINE_MUTANTS,
  ...REPEATED_RUN_MUTANTS,
  ...QUEUE_MUTANTS,
  ...SDK_MUTANTS,
  ...COLLECTION_MUTANTS,
  ...QUERY_MUTANTS,
  ...SPLIT_QUERY_MUTANTS,
  ...STORED_FIELD_MUTANTS,
  ...RELATION_MUTANTS,
  ...INCREMENT_MUTANTS,
  ...RULE_MUTANTS,
  ...SHARED_WRITE_MUTANTS,
  ...LIVE_QUERY_MUTANTS,
  ...DROP_MUTANTS,
];

/** Mutant of each area that many seeds catch. The gate plants these, to show that the area's checks are alive. */
export const EASY_MUTANTS: Readonly<Record<AreaName, string>> = {
  cluster: 'ignore-an-intent',
  links: 'nothing-is-relayed',
  lasting: 'relay-is-never-left',
  store: 'range-not-validated',
  contention: 'intent-loses-its-ttl',
  watches: 'watch-follows-the-fastest-shard',
  zones: 'read-waits-for-one-batch',
  spans: 'range-goes-to-one-shard',
  splits: 'range-ignores-the-epoch',
  growth: 'new-nodes-cause-no-split',
  elastic: 'removed-replica-votes',
  forgetting: 'record-dropped-early',
  healing: 'odd-replica-stays',
  idle: 'waiting-replica-sleeps',
  overload: 'every-request-runs-at-once',
  backup: 'ttl-deletes-a-renewed-key',
  follow: 'moment-lacks-its-last-commit',
  consensus: 'vote-before-sync',
  users: 'rights-resolved-from-stale-state',
  sdk: 'youngest-key-holds',
  collections: 'unique-value-is-not-checked',
  rules: 'restrict-skips-its-range',
  drops: 'watch-misses-a-drop',
  increments: 'increment-trusts-its-guess',
  queues: 'duplicate-is-enqueued',
  jobs: 'reduce-before-all-maps',
};
