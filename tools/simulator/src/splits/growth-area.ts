import { BackupArea } from '../backup/backup-area';
import { runClusterSeed } from '../cluster-area';
import { elasticScenario } from '../elastic/elastic-scenario';
import { runQueuesSeed } from '../queues/queues-area';
import type { Scenario } from '../scenarios';
import type { SeedResult } from '../seed-result';
import { runSeed, type SeedOptions } from '../seed-run';
import { watchesScenario } from '../watches/watches-scenario';
import type { Run } from './splits-area';

export const GROWTH_STATES: readonly string[] = ['split-for-size', 'split-for-nodes'];

const AUTO = { auto: true, crashes: true };

const RUNS: readonly Run[] = [
  (options, variant) => runClusterSeed(elasticScenario(2 * variant + 1), { ...options, splits: AUTO }),
  (options) => runQueuesSeed({ ...options, splits: { ...AUTO, settings: { splitBytes: 4_000 } } }),
  (options, variant) => runClusterSeed(onFiveNodes(watchesScenario(variant)), { ...options, splits: AUTO }),
  (options) =>
    runSeed(() => new BackupArea({ ...options, splits: { ...AUTO, crashes: false, settings: { splitBytes: 1_000 } } })),
];

/** Simulates a run of another area that begins with one hashed shard, which splits for its size or for its nodes. Never rejects. */
export function runGrowthSeed(options: SeedOptions): Promise<SeedResult> {
  return (RUNS[options.seed % RUNS.length] as Run)(options, Math.floor(options.seed / RUNS.length));
}

function onFiveNodes(scenario: Scenario): Scenario {
  return { ...scenario, shape: { ...scenario.shape, storage: 5, spares: 0 } };
}
