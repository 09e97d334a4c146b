import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { addRun, type AreaTotals, emptyTotals, reportOf, shortfallsOf } from './area-totals';
import { AREAS, type AreaName, SEEDS } from './areas';
import { runSeeds } from './seed-pool';
import type { SeedResult } from './seed-result';

/** Path of the bundled `seed-main.ts`. */
const SEED_PROGRAM = path.join(__dirname, 'seed-main.js');

/** Time between two lines of progress. */
const PROGRESS_MS = 30_000;

export interface Counts {
  passed: number;
  failed: number;
}

interface ManySeedsOptions {
  readonly first: number;
  readonly processes: number;
  /** File with the totals of a campaign's earlier steps in the same area. */
  readonly totals?: string;
}

/**
 * Simulates many seeds, and prints the result of each area. All areas share one process pool, because a new process needs several runs to
 * warm up. A slow seed counts neither as passed nor as failed.
 * @param plan number of seeds of each area
 */
export async function runManySeeds(plan: readonly [AreaName, number][], options: ManySeedsOptions): Promise<Counts> {
  const { first, processes, totals: file } = options;
  const sums = new Map(plan.map(([area]) => [area, readTotals(file)]));
  const runs = plan.flatMap(([area, length]) => Array.from({ length }, (_, index) => ({ area, seed: first + index })));
  const failures: string[] = [];
  let [done, passed] = [0, 0];
  let nextReportAt = performance.now() + PROGRESS_MS;
  for await (const result of runSeeds(SEED_PROGRAM, runs, processes)) {
    const { area, seed, fault } = result;
    addRun(sums.get(area) as AreaTotals, result);
    done++;
    if (fault === undefined) passed++;
    else if (fault.by === 'floor') process.stdout.write(`slow seed: ${fault.message}; ${replayOf(area, seed)}\n`);
    else {
      printFailure(result, area);
      failures.push(`${fault.name}; ${replayOf(area, seed)}`);
    }
    if (performance.now() < nextReportAt) continue;
    nextReportAt = performance.now() + PROGRESS_MS;
    process.stderr.write(`${done} of ${runs.length} seeds, ${failures.length} failed, now in ${area}\n`);
  }
  for (const [area, totals] of sums) failures.push(...concludeArea(area, totals, file));
  process.stdout.write(failures.map((failure) => `FAILED: ${failure}\n`).join('') || 'clean\n');
  return { passed, failed: failures.length };
}

export function printFailure({ seed, fault, trace }: SeedResult, area: AreaName): void {
  const last = trace.slice(-40).map((line) => `    ${line}\n`);
  process.stdout.write(
    `seed ${seed} FAILED: ${fault?.name ?? ''} (${fault?.by ?? ''}): ${fault?.message ?? ''}\n${last.join('')}  ${replayOf(area, seed)}\n`,
  );
}

function replayOf(area: AreaName, seed: number): string {
  return `replay: npm run sim -- --area ${area} --seed ${seed} --trace`;
}

/** Prints and keeps the totals of an area. Returns the failures of the area as a whole. */
function concludeArea(area: AreaName, totals: AreaTotals, file: string | undefined): string[] {
  const { rareStates, rareStatesFromSeeds } = AREAS[area];
  process.stdout.write(`area ${area}\n${reportOf(totals, rareStates).join('\n')}\n\n`);
  if (file !== undefined) {
    writeFileSync(`${file}.new`, JSON.stringify(totals));
    renameSync(`${file}.new`, file);
  }
  const statesAreDue = totals.seeds >= (file === undefined ? rareStatesFromSeeds : SEEDS[area].campaign);
  return shortfallsOf(totals, statesAreDue ? rareStates : []).map((shortfall) => `${area}: ${shortfall}`);
}

function readTotals(file: string | undefined): AreaTotals {
  if (file === undefined || !existsSync(file)) return emptyTotals();
  return JSON.parse(readFileSync(file, 'utf8')) as AreaTotals;
}
