import { eventually } from '@synod/harness';
import { type Synod, SynodError } from '@synod/sdk';
import { type AttemptedPut, checkWatchCopies, History, WatchCopy } from '@synod/simulation';
import { answerOf, persist } from './answers';
import { CALL, type Context, nowUs, type Workload } from './workload';

const KEYS = 8;
/** Time for the watches of a healed cluster to deliver the last write. The limit only catches a hang. */
const CATCH_UP_MS = 120_000;
/** Number of batches after which a watcher stops, and resumes from its cursor on the next connection. */
const BATCHES_PER_WATCH = 20;

/** Writes keys of the store in transactions, while watchers keep copies. Each copy must equal the store at every cursor. */
export class StoreWatches implements Workload {
  readonly beatMs = 1_000;
  private readonly history = new History<readonly string[], object>(nowUs);
  private readonly puts: AttemptedPut[] = [];
  private readonly copies: WatchCopy[] = [];
  /** Latest copy of each watcher. A jump of the clock can expire a cursor, and the watcher then begins a new copy. */
  private readonly latest = new Map<number, WatchCopy>();
  private readonly failures: unknown[] = [];
  private readonly end = new AbortController();
  private watchers: Promise<unknown>[] | undefined;

  constructor(private readonly context: Context) {}

  prepare(): Promise<void> {
    this.watchers ??= this.context.connections.map((_, index) =>
      this.follow(index).catch((error: unknown) => this.failures.push(error)),
    );
    return this.until('every watch to begin', (copy) => copy.cursor !== undefined);
  }

  async step(synod: Synod): Promise<void> {
    const { random, tally } = this.context;
    const pick = (): string => `${this.context.prefix}${random.below(KEYS)}`;
    const [keys, deleted] = [[...new Set([pick(), pick()])], pick()];
    const deletes = keys.includes(deleted) ? undefined : deleted;
    const put = this.attempt(keys, { connection: synod, deletes });
    const run = async (): Promise<object> => {
      await synod.transaction(async (tx) => {
        if (deletes !== undefined) tx.delete(deletes);
        for (const key of keys) tx.put(key, put.value, random.below(4) === 0 ? { ttlMs: 1_500 } : {});
      }, CALL);
      return {};
    };
    const answer = await tally.record(this.history, { input: keys, wrote: () => true, run });
    put.outcome = typeof answer === 'string' ? answer : 'yes';
    put.endedUs = nowUs();
  }

  /** Writes once more, and ends the watches when they have delivered that write. */
  async finish(synod: Synod): Promise<void> {
    const key = `${this.context.prefix}last`;
    const put = this.attempt([key]);
    await synod.kv.put(key, put.value);
    await this.until('every watch to deliver the last write', ({ rows }) => rows.get(key) === put.value).finally(() =>
      this.end.abort(),
    );
    await Promise.all(this.watchers ?? []);
    for (const copy of this.latest.values()) copy.isFinal = true;
  }

  check() {
    return checkWatchCopies(this.copies, this.puts);
  }

  /** Returns the writes, and then one operation for each copy, with all its changes. */
  operations() {
    const watches = new History<string, unknown>(nowUs);
    for (const { name, changes } of this.copies) watches.invoke(name, 'watch').ok(changes);
    return [...this.history.operations(), ...watches.operations()];
  }

  private async follow(index: number): Promise<void> {
    const { prefix, connections } = this.context;
    const { signal } = this.end;
    for (let [copy, turn] = [this.newCopy(index), index]; !signal.aborted; turn++) {
      const synod = connections[turn % connections.length] as Synod;
      const watch = await persist(async () => {
        const opened = synod.kv.watch(prefix, { after: copy.cursor, snapshot: true, signal });
        await opened.ready.catch((error: unknown) => signal.aborted || Promise.reject(error as Error));
        return opened;
      });
      try {
        let count = 0;
        for await (const batch of watch) {
          copy.add(batch, nowUs());
          await this.compare(synod, copy);
          if (++count === BATCHES_PER_WATCH) break;
        }
      } catch (error) {
        if (!(error instanceof SynodError) || error.kind !== 'expired') throw error;
        copy = this.newCopy(index);
      }
    }
  }

  /** Compares a copy with a snapshot at its cursor, unless the store has forgotten that time. */
  private async compare(synod: Synod, copy: WatchCopy): Promise<void> {
    const [compare, at] = [copy.comparison(), copy.timestamp];
    await persist(async () => {
      try {
        compare(await synod.snapshot(async (past) => past.entries({ prefix: this.context.prefix }).toArray(), { at }));
      } catch (error) {
        if (answerOf(error) !== 'no' || (error as SynodError).kind !== 'expired') throw error;
      }
    });
  }

  private newCopy(watcher: number): WatchCopy {
    const copy = new WatchCopy(`w${this.copies.length}`, (key) => key.startsWith(this.context.prefix));
    this.copies.push(copy);
    this.latest.set(watcher, copy);
    return copy;
  }

  private attempt(keys: readonly string[], sharing?: Pick<AttemptedPut, 'connection' | 'deletes'>): AttemptedPut {
    const put: AttemptedPut = { keys, value: `v${this.puts.length}`, beganUs: nowUs(), outcome: 'unknown', ...sharing };
    this.puts.push(put);
    return put;
  }

  private async until(what: string, holds: (copy: WatchCopy) => boolean): Promise<void> {
    const holdsForAll = (): boolean => {
      if (this.failures.length > 0) throw new Error('a watch ended', { cause: this.failures[0] });
      return [...this.latest.values()].every(holds);
    };
    await eventually(what, holdsForAll, CATCH_UP_MS);
  }
}
