import { availableParallelism } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import { AREAS, type AreaName, SEEDS, type Size, SIZES } from './areas';
import { huntAll } from './hunt/mutant-hunt';
import { type Counts, printFailure, runManySeeds } from './many-seeds';
import { EASY_MUTANTS, MUTANTS } from './mutants';

type NumbersByArea = Partial<Record<AreaName, number>>;

interface Options {
  readonly area?: AreaName;
  readonly areas?: NumbersByArea;
  readonly size?: Size;
  readonly seeds: number;
  readonly first: number;
  readonly seed?: number;
  readonly mutants?: boolean | readonly string[];
  readonly easy?: boolean;
  readonly search?: boolean;
  readonly processes: number;
  readonly totals?: string;
  readonly plan?: boolean;
  readonly counts?: boolean;
  readonly trace?: boolean;
  readonly stacks?: boolean;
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
      new Option(
        '--size <size>',
        'all areas, with the seeds of npm test, of the gate, of npm test -- all, or of a campaign',
      )
        .choices(SIZES)
        .conflicts(['area', 'areas', 'seeds', 'seed', 'mutants']),
    )
    .option('--first <seed>', 'first seed', whole, 1)
    .option('--seed <seed>', 'run only this seed, and print the digest of its trace', whole)
    .option('--trace', 'with --seed: print the full trace')
    .option('--stacks', 'with --seed: give errors their stacks; a run with queues then takes another course')
    .option('--mutants [name...]', 'plant known bugs, all or the named ones, and check that each is caught')
    .option('--easy', 'with --mutants: plant only the easy mutant of each area')
    .option('--search', 'with --mutants: search seeds also for the mutants that have a directed test')
    .option('--processes <count>', 'number of simulations that run at once', positive, availableParallelism())
    .addOption(
      new Option('--totals <file>', 'add to the totals in this file, and judge the area by their sum').conflicts([
        'areas',
        'size',
        'seed',
        'mutants',
      ]),
    )
    .option('--plan', 'print the number of seeds of each area as JSON, and run nothing')
    .option('--counts', 'print "N passed, N failed" as the last line')
    // The library Commander exits with 1 if a flag is invalid. Here, 1 means that a run failed, so exit with 2.
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
    .parse();
  process.stdout.on('error', endOfOutput);
  const options = program.opts<Options>();
  if (options.plan === true) {
    process.stdout.write(`${JSON.stringify(planOf(options))}\n`);
    return;
  }
  if (options.seed !== undefined) return one(options.seed, options);
  // An orderly exit removes the bundle of the mutants.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
  const { passed, failed } =
    options.mutants !== undefined ? await mutants(options) : await runManySeeds(planOf(options), options);
  if (options.counts === true) process.stdout.write(`${passed} passed, ${failed} failed\n`);
  process.exitCode = failed === 0 ? 0 : 1;
}

/** Simulates one run in this process, so that a debugger can be attached. */
async function one(seed: number, options: Options): Promise<void> {
  // A failed message stores the stack of its error, so a run with stacks would differ from that of `seed-main.ts`.
  if (options.stacks !== true) Error.stackTraceLimit = 0;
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

async function mutants(options: Options): Promise<Counts> {
  const { area, mutants: names, first, easy = false, search = false } = options;
  const unknown = typeof names === 'object' ? names.filter((name) => !MUTANTS.some((each) => each.name === name)) : [];
  for (const name of unknown) process.stdout.write(`FAILED  no mutant has the name ${name}\n`);
  const wanted = MUTANTS.filter(
    (mutant) =>
      (area === undefined || mutant.area === area) &&
      (typeof names !== 'object' || names.includes(mutant.name)) &&
      (!easy || EASY_MUTANTS[mutant.area] === mutant.name),
  );
  let [passed, byHistory, byTest] = [0, 0, 0];
  await huntAll(wanted, options, ({ name }, verdict) => {
    if (!verdict.caught) {
      const replay = `npm run sim -- --mutants ${name} --first ${first}${search ? ' --search' : ''}`;
      process.stdout.write(`FAILED  ${name.padEnd(36)} ${verdict.how}\n  replay: ${replay}\n`);
      return;
    }
    process.stdout.write(`caught  ${name.padEnd(36)} ${verdict.how}\n`);
    passed++;
    if (verdict.by === 'history') byHistory++;
    if (verdict.by === 'test') byTest++;
  });
  // A selection says nothing about the share among all mutants.
  const half = wanted.length < MUTANTS.length || byHistory * 2 >= wanted.length - byTest;
  process.stdout.write(
    `${passed} of ${wanted.length} mutants caught: ${byTest} by directed tests, and ${byHistory} of the others from client histories alone${half ? '' : ': FEWER THAN HALF'}\n`,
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
