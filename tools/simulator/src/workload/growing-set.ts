import { type Anomaly, History, verdictOf } from '@synod/simulation';
import { impatiently } from './impatience';
import { type ClientHost, pause, recordFailure, type Workload, type WorkloadContext } from './workload';

const PREFIX = 'set/';
/** Maximum pause after each row. The pauses slow down a scan, so that shards can move while the scan runs. */
const ROW_PAUSE_US = 60_000;

type Input = { readonly f: 'insert'; readonly key: string } | { readonly f: 'scan' };

/**
 * Inserts keys into all shards, and scans the keys slowly. A scan must return each acknowledged insert exactly once, and must never return
 * a rejected insert.
 */
export class GrowingSet implements Workload {
  readonly name = 'growing set';
  readonly clients = 2;
  private readonly history: History<Input, readonly string[]>;
  private operations = 0;

  constructor(private readonly context: WorkloadContext) {
    this.history = new History(() => context.world.now);
  }

  async step(host: ClientHost, client: number): Promise<void> {
    const number = this.operations++;
    const key = `${PREFIX}${host.random.below(100)}-${number}`;
    const pending = this.history.invoke(`p${number}`, client === 0 ? { f: 'scan' } : { f: 'insert', key });
    try {
      pending.ok(
        await (client === 0
          ? scan(host, ROW_PAUSE_US)
          : impatiently(host, (options) => host.client.kv.put(key, '', options)).then(() => [])),
      );
      this.context.tally.acknowledged++;
    } catch (error) {
      recordFailure(this.context, pending, error);
    }
  }

  async finish(host: ClientHost): Promise<void> {
    this.history.invoke('final', { f: 'scan' }).ok(await scan(host, 1));
  }

  check() {
    return [{ name: 'scan-sees-each-key-once', verdict: verdictOf([...this.anomalies()]) }];
  }

  private *anomalies(): Iterable<Anomaly> {
    const operations = this.history.operations();
    for (const reader of operations) {
      if (reader.input.f !== 'scan' || reader.outcome.type !== 'ok') continue;
      for (const writer of operations) {
        const { input, outcome } = writer;
        if (input.f !== 'insert') continue;
        const count = reader.outcome.output.filter((key) => key === input.key).length;
        const min = outcome.type === 'ok' && outcome.at < reader.invokedAt ? 1 : 0;
        const max = outcome.type === 'fail' ? 0 : 1;
        if (count >= min && count <= max) continue;
        yield { name: 'wrong scan', detail: `${input.key} appears ${count} times`, operations: [writer, reader] };
      }
    }
  }
}

async function scan(host: ClientHost, rowPauseUs: number): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of host.client.kv.entries(PREFIX)) {
    keys.push(key);
    await pause(host, rowPauseUs);
  }
  return keys;
}
