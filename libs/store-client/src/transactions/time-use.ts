import { type Call, type Clock, SynodError } from '@synod/runtime';

/** Accounts for the time limit of one transaction. The request that meets the limit is seldom the one that has used it up. */
export class TimeUse {
  private readonly startUs: number;
  /** Time in which the function ran, and did not wait for the cluster. */
  functionUs = 0;
  private markUs = 0;
  private runCount = 0;
  private requestCount = 0;
  private conflicts: { readonly count: number; readonly reason: string } | undefined;
  /** Start of the last attempt after a conflict. */
  private retryUs: number;

  constructor(
    private readonly clock: Clock,
    readonly limit: Call,
  ) {
    this.startUs = this.retryUs = clock.monotonicUs();
  }

  /** Whether a request of the function is unanswered. */
  get isWaiting(): boolean {
    return this.requestCount > 0;
  }

  /** Notes that a run of the function begins or ends. */
  addRuns(by: 1 | -1): void {
    this.account();
    this.runCount += by;
  }

  /** Notes that the function waits for the cluster. */
  waitingFor<T>(request: Promise<T>): Promise<T> {
    const end = (): void => {
      this.account();
      this.requestCount--;
    };
    this.account();
    this.requestCount++;
    request.then(end, end);
    return request;
  }

  retryAfterConflict(reason: string): void {
    this.conflicts = { count: (this.conflicts?.count ?? 0) + 1, reason };
    this.retryUs = this.clock.monotonicUs();
  }

  /**
   * Throws if the time limit has ended during the function. Without `timeoutMs`, each read has a limit of its own, so the function may run
   * on. Its commit would not be sent, and would blame a node.
   */
  checkTimeIsLeft(): void {
    if (this.clock.monotonicUs() < this.limit.deadlineUs) return;
    const cause = `the transaction's function and its reads used up the time limit of ${Math.round(this.limit.timeoutUs / 1_000)} ms`;
    const message = `${cause}; nothing was written; read less in one transaction, or raise timeoutMs`;
    throw new SynodError('unavailable', message, { reason: 'time-limit' });
  }

  /** Returns the error for the caller. It names conflicts or the function if they took most of an exhausted time limit. */
  explain(error: unknown): unknown {
    const nowUs = this.clock.monotonicUs();
    if (!(error instanceof SynodError) || nowUs < this.limit.deadlineUs || this.limit.signal?.aborted === true)
      return error;
    const halfUs = (nowUs - this.startUs) / 2;
    const conflicts = this.retryUs - this.startUs > halfUs ? this.conflicts : undefined;
    if (conflicts === undefined && this.functionUs <= halfUs) return error;
    const limit = `the time limit of ${Math.round(this.limit.timeoutUs / 1_000)} ms`;
    const cause = conflicts
      ? `conflicts used up ${limit} in ${conflicts.count + 1} attempts: ${conflicts.reason}`
      : `the transaction's function used up ${limit}: it ran for ${Math.round(this.functionUs / 1_000)} ms`;
    // The error keeps its class, which holds the handle of the transaction.
    if (error.kind === 'outcome-unknown') error.message += `; ${cause}`;
    if (error.kind !== 'unavailable' && error.kind !== 'overloaded') return error;
    const advice = conflicts ? 'read with { lock: true }' : 'do slow work outside the transaction';
    const message = `${cause}; nothing was written; ${advice}, or raise timeoutMs`;
    return new SynodError(conflicts ? 'conflict' : 'unavailable', message, { reason: 'time-limit', cause: error });
  }

  private account(): void {
    const nowUs = this.clock.monotonicUs();
    if (this.runCount > 0 && this.requestCount === 0) this.functionUs += nowUs - this.markUs;
    this.markUs = nowUs;
  }
}
