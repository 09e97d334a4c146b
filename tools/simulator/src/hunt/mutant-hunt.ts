import { SEEDS } from '../areas';
import { type Mutant, MUTANTS } from '../mutants';
import { SeedProcess } from '../seed-pool';
import type { SeedFault } from '../seed-result';
import { runDirectedTest } from './directed-test';
import { withMutants } from './mutant-builder';
import { searchSeeds } from './seed-search';
import type { Verdict } from './verdict';

/**
 * Number of seeds that a mutant gets in a process that is already warm, and therefore several times faster. Later seeds run in a process
 * that has the bug from its start, because the patched code may run only when its module loads.
 */
const WARM_SEEDS = 16;

export interface HuntOptions {
  /** Seed at which each search begins. */
  readonly first: number;
  readonly processes: number;
  /** Whether mutants with a directed test are left to the seeds too. */
  readonly search?: boolean;
}

/** Plants each bug in turn, and reports whether it is caught. Rejects if any patch does not apply, also that of another mutant. */
export async function huntAll(
  mutants: readonly Mutant[],
  options: HuntOptions,
  report: (mutant: Mutant, verdict: Verdict) => void,
): Promise<void> {
  await withMutants(MUTANTS, async (program) => {
    const queue = mutants.values();
    const work = async (): Promise<void> => {
      const hunter = new Hunter(program, options);
      for (const mutant of queue) report(mutant, await hunter.hunt(mutant));
      hunter.close();
    };
    await Promise.all(Array.from({ length: options.processes }, work));
  });
}

/** Hunts one mutant at a time. */
class Hunter {
  private readonly warm: SeedProcess;
  /** Results of the runs without a bug, by area and seed. Many mutants fall to the same seed. */
  private readonly controls = new Map<string, SeedFault | undefined>();

  constructor(
    private readonly program: string,
    private readonly options: HuntOptions,
  ) {
    this.warm = new SeedProcess(program);
  }

  async hunt(mutant: Mutant): Promise<Verdict> {
    const { area, name, test } = mutant;
    const { first, search = false } = this.options;
    if (test !== undefined && !search) return runDirectedTest(mutant, test);
    const seeds = Array.from({ length: SEEDS[area].campaign }, (_, index) => first + index);
    const own = new SeedProcess(this.program, name);
    const verdict = await searchSeeds(mutant, seeds, {
      withBug: async (seed) => (await (seed < first + WARM_SEEDS ? this.warm : own).run(area, seed, name)).fault,
      withoutBug: (seed) => this.control(mutant, seed),
    });
    own.kill();
    return verdict;
  }

  close(): void {
    this.warm.kill();
  }

  private async control({ area }: Mutant, seed: number): Promise<SeedFault | undefined> {
    const key = `${area} ${seed}`;
    if (!this.controls.has(key)) this.controls.set(key, (await this.warm.run(area, seed)).fault);
    return this.controls.get(key);
  }
}
