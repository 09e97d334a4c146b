import { type Anomaly, History, verdictOf } from '@synod/simulation';
import { type ClientHost, recordFailure, type Workload, type WorkloadContext } from './workload';

/** Keys of the counters. They are on different shards, so a transaction that updates both uses two-phase commit and write intents. */
const KEYS = ['counter/x', 'counter/y'] as const;
const MAX_AGES_MS = [50, 100, 20, 200, 2];
/**
 * Number of operations after which the readers switch to another staleness limit (`maxAgeMs`).
 * All readers switch together. With mixed limits, reads with a low limit would keep the cache fresh and hide staleness bugs.
 */
const OPERATIONS_PER_LIMIT = 60;

type Input = { readonly f: 'increment' } | { readonly f: 'get'; readonly maxAgeMs: number };
/** Values that an operation has read or written, by key. */
type Counts = Readonly<Record<string, number>>;

/**
 * Workload that increments counters and reads them with bounded staleness. A read that allows a staleness of T must return at least the
 * highest count that any client had seen T before the read.
 */
export class RecentCounters implements Workload {
  readonly name = 'recent counters';
  private readonly history: History<Input, Counts>;
  private operations = 0;

  constructor(
    private readonly context: WorkloadContext,
    readonly clients: number,
  ) {
    this.history = new History(() => context.world.now);
  }

  /** Runs one operation. Half of the clients write. The others only read, so that reads continue while a write is blocked. */
  step(host: ClientHost, client: number): Promise<void> {
    return client % 2 === 0 ? this.increment(host) : this.get(host);
  }

  check() {
    const answers = this.history.operations().flatMap((operation) => {
      const { outcome } = operation;
      if (outcome.type !== 'ok') return [];
      return Object.entries(outcome.output).map(([key, count]) => ({ operation, key, count, at: outcome.at }));
    });
    const anomalies = answers.flatMap(({ operation, key, count }): Anomaly[] => {
      if (operation.input.f !== 'get') return [];
      const limitUs = operation.invokedAt - 1_000 * operation.input.maxAgeMs;
      const missed = answers.find((other) => other.at < limitUs && other.count > count && other.key === key);
      if (missed === undefined) return [];
      const detail = `${key} was read as ${count}, but was ${missed.count} already ${operation.invokedAt - missed.at} µs earlier`;
      return [{ name: 'stale read', detail, operations: [missed.operation, operation] }];
    });
    return [{ name: 'age-within-the-bound', verdict: verdictOf(anomalies) }];
  }

  private increment({ client, random }: ClientHost): Promise<void> {
    const alone = KEYS[random.below(KEYS.length + 1)];
    return this.record({ f: 'increment' }, async () => {
      if (alone !== undefined) return { [alone]: await client.kv.increment(alone, 1) };
      return client.transaction(async (transaction) => {
        const values = await Promise.all(KEYS.map((key) => transaction.get(key)));
        const counts = KEYS.map((key, index) => [key, countOf(values[index]) + 1] as const);
        for (const [key, count] of counts) transaction.put(key, String(count));
        return Object.fromEntries(counts);
      });
    });
  }

  private get({ client, random }: ClientHost): Promise<void> {
    const key = KEYS[random.below(KEYS.length)] ?? '';
    const maxAgeMs = MAX_AGES_MS[Math.floor(this.operations / OPERATIONS_PER_LIMIT) % MAX_AGES_MS.length] ?? 0;
    return this.record({ f: 'get', maxAgeMs }, async () => ({
      [key]: countOf(await client.kv.get(key, { maxAgeMs })),
    }));
  }

  private async record(input: Input, run: () => Promise<Counts>): Promise<void> {
    const pending = this.history.invoke(`p${this.operations++}`, input);
    try {
      pending.ok(await run());
      this.context.tally.acknowledged++;
    } catch (error) {
      recordFailure(this.context, pending, error);
    }
  }
}

function countOf(value: string | undefined): number {
  return Number(value ?? 0);
}
