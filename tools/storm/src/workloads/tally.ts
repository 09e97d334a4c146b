import type { History } from '@synod/simulation';
import { answerOf } from './answers';

/** Operation for `Tally.record`. */
export interface Attempt<I, O> {
  readonly input: I;
  /** Writes that the operation attempts. They are recorded for the checkers if the operation fails or its outcome is unknown. */
  readonly tried?: O;
  /** Returns whether an answer proves that the cluster accepts writes. */
  readonly wrote: (output: O) => boolean;
  readonly run: () => Promise<O>;
}

/** Outcomes of one workload's operations in one round. */
export class Tally {
  readonly answers = { yes: 0, no: 0, unknown: 0 };
  /** Start time of the latest write that was acknowledged. */
  lastWriteBeganMs = -Infinity;
  private lastWriteEndedMs: number | undefined;
  private longestGapMs = 0;
  private started = 0;

  constructor(private readonly nowMs: () => number = () => performance.now()) {}

  /** Longest time between two acknowledged writes. */
  get outageMs(): number {
    return this.longestGapMs;
  }

  /**
   * Runs an operation, counts its outcome, and adds it to a history. Returns the output, `no` if the operation was rejected, or `unknown`
   * if its outcome is unknown.
   */
  async record<I, O extends object>(history: History<I, O>, attempt: Attempt<I, O>): Promise<O | 'no' | 'unknown'> {
    const beganMs = this.nowMs();
    const pending = history.invoke(`p${this.started++}`, attempt.input);
    let output: O;
    try {
      output = await attempt.run();
    } catch (error) {
      const answer = answerOf(error);
      pending[answer === 'no' ? 'fail' : 'info'](attempt.tried);
      this.answers[answer]++;
      return answer;
    }
    pending.ok(output);
    this.answers.yes++;
    if (attempt.wrote(output)) this.noteWrite(beganMs);
    return output;
  }

  private noteWrite(beganMs: number): void {
    const nowMs = this.nowMs();
    this.longestGapMs = Math.max(this.longestGapMs, nowMs - (this.lastWriteEndedMs ?? nowMs));
    this.lastWriteEndedMs = nowMs;
    this.lastWriteBeganMs = Math.max(this.lastWriteBeganMs, beganMs);
  }
}
