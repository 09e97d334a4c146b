// The executor first runs a transition on the rows that its caller knows, and gives `Writes.commit` the cheapest plan that fits:
//
//   the transition                                    commits as            round trips
//   reads nothing, and writes one key                 a put                 1
//   reads and writes one key, of known value          a compare-and-set     1
//   reads known versions, and stays in one hash tag   a conditional write   1
//   reads anything else, or the time                  a transaction         3 or more
import { checkConditional, type Mutation, type Write } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import type { Step, Steps, Stored } from '@synod/queues';
import type { BufferedTransaction } from '../transactions/transaction';
import type { StoreClient } from '../store-client';
import type { Change } from '../writes';
import type { Call } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';

/** Writes of a transition, and the rows on which they depend. */
export interface TransitionPlan {
  readonly reads: readonly Stored[];
  readonly writes: readonly Write[];
}

export interface Outcome {
  /** Whether the transition has happened. */
  readonly isDone: boolean;
  /** Version of the written rows; undefined after a transaction. */
  readonly version?: Timestamp | undefined;
}

const SCAN_ROWS_MAX = 1_000;

/** Commits the transitions of messages. */
export class Executor {
  constructor(private readonly store: Pick<StoreClient, 'writes'>) {}

  /**
   * @param transition may run several times. If it reads only one known key, it must refuse every other value of that key.
   * @param known rows as the caller last saw them. The commit checks them.
   */
  commit(transition: () => Steps<boolean>, known: readonly Stored[], call: Call): Promise<Outcome> {
    return this.commitPlan(planOf(transition(), known), (tx) => perform(tx, transition()), call);
  }

  /**
   * @param planned result of `planOf`
   * @param transact makes the same transition in a transaction, and returns whether it has happened
   */
  commitPlan(
    planned: TransitionPlan | undefined,
    transact: (tx: BufferedTransaction) => Promise<boolean>,
    call: Call,
  ): Promise<Outcome> {
    const plan = planned && this.mutationOf(planned);
    const change: Change<Outcome> = {
      plan,
      written: (version) => ({ isDone: true, version }),
      // Another value refuses the transition. Another version does not, because a renewal writes the same value.
      mismatched: plan?.kind === 'compare-and-set' ? () => ({ isDone: false }) : undefined,
      retry: async (tx) => ({ isDone: await transact(tx) }),
    };
    return this.store.writes.commit(change, call);
  }

  private mutationOf({ reads, writes }: TransitionPlan): Mutation | undefined {
    const [read, write] = [reads[0], writes[0]];
    if (write === undefined) return undefined;
    if (writes.length === 1 && reads.every(({ key }) => key.equals(write.key)))
      return read ? { kind: 'compare-and-set', expected: read.value, ...write } : { kind: 'put', ...write };
    const checks = reads.flatMap(({ key, version }) => (version === undefined ? [] : { key, version }));
    if (checks.length < reads.length) return undefined;
    const mutation = { kind: 'conditional', key: write.key, checks, writes } as const;
    try {
      checkConditional(mutation, 'the transition');
      return mutation;
    } catch {
      // A transaction may be larger, and may have several hash tags.
      return undefined;
    }
  }
}

/** Runs a transition without I/O. Returns undefined if it needs more than the known rows. */
export function planOf(steps: Steps<unknown>, known: readonly Stored[]): TransitionPlan | undefined {
  const reads = new Set<Stored>();
  let writes: Write[] = [];
  for (let next = steps.next(); next.done !== true;) {
    const step = next.value;
    const rows: Stored[] = [];
    if (step.kind === 'write') writes = [...writes.filter(({ key }) => !key.equals(step.write.key)), step.write];
    else if (step.kind !== 'read') return undefined;
    else
      for (const wanted of step.keys) {
        const row = [...writes, ...known].find(({ key }) => key.equals(wanted));
        if (row === undefined) return undefined;
        if (known.includes(row)) reads.add(row);
        rows.push(row);
      }
    next = steps.next(rows);
  }
  return { reads: [...reads], writes };
}

/** Runs a transition as a part of a transaction. */
export async function perform<Result>(tx: BufferedTransaction, steps: Steps<Result>): Promise<Result> {
  for (let next = steps.next(); ;) {
    if (next.done === true) return next.value;
    const step = next.value;
    next = steps.next(step.kind === 'write' ? tx.write(step.write) : await answerTo(step, tx));
  }
}

async function answerTo(step: Exclude<Step, { kind: 'write' }>, tx: BufferedTransaction): Promise<unknown> {
  if (step.kind === 'read-time') return Number(tx.readTs >> LOGICAL_BITS);
  if (step.kind === 'read') return Promise.all(step.keys.map((key) => tx.getRow(key)));
  const range = { start: step.start, end: step.end };
  let page = await tx.scan({ ...range, limit: 1 });
  // A page is empty if the transaction itself has deleted its rows.
  for (let limit = 2; page.rows.length === 0 && page.after !== undefined; limit = Math.min(2 * limit, SCAN_ROWS_MAX))
    page = await tx.scan({ ...range, limit, after: page.after });
  return page.rows[0];
}
