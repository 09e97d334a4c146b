import { AsyncLocalStorage } from 'node:async_hooks';
import {
  conceal,
  failureName,
  partsOfContext,
  type Span,
  type SpanAttributes,
  type SpanKind,
  traceContext,
  type Traced,
  type Tracer,
} from '@synod/runtime';
import type { CollectedSpan, Collector } from './collector';
import type { Step } from './story/step';
import type { StepBook } from './story/step-book';

/**
 * Tracer of a process. A span has two destinations: the book, if its call has a trace id, and the collector, if OpenTelemetry has sampled it.
 *
 * The tracer tracks the active span separately from an application's context. Otherwise a client's background work would be attributed to
 * the application span that was active during `connect`.
 */
export class SpanTracer implements Tracer {
  static {
    conceal(this, 'SpanTracer');
  }

  /** Active span. `AsyncLocalStorage` slows down every promise of the process, from its first `run` until `disable`. */
  private readonly current = new AsyncLocalStorage<TracedSpan | undefined>();
  private openCount = 0;
  /** A field and no getter, because untraced calls read it. */
  isTracing = false;

  constructor(
    readonly book: StepBook,
    readonly collector?: Collector,
  ) {}

  active(): TracedSpan | undefined {
    const span = this.openCount === 0 ? undefined : this.current.getStore();
    return span?.isOpen === true ? span : undefined;
  }

  /** Starts the span of a call from the application. Returns undefined if the call is neither sampled nor part of a story. */
  begin(name: string, attributes: SpanAttributes): Span | undefined {
    const parent = this.active();
    const collected = this.collector?.begin(name, attributes, parent?.collected);
    return this.open(collected, parent?.step && this.book.below(parent.step, name, attributes, 'client'));
  }

  resume(
    context: string | undefined,
    name: string,
    attributes: SpanAttributes = {},
    kind?: SpanKind,
  ): Span | undefined {
    if (context === undefined) return undefined;
    const { traceparent, stories } = partsOfContext(context);
    return this.open(
      traceparent === '' ? undefined : this.collector?.resume(traceparent, name, attributes, kind),
      stories === '' ? undefined : this.book.resume(stories, name, attributes, kind),
    );
  }

  within<T>(span: Span | undefined, work: () => T): T {
    return this.openCount === 0 ? work() : this.current.run(span as TracedSpan | undefined, work);
  }

  shared<T>(callers: readonly Traced[], work: () => Promise<T>): Promise<T> {
    if (this.openCount === 0) return work();
    const spans = [...new Set(callers.map(({ span }) => span as TracedSpan | undefined))].filter(
      (span): span is TracedSpan => span?.isOpen === true,
    );
    const first = spans.find(({ collected }) => collected !== undefined);
    for (const span of spans) if (span !== first && first?.collected) span.collected?.link(first.collected);
    const steps = spans.flatMap(({ step }) => step ?? []);
    if (steps.length === 0 || callers.every(({ span }) => span === spans[0]))
      return this.within(first ?? spans[0], work);
    const batch = this.open(first?.collected, this.book.shared(steps, callers.length), 'borrowed');
    return batch?.during(work) ?? this.within(undefined, work);
  }

  /** Exports the remaining spans. Never rejects. */
  async close(): Promise<void> {
    this.current.disable();
    await this.collector?.close();
  }

  /** Returns an open span; undefined if it would have no destination. */
  open(collected: CollectedSpan | undefined, step: Step | undefined, use: Use = 'own'): TracedSpan | undefined {
    if (collected === undefined && step === undefined) return undefined;
    this.openCount++;
    this.isTracing = true;
    return new TracedSpan(this, collected, step, use);
  }

  /** Invariant `untraced-calls-pay-nothing`: promises are tracked only while a span is open, unless a collector samples all the time. */
  ended(): void {
    this.isTracing = --this.openCount > 0;
    if (!this.isTracing && this.collector === undefined) this.current.disable();
  }
}

/** Relation of a span to its collected span. A batch borrows that of its first caller, and must not end it. */
type Use = 'own' | 'borrowed';

class TracedSpan implements Span {
  isOpen: boolean;

  constructor(
    private readonly tracer: SpanTracer,
    readonly collected?: CollectedSpan,
    readonly step?: Step,
    private readonly use: Use = 'own',
  ) {
    this.isOpen = collected !== undefined || step !== undefined;
  }

  get traceId(): string {
    return this.step?.storyIds[0] ?? this.collected?.traceId ?? '';
  }

  get traceparent(): string {
    return traceContext(this.collected?.traceparent, this.step?.context) ?? '';
  }

  child(name: string, attributes: SpanAttributes = {}, kind?: SpanKind): Span {
    const { tracer, collected, step } = this;
    const child = tracer.open(
      collected?.child(name, attributes, kind),
      step && tracer.book.below(step, name, attributes, kind),
    );
    return child ?? new TracedSpan(tracer);
  }

  set(attributes: SpanAttributes): void {
    if (!this.isOpen) return;
    if (this.use === 'own') this.collected?.set(attributes);
    this.step?.set(attributes);
  }

  identify(user: string): void {
    // Background work may check other users while an inner span is active.
    if (this.step?.isEntry === true) this.step.user ??= user;
  }

  async during<T>(work: () => Promise<T>): Promise<T> {
    const run = (): Promise<T> => this.tracer.within(this, work);
    try {
      return await (this.collected?.around(run) ?? run());
    } catch (error) {
      this.end(failureName(error));
      throw error;
    } finally {
      this.end();
    }
  }

  end(failure?: string, attributes?: SpanAttributes): void {
    if (!this.isOpen) return;
    if (attributes !== undefined) this.set(attributes);
    this.isOpen = false;
    if (this.use === 'own') this.collected?.end(failure);
    if (this.step !== undefined) this.tracer.book.end(this.step, failure);
    this.tracer.ended();
  }
}
