/** Error for a violated invariant. The cause is always a bug in Synod, never a fault of the environment, so the process stops. */
export class InvariantViolation extends Error {
  constructor(
    /** Name of the invariant. Comments in the code and checks in the simulation use the same name. */
    readonly invariant: string,
    detail: string,
  ) {
    super(`invariant ${invariant} is broken${detail === '' ? '' : `: ${detail}`}`);
    this.name = 'InvariantViolation';
  }
}

/**
 * Throws an error if a named invariant does not hold. Production also checks invariants, because a wrong answer is worse than no answer.
 * @param detail returns the details for the error message; called only on failure
 * @throws {InvariantViolation} if `holds` is false
 */
export function invariant(holds: boolean, name: string, detail: () => string = () => ''): asserts holds {
  if (!holds) throw new InvariantViolation(name, detail());
}

/** Asserts that a `switch` over a union is exhaustive. A missing case causes a compile error. */
export function unreachable(value: never): never {
  throw new InvariantViolation('closed-union', JSON.stringify(value));
}
