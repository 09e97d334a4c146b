import { fork, type ChildProcess } from 'node:child_process';
import type { AreaName } from './areas';
import { limitHang, runQueueMs } from './hang-limit';
import { isNice, makeSessionNice } from './low-priority';
import type { SeedResult } from './seed-result';

/** Time limit for a run: ten times the longest expected duration. */
const SEED_TIMEOUT_MS = 120_000;

const NODE_FLAGS = [
  // There is already one process for each core, so more threads would only compete for the cores.
  '--single-threaded-gc',
  // Most of a run's objects then die before a collection has to copy them.
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
];

/** One simulation. */
export interface Run {
  readonly area: AreaName;
  readonly seed: number;
  readonly mutant?: string | undefined;
}

/** Child process that simulates one run at a time. The process starts when `run` is called. */
export class SeedProcess {
  private child: ChildProcess | undefined;
  /** Whether the child's session has the priority that it should have. */
  private hasPriority = false;

  /**
   * @param program path of the bundled `seed-main.ts`, which may contain a planted bug
   * @param mutant name of a bug to turn on from the start
   */
  constructor(
    private readonly program: string,
    private readonly mutant?: string,
  ) {}

  /** @param mutant name of a bug to turn on for this run */
  async run(area: AreaName, seed: number, mutant = this.mutant): Promise<SeedResult> {
    this.child ??= fork(this.program, this.mutant === undefined ? [] : [this.mutant], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      execArgv: NODE_FLAGS,
      detached: isNice(),
    });
    this.hasPriority ||= !isNice() || makeSessionNice(this.child.pid);
    const result = await ask(this.child, { area, seed, mutant });
    // A check ends only the simulated world, but a crash may leave the process in an invalid state.
    if (result.fault?.by === 'crash') this.kill();
    return result;
  }

  /** Kills the child process. Any simulation that it was running is reported as a crash. */
  kill(): void {
    this.child?.kill('SIGKILL');
    this.child = undefined;
    this.hasPriority = false;
  }
}

/**
 * Runs simulations in a pool of child processes. Yields results as they finish.
 * @param program path of the bundled `seed-main.ts`
 * @param count number of processes
 */
export async function* runSeeds(program: string, runs: Iterable<Run>, count: number): AsyncGenerator<Run & SeedResult> {
  const queue = runs[Symbol.iterator]();
  const finished: (Run & SeedResult)[] = [];
  let wake: () => void = () => undefined;
  const processes = Array.from({ length: count }, () => new SeedProcess(program));
  let running = count;
  let over = false;

  const work = async (process: SeedProcess): Promise<void> => {
    for (let next = queue.next(); next.done !== true && !over; next = queue.next()) {
      const { area, seed } = next.value;
      const result = await process.run(area, seed);
      finished.push({ area, ...result });
      wake();
    }
    process.kill();
    running--;
    wake();
  };

  const workers = processes.map(work);
  try {
    while (running > 0 || finished.length > 0) {
      const result = finished.shift();
      if (result !== undefined) yield result;
      else await new Promise<void>((resolve) => (wake = resolve));
    }
  } finally {
    // The consumer may stop early. The runs in progress are not needed any more in that case.
    over = true;
    for (const process of processes) process.kill();
    await Promise.all(workers);
  }
}

function ask(child: ChildProcess, run: Run): Promise<SeedResult> {
  return new Promise((resolve) => {
    const settle = (result: SeedResult): void => {
      cancelLimit();
      for (const event of ['message', 'exit', 'error']) child.removeAllListeners(event);
      resolve(result);
    };
    const broken = (message: string): void => {
      child.kill('SIGKILL');
      settle(crashed(run.seed, message));
    };
    const cancelLimit = limitHang(
      SEED_TIMEOUT_MS,
      () => runQueueMs(child.pid),
      () => broken(`timed out after ${SEED_TIMEOUT_MS / 1000} s`),
    );
    child.once('message', (result) => settle(result as SeedResult));
    child.once('exit', (code, signal) => broken(`the process ended during the seed: ${signal ?? `exit code ${code}`}`));
    child.once('error', (error) => broken(error.message));
    child.send(run);
  });
}

function crashed(seed: number, message: string): SeedResult {
  return {
    seed,
    digest: '',
    virtualSeconds: 0,
    events: 0,
    cpuSeconds: 0,
    acknowledged: 0,
    unknown: 0,
    leaderChanges: 0,
    faults: {},
    states: {},
    fault: { name: 'process-ended', by: 'crash', message },
    trace: [],
  };
}
