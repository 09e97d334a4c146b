import type { Row } from '@synod/messages';
import { packed, type Replacement } from '@synod/records';
import type { Written } from '../../outside-writes';
import type { Context } from '../context';

/** Returns the new state of a record; undefined to leave it. */
export type Decide = (row: Row) => Promise<Replacement | undefined>;

interface Decision extends Written {
  readonly row: Row;
  /** Undefined until the call has begun. */
  result?: ReturnType<Decide>;
  /** Undefined until the call has ended. */
  outcome?: Replacement | 'unchanged' | 'failed';
}

/**
 * Calls of the function `change` of a bulk update. They outlast a batch: a batch commits the records that are ready, and the other calls
 * go on. A call is repeated only if its record has changed.
 */
export class Decisions {
  private readonly known = new Map<string, Decision>();
  private waiting: Decision[] = [];
  private running = 0;
  /** Functions to call when a call has ended: one for the batch that is planned, and one for the batch that is tried again. */
  private readonly listeners = new Set<() => void>();
  private isStopped = false;

  constructor(
    private readonly context: Context,
    private readonly decide: Decide,
    private readonly concurrency: number,
  ) {}

  /** Waits until all rows are decided, or until `patienceUs` has passed and the first is. Returns the number of leading rows that are. */
  async prepare(rows: readonly Row[], patienceUs: number): Promise<number> {
    const decisions = rows.map((row) => this.decisionFor(row));
    // These rows go first: if others wait, those belong to a later batch.
    const own = new Set(decisions.filter(({ result }) => result === undefined));
    this.waiting = [...own, ...this.waiting.filter((other) => !own.has(other) && this.isKnown(other))];
    let count = 0;
    let needed = rows.length;
    const ready = Promise.withResolvers<void>();
    const check = (): void => {
      while (decisions[count]?.outcome !== undefined) count++;
      if (count >= needed || this.isStopped) ready.resolve();
    };
    const cancelTimer = this.context.waits.timers.after(patienceUs, () => {
      needed = 1;
      check();
    });
    this.listeners.add(check);
    this.startSome();
    check();
    await ready.promise;
    this.listeners.delete(check);
    cancelTimer();
    if (this.isStopped) throw this.context.layout.error('unavailable', 'the bulk change has ended');
    return count;
  }

  /** Returns the result for a row that `prepare` has counted. */
  resultOf(row: Row): ReturnType<Decide> | undefined {
    return this.known.get(packed(row.key))?.result;
  }

  /** Returns the same without a promise. */
  outcomeOf(row: Row): Decision['outcome'] {
    return this.known.get(packed(row.key))?.outcome;
  }

  forget(rows: readonly Row[]): void {
    for (const { key } of rows) this.known.delete(packed(key));
  }

  /** Starts no further call. */
  stop(): void {
    this.isStopped = true;
    for (const listener of this.listeners) listener();
  }

  private isKnown(decision: Decision): boolean {
    return this.known.get(packed(decision.row.key)) === decision;
  }

  private decisionFor(row: Row): Decision {
    const name = packed(row.key);
    const known = this.known.get(name);
    if (known?.row.version === row.version) return known;
    if (known?.keys.some((key) => key.equals(row.key)) === true) throw this.ownWriteError(row);
    const decision = { row, keys: [] };
    this.known.set(name, decision);
    return decision;
  }

  private ownWriteError(row: Row): Error {
    const { layout, declared } = this.context;
    const record = layout.keyText(declared.key, layout.placeOf(row.key));
    const problem = `the function of a bulk change has written the record ${record} itself, and would do so again`;
    return layout.error('failed-precondition', `${problem}; return the new record instead. Its writes so far stay`);
  }

  private startSome(): void {
    if (this.isStopped || this.waiting.length === 0) return;
    for (const decision of this.waiting.splice(0, this.concurrency - this.running)) {
      const end = (outcome: Decision['outcome'] = 'unchanged'): void => {
        decision.outcome = outcome;
        this.running--;
        for (const listener of this.listeners) listener();
        this.startSome();
      };
      this.running++;
      decision.result = this.context.outside.during(decision, () => this.decide(decision.row));
      decision.result.then(end, () => end('failed'));
    }
  }
}
