/** Reason why a run failed. */
export interface SeedFault {
  /** Name of the broken invariant or of the checker. */
  readonly name: string;
  /**
   * Kind of check that failed. `invariant`: an assertion in the product or in the simulator. `history`: a checker that reads only what
   * clients saw. `liveness`: the cluster did not work again after all faults had ended. `floor`: the run completed fewer operations than
   * the required minimum, and passed all other checks. `crash`: any other error.
   */
  readonly by: 'invariant' | 'history' | 'liveness' | 'floor' | 'crash';
  readonly message: string;
}

/** Result of one run. Plain data, because it is sent between processes. */
export interface SeedResult {
  readonly seed: number;
  /** Trace digest. It is reproducible for a given seed, Git commit and Node version. */
  readonly digest: string;
  readonly virtualSeconds: number;
  readonly events: number;
  readonly cpuSeconds: number;
  readonly acknowledged: number;
  readonly unknown: number;
  readonly leaderChanges: number;
  /** Number of faults of each kind. */
  readonly faults: Readonly<Record<string, number>>;
  /** Number of times that each rare state was reached. */
  readonly states: Readonly<Record<string, number>>;
  readonly fault: SeedFault | undefined;
  /** Last lines of the trace if the run failed, else empty. */
  readonly trace: readonly string[];
}
