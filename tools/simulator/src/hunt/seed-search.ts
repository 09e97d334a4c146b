import type { Mutant } from '../mutants';
import type { SeedFault } from '../seed-result';
import { missed, type Verdict } from './verdict';

/** Simulations of a mutant's area. Each returns the fault of its run, if there is one. */
export interface Trials {
  withBug(seed: number): Promise<SeedFault | undefined>;
  withoutBug(seed: number): Promise<SeedFault | undefined>;
}

/** Runs seeds in order until a check detects the bug. The same seed must pass without the bug. */
export async function searchSeeds(
  { area, livenessChecks = [] }: Pick<Mutant, 'area' | 'livenessChecks'>,
  seeds: readonly number[],
  trials: Trials,
): Promise<Verdict> {
  for (const [index, seed] of seeds.entries()) {
    const fault = await trials.withBug(seed);
    if (fault === undefined) continue;
    // Many planted bugs also stall or crash a run. That proves nothing about the checks of safety.
    if (fault.by !== 'invariant' && fault.by !== 'history' && !livenessChecks.includes(fault.name)) continue;
    const control = await trials.withoutBug(seed);
    if (control !== undefined && control.by !== 'floor')
      return missed(`${control.name} fails without the mutant, too: npm run sim -- --area ${area} --seed ${seed}`);
    return { caught: true, by: fault.by, how: `by ${fault.name} (${fault.by}), seed ${seed}, ${index + 1} tried` };
  }
  return missed(`not caught in ${seeds.length} seeds`);
}
