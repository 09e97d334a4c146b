import { endOf, type Operation } from './history';
import { LEGAL, type Verdict } from './verdict';

/** Sequential specification of an object, for the linearizability checker. Equal states must always be encoded as the same string. */
export interface Model<I, O> {
  readonly initial: string;
  /**
   * Returns the state after an operation, or undefined if the operation is impossible in this state.
   * @param output answer to the client; undefined if it is unknown
   */
  step(state: string, input: I, output: O | undefined): string | undefined;
  /** Reports whether the operation never changes the state. */
  readOnly(input: I, output: O | undefined): boolean;
  /** Reports whether the operation is possible in every state, and leads to the same state from each. */
  overwrites?(input: I): boolean;
  /** Reports whether the operation overwrites the state with one that no operation of the history needs. */
  isUnseen?(input: I): boolean;
}

/** Step limit for one linearizability search, about one second of work. */
export const STEPS_MAX = 2_000_000;

/**
 * One candidate linearization of the history so far. Consists of the resulting state and a bit mask.
 * The mask marks the pending operations that have already taken effect.
 */
interface Configuration {
  readonly state: string;
  readonly taken: bigint;
}

/**
 * Checks whether a history is linearizable: the model must allow the operations in some order that respects real time. If one operation
 * ended before another one began, it must come first.
 *
 * The cost is linear in the length of the history, but exponential in the number of concurrent operations. An operation with an unknown
 * outcome is concurrent with all later operations.
 *
 * Source: Herlihy & Wing, "Linearizability", TOPLAS 1990; Lowe, "Testing for linearizability", 2017.
 */
export function checkLinearizable<I, O>(
  operations: readonly Operation<I, O>[],
  model: Model<I, O>,
  stepsMax: number = STEPS_MAX,
): Verdict {
  const search = new Search(model, stepsMax);
  for (const { operation, returns } of timeline(operations)) {
    if (!returns) search.call(operation);
    else if (!search.return(operation)) return search.failure(operation);
  }
  return LEGAL;
}

interface Moment<I, O> {
  readonly at: number;
  readonly operation: Operation<I, O>;
  readonly returns: boolean;
}

/**
 * Returns the start and end events of the operations, sorted by time. On a tie, start events come first, so that the operations count as
 * concurrent.
 */
function timeline<I, O>(operations: readonly Operation<I, O>[]): Moment<I, O>[] {
  const moments: Moment<I, O>[] = [];
  for (const operation of operations) {
    if (operation.outcome.type === 'fail') continue;
    moments.push({ at: operation.invokedAt, operation, returns: false });
    const at = endOf(operation);
    if (at !== Infinity) moments.push({ at, operation, returns: true });
  }
  return moments.sort(
    (a, b) => a.at - b.at || Number(a.returns) - Number(b.returns) || a.operation.index - b.operation.index,
  );
}

class Search<I, O> {
  private configurations: Configuration[];
  /** Operations that have not returned yet. Operations with an unknown outcome never leave this list. */
  private readonly open: (Operation<I, O> | undefined)[] = [];
  /** Bit mask of the pending operations whose outcome is unknown. */
  private unknown = 0n;
  /** Bit mask of the pending operations that will return, and whose effect nobody has seen. */
  private unseen = 0n;
  private readonly sameAs = new Map<string, number[]>();
  private steps = 0;

  constructor(
    private readonly model: Model<I, O>,
    private readonly stepsMax: number,
  ) {
    this.configurations = [{ state: model.initial, taken: 0n }];
  }

  call(operation: Operation<I, O>): void {
    const free = this.open.indexOf(undefined);
    const slot = free === -1 ? this.open.length : free;
    this.open[slot] = operation;
    if (operation.outcome.type === 'ok' && this.model.isUnseen?.(operation.input) === true) this.unseen |= bitOf(slot);
    if (operation.outcome.type !== 'info') return;
    this.unknown |= bitOf(slot);
    const input = JSON.stringify(operation.input);
    this.sameAs.set(input, [...(this.sameAs.get(input) ?? []), slot]);
  }

  /** Processes an operation's response. Returns false if the history is no longer linearizable or the search exceeds its step limit. */
  return(operation: Operation<I, O>): boolean {
    const slot = this.open.indexOf(operation);
    const kept = new Frontier(this.unknown);
    const seen = new Frontier(this.unknown);
    for (const configuration of this.configurations) seen.add(configuration);
    // Start with the executions that contain the fewest operations with an unknown outcome. They can make other executions redundant.
    for (let level = this.configurations; level.length > 0;) {
      const withMoreUnknown: Configuration[] = [];
      for (let next = level.pop(); next !== undefined; next = level.pop()) {
        if (this.steps > this.stepsMax) return false;
        if ((next.taken & bitOf(slot)) !== 0n) {
          kept.add({ state: next.state, taken: next.taken & ~bitOf(slot) });
          continue;
        }
        for (const following of this.followers(next)) {
          if (!seen.add(following)) continue;
          const addsUnknown = (following.taken & this.unknown) !== (next.taken & this.unknown);
          (addsUnknown ? withMoreUnknown : level).push(following);
        }
      }
      level = withMoreUnknown;
    }
    this.open[slot] = undefined;
    this.unseen &= ~bitOf(slot);
    this.configurations = kept.all();
    return this.configurations.length > 0;
  }

  failure(operation: Operation<I, O>): Verdict {
    if (this.steps > this.stepsMax) {
      return { verdict: 'undecided', reason: `no order found in ${this.stepsMax} steps; use a shorter history` };
    }
    const open = this.open.filter((other) => other !== undefined);
    const detail = `no order explains this operation; ${open.length} others were open when it returned`;
    return { verdict: 'illegal', anomalies: [{ name: 'not-linearizable', detail, operations: [operation, ...open] }] };
  }

  /** Returns every valid extension of a partial linearization by one operation. */
  private followers({ state, taken }: Configuration): Configuration[] {
    const ways: Configuration[] = [];
    for (const [slot, operation] of this.open.entries()) {
      if (operation === undefined || (taken & bitOf(slot)) !== 0n || this.isInterchangeable(slot, taken)) continue;
      const { input, outcome } = operation;
      const output = outcome.type === 'ok' ? outcome.output : undefined;
      // A read without an answer excludes no execution.
      if (outcome.type === 'info' && this.model.readOnly(input, undefined)) continue;
      this.steps++;
      const after = this.model.step(state, input, output);
      if (after === undefined) continue;
      // Unseen operations leave no trace directly before an overwrite, so no other place for them is better.
      const hidden = this.model.overwrites?.(input) === true ? this.unseen : 0n;
      const way = { state: after, taken: taken | hidden | bitOf(slot) };
      if (this.model.readOnly(input, output)) return [way];
      ways.push(way);
    }
    return ways;
  }

  /**
   * Reports whether the search can skip an operation as redundant. Operations with equal inputs and unknown outcomes are interchangeable,
   * so only the first is tried.
   */
  private isInterchangeable(slot: number, taken: bigint): boolean {
    if ((this.unknown & bitOf(slot)) === 0n) return false;
    const equals = this.sameAs.get(JSON.stringify(this.open[slot]?.input)) ?? [];
    return equals.find((other) => (taken & bitOf(other)) === 0n) !== slot;
  }
}

/**
 * Frontier of the linearizability search: the candidate linearizations that remain to be explored.
 *
 * Redundant candidates are dropped. Suppose that candidates A and B are equal, except that B has applied additional operations with an
 * unknown outcome. Only A is kept, because A can still apply those operations later.
 */
class Frontier {
  private readonly cheapest = new Map<
    string,
    { readonly state: string; readonly known: bigint; readonly prices: bigint[] }
  >();

  constructor(private readonly unknown: bigint) {}

  /** Adds a candidate linearization to the search, unless an existing candidate makes it redundant. */
  add({ state, taken }: Configuration): boolean {
    const known = taken & ~this.unknown;
    const price = taken & this.unknown;
    const key = `${known.toString(36)} ${state}`;
    const entry = this.cheapest.get(key);
    if (entry === undefined) {
      this.cheapest.set(key, { state, known, prices: [price] });
      return true;
    }
    if (entry.prices.some((other) => (other & price) === other)) return false;
    const kept = entry.prices.filter((other) => (other & price) !== price);
    this.cheapest.set(key, { state, known, prices: [...kept, price] });
    return true;
  }

  all(): Configuration[] {
    return [...this.cheapest.values()].flatMap(({ state, known, prices }) => {
      return prices.map((price) => ({ state, taken: known | price }));
    });
  }
}

function bitOf(slot: number): bigint {
  return 1n << BigInt(slot);
}
