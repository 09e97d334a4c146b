import { availableParallelism } from 'node:os';
import path from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { AREAS, type AreaName, SEEDS, type Size, SIZES } from './areas';
import { Campaign } from './campaign';
import { huntAll, recordSeed } from './mutant-hunt';
import { MUTANTS, SAMPLED_MUTANTS } from './mutants';
import { runSeeds } from './seed-pool';
import type { SeedResult } from './seed-result';

/** Path of the bundled `seed-main.ts`. */
const SEED_PROGRAM = path.join(__dirname, 'seed-main.js');

/** Time between two lines of progress. */
const PROGRESS_MS = 30_000;

type NumbersByArea = Partial<Record<AreaName, number>>;

interface Options {
  readonly area?: AreaName;
  readonly areas?: NumbersByArea;
  readonly size?: Size;
  readonly seeds: number;
  readonly first: number;
  readonly seed?: number;
  readonly mutants?: boolean | readonly string[];
  readonly recorded?: boolean;
  readonly record?: boolean;
  readonly sample?: boolean;
  readonly soundThrough: NumbersByArea;
  readonly counts?: boolean;
  readonly trace?: boolean;
}

async function main(): Promise<void> {
  const program = new Command('sim')
    .description('Simulates clusters under faults, on virtual time. Each seed is one run that can be replayed.')
    .addOption(
      new Option(
        '--area <area>',
        'what to simulate, the whole cluster by default (see tools/simulator/README.md); with --mutants, only the mutants of that area',
      ).choices(Object.keys(AREAS)),
    )
    .option('--seeds <count>', 'number of seeds to run', positive, 200)
    .addOption(
      new Option('--areas <area=count...>', 'several areas, each with its number of seeds')
        .argParser(withPair)
        .conflicts(['area', 'seeds', 'seed', 'mutants']),
    )
    .addOption(
      new Option('--size <size>', 'all areas, with the seeds of npm test, of npm test -- all, or of a campaign')
        .choices(SIZES)
        .conflicts(['area', 'areas', 'seeds', 'seed', 'mutants']),
    )
    .option('--first <seed>', 'first seed', whole, 1)
    .option('--seed <seed>', 'run only this seed, and print the digest of its trace', whole)
    .option('--trace', 'with --seed: print the full trace')
    .option('--mutants [name...]', 'plant known bugs, all or the named ones, and check that each is caught')
    .option('--recorded', 'with --mutants: run only the seed recorded for each mutant; it must pass without the bug')
    .option('--record', 'with --mutants: write the seeds that a search finds into the sources')
    .option('--sample', 'with --mutants: plant only the first three of each area')
    .option(
      '--sound-through <area=seed...>',
      'with --mutants: seeds of an area up to this one are known to pass without a bug',
      withPair,
      process.env['SYNOD_RUNS_MANY_SEEDS'] === 'yes' ? Object.fromEntries(seedsOfSize('many')) : {},
    )
    .option('--counts', 'print "N passed, N failed" as the last line')
    // The library Commander exits with 1 if a flag is invalid. Here, 1 means that a run failed, so exit with 2.
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
    .parse();
  process.stdout.on('error', endOfOutput);
  const options = program.opts<Options>();
  if (options.seed !== undefined) return one(options.seed, options);
  const { passed, failed } = options.mutants !== undefined ? await mutants(options) : await campaign(options);
  if (options.counts === true) process.stdout.write(`${passed} passed, ${failed} failed\n`);
  process.exitCode = failed === 0 ? 0 : 1;
}

/** Simulates one run in this process, so that a debugger can be attached. */
async function one(seed: number, options: Options): Promise<void> {
  const result = await AREAS[areaOf(options)].runSeed({
    seed,
    ...(options.trace === true ? { onTraceLine: (line: string) => void process.stdout.write(`${line}\n`) } : {}),
  });
  if (result.fault !== undefined) printFailure(result, areaOf(options));
  const { acknowledged, unknown, events, virtualSeconds, cpuSeconds, digest } = result;
  process.stdout.write(
    `seed ${seed}: ${acknowledged} acknowledged, ${unknown} unknown, ${events} events in ${virtualSeconds.toFixed(1)} virtual s, ${cpuSeconds.toFixed(2)} CPU s\n`,
  );
  process.stdout.write(`digest ${digest}\n`);
  process.exitCode = result.fault === undefined ? 0 : 1;
}

/** Simulates many seeds. All test areas share one process pool, because a new process needs several runs to warm up. */
async function campaign(options: Options): Promise<{ passed: number; failed: number }> {
  const plan = planOf(options);
  const sums = new Map(plan.map(([area]) => [area, new Campaign()]));
  const runs = plan.flatMap(([area, length]) =>
    Array.from({ length }, (_, index) => ({ area, seed: options.first + index })),
  );
  const total = { passed: 0, failed: 0 };
  let nextReportAt = performance.now() + PROGRESS_MS;
  for await (const result of runSeeds(SEED_PROGRAM, runs, { processes: availableParallelism() })) {
    sums.get(result.area)?.add(result);
    total[result.fault === undefined ? 'passed' : 'failed']++;
    if (result.fault !== undefined) printFailure(result, result.area);
    const done = total.passed + total.failed;
    if (performance.now() < nextReportAt) continue;
    nextReportAt = performance.now() + PROGRESS_MS;
    process.stderr.write(`${done} of ${runs.length} seeds, ${total.failed} failed, now in ${result.area}\n`);
  }
  for (const [area, sum] of sums) {
    if (sums.size > 1) process.stdout.write(`\narea ${area}\n`);
    total.failed += printSum(sum, area);
  }
  return total;
}

/** Prints the result of one area. Returns the number of rare states that its seeds should have reached, but did not. */
function printSum(sum: Campaign, area: AreaName): number {
  const { rareStates, rareStatesFromSeeds } = AREAS[area];
  process.stdout.write(`${sum.lines(rareStates).join('\n')}\n`);
  const missing = sum.seeds >= rareStatesFromSeeds ? sum.neverReached(rareStates) : [];
  for (const state of missing) process.stdout.write(`FAILED: no seed reached the rare state ${state}\n`);
  const failed = sum.failures.length + missing.length;
  const named = sum.failures.map(({ seed, fault }) => `${seed} (${fault?.name ?? ''})`).join(', ');
  process.stdout.write(failed === 0 ? 'clean\n' : `FAILED: ${failed}${named === '' ? '' : `; seeds ${named}`}\n`);
  return missing.length;
}

async function mutants(options: Options): Promise<{ passed: number; failed: number }> {
  const { area, mutants: names, soundThrough, recorded = false, record = false, sample = false } = options;
  const unknown = typeof names === 'object' ? names.filter((name) => !MUTANTS.some((each) => each.name === name)) : [];
  for (const name of unknown) process.stdout.write(`FAILED  no mutant has the name ${name}\n`);
  const wanted = (sample ? SAMPLED_MUTANTS : MUTANTS).filter(
    (mutant) =>
      (area === undefined || mutant.area === area) && (typeof names !== 'object' || names.includes(mutant.name)),
  );
  let [passed, byHistory, moved] = [0, 0, 0];
  await huntAll(wanted, { searches: !recorded, soundThrough }, (mutant, verdict) => {
    process.stdout.write(`${verdict.caught ? 'caught' : 'FAILED'}  ${mutant.name.padEnd(36)} ${verdict.how}\n`);
    if (!verdict.caught) return;
    passed++;
    if (verdict.by === 'history') byHistory++;
    if (verdict.seed === mutant.seed) return;
    if (record) recordSeed(mutant, verdict.seed);
    else moved++;
  });
  if (moved > 0)
    process.stdout.write(`${moved} mutants needed a search; --record keeps their seeds for the next run\n`);
  // A selection says nothing about the share among all mutants.
  const half = wanted.length < MUTANTS.length || byHistory * 2 >= wanted.length;
  process.stdout.write(
    `${passed} of ${wanted.length} mutants caught, ${byHistory} of them from client histories alone${half ? '' : ': FEWER THAN HALF'}\n`,
  );
  return { passed, failed: wanted.length - passed + unknown.length + (half ? 0 : 1) };
}

/** Returns the number of seeds to run in each area. */
function planOf(options: Options): [AreaName, number][] {
  const { size, areas = { [areaOf(options)]: options.seeds } } = options;
  return size === undefined ? (Object.entries(areas) as [AreaName, number][]) : seedsOfSize(size);
}

function seedsOfSize(size: Size): [AreaName, number][] {
  return Object.entries(SEEDS).map(([area, seeds]) => [area as AreaName, seeds[size]]);
}

function printFailure({ seed, fault, trace }: SeedResult, area: AreaName): void {
  const last = trace.slice(-40).map((line) => `    ${line}\n`);
  process.stdout.write(
    `seed ${seed} FAILED: ${fault?.name ?? ''} (${fault?.by ?? ''}): ${fault?.message ?? ''}\n${last.join('')}  replay: npm run sim -- --area ${area} --seed ${seed} --trace\n`,
  );
}

function areaOf({ area = 'cluster' }: Options): AreaName {
  return area;
}

function whole(text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 0) throw new InvalidArgumentError('expected a whole number');
  return value;
}

/** Parses `area=number`, and adds the pair to the earlier pairs. */
function withPair(text: string, earlier: NumbersByArea | undefined): NumbersByArea {
  const [area = '', number] = text.split('=');
  if (!(area in AREAS) || number === undefined) throw new InvalidArgumentError('expected a pair such as store=40');
  return { ...earlier, [area]: whole(number) };
}

/** Parses a positive integer. */
function positive(text: string): number {
  if (whole(text) === 0) throw new InvalidArgumentError('expected a whole number above 0');
  return whole(text);
}

/** Exits cleanly when the output pipe is closed by its reader, such as `head`. */
function endOfOutput(error: NodeJS.ErrnoException): never {
  if (error.code === 'EPIPE') process.exit(0);
  throw error;
}

void main();
