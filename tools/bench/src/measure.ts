import { setTimeout as sleep } from 'node:timers/promises';

/** One of the systems or methods that a benchmark compares. */
export interface Contender {
  readonly name: string;
  /** Runs for about `seconds`, and returns the number of operations with their latencies. */
  run(seconds: number): Promise<Sample>;
}

export interface Sample {
  readonly operations: number;
  readonly seconds: number;
  /** Latencies of the operations in milliseconds, in any order. May cover only some of the operations. */
  readonly latenciesMs: readonly number[];
}

/** Median throughput and latency of a benchmark. */
export interface Figures {
  readonly name: string;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/**
 * Benchmarks several systems in alternating rounds, so that background load on the machine affects them evenly. The first round is a
 * warm-up.
 * @param say prints a line of progress
 */
export async function inTurns(
  contenders: readonly Contender[],
  options: { readonly rounds: number; readonly seconds: number; readonly say: (text: string) => void },
): Promise<Figures[]> {
  const samples = new Map<string, Sample[]>(contenders.map(({ name }) => [name, []]));
  for (let round = 0; round <= options.rounds; round++) {
    for (const contender of contenders) {
      const sample = await contender.run(round === 0 ? options.seconds / 2 : options.seconds);
      const rate = Math.round(sample.operations / sample.seconds);
      options.say(`${round === 0 ? 'warm-up' : `round ${round}`}: ${contender.name} ${rate}/s`);
      if (round > 0) samples.get(contender.name)?.push(sample);
    }
  }
  return [...samples].map(([name, own]) => figuresOf(name, own));
}

/** Returns the medians of one contender's samples. */
export function figuresOf(name: string, own: readonly Sample[]): Figures {
  return {
    name,
    perSecond: median(own.map(({ operations, seconds }) => operations / seconds)),
    p50Ms: median(own.map(({ latenciesMs }) => quantile(latenciesMs, 0.5))),
    p99Ms: median(own.map(({ latenciesMs }) => quantile(latenciesMs, 0.99))),
  };
}

/** Formats benchmark results as a table. The `ratio` column shows throughput relative to the first result. */
export function ratioTable(figures: readonly Figures[]): string {
  const [first] = figures;
  const rows = figures.map(({ name, perSecond, p50Ms, p99Ms }) => [
    name,
    Math.round(perSecond).toLocaleString('en'),
    (perSecond / (first?.perSecond ?? 1)).toFixed(2),
    p50Ms.toFixed(2),
    p99Ms.toFixed(2),
  ]);
  return table([['', 'per second', 'ratio', 'p50 ms', 'p99 ms'], ...rows]);
}

/** Formats rows as aligned text: names on the left, figures on the right. */
export function table(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  return rows
    .map((row) =>
      row
        .map((cell, column) => (column === 0 ? cell.padEnd(widths[0] ?? 0) : cell.padStart(widths[column] ?? 0)))
        .join('  '),
    )
    .join('\n');
}

/**
 * Runs `operation` in `inflight` concurrent loops. Rejects on the first failure, because errors would invalidate the measurement.
 * @param duration number of seconds, or a promise that ends the loops when it settles
 */
export async function closedLoop(
  inflight: number,
  duration: number | Promise<unknown>,
  operation: () => Promise<unknown>,
): Promise<Sample> {
  const latenciesMs: number[] = [];
  const startedAt = performance.now();
  let endsAt = Infinity;
  if (typeof duration === 'number') endsAt = startedAt + duration * 1000;
  else void Promise.allSettled([duration]).then(() => (endsAt = 0));
  const worker = async (): Promise<void> => {
    for (let now = performance.now(); now < endsAt;) {
      await operation();
      const after = performance.now();
      latenciesMs.push(after - now);
      now = after;
    }
  };
  await Promise.all(Array.from({ length: inflight }, worker));
  return { operations: latenciesMs.length, seconds: (performance.now() - startedAt) / 1000, latenciesMs };
}

/** Starts `operation` at random moments, as the requests of a web server arrive. Rejects if any has failed. */
export async function openLoop(perSecond: number, seconds: number, operation: () => Promise<unknown>): Promise<Sample> {
  const timed = async (afterMs: number): Promise<number> => {
    await sleep(afterMs);
    const startMs = performance.now();
    await operation();
    return performance.now() - startMs;
  };
  const operations = Math.round(perSecond * seconds);
  const latenciesMs = await Promise.all(
    Array.from({ length: operations }, () => timed(Math.random() * seconds * 1000)),
  );
  return { operations, seconds, latenciesMs };
}

/** Formats a number as an integer with thousands separators. */
export function whole(value: number): string {
  return Math.round(value).toLocaleString('en');
}

export function median(values: readonly number[]): number {
  return quantile(values, 0.5);
}

export function quantile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
}
