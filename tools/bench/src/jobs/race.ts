import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { median } from '../measure';
import { filesOf } from './inputs';

/** One system's way to run a benchmark workload. */
export interface Runner {
  readonly name: string;
  /** Whether this competing system is too slow to run twice. If so, the time of its warm-up run is used as the result. */
  readonly once?: boolean;
  /** Creates the folder `output`, writes files named `part-*` into the folder, and returns the seconds taken. */
  run(output: string): Promise<number>;
}

/** Benchmark comparison: several systems that run the same workload and must produce the same output lines. */
export interface Race {
  /** Systems to benchmark. The first is the system under test, and the others are its competitors. */
  readonly runners: readonly Runner[];
  /** Whether all systems must also produce their output lines in the same order. */
  readonly ordered?: boolean;
  /** Returns the part of an output line that must be equal, if systems may differ in the rest. */
  readonly compared?: (line: string) => string;
  /** Number of runs in each round; 1 by default. */
  readonly repeats?: number;
}

/**
 * Lets the runners take turns for several rounds, and returns each runner's median time. The first round is a warm-up.
 * @throws if the output of any run differs from the first output
 */
export async function runRace(
  { runners, ordered = false, compared, repeats = 1 }: Race,
  { rounds, output, say }: { readonly rounds: number; readonly output: string; readonly say: (text: string) => void },
): Promise<{ name: string; seconds: number }[]> {
  const results = runners.map((runner) => ({ runner, samples: [] as number[] }));
  let expected: string | undefined;
  const checkedRun = async (runner: Runner): Promise<number> => {
    const seconds = await runner.run(output);
    const files = await filesOf(output);
    const digest = await (ordered ? digestBytes(files) : digestSortedLines(files, compared));
    expected ??= digest;
    if (digest !== expected) throw new Error(`the outputs of ${runner.name} and ${runners[0]?.name} differ`);
    await rm(output, { recursive: true });
    return seconds;
  };
  for (let round = 0; round <= rounds; round++) {
    for (const { runner, samples } of results) {
      if (runner.once === true && round > 0) continue;
      const times: number[] = [];
      while (times.length < repeats) times.push(await checkedRun(runner));
      say(`  ${round === 0 ? 'first run' : `round ${round}`}: ${runner.name} ${median(times).toFixed(3)} s`);
      if (runner.once === true || round > 0) samples.push(...times);
    }
  }
  return results.map(({ runner, samples }) => ({ name: runner.name, seconds: median(samples) }));
}

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1000;
}

async function digestBytes(files: readonly string[]): Promise<string> {
  const hash = createHash('sha256');
  for (const file of files)
    for await (const chunk of createReadStream(file, { highWaterMark: 2 ** 20 })) hash.update(chunk as Buffer);
  return hash.digest('hex');
}

async function digestSortedLines(files: readonly string[], compared: Race['compared']): Promise<string> {
  const texts = await Promise.all(files.map((file) => readFile(file, 'latin1')));
  const lines = texts.join('').split('\n');
  return createHash('sha256')
    .update((compared ? lines.map(compared) : lines).sort().join('\n'))
    .digest('hex');
}
