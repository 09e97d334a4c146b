import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { type AreaName, SEEDS } from './areas';
import { MutantBuilder, WORKSPACE } from './mutant-builder';
import type { Mutant } from './mutants';
import { type PoolOptions, runSeeds, SeedProcess } from './seed-pool';
import type { SeedFault } from './seed-result';
import { type RunSeed, SoundSeeds } from './sound-seeds';

/** Result of a hunt. `how` explains how the planted bug was found, or why the hunt failed. */
export type Verdict =
  | { readonly caught: true; readonly how: string; readonly by: SeedFault['by']; readonly seed: number }
  | { readonly caught: false; readonly how: string };

export interface HuntOptions {
  /** Path of the bundled `seed-main.ts` without a planted bug. */
  readonly program: string;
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
  const sound = new SoundSeeds();
  const queue = mutants.values();
  const missed: Mutant[] = [];
  const tryRecorded = async (hunter: Hunter): Promise<void> => {
    for (const mutant of queue) {
      // V8's optimizing compiler takes longer than it saves in a single run.
      const verdict = await hunter.hunt(mutant, [mutant.seed], { processes: 1, flags: ['--no-opt'] });
      if (verdict.caught || !options.searches) report(mutant, verdict);
      else missed.push(mutant);
    }
  };
  const first = new Hunter(sound, options);
  const hunters = [first, ...Array.from({ length: availableParallelism() - 1 }, () => new Hunter(sound, options))];
  await Promise.all(hunters.map(tryRecorded));
  for (const mutant of missed) {
    const seeds = Array.from({ length: SEEDS[mutant.area].campaign }, (_, index) => index + 1);
    report(mutant, await first.hunt(mutant, seeds, { processes: availableParallelism() }));
  }
  for (const hunter of hunters) hunter.close();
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

/** Hunts one mutant at a time. Keeps one process for its control runs, because a process is faster after its first run. */
class Hunter {
  private readonly builder = new MutantBuilder();
  private readonly unpatched: SeedProcess;
  private readonly control: RunSeed;

  constructor(
    sound: SoundSeeds,
    private readonly options: HuntOptions,
  ) {
    this.unpatched = new SeedProcess(options.program);
    this.control = sound.runOn(this.unpatched);
  }

  /** Plants a bug, and looks for a seed with which one of the expected checks detects it. The same seed must pass without the bug. */
  async hunt(mutant: Mutant, seeds: readonly number[], pool: PoolOptions): Promise<Verdict> {
    // Create the folder inside the workspace, so that the bundle finds its npm packages.
    const folder = mkdtempSync(path.join(WORKSPACE, 'dist/mutant-'));
    try {
      const program = path.join(folder, 'seed-main.js');
      const wrong = await this.builder.plant(mutant, program);
      if (wrong !== undefined) return missed(wrong);
      let tried = 0;
      const runs = seeds.map((seed) => ({ area: mutant.area, seed }));
      for await (const { seed, fault } of runSeeds(program, runs, pool)) {
        tried++;
        if (fault === undefined) continue;
        if (!mutant.killedBy.includes(fault.name)) {
          // Many planted bugs also stall or crash a run. That proves nothing about the expected checks.
          if (fault.by !== 'invariant' && fault.by !== 'history') continue;
          return missed(`seed ${seed}: caught by ${fault.name}, which is not an expected check: ${fault.message}`);
        }
        const known = seed <= (this.options.soundThrough[mutant.area] ?? 0);
        const clean = known ? undefined : await this.control(mutant.area, seed);
        if (clean?.fault !== undefined)
          return missed(`seed ${seed} fails without the mutant, too: ${clean.fault.message}`);
        return {
          caught: true,
          by: fault.by,
          seed,
          how: `by ${fault.name} (${fault.by}), seed ${seed}, ${tried} tried`,
        };
      }
      return missed(`not caught in ${tried} seeds`);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }

  close(): void {
    this.unpatched.kill();
    this.builder.close();
  }
}

function missed(how: string): Verdict {
  return { caught: false, how };
}
