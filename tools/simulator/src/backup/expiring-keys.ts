import { LOGICAL_BITS } from '@synod/metadata';
import { rangeOf } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import { type Anomaly, verdictOf } from '@synod/simulation';
import { type ClientHost, endOfFailure, pause, type Workload, type WorkloadContext } from '../workload/workload';

const PREFIX = 'expiring/';
const PAGE = { limit: 1_000 };
const RENEWALS_MS = [undefined, 20, 300, 3_600_000];

/**
 * Workload that extends a key's time to live just as the key is about to expire. After the extension, the key must appear in snapshots
 * until its new deadline.
 */
export class ExpiringKeys implements Workload {
  readonly name = 'expiring keys';
  readonly clients = 6;
  private readonly anomalies: Anomaly[] = [];
  private keyCount = 0;

  constructor(private readonly context: WorkloadContext) {}

  async step(host: ClientHost): Promise<void> {
    const { client, random } = host;
    const name = `${PREFIX}${this.keyCount++}`;
    const ttlMs = RENEWALS_MS[random.below(RENEWALS_MS.length)];
    try {
      await client.kv.put(name, 'old', { ttlMs: 1 });
      // The transaction locks the key while the key is due.
      if (random.below(3) === 0)
        await client.transaction(async (each) => each.put(`copy/${random.below(8)}`, (await each.get(name)) ?? ''));
      const renewal = { kind: 'put', key: Buffer.from(name), value: Buffer.from('new'), ttlMs } as const;
      const { ts } = await client.store.direct.mutate(renewal);
      await pause(host, 40_000);
      const { rows, readTs } = await client.store.firstPage(rangeOf({ start: name, end: `${name}\0` }), PAGE);
      if (rows.length === 0 && (ttlMs === undefined || readTs < ts + (BigInt(ttlMs) << LOGICAL_BITS))) {
        const detail = `${name} was renewed at ${ts} for ${ttlMs ?? Infinity} ms, but is missing at ${readTs}`;
        this.anomalies.push({ name: 'early expiry', detail, operations: [] });
      }
      this.context.tally.acknowledged++;
    } catch (error) {
      this.context.tally[endOfFailure(error) === 'fail' ? 'failed' : 'unknown']++;
    }
  }

  /** Waits until all keys that expired before this call have been deleted. */
  async finish(host: ClientHost): Promise<void> {
    const now = await host.timestamps.next();
    for (;;) {
      // A scan can wait on a connection to a crashed node until its snapshot is older than the shortened retention time.
      const page = await host.client.store.firstPage(rangeOf({ prefix: PREFIX }), PAGE).catch((error: unknown) => {
        if (!(error instanceof SynodError) || !['unavailable', 'expired'].includes(error.kind)) throw error;
      });
      if (page?.rows.every(({ deadline = now }) => deadline >= now) === true) return;
      await pause(host, 500_000);
    }
  }

  check() {
    return [{ name: 'keys-live-until-their-deadline', verdict: verdictOf(this.anomalies) }];
  }
}
