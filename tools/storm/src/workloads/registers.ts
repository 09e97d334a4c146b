import type { Synod } from '@synod/sdk';
import { checkRegisters, History, type RegisterInput, type RegisterOutput } from '@synod/simulation';
import { CALL, type Context, nowUs, type Workload } from './workload';

/** Number of keys in use at a time. It is small, so that clients contend for the same keys. */
const LIVE_KEYS = 2;
/** Number of unknown outcomes after which a key is replaced by a new one. Each unknown outcome doubles the checker's search space. */
const UNKNOWN_MAX = 4;

/** Value of a register, with a function that replaces exactly this value. */
interface Seen {
  readonly value: string | undefined;
  swap(value: string): Promise<boolean>;
}

/** One of Synod's two stores. */
export interface RegisterStore {
  /** Name of the check. */
  readonly check: string;
  read(synod: Synod, key: string): Promise<Seen>;
  write(synod: Synod, key: string, value: string): Promise<unknown>;
  delete(synod: Synod, key: string): Promise<unknown>;
}

export const SHARDED_STORE: RegisterStore = {
  check: 'key-value-linearizable',
  async read({ kv }, key) {
    const value = await kv.get(key, CALL);
    return { value, swap: (next) => kv.compareAndSet(key, value, next, CALL) };
  },
  write: ({ kv }, key, value) => kv.put(key, value, CALL),
  delete: ({ kv }, key) => kv.delete(key, CALL),
};

export const COORDINATION_STORE: RegisterStore = {
  check: 'coordination-linearizable',
  async read({ coordination }, key) {
    const entry = await coordination.get(key, CALL);
    // No value is written twice, so comparing revisions is the same as comparing values.
    const options = { ...CALL, ifRevision: entry?.modRevision ?? 0n };
    return { value: entry?.value, swap: async (next) => (await coordination.put(key, next, options)) !== undefined };
  },
  write: ({ coordination }, key, value) => coordination.put(key, value, CALL),
  delete: ({ coordination }, key) => coordination.delete(key, CALL),
};

/** Reads, writes, deletes and swaps single keys. The history must be linearizable. */
export class Registers implements Workload {
  readonly beatMs = 1_000;
  private readonly history = new History<RegisterInput, RegisterOutput>(nowUs);
  /** Number of unknown outcomes of each key so far. */
  private readonly unknowns = new Map<string, number>();
  private values = 0;

  constructor(
    private readonly context: Context,
    private readonly store: RegisterStore,
  ) {}

  async step(synod: Synod): Promise<void> {
    const { store } = this;
    const key = this.drawKey();
    const value = `v${this.values++}`;
    const chance = this.context.random.below(8);
    if (chance === 0) return this.change({ f: 'delete', key }, () => store.delete(synod, key).then(() => ({})));
    if (chance < 3)
      return this.change({ f: 'write', key, value }, () => store.write(synod, key, value).then(() => ({})));
    const seen = await this.read(synod, key);
    if (seen === undefined || chance > 4) return;
    const expected = seen.value === undefined ? {} : { expected: seen.value };
    return this.change({ f: 'cas', key, value, ...expected }, async () => ({ swapped: await seen.swap(value) }));
  }

  async finish(synod: Synod): Promise<void> {
    for (const key of this.unknowns.keys()) {
      const pending = this.history.invoke(`final ${key} ${nowUs()}`, { f: 'read', key });
      pending.ok(outputOf(await this.store.read(synod, key)));
    }
  }

  check() {
    return { [this.store.check]: checkRegisters(this.operations()) };
  }

  operations() {
    return this.history.operations();
  }

  private async read(synod: Synod, key: string): Promise<Seen | undefined> {
    let seen: Seen | undefined;
    await this.context.tally.record(this.history, {
      input: { f: 'read', key },
      wrote: () => false,
      run: async () => outputOf((seen = await this.store.read(synod, key))),
    });
    return seen;
  }

  private async change(input: RegisterInput, run: () => Promise<RegisterOutput>): Promise<void> {
    const wrote = ({ swapped }: RegisterOutput): boolean => swapped !== false;
    const answer = await this.context.tally.record(this.history, { input, wrote, run });
    if (answer === 'unknown') this.unknowns.set(input.key, (this.unknowns.get(input.key) ?? 0) + 1);
  }

  private drawKey(): string {
    const live = [...this.unknowns].filter(([, count]) => count < UNKNOWN_MAX);
    const [key = `${this.context.prefix}${this.unknowns.size}`, count = 0] =
      live[this.context.random.below(LIVE_KEYS)] ?? [];
    this.unknowns.set(key, count);
    return key;
  }
}

function outputOf({ value }: Seen): RegisterOutput {
  return value === undefined ? {} : { value };
}
