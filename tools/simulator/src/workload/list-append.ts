import type { CallOptions, Snapshot, Transaction } from '@synod/sdk';
import { checkListAppend, History, type ListStep } from '@synod/simulation';
import { impatiently } from './impatience';
import { type ClientHost, inBurst, pause, recordFailure, type Workload, type WorkloadContext } from './workload';

/** Number of lists in use. The first list is special: it is only ever overwritten as a whole, by one put at a time. */
const LIVE_KEYS = 5;
/** Maximum length of a list. When a list is full, the workload starts a new list under a new key. */
const APPENDS_PER_KEY = 40;
const STEPS_MAX = 4;
/** Maximum pause between two reads in a deliberately slow read-only transaction. */
const SLOW_READ_US = 30_000;

type Append = ListStep & { readonly f: 'append' };
type DrawnStep = Append | { readonly f: 'read'; readonly key: string };

/**
 * Workload that reads and appends to lists on different shards. It mixes transactions, slow snapshot reads and single-key operations, some
 * with short time limits and aborts. A definite failure must leave no trace, and the combined history must be strictly serializable. The checker follows Elle (Kingsbury & Alvaro, VLDB 2020).
 */
export class ListAppend implements Workload {
  readonly name = 'list append';
  private readonly history: History<readonly DrawnStep[], readonly ListStep[]>;
  private readonly appends = new Map<string, number>();
  private readonly live: string[] = [];
  private operations = 0;
  private putting = false;

  constructor(
    private readonly context: WorkloadContext,
    readonly clients: number,
  ) {
    this.history = new History(() => context.world.now);
    for (let index = 0; index < LIVE_KEYS; index++) this.live.push(this.newKey());
  }

  step(host: ClientHost): Promise<void> {
    return inBurst(host, () => {
      const kinds = [
        'transact',
        'transact',
        'transact',
        'readSlowly',
        'get',
        'put',
        'append',
        'compareAndSet',
      ] as const;
      return this[kinds[host.random.below(kinds.length)] ?? 'get'](host);
    });
  }

  /** Reads every list at the end, to find lost appends. */
  async finish(host: ClientHost): Promise<void> {
    const steps = [...this.appends.keys()].map((key) => ({ f: 'read', key }) as const);
    const pending = this.history.invoke('final', steps);
    pending.ok(await host.client.transaction((transaction) => perform(transaction, steps)));
  }

  check() {
    return [{ name: 'strictly-serializable', verdict: checkListAppend(this.history.operations()) }];
  }

  private async transact(host: ClientHost): Promise<void> {
    const draw = (): DrawnStep => (host.random.below(2) === 0 ? this.drawRead(host) : this.drawAppend(host));
    const steps = Array.from({ length: 1 + host.random.below(STEPS_MAX) }, draw);
    await this.record(host, steps, (options) =>
      host.client.transaction((transaction) => perform(transaction, steps), options),
    );
  }

  private async readSlowly(host: ClientHost): Promise<void> {
    const steps = Array.from({ length: STEPS_MAX }, () => this.drawRead(host));
    const dawdle = (): Promise<void> => pause(host, SLOW_READ_US);
    const read = host.random.below(2) === 0 ? 'transaction' : 'snapshot';
    await this.record(host, steps, (options) =>
      host.client[read]((snapshot: Snapshot) => perform(snapshot as Transaction, steps, dawdle), options),
    );
  }

  private async get(host: ClientHost): Promise<void> {
    const { key } = this.drawRead(host);
    await this.record(host, [{ f: 'read', key }], async (options) => [
      { f: 'read', key, list: listOf(await host.client.kv.get(key, options)) },
    ]);
  }

  /** Appends to a list with a blind put of the whole value. No read is needed, because the list has no other writer. */
  private async put(host: ClientHost): Promise<void> {
    if (this.putting) return;
    this.putting = true;
    const step = this.nextAppend(0);
    const list = Array.from({ length: step.value }, (_, index) => index + 1);
    const written = await this.record(host, [step], (options) =>
      host.client.kv.put(step.key, textOf(list), options).then(() => [step]),
    );
    if (!written) this.live[0] = this.newKey();
    this.putting = false;
  }

  private async append(host: ClientHost): Promise<void> {
    const step = this.drawAppend(host);
    await this.record(host, [step], (options) =>
      host.client.kv.append(step.key, textOf([step.value]), options).then(() => [step]),
    );
  }

  private async compareAndSet(host: ClientHost): Promise<void> {
    const step = this.drawAppend(host);
    const { key, value } = step;
    await this.record(host, [step], async (options) => {
      const before = await host.client.kv.get(key);
      const list = listOf(before);
      const written = await swap(host, key, before, textOf([...list, value]), options);
      return written ? [{ f: 'read', key, list }, step] : [{ f: 'read', key, list }];
    });
  }

  /**
   * Runs an operation and adds it to the history.
   * @returns whether the operation was acknowledged
   */
  private async record(
    host: ClientHost,
    steps: readonly DrawnStep[],
    run: (options: CallOptions) => Promise<readonly ListStep[]>,
  ): Promise<boolean> {
    const pending = this.history.invoke(`p${this.operations++}`, steps);
    try {
      pending.ok(await impatiently(host, run));
      this.context.tally.acknowledged++;
      return true;
    } catch (error) {
      recordFailure(
        this.context,
        pending,
        error,
        steps.filter((step) => step.f === 'append'),
      );
      return false;
    }
  }

  private drawRead({ random }: ClientHost): DrawnStep {
    return { f: 'read', key: this.live[random.below(LIVE_KEYS)] ?? '' };
  }

  private drawAppend({ random }: ClientHost): Append {
    return this.nextAppend(1 + random.below(LIVE_KEYS - 1));
  }

  private nextAppend(slot: number): Append {
    const key = this.live[slot] ?? '';
    const value = (this.appends.get(key) ?? 0) + 1;
    this.appends.set(key, value);
    if (value === APPENDS_PER_KEY) this.live[slot] = this.newKey();
    return { f: 'append', key, value };
  }

  private newKey(): string {
    const key = `list/${this.appends.size}`;
    this.appends.set(key, 0);
    return key;
  }
}

/** Executes the reads and appends of a transaction. */
async function perform(
  transaction: Transaction,
  steps: readonly DrawnStep[],
  beforeStep?: () => Promise<void>,
): Promise<ListStep[]> {
  const done: ListStep[] = [];
  for (const step of steps) {
    await beforeStep?.();
    const list = listOf(await transaction.get(step.key));
    if (step.f === 'read') done.push({ f: 'read', key: step.key, list });
    else {
      transaction.put(step.key, textOf([...list, step.value]));
      done.push(step);
    }
  }
  return done;
}

function textOf(list: readonly number[]): string {
  return list.map((value) => ` ${value}`).join('');
}

function listOf(bytes: string | undefined): number[] {
  return (bytes ?? '').toString().split(' ').slice(1).map(Number);
}

/** Replaces a list if it is unchanged, usually with a single-key operation and sometimes with a one-shot transaction. */
async function swap(
  { client, random }: ClientHost,
  key: string,
  before: string | undefined,
  value: string,
  options: CallOptions,
): Promise<boolean> {
  if (random.below(3) > 0) return client.kv.compareAndSet(key, before, value, options);
  const condition = before === undefined ? { key, exists: false } : { key, equals: before };
  return (await client.execute({ conditions: [condition], then: [{ put: key, value }] }, options)).succeeded;
}
