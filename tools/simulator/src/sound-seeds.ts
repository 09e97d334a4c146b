import type { AreaName } from './areas';
import type { SeedProcess } from './seed-pool';
import type { SeedResult } from './seed-result';

export type RunSeed = (area: AreaName, seed: number) => Promise<SeedResult>;

/** Cached results of simulations that ran the correct code, with no planted bug. */
export class SoundSeeds {
  private readonly results = new Map<string, Promise<SeedResult>>();

  /**
   * Returns a memoized function that runs a control simulation (no planted bug).
   * @param process child process that runs the simulation on a cache miss
   */
  runOn(process: SeedProcess): RunSeed {
    return (area, seed) => {
      const key = `${area} ${seed}`;
      let result = this.results.get(key);
      if (result === undefined) {
        result = process.run(area, seed);
        this.results.set(key, result);
      }
      return result;
    };
  }
}
