import { mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { type MutantBuilder, WORKSPACE } from './mutant-builder';
import type { Mutant } from './mutants';
import { runSeeds } from './seed-pool';
import type { SeedFault } from './seed-result';
import type { RunSeed } from './sound-seeds';

/** Maximum number of simulations in which `hunt` looks for one planted bug. */
const SEEDS_MAX = 1_000;

export interface Verdict {
  readonly caught: boolean;
  readonly by: SeedFault['by'] | undefined;
  /** Text that explains how the planted bug was found, or why the search failed. */
  readonly how: string;
}

export interface HuntOptions {
  /** Whether to try only the seed recorded for the mutant. */
  readonly recordedOnly: boolean;
  /** Highest seed known to pass on the unmodified code. Seeds up to this one need no control run (a run without the planted bug). */
  readonly soundThrough: number;
  readonly builder: MutantBuilder;
}

/**
 * Plants a bug, and searches for a seed with which one of the expected checks detects the bug. The same seed must pass without the bug.
 * @param sound runs a control simulation without the bug
 */
export async function hunt(
  mutant: Mutant,
  sound: RunSeed,
  { recordedOnly, soundThrough, builder }: HuntOptions,
): Promise<Verdict> {
  // Create the folder inside the workspace, so that the bundle finds its npm packages.
  const folder = mkdtempSync(path.join(WORKSPACE, 'dist/mutant-'));
  try {
    const program = path.join(folder, 'seed-main.js');
    const wrong = await builder.plant(mutant, program);
    if (wrong !== undefined) return missed(wrong);
    const seeds = recordedOnly ? [mutant.seed] : [mutant.seed, ...upTo(SEEDS_MAX, mutant.seed)];
    let tried = 0;
    // Disable V8's optimizing compiler for a single run, because the optimization would take longer than it saves.
    const pool = recordedOnly ? { processes: 1, flags: ['--no-opt'] } : { processes: availableParallelism() };
    const runs = seeds.map((seed) => ({ area: mutant.area, seed }));
    for await (const result of runSeeds(program, runs, pool)) {
      tried++;
      if (result.fault === undefined) continue;
      if (!mutant.killedBy.includes(result.fault.name)) {
        // Many planted bugs also stall or crash a run. That proves nothing about the expected checks.
        if (result.fault.by !== 'invariant' && result.fault.by !== 'history') continue;
        return missed(
          `seed ${result.seed}: caught by ${result.fault.name}, which is not an expected check: ${result.fault.message}`,
        );
      }
      const clean = result.seed <= soundThrough ? undefined : await sound(mutant.area, result.seed);
      if (clean?.fault !== undefined)
        return missed(`seed ${result.seed} fails without the mutant, too: ${clean.fault.message}`);
      const how = `by ${result.fault.name} (${result.fault.by}), seed ${result.seed}, ${tried} tried`;
      return { caught: true, by: result.fault.by, how };
    }
    return missed(`not caught in ${tried} seeds`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function missed(how: string): Verdict {
  return { caught: false, by: undefined, how };
}

function* upTo(count: number, without: number): Generator<number> {
  for (let seed = 1; seed < count; seed++) if (seed !== without) yield seed;
}
