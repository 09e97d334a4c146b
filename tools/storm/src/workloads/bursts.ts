import type { Synod } from '@synod/sdk';
import { type Anomaly, History, type Operation, type Verdict, verdictOf } from '@synod/simulation';
import { answerOf } from './answers';
import { CALL, type Context, nowUs, type Workload } from './workload';

const [WATCHES, PUTS, PAGES] = [70, 1_000, 300];
/** Time for which the watches of a burst read. Under faults they may not finish, and then leave in the midst of their work. */
const WATCH_MS = 8_000;

/** Opens many watches of one prefix, and then starts puts and pages all at once. The other workloads must stay correct meanwhile. */
export class Bursts implements Workload {
  readonly beatMs = 20_000;
  private readonly history = new History<string, object>(nowUs);
  private readonly anomalies: Anomaly[] = [];
  private count = 0;

  constructor(private readonly context: Context) {}

  async step({ kv }: Synod): Promise<void> {
    const prefix = `${this.context.prefix}${this.count++}/`;
    const stop = new AbortController();
    const watches = times(WATCHES, () => kv.watch(prefix, { ...CALL, signal: stop.signal }));
    await Promise.allSettled(watches.map(({ ready }) => ready));
    const timer = setTimeout(() => stop.abort(), WATCH_MS);
    const seen = times(WATCHES, (): string[] => []);
    const reading = watches.map(async (watch, index) => {
      for await (const { changes } of watch) if (seen[index]?.push(...changes.map(({ key }) => key)) === PUTS) return;
    });
    const puts = times(PUTS, (index) => {
      const run = (): Promise<object> => kv.put(`${prefix}${index}`, 'v', CALL).then(() => ({}));
      return this.context.tally.record(this.history, { input: `${prefix}${index}`, wrote: () => true, run });
    });
    const pages = times(PAGES, () => kv.entries(prefix, { limit: 100, timeoutMs: 1_000 }).toArray());
    await Promise.all([...puts, ...[...reading, ...pages].map((call) => call.catch(answerOf))]).finally(() =>
      clearTimeout(timer),
    );
    this.compare(prefix, seen, await Promise.all(puts));
  }

  check(): Record<string, Verdict> {
    return { 'bursts-reach-all-watches-alike': verdictOf(this.anomalies) };
  }

  operations(): readonly Operation<unknown, unknown>[] {
    return this.history.operations();
  }

  /** Checks that each watch saw the beginning of one sequence, which has no key twice, and no put that was refused. */
  private compare(prefix: string, seen: readonly (readonly string[])[], answers: readonly unknown[]): void {
    const longest = seen.reduce((a, b) => (b.length > a.length ? b : a));
    const faults = {
      'watches-differ': seen.some((keys) => keys.some((key, index) => key !== longest[index])),
      'change-repeated': new Set(longest).size < longest.length,
      'refused-put-took-effect': longest.some((key) => answers[Number(key.slice(prefix.length))] === 'no'),
    };
    for (const [name, isFound] of Object.entries(faults))
      if (isFound) this.anomalies.push({ name, detail: prefix, operations: [] });
  }
}

function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}
