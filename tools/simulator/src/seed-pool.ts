import { fork, type ChildProcess } from 'node:child_process';
import type { AreaName } from './areas';
import type { SeedResult } from './seed-result';

/** Wall-clock time limit for a run: ten times the longest expected duration. */
const SEED_TIMEOUT_MS = 120_000;

/** Limits garbage collection to one thread. There is already one process per CPU core, so more threads would only compete for the cores. */
const ONE_COLLECTOR = '--single-threaded-gc';

/** One simulation. */
export interface Run {
  readonly area: AreaName;
  readonly seed: number;
}

export interface PoolOptions {
  readonly processes: number;
  /** Command-line flags for Node. */
  readonly flags?: readonly string[];
}

/** Child process that simulates one run at a time. The process starts when `run` is called. */
export class SeedProcess {
  private child: ChildProcess | undefined;

  /**
   * @param program path of the bundled `seed-main.ts`, which may contain a planted bug
   * @param flags command-line flags for Node
   */
  constructor(
    private readonly program: string,
    private readonly flags: readonly string[] = [],
  ) {}

  async run(area: AreaName, seed: number): Promise<SeedResult> {
    this.child ??= fork(this.program, {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      execArgv: [ONE_COLLECTOR, ...this.flags],
    });
    const result = await ask(this.child, area, seed);
    // A failed run may leave the process in an invalid state, so the next run gets a new process.
    if (result.fault !== undefined) this.kill();
    return result;
  }

  /** Kills the child process. Any simulation that it was running is reported as a crash. */
  kill(): void {
    this.child?.kill('SIGKILL');
    this.child = undefined;
  }
}

/**
 * Runs simulations in a pool of child processes. Yields results as they finish.
 * @param program path of the bundled `seed-main.ts`, which may contain a planted bug
 */
export async function* runSeeds(
  program: string,
  runs: Iterable<Run>,
  { processes: count, flags }: PoolOptions,
): AsyncGenerator<Run & SeedResult> {
  const queue = runs[Symbol.iterator]();
  const finished: (Run & SeedResult)[] = [];
  let wake: () => void = () => undefined;
  const processes = Array.from({ length: count }, () => new SeedProcess(program, flags));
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

function ask(child: ChildProcess, area: AreaName, seed: number): Promise<SeedResult> {
  return new Promise((resolve) => {
    const settle = (result: SeedResult): void => {
      clearTimeout(timer);
      for (const event of ['message', 'exit', 'error']) child.removeAllListeners(event);
      resolve(result);
    };
    const broken = (message: string): void => {
      child.kill('SIGKILL');
      settle(crashed(seed, message));
    };
    const timer = setTimeout(() => broken(`timed out after ${SEED_TIMEOUT_MS / 1000} s`), SEED_TIMEOUT_MS);
    child.once('message', (result) => settle(result as SeedResult));
    child.once('exit', (code, signal) => broken(`the process ended during the seed: ${signal ?? `exit code ${code}`}`));
    child.once('error', (error) => broken(error.message));
    child.send({ area, seed });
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
