import { type AttemptId, type AttemptReport, type JobId, parseAttemptId } from '@synod/mapreduce';

/** Maximum number of attempts in one job's timeline. Above this limit, the oldest attempts are dropped. */
const JOB_SPANS_MAX = 2_000;
/** Maximum total number of attempts in the timelines of all jobs. Above this limit, the oldest jobs' timelines are dropped. */
const SPANS_MAX = 20_000;

/** Life of one attempt, from its assignment to its final report. */
export interface AttemptSpan {
  readonly attempt: AttemptId;
  readonly nodeId: string;
  readonly startedMs: number;
  endedMs: number | undefined;
  outcome: 'running' | 'finished' | 'failed' | 'stopped' | 'lost';
}

/** Record of when and where the attempts of each job ran. It is not in the journal, so it covers only the term of this master. */
export class Timelines {
  private readonly jobs = new Map<JobId, Map<AttemptId, AttemptSpan>>();
  private readonly open = new Set<AttemptSpan>();
  private count = 0;

  /** @param ended called with each attempt that has ended or is lost */
  constructor(private readonly ended: (span: AttemptSpan) => void = () => undefined) {}

  /** Returns the attempts of a job, oldest first. */
  of(job: JobId): AttemptSpan[] {
    return [...(this.jobs.get(job)?.values() ?? [])];
  }

  assigned(job: JobId, attempt: AttemptId, nodeId: string, nowMs: number): void {
    const spans = this.jobs.get(job) ?? new Map<AttemptId, AttemptSpan>();
    const span: AttemptSpan = { attempt, nodeId, startedMs: nowMs, endedMs: undefined, outcome: 'running' };
    this.jobs.set(job, spans.set(attempt, span));
    this.open.add(span);
    this.count++;
    for (const oldest of spans.keys()) {
      if (spans.size <= JOB_SPANS_MAX) break;
      spans.delete(oldest);
      this.count--;
    }
    for (const oldest of this.jobs.keys()) {
      if (this.count <= SPANS_MAX) break;
      this.forget(oldest);
    }
  }

  /** Records the final report of an attempt. A worker that reconnects may report an attempt that already counts as lost. */
  reported({ attempt, kind }: Pick<AttemptReport, 'attempt' | 'kind'>, nowMs: number): void {
    const span = this.jobs.get(parseAttemptId(attempt)?.job ?? '')?.get(attempt);
    if (span?.outcome !== 'running' && span?.outcome !== 'lost') return;
    this.close(span, kind === 'finished' || kind === 'stopped' ? kind : 'failed', nowMs);
  }

  /**
   * Marks task attempts as ended if they were stopped or lost without sending a final report.
   * @param fateOf returns the state of an attempt that has not sent a final report
   */
  sweep(fateOf: (attempt: AttemptId) => 'running' | 'stopped' | 'lost', nowMs: number): void {
    for (const span of this.open) {
      const fate = fateOf(span.attempt);
      if (fate !== 'running') this.close(span, fate, nowMs);
    }
  }

  forget(job: JobId): void {
    this.count -= this.jobs.get(job)?.size ?? 0;
    this.jobs.delete(job);
  }

  private close(span: AttemptSpan, outcome: AttemptSpan['outcome'], nowMs: number): void {
    span.outcome = outcome;
    span.endedMs = nowMs;
    this.open.delete(span);
    this.ended(span);
  }
}
