import { runClusterSeed } from './cluster-area';
import { runConsensusSeed } from './consensus/consensus-area';
import { CLUSTER_STATES, CONSENSUS_STATES } from './rare-states';
import type { SeedResult } from './seed-result';
import type { SeedOptions } from './seed-run';

/** Subject of a simulation: the whole cluster, or only the consensus service. */
export type AreaName = 'cluster' | 'consensus';

interface Area {
  /** Simulates one run. Never rejects: errors are part of the result. */
  readonly runSeed: (options: SeedOptions) => Promise<SeedResult>;
  /** Coverage goals: rare states that must each occur in at least one run of a simulation campaign. */
  readonly rareStates: readonly string[];
  /**
   * Minimum number of runs that a campaign needs before it is required to reach all `rareStates`. A smaller campaign may miss a rare state
   * by chance.
   */
  readonly rareStatesFromSeeds: number;
}

export const AREAS: Readonly<Record<AreaName, Area>> = {
  cluster: { runSeed: runClusterSeed, rareStates: CLUSTER_STATES, rareStatesFromSeeds: 200 },
  consensus: { runSeed: runConsensusSeed, rareStates: CONSENSUS_STATES, rareStatesFromSeeds: 1000 },
};
