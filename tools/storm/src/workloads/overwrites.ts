import type { Synod } from '@synod/sdk';
import { checkRegisters, History, type RegisterInput, type RegisterOutput } from '@synod/simulation';
import { CALL, type Context, nowUs, type Workload } from './workload';

const KEYS = 1_024;
/** Number of operations that a client starts together. */
const STEP_OPERATIONS = 40;
const VALUE_BYTES = 256;

/**
 * Overwrites, deletes and reads the same keys hundreds of times a second. The stores therefore flush and compact all the time, also while
 * they send snapshots. The history must be linearizable, so an old value, a row that returns, or a changed byte fails the check.
 */
export class Overwrites implements Workload {
  readonly beatMs = 200;
  private readonly history = new History<RegisterInput, RegisterOutput>(nowUs);
  private values = 0;

  constructor(private readonly context: Context) {}

  async step(synod: Synod): Promise<void> {
    await Promise.all(Array.from({ length: STEP_OPERATIONS }, () => this.operate(synod)));
  }

  async finish({ kv }: Synod): Promise<void> {
    for (let first = 0; first < KEYS; first += STEP_OPERATIONS) {
      const reads = Array.from({ length: Math.min(STEP_OPERATIONS, KEYS - first) }, async (_, index) => {
        const key = this.keyOf(first + index);
        const pending = this.history.invoke(`final ${key} ${nowUs()}`, { f: 'read', key });
        pending.ok(outputOf(await kv.get(key, CALL)));
      });
      await Promise.all(reads);
    }
  }

  check() {
    return { 'overwrites-linearizable': checkRegisters(this.operations()) };
  }

  operations() {
    return this.history.operations();
  }

  private operate({ kv }: Synod): Promise<unknown> {
    const { random, tally } = this.context;
    const key = this.keyOf(random.below(KEYS));
    const record = (input: RegisterInput, run: () => Promise<RegisterOutput>): Promise<unknown> =>
      tally.record(this.history, { input, run, wrote: () => input.f !== 'read' });
    const chance = random.below(16);
    if (chance < 4) return record({ f: 'read', key }, async () => outputOf(await kv.get(key, CALL)));
    if (chance === 4) return record({ f: 'delete', key }, () => kv.delete(key, CALL).then(() => ({})));
    const value = `v${this.values++}`;
    return record({ f: 'write', key, value }, () => kv.put(key, padded(value), CALL).then(() => ({})));
  }

  private keyOf(index: number): string {
    return `${this.context.prefix}${index}`;
  }
}

function padded(name: string): string {
  return name.padEnd(VALUE_BYTES, ` ${name}`);
}

/** Returns the short name of an intact value, which keeps the history small. Returns a damaged value whole; no write matches it. */
function outputOf(value: string | undefined): RegisterOutput {
  if (value === undefined) return {};
  const [name = ''] = value.split(' ', 1);
  return { value: value === padded(name) ? name : `damaged: ${value}` };
}
