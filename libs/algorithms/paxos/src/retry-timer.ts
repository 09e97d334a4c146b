/** Next action for a replica that is waiting for replies. */
export type RetryAction = 'wait' | 'resend' | 'timeout';

/** Retransmission timer. Decides when the replica resends unanswered messages, and when it gives up. */
export class RetryTimer {
  private sinceProgress = 0;
  private sinceSent = 0;

  constructor(private readonly limits: { readonly retransmitTicks: number; readonly electionTicks: number }) {}

  /** Restarts the timeout, because an expected answer has arrived. */
  recordProgress(): void {
    this.sinceProgress = 0;
  }

  tick(): RetryAction {
    if (++this.sinceProgress >= this.limits.electionTicks) return 'timeout';
    if (++this.sinceSent < this.limits.retransmitTicks) return 'wait';
    this.sinceSent = 0;
    return 'resend';
  }
}
