import { endOf, type Operation } from '../history';

/**
 * Searches by brute force for a legal order of the operations, and reports whether one exists. A legal order respects real time, and may
 * omit operations with an unknown outcome. This is the reference implementation for the faster checkers.
 * @param step returns the state after an operation, or undefined if the operation is impossible
 */
export function someOrderReplays<O extends Operation<unknown, unknown>, S>(
  operations: readonly O[],
  initial: S,
  step: (state: S, operation: O) => S | undefined,
): boolean {
  const candidates = operations.filter((operation) => operation.outcome.type !== 'fail');
  const search = (state: S, left: readonly O[]): boolean => {
    if (left.every((operation) => operation.outcome.type === 'info')) return true;
    return left.some((next) => {
      const rest = left.filter((other) => other !== next);
      if (rest.some((other) => endOf(other) < next.invokedAt)) return false;
      const after = step(state, next);
      return after !== undefined && search(after, rest);
    });
  };
  return search(initial, candidates);
}
