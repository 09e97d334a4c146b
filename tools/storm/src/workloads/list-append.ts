import type { Snapshot, Synod, Transaction } from '@synod/sdk';
import { checkListAppend, History, type ListStep } from '@synod/simulation';
import { CALL, type Context, nowUs, type Workload } from './workload';

const LISTS = 6;
const STEPS_MAX = 4;

type Append = ListStep & { readonly f: 'append' };
type Step = Append | { readonly f: 'read'; readonly key: string };

/** Reads and appends to lists on different shards, in transactions and with `kv.append`. The history must be strictly serializable. */
export class ListAppend implements Workload {
  readonly beatMs = 1_000;
  private readonly history = new History<readonly Step[], readonly ListStep[]>(nowUs);
  private readonly keys: readonly string[];
  private appends = 0;

  constructor(private readonly context: Context) {
    this.keys = Array.from({ length: LISTS }, (_, index) => `${context.prefix}${index}`);
  }

  async step(synod: Synod): Promise<void> {
    const { random, tally } = this.context;
    const steps = Array.from({ length: 1 + random.below(STEPS_MAX) }, (): Step => {
      const key = this.keys[random.below(LISTS)] ?? '';
      return random.below(2) === 0 ? { f: 'read', key } : { f: 'append', key, value: ++this.appends };
    });
    const appends = steps.filter((step) => step.f === 'append');
    const single = steps.length === 1 ? appends[0] : undefined;
    await tally.record(this.history, {
      input: steps,
      tried: appends,
      wrote: () => appends.length > 0,
      run: () =>
        single === undefined
          ? synod.transaction((tx) => perform(tx, steps), CALL)
          : synod.kv.append(single.key, ` ${single.value}`, CALL).then(() => appends),
    });
  }

  async finish(synod: Synod): Promise<void> {
    const steps = this.keys.map((key): Step => ({ f: 'read', key }));
    const pending = this.history.invoke(`final ${nowUs()}`, steps);
    pending.ok(await synod.snapshot((snapshot) => Promise.all(this.keys.map((key) => read(snapshot, key)))));
  }

  check() {
    return { 'strictly-serializable': checkListAppend(this.operations()) };
  }

  operations() {
    return this.history.operations();
  }
}

async function perform(tx: Transaction, steps: readonly Step[]): Promise<ListStep[]> {
  const done: ListStep[] = [];
  for (const step of steps) {
    if (step.f === 'append') tx.put(step.key, `${(await tx.get(step.key)) ?? ''} ${step.value}`);
    done.push(step.f === 'append' ? step : await read(tx, step.key));
  }
  return done;
}

async function read(snapshot: Snapshot, key: string): Promise<ListStep> {
  const text = (await snapshot.get(key)) ?? '';
  return { f: 'read', key, list: text.split(' ').slice(1).map(Number) };
}
