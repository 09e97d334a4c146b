import type { Row } from '@synod/messages';
import { packed, type Replacement } from '@synod/records';
import type { Cancel } from '@synod/runtime';
import type { Written } from '../../outside-writes';
import type { Context } from '../context';

/** Returns the new state of a record; undefined to leave it. */
export type Decide = (row: Row) => Promise<Replacement | undefined>;

interface Decision extends Written {
  readonly row: Row;
  /** Undefined until the call has begun. */
  result?: ReturnType<Decide>;
  isDone?: true;
}

/**
 * Calls of the function `change` of a bulk update. They outlast the transaction of a batch: a batch commits the records that are ready, and
 * the other calls go on. A call is repeated only if its record has changed.
 */
export class Decisions {
  private known = new Map<string, Decision>();
  private waiting: Decision[] = [];
  private running = 0;
  private onDone: (() => void) | undefined;
  private cancelTimer: Cancel | undefined;

  constructor(
    private readonly context: Context,
    private readonly decide: Decide,
    private readonly concurrency: number,
  ) {}

  /** Waits until all rows are decided, or until `patienceUs` has passed and the first is. Returns the number of leading rows that are. */
  async prepare(rows: readonly Row[], patienceUs: number): Promise<number> {
    this.stop();
    const decisions = rows.map((row) => this.decisionFor(row));
    this.known = new Map(decisions.map((decision) => [packed(decision.row.key), decision]));
    this.waiting = decisions.filter(({ result }) => result === undefined);
    let [count, needed] = [0, rows.length];
    await new Promise<void>((resolve) => {
      const check = (): void => {
        while (decisions[count]?.isDone) count++;
        if (count >= needed) resolve();
      };
      this.onDone = check;
      this.cancelTimer = this.context.waits.timers.after(patienceUs, () => {
        needed = 1;
        check();
      });
      this.startSome();
      check();
    });
    this.cancelTimer?.();
    return count;
  }

  /** Returns the result for a row that `prepare` has counted. */
  resultOf(row: Row): ReturnType<Decide> | undefined {
    return this.known.get(packed(row.key))?.result;
  }

  /** Starts no further call. */
  stop(): void {
    this.waiting = [];
    this.onDone = undefined;
    this.cancelTimer?.();
  }

  private decisionFor(row: Row): Decision {
    const known = this.known.get(packed(row.key));
    if (known?.row.version === row.version) return known;
    if (known?.keys.some((key) => key.equals(row.key)) !== true) return { row, keys: [] };
    const { layout, declared } = this.context;
    const record = layout.keyText(declared.key, layout.placeOf(row.key));
    const problem = `the function of a bulk change has written the record ${record} itself, and would do so again`;
    throw layout.error('failed-precondition', `${problem}; return the new record instead. Its writes so far stay`);
  }

  private startSome(): void {
    for (const decision of this.waiting.splice(0, this.concurrency - this.running)) {
      const end = (): void => {
        decision.isDone = true;
        this.running--;
        this.onDone?.();
        this.startSome();
      };
      this.running++;
      decision.result = this.context.outside.during(decision, () => this.decide(decision.row));
      decision.result.then(end, end);
    }
  }
}
