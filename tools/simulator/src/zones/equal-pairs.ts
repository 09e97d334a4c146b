import type { Transaction } from '@synod/sdk';
import type { Verdict } from '@synod/simulation';
import { type ClientHost, counted, type Workload, type WorkloadContext } from '../workload/workload';

const PAIRS = 3;
const WRITERS = 2;

/**
 * Workload of transactions on pairs of counters. Writers raise both counters of a pair. Every run of a function must find the two equal,
 * even a run that does not count, and no result may miss an acknowledged write.
 */
export class EqualPairs implements Workload {
  readonly name = 'equal pairs';
  readonly clients = 8;
  private readonly acknowledged = new Array<number>(PAIRS).fill(0);
  private readonly problems: string[] = [];

  constructor(private readonly context: WorkloadContext) {}

  step(host: ClientHost, client: number): Promise<void> {
    return counted(this.context, this.transact(host, client < WRITERS ? 'raise' : 'read'));
  }

  check(): { name: string; verdict: Verdict }[] {
    const anomalies = this.problems.map((detail) => ({ name: 'wrong-pair', detail, operations: [] }));
    const verdict: Verdict = anomalies.length === 0 ? { verdict: 'legal' } : { verdict: 'illegal', anomalies };
    return [{ name: 'one-snapshot-per-attempt', verdict }];
  }

  private async transact({ client, random }: ClientHost, kind: 'raise' | 'read'): Promise<void> {
    const [pair, way] = [random.below(PAIRS), random.below(3)];
    const keys = [`left/${pair}`, `right/${pair}`];
    if (random.below(2) === 0) keys.reverse();
    const least = (this.acknowledged[pair] ?? 0) + (kind === 'raise' ? 1 : 0);
    const work = async (tx: Transaction): Promise<number> => {
      if (way === 0) await Promise.all(keys.map((key) => tx.get(key)));
      const counts: number[] = [];
      for (const key of way === 1 ? keys.slice(1) : keys) counts.push(Number((await tx.get(key)) ?? 0));
      const [count = 0, other = count] = counts;
      if (count !== other) this.problems.push(`a function has read ${count} and ${other} in pair ${pair}`);
      if (kind === 'read') return count;
      for (const key of keys) tx.put(key, String(count + 1));
      return count + 1;
    };
    const count = await client.transaction(work);
    if (count < least) this.problems.push(`a ${kind} of pair ${pair} has returned ${count}, and not at least ${least}`);
    this.acknowledged[pair] = Math.max(this.acknowledged[pair] ?? 0, count);
  }
}
