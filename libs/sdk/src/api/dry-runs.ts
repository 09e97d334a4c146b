/** Record at which a bulk change would fail. */
export interface RefusedRecord {
  /** Key fields as they are stored. */
  readonly key: Record<string, unknown>;
  /** Message of the error. */
  readonly reason: string;
  /** Error that the real call would throw: a `SynodError`, or whatever the function has thrown. */
  readonly error: unknown;
}

/** Result of a dry run. The real call stops at the first refusal, but a dry run goes on. */
export interface DryRun<Before = Record<string, unknown>, After = Before> {
  /** Number of records that the run has examined. */
  readonly visited: number;
  /** Number of records that would change. */
  readonly changed: number;
  /** Number of records at which the real call would fail. */
  readonly refused: number;
  /** First five changes. */
  readonly samples: readonly {
    /** Record as it is stored. */
    readonly before: Before;
    /** Record as the real call would store it. */
    readonly after: After;
  }[];
  /** First 100 refusals. */
  readonly refusals: readonly RefusedRecord[];
  /** Mark of a run whose `id` has ended before, so that the real call would do nothing. */
  readonly alreadyDone?: true;
}
