import { runBackupSeed } from './backup/backup-area';
import { FOLLOW_STATES, runFollowSeed } from './backup/follow-area';
import { RESCUE_STATES } from './backup/rescue-run';
import { runClusterSeed } from './cluster-area';
import { COLLECTION_STATES, runCollectionsSeed, runIncrementsSeed, runRulesSeed } from './collections/collections-area';
import { INCREMENT_STATES } from './collections/counter-users';
import { runConsensusSeed } from './consensus/consensus-area';
import { CONTENTION_STATES, contentionScenario } from './contention/contention-scenario';
import { DROP_STATES, runDropsSeed } from './drops/drops-area';
import { FORGETTING_STATES, forgettingScenario } from './forgetting/forgetting-scenario';
import { elasticScenario } from './elastic/elastic-scenario';
import { CLUSTER_STATES, CONSENSUS_STATES, ELASTIC_STATES, STORE_STATES } from './rare-states';
import { clusterScenario, type Scenario, sometimesDistant, storeScenario } from './scenarios';
import type { SeedResult } from './seed-result';
import type { SeedOptions } from './seed-run';
import { sometimesUpgraded, UPGRADE_STATES } from './upgrade';
import { runSdkSeed, SDK_STATES } from './sdk/sdk-area';
import { QUEUE_STATES, runQueuesSeed } from './queues/queues-area';
import { RULE_STATES } from './rules/rule-users';
import { runUsersSeed } from './users/users-area';
import { runHealingSeed } from './healing/healing-area';
import { IDLE_STATES, runIdleSeed } from './idle/idle-area';
import { drawnCase } from './lasting/drawn-cases';
import { LASTING_STATES, runLastingSeed } from './lasting/lasting-area';
import { SMALL_CASES, smallCase } from './lasting/small-cases';
import { JOBS_STATES, runJobsSeed } from './jobs/jobs-area';
import { runOverloadSeed } from './overload/overload-area';
import { WATCHES_STATES, watchesScenario } from './watches/watches-scenario';
import { ZONES_STATES, zonesScenario } from './zones/zones-scenario';
import { SPANS_STATES, spansScenario } from './spans/spans-scenario';
import { GROWTH_STATES, runGrowthSeed } from './splits/growth-area';
import { runSplitsSeed, SPLITS_STATES } from './splits/splits-area';

/** Part of the system that a simulation tests. The simulator's README describes each area. */
export type AreaName =
  | 'cluster'
  | 'links'
  | 'lasting'
  | 'store'
  | 'contention'
  | 'watches'
  | 'zones'
  | 'spans'
  | 'splits'
  | 'growth'
  | 'elastic'
  | 'forgetting'
  | 'consensus'
  | 'healing'
  | 'idle'
  | 'overload'
  | 'users'
  | 'backup'
  | 'follow'
  | 'jobs'
  | 'collections'
  | 'increments'
  | 'rules'
  | 'drops'
  | 'queues'
  | 'sdk';

/** Size of a run over all areas: `few` for `npm test`, `gate` for `.ci/run`, `many` for `npm test -- all`, and `campaign`. */
export const SIZES = ['few', 'gate', 'many', 'campaign'] as const;
export type Size = (typeof SIZES)[number];

/**
 * Number of seeds of each area, by size. The newest areas stand first: a campaign begins with them, and they get half of the gate's time.
 * A campaign is expected to reach every rare state, and to catch every mutant that has no directed test.
 */
export const SEEDS: Readonly<Record<AreaName, Readonly<Record<Size, number>>>> = {
  drops: { few: 1, gate: 8, many: 32, campaign: 500 },
  rules: { few: 1, gate: 10, many: 32, campaign: 500 },
  links: { few: 1, gate: SMALL_CASES, many: SMALL_CASES, campaign: 6 * SMALL_CASES },
  lasting: { few: 1, gate: 12, many: 60, campaign: 1_000 },
  growth: { few: 1, gate: 8, many: 16, campaign: 200 },
  splits: { few: 1, gate: 56, many: 56, campaign: 1_000 },
  spans: { few: 1, gate: 32, many: 32, campaign: 500 },
  collections: { few: 1, gate: 16, many: 16, campaign: 500 },
  increments: { few: 1, gate: 16, many: 32, campaign: 500 },
  cluster: { few: 1, gate: 14, many: 200, campaign: 1_000 },
  store: { few: 2, gate: 32, many: 400, campaign: 1_000 },
  contention: { few: 1, gate: 8, many: 120, campaign: 500 },
  watches: { few: 1, gate: 8, many: 120, campaign: 500 },
  zones: { few: 1, gate: 8, many: 32, campaign: 500 },
  elastic: { few: 1, gate: 8, many: 120, campaign: 1_000 },
  forgetting: { few: 1, gate: 8, many: 80, campaign: 1_000 },
  healing: { few: 1, gate: 16, many: 200, campaign: 1_000 },
  idle: { few: 1, gate: 8, many: 80, campaign: 1_000 },
  overload: { few: 1, gate: 8, many: 48, campaign: 800 },
  backup: { few: 1, gate: 10, many: 120, campaign: 1_000 },
  follow: { few: 1, gate: 12, many: 24, campaign: 500 },
  consensus: { few: 4, gate: 48, many: 800, campaign: 1_000 },
  users: { few: 4, gate: 32, many: 800, campaign: 1_000 },
  sdk: { few: 1, gate: 8, many: 80, campaign: 1_000 },
  queues: { few: 1, gate: 6, many: 80, campaign: 500 },
  jobs: { few: 1_000, gate: 5_000, many: 40_000, campaign: 100_000 },
};

interface Area {
  /** Simulates one run. Never rejects: errors are part of the result. */
  readonly runSeed: (options: SeedOptions) => Promise<SeedResult>;
  /** Coverage goals: rare states that must each occur in at least one run of a simulation campaign. */
  readonly rareStates: readonly string[];
  /** Minimum number of runs for a campaign to check that every state in `rareStates` was reached. Fewer runs may miss a state by chance. */
  readonly rareStatesFromSeeds: number;
}

function runVaried(scenarioOf: (seed: number) => Scenario, options: SeedOptions): Promise<SeedResult> {
  const { seed } = options;
  return runClusterSeed(sometimesDistant(sometimesUpgraded(scenarioOf(seed), seed), seed), options);
}

export const AREAS: Readonly<Record<AreaName, Area>> = {
  links: {
    runSeed: (options) => runLastingSeed(smallCase(options.seed), options),
    rareStates: LASTING_STATES,
    rareStatesFromSeeds: SMALL_CASES,
  },
  lasting: {
    runSeed: (options) => runLastingSeed(drawnCase(options.seed), options),
    rareStates: LASTING_STATES,
    rareStatesFromSeeds: 200,
  },
  store: {
    runSeed: (options) => runVaried(storeScenario, options),
    rareStates: [...STORE_STATES, ...UPGRADE_STATES],
    rareStatesFromSeeds: 200,
  },
  contention: {
    runSeed: (options) => runClusterSeed(sometimesUpgraded(contentionScenario(options.seed), options.seed), options),
    rareStates: CONTENTION_STATES,
    rareStatesFromSeeds: 20,
  },
  watches: {
    runSeed: (options) => runClusterSeed(watchesScenario(options.seed), options),
    rareStates: WATCHES_STATES,
    rareStatesFromSeeds: 50,
  },
  zones: {
    runSeed: (options) => runClusterSeed(zonesScenario(options.seed), options),
    rareStates: ZONES_STATES,
    rareStatesFromSeeds: 20,
  },
  spans: {
    runSeed: (options) => runClusterSeed(spansScenario(options.seed), options),
    rareStates: SPANS_STATES,
    rareStatesFromSeeds: 50,
  },
  splits: { runSeed: runSplitsSeed, rareStates: SPLITS_STATES, rareStatesFromSeeds: 300 },
  growth: { runSeed: runGrowthSeed, rareStates: GROWTH_STATES, rareStatesFromSeeds: 8 },
  backup: {
    runSeed: runBackupSeed,
    rareStates: ['expiry-met-lock', 'restore-skipped-parts', ...RESCUE_STATES],
    rareStatesFromSeeds: 100,
  },
  follow: { runSeed: runFollowSeed, rareStates: FOLLOW_STATES, rareStatesFromSeeds: 20 },
  forgetting: {
    runSeed: (options) => runClusterSeed(sometimesUpgraded(forgettingScenario(options.seed), options.seed), options),
    rareStates: [...FORGETTING_STATES, ...UPGRADE_STATES],
    rareStatesFromSeeds: 200,
  },
  elastic: {
    runSeed: (options) => runClusterSeed(elasticScenario(options.seed), options),
    rareStates: ELASTIC_STATES,
    rareStatesFromSeeds: 200,
  },
  cluster: {
    runSeed: (options) => runVaried(clusterScenario, options),
    rareStates: [...CLUSTER_STATES, ...UPGRADE_STATES],
    rareStatesFromSeeds: 200,
  },
  consensus: { runSeed: runConsensusSeed, rareStates: CONSENSUS_STATES, rareStatesFromSeeds: 1000 },
  healing: {
    runSeed: runHealingSeed,
    rareStates: [
      'digests-equal',
      'digests-outvoted',
      'wrong-row-copied',
      'disputed-key-refused',
      'dispute-settled-by-majority',
      'dispute-settled-by-operator',
      'folder-quarantined',
    ],
    rareStatesFromSeeds: 50,
  },
  idle: { runSeed: runIdleSeed, rareStates: IDLE_STATES, rareStatesFromSeeds: 50 },
  overload: { runSeed: runOverloadSeed, rareStates: ['paxos.disk-stuck'], rareStatesFromSeeds: 8 },
  jobs: { runSeed: runJobsSeed, rareStates: JOBS_STATES, rareStatesFromSeeds: 1000 },
  collections: { runSeed: runCollectionsSeed, rareStates: COLLECTION_STATES, rareStatesFromSeeds: 20 },
  increments: { runSeed: runIncrementsSeed, rareStates: INCREMENT_STATES, rareStatesFromSeeds: 20 },
  drops: { runSeed: runDropsSeed, rareStates: DROP_STATES, rareStatesFromSeeds: 32 },
  rules: { runSeed: runRulesSeed, rareStates: RULE_STATES, rareStatesFromSeeds: 32 },
  queues: { runSeed: runQueuesSeed, rareStates: QUEUE_STATES, rareStatesFromSeeds: 20 },
  sdk: { runSeed: runSdkSeed, rareStates: SDK_STATES, rareStatesFromSeeds: 200 },
  users: { runSeed: runUsersSeed, rareStates: ['paxos.snapshot-installed'], rareStatesFromSeeds: 200 },
};
