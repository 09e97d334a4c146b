import { eventually } from '@synod/harness';
import type { CoordinationChange, Synod } from '@synod/sdk';
import { History } from '@synod/simulation';
import { checkWatches, type Put, type Shown } from './watch-checks';
import { CALL, type Context, nowUs, type Workload } from './workload';

const KEYS = 4;
/** Time for the watches of a healed cluster to deliver the last write. The limit only catches a hang. */
const CATCH_UP_MS = 120_000;

/** Writes coordination keys, while each connection keeps one watch open for the whole round. */
export class Watches implements Workload {
  readonly beatMs = 2_000;
  private readonly history = new History<Put, { readonly revision: bigint | undefined }>(nowUs);
  /** Changes that each watch has delivered. */
  private readonly shown = new Map<Synod, Shown[]>();
  private readonly failures: unknown[] = [];
  private readonly end = new AbortController();
  private values = 0;

  constructor(private readonly context: Context) {}

  async prepare(): Promise<void> {
    for (const synod of this.context.connections.filter((each) => !this.shown.has(each))) {
      const changes = await synod.coordination.watch(this.context.prefix, { signal: this.end.signal });
      this.follow(synod, changes).catch((error: unknown) => this.failures.push(error));
    }
  }

  async step(synod: Synod): Promise<void> {
    const put = this.nextPut();
    await this.context.tally.record(this.history, {
      input: put,
      wrote: () => true,
      run: async () => ({ revision: await synod.coordination.put(put.key, put.value, CALL) }),
    });
  }

  /** Writes once more, and ends the watches when they have delivered that write. */
  async finish(synod: Synod): Promise<void> {
    const put = this.nextPut();
    const pending = this.history.invoke(`final ${put.value}`, put);
    const revision = (await synod.coordination.put(put.key, put.value)) ?? 0n;
    pending.ok({ revision });
    const arrived = (): boolean => {
      if (this.failures.length > 0) throw new Error('a watch ended', { cause: this.failures[0] });
      return [...this.shown.values()].every((changes) => changes.some(({ value }) => value === put.value));
    };
    await eventually(`every watch to deliver revision ${revision}`, arrived, CATCH_UP_MS).finally(() =>
      this.end.abort(),
    );
    // A write with an unknown outcome may still take effect, and reach only some watches before they end.
    for (const changes of this.shown.values())
      changes.splice(changes.findLastIndex((each) => each.revision <= revision) + 1);
  }

  check() {
    return checkWatches(this.history.operations(), [...this.shown.values()]);
  }

  /** Returns the writes, and then one operation for each watch, with all its changes. */
  operations() {
    const watches = new History<string, readonly Shown[]>(nowUs);
    for (const [index, changes] of [...this.shown.values()].entries()) watches.invoke(`w${index}`, 'watch').ok(changes);
    return [...this.history.operations(), ...watches.operations()];
  }

  private async follow(synod: Synod, changes: AsyncIterable<CoordinationChange>): Promise<void> {
    const shown: Shown[] = [];
    this.shown.set(synod, shown);
    for await (const { entry, revision } of changes) shown.push({ key: entry.key, value: entry.value, revision });
  }

  private nextPut(): Put {
    return { key: `${this.context.prefix}${this.context.random.below(KEYS)}`, value: `v${this.values++}` };
  }
}
