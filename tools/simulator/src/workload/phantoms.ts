import { type Anomaly, History, verdictOf } from '@synod/simulation';
import { oneShot } from '@synod/store-client';
import { type ClientHost, pause, recordFailure, type Workload, type WorkloadContext } from './workload';

/** Number of inserts after which the workload switches to a new set of keys. */
const INSERTS_PER_SET = 12;
/** Maximum pause before an insert or a deletion. Without pauses, nearly every scanning transaction would abort on a conflict. */
const CHANGE_PAUSE_US = 60_000;

type Change = { readonly f: 'insert' | 'delete'; readonly key: string };
type Input = Change | { readonly f: 'census'; readonly prefix: string };

interface Output {
  /** Timestamp at which the operation took effect. */
  readonly ts: bigint;
  /** Keys that a scanning ("census") transaction has found. */
  readonly keys?: readonly string[];
}

/**
 * Workload that detects phantom reads. Clients insert and delete keys, while "census" transactions scan the keys and write their count.
 * Each scan must see exactly the keys that exist at its commit timestamp. Each key is inserted once and deleted at most once.
 */
export class Phantoms implements Workload {
  readonly name = 'phantoms';
  readonly clients = 2;
  private readonly history: History<Input, Output>;
  /** Keys that certainly exist. */
  private readonly members: string[] = [];
  private inserts = 0;
  private operations = 0;

  constructor(
    private readonly context: WorkloadContext,
    private readonly spread: 'one-tag' | 'all-shards' = 'one-tag',
  ) {
    this.history = new History(() => context.world.now);
  }

  async step(host: ClientHost, client: number): Promise<void> {
    const set = `set-${Math.floor(this.inserts / INSERTS_PER_SET)}`;
    const prefix = this.spread === 'one-tag' ? `{${set}}/` : `${set}/`;
    if (client === 0) return this.census(host, prefix);
    await pause(host, CHANGE_PAUSE_US);
    const member = host.random.below(3) === 0 ? this.members.pop() : undefined;
    const change: Change =
      member === undefined ? { f: 'insert', key: `${prefix}${this.inserts++}` } : { f: 'delete', key: member };
    await this.record(change, async () => {
      const { ts } = await perform(host, change);
      if (change.f === 'insert') this.members.push(change.key);
      return { ts };
    });
  }

  check() {
    return [{ name: 'no-phantoms', verdict: verdictOf([...this.anomalies()]) }];
  }

  private *anomalies(): Iterable<Anomaly> {
    const operations = this.history.operations();
    for (const census of operations) {
      if (census.input.f !== 'census' || census.outcome.type !== 'ok') continue;
      const { ts, keys = [] } = census.outcome.output;
      // A key with an unknown outcome may or may not exist, so the map omits the key.
      const exists = new Map<string, boolean>();
      for (const { input, outcome } of operations) {
        if (input.f === 'census' || !input.key.startsWith(census.input.prefix)) continue;
        const done = outcome.type === 'ok' && outcome.output.ts < ts;
        if (outcome.type !== 'ok' && outcome.type !== 'fail') exists.delete(input.key);
        else if (input.f === 'insert') exists.set(input.key, done);
        else if (done) exists.set(input.key, false);
      }
      for (const [key, expected] of exists) {
        if (keys.includes(key) === expected) continue;
        yield {
          name: 'phantom',
          detail: `the census at ${ts} ${expected ? 'misses' : 'contains'} ${key}`,
          operations: [census],
        };
      }
    }
  }

  private census({ client, random }: ClientHost, prefix: string): Promise<void> {
    return this.record({ f: 'census', prefix }, async () => {
      const { ts, value: keys } = await client.store.transactions.run(async (transaction) => {
        const { rows } = await transaction.scan({ prefix });
        // The written key decides whether the scanned shard is the anchor.
        transaction.put(`census/${random.below(8)}`, String(rows.length));
        return rows.map(({ key }) => key.toString());
      });
      return { ts, keys };
    });
  }

  private async record(input: Input, run: () => Promise<Output>): Promise<void> {
    const pending = this.history.invoke(`p${this.operations++}`, input);
    try {
      pending.ok(await run());
      this.context.tally.acknowledged++;
    } catch (error) {
      recordFailure(this.context, pending, error);
    }
  }
}

/** Inserts or deletes a key, either with a single-key mutation or in a transaction. */
function perform({ client, random }: ClientHost, { f, key }: Change): Promise<Output> {
  const value = f === 'insert' ? Buffer.from('member') : undefined;
  if (random.below(2) === 0) return client.store.direct.mutate({ kind: 'put', key: Buffer.from(key), value });
  const change = value === undefined ? { delete: key } : { put: key, value };
  return client.store.transactions.run(
    oneShot({ then: [change, { put: `last-change/${random.below(8)}`, value: key }] }, client.store.futureTimes),
  );
}
