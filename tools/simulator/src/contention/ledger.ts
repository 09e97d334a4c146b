import { rangeOf } from '@synod/routing';
import { UNLIMITED } from '@synod/runtime';
import { History, verdictOf } from '@synod/simulation';
import type { Transaction } from '@synod/store-client';
import { impatiently } from '../workload/impatience';
import { type ClientHost, pause, recordFailure, type Workload, type WorkloadContext } from '../workload/workload';
import { ledgerAnomalies, type LedgerInput, type LedgerOutput, type PageQuery, UNIT, type View } from './ledger-check';

const COUNTERS = Array.from({ length: 5 }, (_, index) => `counter/${index}`);
const RECEIPTS = 'receipt/';
/** Number of hash tags over which the receipts spread. */
const TAGS = 8;
const STEPS = ['increment', 'increment', 'update', 'lock', 'lock', 'read', 'page'] as const;
const STEPS_MAX = 3;
/** Maximum pause before a step of a transaction. */
const STEP_PAUSE_US = 5_000;
/** One transaction in this many has a step that may outlast its claims. */
const SLOW_ONE_IN = 150;
const SLOW_US = 1_500_000;

type Step =
  /** `update` and `lock` read the counter and write the sum. */
  | { readonly f: 'increment' | 'update' | 'lock' | 'read'; readonly key: string; readonly by: number }
  | ({ readonly f: 'page' } & PageQuery);

/**
 * Workload for popular keys and lists. Transactions add to a few counters by increments, by locking reads in any order, and by plain reads,
 * beside plain increments. Each writes a receipt. Transactions and other readers list the receipts in pages, in both directions.
 */
export class Ledger implements Workload {
  readonly name = 'ledger';
  private readonly history: History<LedgerInput, LedgerOutput>;
  private readonly views: View[] = [];
  private readonly receipts = new Map<string, bigint>();
  private operations = 0;

  constructor(
    private readonly context: WorkloadContext,
    readonly clients: number,
  ) {
    this.history = new History(() => context.world.now);
  }

  step(host: ClientHost): Promise<void> {
    const { client, random } = host;
    const kind = random.below(6);
    if (kind < 3) return this.transact(host);
    if (kind < 5) return this.record({ f: 'read' }, () => (kind === 3 ? list(host) : browse(host)));
    const key = COUNTERS[random.below(COUNTERS.length)] ?? '';
    return this.record({ f: 'increment', key }, () =>
      client.store.direct.mutate({ kind: 'increment', key: Buffer.from(key), by: 1 }),
    );
  }

  async finish({ client }: ClientHost): Promise<void> {
    const { ts, value } = await client.store.transactions.run((transaction) => transaction.getMany(COUNTERS));
    this.views.push({ ts, counters: new Map(COUNTERS.map((key, index) => [key, numberOf(value[index])])), pages: [] });
    for await (const { rows } of client.store.pages(rangeOf({ prefix: RECEIPTS }), { limit: 100 }))
      for (const { key, version } of rows) this.receipts.set(key.toString(), version);
  }

  check() {
    const anomalies = ledgerAnomalies(this.history.operations(), this.receipts, this.views);
    return [{ name: 'ledger-in-timestamp-order', verdict: verdictOf([...anomalies]) }];
  }

  private transact(host: ClientHost): Promise<void> {
    const { client, random } = host;
    const steps = Array.from({ length: 1 + random.below(STEPS_MAX) }, () => drawStep(host));
    // Most receipts go to an end of their tag, where the pages are.
    const order = 500_000 + (random.below(2) === 0 ? 1 : -1) * this.operations;
    const receipt = `${tagOf(host)}${order}`;
    const adds = new Map<string, number>();
    for (const step of steps)
      if (step.f !== 'page' && step.f !== 'read') adds.set(step.key, (adds.get(step.key) ?? 0) + step.by);
    return this.record({ f: 'transact', receipt, adds }, async () => {
      const work = async (transaction: Transaction): Promise<View> => {
        const seen = await perform(host, transaction, steps);
        this.views.push(seen);
        transaction.put(receipt, '');
        return seen;
      };
      const { ts, value: view } = await impatiently(host, ({ signal }) =>
        client.store.transactions.run(work, { call: { ...UNLIMITED, signal } }),
      );
      return { ts, view };
    });
  }

  private async record(input: LedgerInput, run: () => Promise<LedgerOutput>): Promise<void> {
    const pending = this.history.invoke(`p${this.operations++}`, input);
    try {
      pending.ok(await run());
      this.context.tally.acknowledged++;
    } catch (error) {
      recordFailure(this.context, pending, error);
    }
  }
}

function tagOf({ random }: ClientHost): string {
  return `${RECEIPTS}{${random.below(TAGS)}}/`;
}

function drawStep(host: ClientHost): Step {
  const { random } = host;
  const f = STEPS[random.below(STEPS.length)] ?? 'read';
  if (f === 'page') return { f, prefix: tagOf(host), limit: 1 + random.below(3), reverse: random.below(2) === 0 };
  return { f, key: COUNTERS[random.below(COUNTERS.length)] ?? '', by: UNIT * (1 + random.below(9)) };
}

/** Runs the steps of a transaction, and returns what they have read of the snapshot. */
async function perform(host: ClientHost, transaction: Transaction, steps: readonly Step[]): Promise<View> {
  const counters = new Map<string, number>();
  const pages: View['pages'][number][] = [];
  const added = new Map<string, number>();
  for (const step of steps) {
    await pause(host, host.random.below(SLOW_ONE_IN) === 0 ? SLOW_US : STEP_PAUSE_US);
    if (step.f === 'page') {
      pages.push({ ...step, keys: (await transaction.scan(step)).rows.map(({ key }) => key.toString()) });
      continue;
    }
    const { f, key, by } = step;
    const own = added.get(key) ?? 0;
    if (f !== 'read') added.set(key, own + by);
    if (f === 'increment') {
      transaction.increment(key, by);
      continue;
    }
    const value = numberOf(await transaction.get(key, { lock: f === 'lock' }));
    // Two different results for one key fail the check.
    counters.set(key, (counters.get(key) ?? value - own) === value - own ? value - own : NaN);
    if (f !== 'read') transaction.put(key, String(value + by));
  }
  return { ts: transaction.readTs, counters, pages };
}

/** Reads one page of the receipts of all shards, from anywhere in the list. */
async function list(host: ClientHost): Promise<LedgerOutput> {
  const { client, random } = host;
  const position = random.below(3) > 0 && { after: tagOf(host) };
  const query = { prefix: RECEIPTS, limit: 1 + random.below(40), reverse: random.below(2) === 0, ...position };
  const { rows, readTs: ts } = await client.store.firstPage(rangeOf(query), {
    ...query,
    keysOnly: random.below(2) === 0,
  });
  return { ts, view: { ts, counters: new Map(), pages: [{ ...query, keys: rows.map(({ key }) => key.toString()) }] } };
}

/** Reads the first pages of the receipts in one snapshot, each after the cursor of the page before. */
function browse({ client, random }: ClientHost): Promise<LedgerOutput> {
  const query = { prefix: RECEIPTS, limit: 1 + random.below(10), reverse: random.below(2) === 0 };
  return client.snapshot(async (snapshot) => {
    const first = snapshot.entries(RECEIPTS, { limit: query.limit, reverse: query.reverse });
    const entries = await first.toArray();
    const { cursor: after } = first;
    if (after !== undefined)
      entries.push(
        ...(await snapshot.entries(RECEIPTS, { limit: query.limit, reverse: query.reverse, after }).toArray()),
      );
    const page = { ...query, limit: 2 * query.limit, keys: entries.map(({ key }) => key) };
    return { ts: snapshot.timestamp, view: { ts: snapshot.timestamp, counters: new Map(), pages: [page] } };
  });
}

function numberOf(value: Buffer | undefined): number {
  return Number(value?.toString() ?? 0);
}
