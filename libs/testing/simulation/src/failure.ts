/** First failure of a run: the broken invariant, the time and the node. `cause` is the original error. */
export class SeedFailure extends Error {
  constructor(
    /** Name of the broken invariant; `uncaught` for any other error. */
    readonly invariant: string,
    readonly seed: number,
    readonly atUs: number,
    /** Number of simulation events that ran before the failure. */
    readonly event: number,
    /** Node on which the failure occurred, or `world` if it occurred outside any node. */
    readonly node: string,
    cause: unknown,
  ) {
    super(`seed ${seed}: ${invariant} at ${atUs} µs, event ${event}, on ${node}: ${textOf(cause)}`, { cause });
    this.name = 'SeedFailure';
  }
}

/**
 * Error thrown when a killed process accesses its simulated store.
 * The error stops any code that still runs for that process. It does not count as a failure of the simulation.
 */
export class ProcessGone extends Error {
  constructor(node: string) {
    super(`the process of ${node} was killed`);
    this.name = 'ProcessGone';
  }
}

/**
 * Returns the name of the violated invariant, or `uncaught` for any other error. Avoids `instanceof`, because bundles may contain several
 * copies of the error class.
 */
export function invariantOf(error: unknown): string {
  if (typeof error === 'object' && error !== null && 'invariant' in error && typeof error.invariant === 'string') {
    return error.invariant;
  }
  return 'uncaught';
}

function textOf(cause: unknown): string {
  return cause instanceof Error ? `${cause.name}: ${cause.message}` : String(cause);
}

/** Wraps a thrown value in an `Error`, unless it already is one. */
export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
