import { setTimeout as pause } from 'node:timers/promises';
import type { Synod } from '@synod/sdk';
import { eventually } from '@synod/harness';

const WRITERS = 3;
/** Number of counters per writer. With this many keys, each writer uses nearly every shard. */
const COUNTERS = 32;
const THINK_MS = 40;
/** Number of rounds that each writer must complete to pass the progress check. */
const PROGRESS_ROUNDS = 3;

/**
 * Background writers for a test. Each key has a single writer, so every answer is predictable. The test fails on a wrong answer, or on an
 * error that remains after the client's own retries.
 */
export class SteadyLoad {
  private readonly expected = new Map<string, number>();
  private readonly rounds = Array.from({ length: WRITERS }, () => 0);
  private readonly failures: unknown[] = [];
  private readonly writers: Promise<unknown>[];
  private running = true;

  constructor(
    private readonly client: Synod,
    private readonly prefix = 'load/',
  ) {
    this.writers = this.rounds.map((_, writer) => this.write(writer).catch((error) => this.failures.push(error)));
  }

  /** Waits until every writer has completed `PROGRESS_ROUNDS` more rounds of operations. */
  async progress(): Promise<void> {
    const before = [...this.rounds];
    await eventually('every writer to go on', () => {
      expect(this.failures).toEqual([]);
      return this.rounds.every((round, writer) => round >= (before[writer] ?? 0) + PROGRESS_ROUNDS);
    });
  }

  /** Stops the writers, and checks that a scan returns exactly the acknowledged writes. */
  async verify(): Promise<void> {
    await this.progress();
    await this.stop();
    expect(this.failures).toEqual([]);
    const found: [string, number][] = [];
    for await (const { key, value } of this.client.kv.entries({ prefix: this.prefix }))
      found.push([key, Number(value)]);
    expect(found).toEqual([...this.expected].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  async stop(): Promise<void> {
    this.running = false;
    await Promise.all(this.writers);
  }

  private async write(writer: number): Promise<void> {
    const { client, prefix } = this;
    const counter = (index: number): string => `${prefix}${writer}/counter/${index % COUNTERS}`;
    for (let round = 0; this.running; this.rounds[writer] = ++round) {
      const [fresh, from, to] = [`${prefix}${writer}/round/${round}`, counter(round), counter(round + 1)];
      await client.kv.put(fresh, String(this.add(fresh, round)));
      expect(await client.kv.increment(from, 2)).toBe(this.add(from, 2));
      await client.transaction(async (transaction) => {
        const [source = 0, target = 0] = await Promise.all([transaction.get(from), transaction.get(to)]);
        transaction.put(from, String(Number(source) - 1));
        transaction.put(to, String(Number(target) + 1));
      });
      this.add(from, -1);
      expect(Number(await client.kv.get(to))).toBe(this.add(to, 1));
      await pause(THINK_MS);
    }
  }

  /** Adds to the expected value of a key, and returns the sum. */
  private add(key: string, amount: number): number {
    const sum = (this.expected.get(key) ?? 0) + amount;
    this.expected.set(key, sum);
    return sum;
  }
}
