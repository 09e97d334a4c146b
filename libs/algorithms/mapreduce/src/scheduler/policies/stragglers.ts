/** Number of recent attempts from which the typical task speed is computed. */
const SAMPLES_MAX = 31;
/** Minimum running time before an attempt can count as a straggler. A newer attempt may just be waiting for its process to start. */
const STRAGGLER_AGE_MS = 2_000;
/** Slowdown factor for stragglers. An attempt counts as a straggler if it takes this many times longer than expected. */
const SLOWDOWN = 2;
/** Maximum fraction of the running attempts that may be backup attempts. At least one backup attempt is always allowed. */
const BACKUP_SHARE = 0.1;

/**
 * Typical speed of the tasks in one phase, measured as the median time per input byte. Measuring per byte prevents a large task from being
 * mistaken for a straggler.
 */
export class Pace {
  private readonly samples: number[] = [];
  private msPerByte: number | undefined;

  record(inputBytes: number, durationMs: number): void {
    if (this.samples.push(durationMs / Math.max(1, inputBytes)) > SAMPLES_MAX) this.samples.shift();
    this.msPerByte = Float64Array.from(this.samples).sort()[this.samples.length >> 1];
  }

  /** Returns the expected duration of a task, or infinity before any task has finished. */
  expectedMs(inputBytes: number): number {
    return (this.msPerByte ?? Infinity) * Math.max(1, inputBytes);
  }
}

/**
 * Reports whether a backup attempt would probably finish before a running attempt.
 * Source: Dean & Ghemawat, §3.6. Judged by rate, as in Zaharia et al., "Improving MapReduce Performance in Heterogeneous Environments".
 * @param fraction processed share of the input; 0 if unknown
 */
export function isStraggler(ageMs: number, fraction: number, expectedMs: number): boolean {
  if (ageMs < STRAGGLER_AGE_MS) return false;
  if (ageMs > SLOWDOWN * expectedMs) return true;
  const projectedMs = fraction > 0 ? ageMs / fraction : 0;
  return projectedMs > SLOWDOWN * expectedMs && projectedMs - ageMs > expectedMs;
}

export function backupsMax(runningCount: number): number {
  return Math.max(1, Math.floor(runningCount * BACKUP_SHARE));
}
