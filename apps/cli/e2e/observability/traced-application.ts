import { context, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { TracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace';
import { eventually, succeeds } from '@synod/harness';
import { type OtlpReceiver, pathsBelow, type SeenSpan } from '@synod/tracing/testing';

/** Time to wait for the spans of one attempt. */
const TRY_MS = 15_000;
const TRIES_MAX = 4;

/** The test process in the role of an application that has set up OpenTelemetry itself. */
export class TracedApplication {
  private readonly exporter = new InMemorySpanExporter();

  /** @param receiver collector of the cluster's spans */
  constructor(private readonly receiver: OtlpReceiver) {
    trace.setGlobalTracerProvider(
      new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: this.exporter })] }),
    );
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  }

  /** Spans of the application and of the cluster. */
  get spans(): SeenSpan[] {
    const own = this.exporter.getFinishedSpans().map((span) => ({
      service: 'application',
      name: span.name,
      ...span.spanContext(),
      parentId: span.parentSpanContext?.spanId ?? '',
      links: span.links.map((link) => link.context.spanId),
      attributes: span.attributes,
    }));
    return [...own, ...this.receiver.spans];
  }

  /** Runs `work` in a span of the application, and returns that span. */
  async inSpan(work: () => Promise<unknown>, name = 'request'): Promise<SeenSpan> {
    const { spanId } = await trace.getTracer('test').startActiveSpan(name, async (span) => {
      await work().finally(() => span.end());
      return span.spanContext();
    });
    return eventually('the span to end', () => this.spans.find((span) => span.spanId === spanId));
  }

  pathsBelow(root: SeenSpan): string[] {
    return pathsBelow(root, this.spans);
  }

  /**
   * Runs `work` in a span, and checks that the trace contains all `wanted` span paths. Retries `work` if a path is missing: on a slow
   * machine, an election or a shard's own recovery may route a request differently.
   */
  async trace(work: () => Promise<unknown>, ...wanted: readonly string[]): Promise<SeenSpan> {
    for (let tries = 1; ; tries++) {
      const root = await this.inSpan(work);
      if ((await this.receives(root, wanted, TRY_MS)) || tries === TRIES_MAX) {
        expect(this.pathsBelow(root)).toEqual(expect.arrayContaining(wanted));
        return root;
      }
    }
  }

  /** Waits until the trace below `root` contains all `wanted` span paths. Nodes export independently, so spans arrive in any order. */
  async expectPaths(root: SeenSpan, ...wanted: readonly string[]): Promise<void> {
    await this.receives(root, wanted, TRY_MS * TRIES_MAX);
    expect(this.pathsBelow(root)).toEqual(expect.arrayContaining(wanted));
  }

  close(): void {
    trace.disable();
    context.disable();
  }

  private receives(root: SeenSpan, wanted: readonly string[], withinMs: number): Promise<boolean> {
    const isComplete = (): boolean => {
      const paths = this.pathsBelow(root);
      return wanted.every((path) => paths.includes(path));
    };
    return succeeds(eventually('the spans', isComplete, withinMs));
  }
}
