import { AREAS } from './areas';
import type { Run } from './seed-pool';

// Simulated faults create many errors, whose stacks cost a twentieth of a run. A replay with `--stacks` has them.
Error.stackTraceLimit = 0;

/** Child process of a campaign: simulates a run for each seed that it receives, and sends back the result. */
process.on('message', ({ area, seed, mutant }: Run) => {
  // Only a bundle with mutants reads this switch.
  Object.assign(globalThis, { plantedMutant: mutant });
  void AREAS[area].runSeed({ seed }).then((result) => process.send?.(result));
});
// The parent process has ended.
process.on('disconnect', () => process.exit());
