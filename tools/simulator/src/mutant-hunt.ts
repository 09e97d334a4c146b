import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { type AreaName, SEEDS } from './areas';
import { withMutants, WORKSPACE } from './mutant-builder';
import type { Mutant } from './mutants';
import { runSeeds, SeedProcess } from './seed-pool';
import type { SeedFault, SeedResult } from './seed-result';

const KINDS = 8;

/** Result of a hunt. `how` explains how the planted bug was found, or why the hunt failed. */
export type Verdict =
  | { readonly caught: true; readonly how: string; readonly by: SeedFault['by']; readonly seed: number }
  | { readonly caught: false; readonly how: string };

export interface HuntOptions {
  /** Whether a mutant that its recorded seed misses gets the seeds of a campaign. */
  readonly searches: boolean;
  /** Highest seed of each area that is known to pass without a bug. Seeds up to this one need no control run. */
  readonly soundThrough: Partial<Record<AreaName, number>>;
}

/** Plants each bug in turn, and reports whether an expected check detects it. Tries all recorded seeds first, and searches afterwards. */
export async function huntAll(
  mutants: readonly Mutant[],
  options: HuntOptions,
  report: (mutant: Mutant, verdict: Verdict) => void,
): Promise<void> {
  await withMutants(mutants, async (program) => {
    const queue = mutants.values();
    const escaped: Mutant[] = [];
    const tryRecorded = async (hunter: Hunter): Promise<void> => {
      for (const mutant of queue) {
        const verdict = await hunter.tryRecorded(mutant);
        if (verdict.caught || !options.searches) report(mutant, verdict);
        else escaped.push(mutant);
      }
    };
    const first = new Hunter(program, options);
    const hunters = [first, ...Array.from({ length: availableParallelism() - 1 }, () => new Hunter(program, options))];
    await Promise.all(hunters.map(tryRecorded));
    for (const mutant of escaped) report(mutant, await first.search(mutant, searchOrder(mutant)));
    for (const hunter of hunters) hunter.close();
  });
}

/**
 * Returns the other seeds of a campaign. Most areas choose the kind of a run by its seed's remainder, so the seeds with the same remainder
 * as the recorded one get two thirds of the first tries.
 */
function searchOrder({ area, seed: recorded }: Mutant): number[] {
  const seeds = Array.from({ length: SEEDS[area].campaign }, (_, index) => index + 1).filter(
    (seed) => seed !== recorded,
  );
  const rank = (seed: number): number => (seed % KINDS === recorded % KINDS ? seed : 2 * KINDS * seed);
  return seeds.sort((a, b) => rank(a) - rank(b));
}

/** Replaces the recorded seed of a mutant in its source file. */
export function recordSeed({ name }: Mutant, seed: number): void {
  const folder = path.join(WORKSPACE, 'tools/simulator/src/mutants');
  const entry = new RegExp(`(name: '${name}',[^]*?\\n +seed: )[\\d_]+`);
  for (const file of readdirSync(folder).map((each) => path.join(folder, each))) {
    const source = readFileSync(file, 'utf8');
    if (entry.test(source)) return writeFileSync(file, source.replace(entry, `$1${seed}`));
  }
  throw new Error(`no file in ${folder} gives the seed of ${name}`);
}

/** Hunts one mutant at a time. Keeps one process for all of them, because a process is several times faster after its first runs. */
class Hunter {
  private readonly warm: SeedProcess;

  constructor(
    private readonly program: string,
    private readonly options: HuntOptions,
  ) {
    this.warm = new SeedProcess(program);
  }

  async tryRecorded(mutant: Mutant): Promise<Verdict> {
    const verdict = await this.judge(mutant, [await this.warm.run(mutant.area, mutant.seed, mutant.name)]);
    // A bug in code that runs when its module loads needs a new process.
    return verdict.caught ? verdict : this.search(mutant, [mutant.seed]);
  }

  /** Runs seeds in new processes, which have the bug from their start. */
  search(mutant: Mutant, seeds: readonly number[]): Promise<Verdict> {
    const runs = seeds.map((seed) => ({ area: mutant.area, seed }));
    return this.judge(mutant, runSeeds(this.program, runs, { processes: availableParallelism(), mutant: mutant.name }));
  }

  close(): void {
    this.warm.kill();
  }

  /** Looks for a run in which one of the expected checks has detected the bug. The same seed must pass without the bug. */
  private async judge(mutant: Mutant, results: AsyncIterable<SeedResult> | SeedResult[]): Promise<Verdict> {
    let tried = 0;
    for await (const { seed, fault } of results) {
      tried++;
      if (fault === undefined) continue;
      if (!mutant.killedBy.includes(fault.name)) {
        // Many planted bugs also stall or crash a run. That proves nothing about the expected checks.
        if (fault.by !== 'invariant' && fault.by !== 'history') continue;
        return missed(`seed ${seed}: caught by ${fault.name}, which is not an expected check: ${fault.message}`);
      }
      const known = seed <= (this.options.soundThrough[mutant.area] ?? 0);
      const clean = known ? undefined : await this.warm.run(mutant.area, seed);
      if (clean?.fault !== undefined)
        return missed(`seed ${seed} fails without the mutant, too: ${clean.fault.message}`);
      return { caught: true, by: fault.by, seed, how: `by ${fault.name} (${fault.by}), seed ${seed}, ${tried} tried` };
    }
    return missed(`not caught in ${tried} seeds`);
  }
}

function missed(how: string): Verdict {
  return { caught: false, how };
}
