export interface Progress {
  readonly phase: 'saving' | 'verifying' | 'restoring';
  /** Finished share of the phase, from 0 to 1. While saving, the share is an estimate. */
  readonly fraction: number;
}

export type OnProgress = (progress: Progress) => void;
