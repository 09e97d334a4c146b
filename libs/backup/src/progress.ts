export interface Progress {
  readonly phase: 'reading' | 'saving' | 'verifying' | 'restoring' | 'restoring records that expire';
  /** Progress of the current phase, from 0 to 1. While a backup is being saved, the value is an estimate. */
  readonly fraction: number;
}

export type OnProgress = (progress: Progress) => void;
