import { type AttemptId, type JobPlan, parseAttemptId } from '@synod/mapreduce';
import type { Span } from '@synod/runtime';

/** Span of a traced job during one master's term, with a child for each attempt. */
export class JobSpan {
  private readonly attempts = new Map<AttemptId, Span>();

  constructor(readonly span: Span) {}

  planned({ splitBytes, partitions }: Pick<JobPlan, 'splitBytes' | 'partitions'>): void {
    const bytes = splitBytes.reduce((sum, each) => sum + each, 0);
    const attributes = { 'synod.splits': splitBytes.length, 'synod.bytes': bytes, 'synod.partitions': partitions };
    this.span.child('job.splits', attributes).end();
  }

  /** Runs an operation on the job's input or output in a span. The operation reports a failure as an event with a cause. */
  during<Event extends object>(operation: string, work: () => Promise<Event>): Promise<Event> {
    const span = this.span.child(`job.${operation}`);
    return span.during(async () => {
      const event = await work();
      if ('cause' in event) span.end(String(event.cause));
      return event;
    });
  }

  /** Starts the span of an attempt, and returns the context for its worker. */
  assigned(attempt: AttemptId, worker: string): string {
    const { kind, index } = parseAttemptId(attempt) ?? {};
    const attributes = { 'synod.task': kind, 'synod.index': index, 'synod.worker': worker };
    const span = this.span.child('job.attempt', attributes, 'client');
    this.attempts.set(attempt, span);
    return span.traceparent;
  }

  /** A stopped attempt is no failure, because it has usually just lost the race to another attempt. */
  attemptEnded(attempt: AttemptId, outcome: string): void {
    const isFailure = outcome === 'failed' || outcome === 'lost';
    this.attempts.get(attempt)?.end(isFailure ? outcome : undefined, { 'synod.outcome': outcome });
    this.attempts.delete(attempt);
  }

  end(failure?: string): void {
    for (const span of this.attempts.values()) span.end(undefined, { 'synod.outcome': 'unfinished' });
    this.span.end(failure);
  }
}
