import { type Anomaly, verdictOf } from '@synod/simulation';
import { type ClientHost, endOfFailure, type Workload, type WorkloadContext } from './workload';

/** Test keys, all on one shard. There are many, so that reading all their old versions can take longer than moving a replica. */
const KEYS = Array.from({ length: 200 }, (_, index) => `{slow}/${index}`);

/**
 * Workload that reads many keys from an old snapshot after they were overwritten. Every read must return the old values, even if the
 * serving replica is erased during the read.
 */
export class SlowReads implements Workload {
  readonly name = 'slow reads';
  readonly clients = 1;
  private readonly anomalies: Anomaly[] = [];
  private readTs = 0n;

  constructor(private readonly context: WorkloadContext) {}

  async prepare({ client }: ClientHost): Promise<void> {
    const fill = (value: string): Promise<{ ts: bigint }> =>
      client.store.transactions.run(async (transaction) => KEYS.forEach((key) => transaction.put(key, value)));
    this.readTs = (await fill('old')).ts;
    client.store.holds.hold(this.readTs);
    await fill('new');
  }

  async step({ client }: ClientHost): Promise<void> {
    try {
      const values = await client.snapshot((snapshot) => Promise.all(KEYS.map((key) => snapshot.get(key))), {
        at: this.readTs,
      });
      this.context.tally.acknowledged++;
      const wrong = KEYS.find((_, index) => values[index] !== 'old');
      if (wrong !== undefined)
        this.anomalies.push({ name: 'changed snapshot', detail: `${wrong} lost its old value`, operations: [] });
    } catch (error) {
      endOfFailure(error);
      this.context.tally.failed++;
    }
  }

  check() {
    return [{ name: 'no-read-after-removal', verdict: verdictOf(this.anomalies) }];
  }
}
