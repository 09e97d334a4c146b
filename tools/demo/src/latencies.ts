interface Operation {
  readonly startedAt: number;
  /** End time of the operation; `Infinity` while it is still running. */
  endedAt: number;
}

/** Number, rate and latencies of many operations. */
export type Figures = Readonly<Record<'operations' | 'operationsPerSecond' | 'p50Ms' | 'p99Ms', number>>;

/** Latencies of single operations in milliseconds. */
export class Latencies {
  private readonly operations: Operation[] = [];

  async time<T>(run: () => Promise<T>): Promise<T> {
    const operation = { startedAt: performance.now(), endedAt: Infinity };
    this.operations.push(operation);
    const result = await run();
    operation.endedAt = performance.now();
    return result;
  }

  /** Returns the count, throughput and latency percentiles of the operations that ended after `since`. */
  figures(since: number): Figures {
    const now = performance.now();
    const sorted = this.operations
      .filter(({ endedAt }) => endedAt > since && endedAt <= now)
      .map(({ startedAt, endedAt }) => endedAt - startedAt)
      .sort((a, b) => a - b);
    const at = (share: number): number =>
      rounded(sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0);
    return {
      operations: sorted.length,
      operationsPerSecond: Math.round((1000 * sorted.length) / Math.max(now - since, 1)),
      p50Ms: at(0.5),
      p99Ms: at(0.99),
    };
  }

  /** Returns the longest latency in whole milliseconds. Considers only operations that ended after `since` or are still running. */
  longest(since: number): number {
    const now = performance.now();
    const recent = this.operations.filter(({ endedAt }) => endedAt > since);
    return Math.round(Math.max(0, ...recent.map(({ startedAt, endedAt }) => Math.min(endedAt, now) - startedAt)));
  }
}

/** Formats the throughput and median latency as text. */
export function speed({ operationsPerSecond, p50Ms }: Figures): string {
  return `${operationsPerSecond} per second, half of them within ${Math.round(p50Ms)} ms`;
}

export function rounded(value: number): number {
  return Math.round(value * 100) / 100;
}
