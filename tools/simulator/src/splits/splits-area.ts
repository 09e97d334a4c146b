import { BackupArea } from '../backup/backup-area';
import { runFollowSeed } from '../backup/follow-area';
import { RescueRun } from '../backup/rescue-run';
import { runClusterSeed } from '../cluster-area';
import { runCollectionsSeed } from '../collections/collections-area';
import { contentionScenario } from '../contention/contention-scenario';
import { elasticScenario } from '../elastic/elastic-scenario';
import { forgettingScenario } from '../forgetting/forgetting-scenario';
import { runQueuesSeed } from '../queues/queues-area';
import { clusterScenario, racingScenario, type Scenario, sometimesDistant } from '../scenarios';
import type { SeedResult } from '../seed-result';
import { runSeed, type SeedOptions } from '../seed-run';
import { spansScenario } from '../spans/spans-scenario';
import { watchesScenario } from '../watches/watches-scenario';
import { LateRepeats } from './late-repeats';
import { SPLIT_STEPS, type SplitPlan } from './splits';

export const SPLITS_STATES: readonly string[] = [
  ...SPLIT_STEPS.map((step) => `crash-after-${step}`),
  'split-met-lock',
  'split-for-size',
  'collection-kept-whole',
  'expiry-across-shards',
];

/** @param variant number that counts the seeds of this kind of run, for the scenarios that choose by the remainder of their seed */
export type Run = (options: SeedOptions, variant: number) => Promise<SeedResult>;

const CRASHES = { crashes: true };
/** These runs stop or replace machines by their own plan. */
const NO_CRASHES = { crashes: false };
const SET_SIZE = { ...CRASHES, settings: { splitBytes: 4_000 } };
/** Shards are cut between collections above 1 KiB, and inside one above 4 KiB. */
const DEFAULT_SIZES = { ...CRASHES, splitSizeScale: 2 ** -22 };

function of(scenario: (seed: number) => Scenario, splits: SplitPlan = CRASHES): Run {
  return (options, variant) => runClusterSeed(scenario(variant), { ...options, splits });
}

const RARE_RUNS: readonly Run[] = [
  (options, variant) => runCollectionsSeed({ ...options, splits: variant % 2 === 0 ? SET_SIZE : DEFAULT_SIZES }),
  (options) => runQueuesSeed({ ...options, splits: CRASHES }),
  (options) => runSeed(() => new BackupArea({ ...options, splits: NO_CRASHES })),
  (options) => runFollowSeed({ ...options, splits: NO_CRASHES }),
  // Every fourth scenario counts the moves of a fixed number of shards.
  of((variant) => elasticScenario(2 * variant + 1)),
  of((variant) => sometimesDistant(clusterScenario(variant), variant)),
  of(contentionScenario),
];

const RUNS: readonly Run[] = [
  (options, variant) => (RARE_RUNS[variant % RARE_RUNS.length] as Run)(options, variant),
  of(repeatingScenario),
  of(spansScenario),
  of(watchesScenario),
  of(forgettingScenario, { ...CRASHES, repeatsRows: true }),
  (options) => runSeed(() => new RescueRun({ ...options, splits: NO_CRASHES })),
  of((variant) => spansScenario(4 * variant + 1)),
  (options, variant) => (RARE_RUNS[(variant + 4) % RARE_RUNS.length] as Run)(options, variant),
];

/** Simulates a run of another area, with its workloads, faults and checks, while shards split about once a second. Never rejects. */
export function runSplitsSeed(options: SeedOptions): Promise<SeedResult> {
  return (RUNS[options.seed % RUNS.length] as Run)(options, Math.floor(options.seed / RUNS.length));
}

function repeatingScenario(seed: number): Scenario {
  const racing = racingScenario(seed);
  return {
    ...racing,
    workloads: (context, cluster) => [...racing.workloads(context, cluster), new LateRepeats(context, cluster.world)],
  };
}
