import { InvariantViolation } from '@synod/invariant';
import { Model } from './model';
import { fingerprint, type Scope, type State } from './model-state';
import { verdict } from './verdict';

export interface Exploration {
  readonly states: number;
  /** Shortest counterexample trace for each violation found, by violation name. */
  readonly violations: ReadonlyMap<string, readonly string[]>;
}

/**
 * Runs the given transactions in every possible order of steps, and collects the violations.
 * Source: Lamport, "Specifying Systems", ch. 14.
 * @throws {Error} if there are more than `statesMax` states
 */
export function explore(scope: Scope, statesMax = 2_000_000): Exploration {
  const model = new Model(scope);
  const violations = new Map<string, readonly string[]>();
  const seen = new Set<string>();
  let level: { state: State; path: Path }[] = [{ state: model.start(), path: undefined }];
  // The search is breadth-first, so the first schedule that leads to a violation is also a shortest one.
  while (level.length > 0) {
    const next: typeof level = [];
    for (const { state, path } of level) {
      const steps = model.steps(state);
      if (steps.length === 0)
        for (const name of verdict(scope, state)) if (!violations.has(name)) violations.set(name, trail(path));
      for (const { label, take } of steps) {
        const reached = attempt(take);
        if (typeof reached === 'string') {
          if (!violations.has(reached)) violations.set(reached, [...trail(path), label]);
          continue;
        }
        const key = fingerprint(reached);
        if (seen.has(key)) continue;
        seen.add(key);
        if (seen.size > statesMax) throw new Error(`more than ${statesMax} states: choose a smaller scope`);
        next.push({ state: reached, path: { label, before: path } });
      }
    }
    level = next;
  }
  return { states: seen.size, violations };
}

type Path = { readonly label: string; readonly before: Path } | undefined;

function trail(path: Path): string[] {
  return path === undefined ? [] : [...trail(path.before), path.label];
}

/** Runs a step and returns the new state. If the step violates an invariant, returns the name of the invariant. */
function attempt(take: () => State): State | string {
  try {
    return take();
  } catch (error) {
    if (error instanceof InvariantViolation) return error.invariant;
    throw error;
  }
}
