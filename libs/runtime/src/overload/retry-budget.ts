import type { Clock } from '../time/clock';

/** Number of retries that may fail in a row. An election must not use them up. */
const BURST = 256;
/** Number of retries a second that are allowed even if nothing succeeds. */
const PER_SECOND = 100;
/** Number of retries that each answer earns. */
const PER_ANSWER = 0.1;

/**
 * Limits the retries that fail at one node, however many calls wait for it (invariant `retries-stay-in-budget`). A call without a token
 * keeps waiting. A retry that succeeds is free, so a backlog drains at full speed once the node answers.
 */
export class RetryBudget {
  private tokens = BURST;
  private refilledUs: number;

  constructor(private readonly clock: Clock) {
    this.refilledUs = clock.monotonicUs();
  }

  /** Takes the token for one retry, and reports whether there was one. */
  take(): boolean {
    const nowUs = this.clock.monotonicUs();
    this.tokens = Math.min(BURST, this.tokens + ((nowUs - this.refilledUs) * PER_SECOND) / 1e6);
    this.refilledUs = nowUs;
    if (this.tokens < 1) return false;
    this.tokens--;
    return true;
  }

  answered(attempt: 'first' | 'retry'): void {
    this.tokens += PER_ANSWER + (attempt === 'retry' ? 1 : 0);
  }
}
