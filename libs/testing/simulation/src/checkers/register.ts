import type { Operation } from './history';
import { STEPS_MAX, checkLinearizable, type Model } from './linearizability';
import { worstOf, type Verdict } from './verdict';

/** Operation on one key. The key holds one value or does not exist. All writes to the same key must have different values. */
export type RegisterInput =
  | { readonly f: 'read'; readonly key: string }
  | { readonly f: 'write'; readonly key: string; readonly value: string }
  | { readonly f: 'delete'; readonly key: string }
  /** Compare-and-set operation. An absent `expected` requires a missing key. An absent `value` deletes the key. */
  | { readonly f: 'cas'; readonly key: string; readonly expected?: string; readonly value?: string };

/**
 * Result of a register operation. `value` is the result of a read, absent for a missing key. `swapped` tells whether a compare-and-set
 * succeeded.
 */
export interface RegisterOutput {
  readonly value?: string;
  readonly swapped?: boolean;
}

export type RegisterOperation = Operation<RegisterInput, RegisterOutput>;

const ABSENT = '-';
const holding = (value: string | undefined): string => (value === undefined ? ABSENT : `=${value}`);

/** Sequential specification of a single-key register. */
export const registerModel: Model<RegisterInput, RegisterOutput> = {
  initial: ABSENT,
  step(state, input, output) {
    switch (input.f) {
      case 'read':
        return output === undefined || holding(output.value) === state ? state : undefined;
      case 'write':
        return holding(input.value);
      case 'delete':
        return ABSENT;
      case 'cas': {
        const swaps = holding(input.expected) === state;
        // An unanswered compare-and-set may have failed, and then it changed nothing. The search covers this case by leaving the operation
        // out.
        if (output === undefined) return swaps ? holding(input.value) : undefined;
        if (output.swapped !== swaps) return undefined;
        return swaps ? holding(input.value) : state;
      }
    }
  },
  readOnly: (input, output) => input.f === 'read' || (input.f === 'cas' && output?.swapped === false),
};

/**
 * Checks each key's history for linearizability. This is sufficient for the whole history, because linearizability is local (Herlihy & Wing
 * §3.3).
 */
export function checkRegisters(operations: readonly RegisterOperation[], stepsMax: number = STEPS_MAX): Verdict {
  const keys = new Map<string, RegisterOperation[]>();
  for (const operation of operations) {
    const { key } = operation.input;
    const list = keys.get(key);
    if (list === undefined) keys.set(key, [operation]);
    else list.push(operation);
  }
  return worstOf([...keys.values()].map((list) => checkLinearizable(pruned(list), modelFor(list), stepsMax)));
}

/** Returns the model of a register that also knows which writes of a history no operation can have observed. */
function modelFor(operations: readonly RegisterOperation[]): Model<RegisterInput, RegisterOutput> {
  const seen = new Set<string | undefined>();
  for (const { input, outcome } of operations) {
    const output = outcome.type === 'ok' ? outcome.output : undefined;
    // A failed compare-and-set may have seen any value.
    if (input.f === 'cas' && output?.swapped === false) return registerModel;
    seen.add(observed(input, output));
  }
  return {
    ...registerModel,
    overwrites: ({ f }) => f === 'write' || f === 'delete',
    isUnseen: (input) => input.f === 'write' && !seen.has(input.value),
  };
}

/**
 * Simplifies writes with an unknown outcome, to speed up the linearizability search.
 * - If no operation can have observed a write, the write is dropped.
 * - If some operations observed the written value, the write is treated as successful. It ends when the first of them ends.
 */
export function pruned(operations: readonly RegisterOperation[]): RegisterOperation[] {
  const writes = new Map<string, number>();
  const observedBy = new Map<string, number>();
  let refusals = false;
  for (const { input, outcome } of operations) {
    if (outcome.type === 'fail') continue;
    if ((input.f === 'write' || input.f === 'cas') && input.value !== undefined) {
      writes.set(input.value, (writes.get(input.value) ?? 0) + 1);
    }
    const seen = observed(input, outcome.type === 'ok' ? outcome.output : undefined);
    const at = outcome.type === 'ok' ? outcome.at : Infinity;
    if (seen !== undefined) observedBy.set(seen, Math.min(observedBy.get(seen) ?? Infinity, at));
    // A failed compare-and-set saw another value than `expected`. This value may come from a write that no read returned, so keep these
    // writes.
    if (input.f === 'cas' && outcome.type === 'ok' && outcome.output.swapped === false) refusals = true;
  }
  return operations.flatMap((operation) => {
    const { input, outcome } = operation;
    if (outcome.type !== 'info') return [operation];
    if (input.f === 'read') return [];
    if (input.f === 'delete' || input.value === undefined || (writes.get(input.value) ?? 0) > 1) return [operation];
    const at = observedBy.get(input.value);
    if (at === undefined) return refusals ? [operation] : [];
    // No reader ended, or a reader ended before this call. Keep the operation open: the search reports the second case
    // as an anomaly.
    if (at === Infinity || at < operation.invokedAt) return [operation];
    return [{ ...operation, outcome: { type: 'ok', at, output: { swapped: true } } }];
  });
}

/**
 * Returns the value that the operation saw: `output.value` for a read, and `input.expected` for a compare-and-set. Returns undefined for a
 * failed compare-and-set.
 */
function observed(input: RegisterInput, output: RegisterOutput | undefined): string | undefined {
  if (input.f === 'read') return output?.value;
  if (input.f === 'cas' && output?.swapped !== false) return input.expected;
  return undefined;
}
