import type { AreaName } from '../areas';

/** Mutant: a deliberate bug that the simulator's checks must catch. A source patch plants the bug at build time. */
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
  /** Invariants and checkers that are expected to catch the mutant. Any other failure does not count as catching it. */
  readonly killedBy: readonly string[];
  /** Seed that last caught the mutant, and is tried first. Any change of the simulated code may shift the traces, so that a search is needed. */
  readonly seed: number;
}

/** Names of the checkers that examine client-visible results. */
export const HISTORIES = [
  'coordination-linearizable',
  'coordination-in-revision-order',
  'watch-in-order',
  'watches-agree',
  'watch-complete',
  'metadata-stays-apart',
  'serializable-reads-are-of-the-past',
  'lease-kept',
  'lock-is-exclusive',
  'past-is-kept-until-compacted',
  'acknowledged-is-kept',
  'reserve-is-for-making-room',
  'key-value-linearizable',
  'key-value-in-timestamp-order',
  'strictly-serializable',
  'bank-total-constant',
  'no-phantoms',
  'timestamps-increase',
];
