import type { Mutated } from '@synod/routing';
import type { Call } from '@synod/runtime';
import { type Anomaly, verdictOf } from '@synod/simulation';
import { type ClientHost, endOfFailure, type Workload, type WorkloadContext } from '../workload/workload';

/** Call of an increment. Its deadline is never reached, so that clients are still retrying when the restore finishes. */
const PATIENT: Call = { deadlineUs: 1e15, timeoutUs: 1e15 };

interface Counter {
  readonly key: string;
  readonly acknowledged: Mutated[];
  restored: number;
  /** Value of the counter at the end of the run. By then, the clients have retried the requests that they sent before the restore. */
  final: number;
}

/**
 * Workload that increments counters during a backup and a restore.
 * A restored counter must include all increments up to the backup's timestamp, and none after it.
 */
export class SavedCounters implements Workload {
  readonly name = 'saved counters';
  readonly clients = 6;
  /** Timestamp of the restored backup. */
  savedTs = 0n;
  private readonly counters = Array.from({ length: this.clients }, (_, index): Counter => ({
    key: `counter/${index}`,

    acknowledged: [],
    restored: 0,
    final: 0,
  }));

  constructor(private readonly context: WorkloadContext) {}

  async step({ client }: ClientHost, index: number): Promise<void> {
    const counter = this.counters[index] as Counter;
    try {
      counter.acknowledged.push(
        await client.store.direct.mutate({ kind: 'increment', key: Buffer.from(counter.key), by: 1 }, PATIENT),
      );
      this.context.tally.acknowledged++;
    } catch (error) {
      this.context.tally[endOfFailure(error) === 'fail' ? 'failed' : 'unknown']++;
    }
  }

  /** Reads the counters right after the restore. */
  async readRestored(host: ClientHost): Promise<void> {
    for (const counter of this.counters) counter.restored = await valueOf(host, counter);
  }

  async finish(host: ClientHost): Promise<void> {
    for (const counter of this.counters) counter.final = await valueOf(host, counter);
  }

  check() {
    const repeated = this.counters.filter(({ restored, final }) => final !== restored);
    const torn = this.counters.filter(({ restored, acknowledged }) =>
      acknowledged.some(({ ts, number }) => (ts <= this.savedTs ? restored < number : restored >= number)),
    );
    return [
      { name: 'requests-stay-in-their-cluster', verdict: verdictOf(repeated.map(anomalyOf)) },
      { name: 'backup-shows-one-moment', verdict: verdictOf(torn.map(anomalyOf)) },
    ];
  }
}

async function valueOf({ client }: ClientHost, { key }: Counter): Promise<number> {
  return Number((await client.kv.get(key)) ?? 0);
}

function anomalyOf({ key, restored, final }: Counter): Anomaly {
  return {
    name: 'wrong count',
    detail: `${key} is ${restored} after the restore, and ${final} at the end`,
    operations: [],
  };
}
