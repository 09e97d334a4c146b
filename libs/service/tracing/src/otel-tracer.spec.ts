import { BasicTracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-base';
import { type Span, SynodError } from '@synod/runtime';
import { OtelTracer } from './otel-tracer';

// Example of W3C Trace Context, §3.2.3.
const TRACE_ID = '4bf92f3577b34da6a3ce929d0e0e4736';
const TRACEPARENT = `00-${TRACE_ID}-00f067aa0ba902b7-01`;

let exporter: InMemorySpanExporter;
let tracer: OtelTracer;

const begin = (name: string): Span => tracer.begin(name, {}) as Span;
const finished = (name: string) => exporter.getFinishedSpans().find((span) => span.name === name);

beforeEach(() => {
  exporter = new InMemorySpanExporter();
  const provider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
  tracer = new OtelTracer(provider.getTracer('test'), { ended: 0, exported: 0 }, () => provider.shutdown());
});

afterEach(() => tracer.close());

describe('OtelTracer', () => {
  it('a span continues the trace of a sampled traceparent', () => {
    const span = tracer.resume(TRACEPARENT, 'served');
    span?.end();
    expect(finished('served')?.parentSpanContext).toMatchObject({ traceId: TRACE_ID, spanId: '00f067aa0ba902b7' });
    expect(span?.traceparent).toBe(`00-${TRACE_ID}-${finished('served')?.spanContext().spanId}-01`);
  });

  it.each([undefined, '', 'nonsense', TRACEPARENT.replace(/01$/, '00'), TRACEPARENT.replace(TRACE_ID, '0'.repeat(32))])(
    'the traceparent %j starts no span',
    (traceparent) => expect(tracer.resume(traceparent, 'served')).toBeUndefined(),
  );

  it('work that outlives its span is no longer traced', async () => {
    const span = begin('call');
    let later: Promise<Span | undefined> | undefined;
    await span.during(async () => {
      await Promise.resolve();
      expect(tracer.active()).toBe(span);
      later = new Promise((resolve) => setImmediate(() => resolve(tracer.active())));
    });
    expect(await later).toBeUndefined();
  });

  it('shared work belongs to the first caller that still waits, and the other callers link to it', () => {
    const [gone, first, second] = [begin('gone'), begin('first'), begin('second')];
    gone.end();
    const callers = [undefined, gone, first, second].map((span) => ({ span }));
    expect(tracer.shared(callers, () => tracer.active())).toBe(first);
    for (const span of [first, second]) span.end();
    expect(finished('first')?.links).toEqual([]);
    expect(finished('second')?.links).toEqual([{ context: finished('first')?.spanContext() }]);
  });

  it('a batch of untraced callers stays out of the trace that happened to start it', () => {
    const active = tracer.within(begin('other'), () => tracer.shared([{ span: undefined }], () => tracer.active()));
    expect(active).toBeUndefined();
  });

  it('a failure records the kind of the error, but not its message', async () => {
    const error = new SynodError('conflict', 'the key "secret" has changed');
    await expect(begin('call').during(() => Promise.reject(error))).rejects.toBe(error);
    expect(finished('call')).toMatchObject({
      attributes: { 'error.type': 'conflict' },
      status: { message: 'conflict' },
      events: [],
    });
    expect(tracer.counts.ended).toBe(1);
  });
});
