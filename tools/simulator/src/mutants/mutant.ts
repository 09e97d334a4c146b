import type { AreaName } from '../areas';

/** Mutant: a deliberate bug that the simulator or a directed test must catch. A source patch plants the bug at build time. */
export interface Mutant {
  readonly name: string;
  /** Kind of simulation that must find the bug. */
  readonly area: AreaName;
  /** Rule that the mutant breaks. */
  readonly breaks: string;
  readonly file: string;
  /** Source text to replace. It must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** Checks of liveness that count as a catch, if the bug stalls the cluster. Every invariant and every checker of histories counts too. */
  readonly livenessChecks?: readonly string[];
  /** Directed test, for a bug that few seeds reach. */
  readonly test?: DirectedTest;
}

/** Unit test that scripts the situation of a bug. It belongs to the project that owns the patched file. */
export interface DirectedTest {
  readonly file: string;
  /** First argument of `it`. */
  readonly title: string;
}
