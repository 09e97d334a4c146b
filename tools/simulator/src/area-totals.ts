import type { SeedResult } from './seed-result';

/** Share of an area's seeds in which the clients may do too little. A few seeds draw a slow network together with heavy contention. */
const SLOW_SHARE_MAX = 0.02;

const SUMMED = ['acknowledged', 'unknown', 'leaderChanges', 'virtualSeconds', 'cpuSeconds'] as const;

/** Totals of the runs of one area. Plain data, because a campaign keeps them in a file between its steps. */
export interface AreaTotals extends Record<(typeof SUMMED)[number] | 'seeds', number> {
  /** Seeds that passed every check except `seed-floor`. */
  readonly slowSeeds: number[];
  readonly faults: Record<string, number>;
  /** Coverage of each rare state: total hits, number of seeds that reached it, and the lowest such seed. */
  readonly states: Record<string, { hits: number; seeds: number; first: number }>;
}

export function emptyTotals(): AreaTotals {
  const sums = { seeds: 0, acknowledged: 0, unknown: 0, leaderChanges: 0, virtualSeconds: 0, cpuSeconds: 0 };
  return { ...sums, slowSeeds: [], faults: {}, states: {} };
}

export function addRun(totals: AreaTotals, result: SeedResult): void {
  totals.seeds++;
  for (const field of SUMMED) totals[field] += result[field];
  for (const [kind, count] of Object.entries(result.faults)) totals.faults[kind] = (totals.faults[kind] ?? 0) + count;
  for (const [state, hits] of Object.entries(result.states)) {
    const known = totals.states[state] ?? { hits: 0, seeds: 0, first: result.seed };
    totals.states[state] = {
      hits: known.hits + hits,
      seeds: known.seeds + 1,
      first: Math.min(known.first, result.seed),
    };
  }
  if (result.fault?.by === 'floor') totals.slowSeeds.push(result.seed);
}

/** Returns the failures that only an area as a whole can have: too many slow seeds, and rare states that no seed reached. */
export function shortfallsOf({ seeds, slowSeeds, states }: AreaTotals, dueStates: readonly string[]): string[] {
  const missing = dueStates
    .filter((state) => !(state in states))
    .map((state) => `no seed reached the rare state ${state}`);
  if (slowSeeds.length <= Math.ceil(seeds * SLOW_SHARE_MAX)) return missing;
  return [...missing, `clients did too little in ${slowSeeds.length} of ${seeds} seeds: ${slowSeeds.join(', ')}`];
}

/** Returns the report of an area: runs, operations, faults by kind, leader changes and rare states. */
export function reportOf(totals: AreaTotals, rareStates: readonly string[]): string[] {
  const { seeds, virtualSeconds, cpuSeconds } = totals;
  const rate = (virtualSeconds / Math.max(cpuSeconds, 0.001)).toFixed(1);
  const perSeed = (cpuSeconds / Math.max(seeds, 1)).toFixed(2);
  const faults = Object.entries(totals.faults).map(([kind, count]) => `${kind} ${count}`);
  return [
    `seeds: ${seeds}, ${virtualSeconds.toFixed(0)} virtual s, ${perSeed} CPU s per seed, ${rate} virtual s per CPU s`,
    `operations: ${totals.acknowledged} acknowledged, ${totals.unknown} unknown`,
    `faults: ${faults.sort().join(', ') || 'none'}`,
    `leader changes: ${totals.leaderChanges}`,
    'rare states (times / seeds / first seed):',
    ...rareStates.map((state) => {
      const reached = totals.states[state];
      return `  ${state}: ${reached === undefined ? 'never' : `${reached.hits} / ${reached.seeds} / ${reached.first}`}`;
    }),
  ];
}
