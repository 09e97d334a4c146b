import { TracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace';
import { silentLog, type Span, SynodError, systemClock, systemRandom } from '@synod/runtime';
import { OtelCollector } from './otel-collector';
import { SpanTracer } from './span-tracer';
import { StepBook } from './story/step-book';

// Example of W3C Trace Context, §3.2.3.
const TRACE_ID = '4bf92f3577b34da6a3ce929d0e0e4736';
const TRACEPARENT = `00-${TRACE_ID}-00f067aa0ba902b7-01`;

let exporter: InMemorySpanExporter;
let tracer: SpanTracer;

const begin = (name: string): Span => tracer.begin(name, {}) as Span;
const finished = (name: string) => exporter.getFinishedSpans().find((span) => span.name === name);

beforeEach(() => {
  exporter = new InMemorySpanExporter();
  const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
  const collector = new OtelCollector(provider.getTracer('test'), { ended: 0, exported: 0 }, () => provider.shutdown());
  tracer = new SpanTracer(new StepBook({ clock: systemClock, random: systemRandom, log: silentLog }), collector);
});

afterEach(() => tracer.close());

describe('a tracer with a collector', () => {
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

  it('shared work belongs to the first caller that still waits, and the other callers link to it', async () => {
    const [gone, first, second] = [begin('gone'), begin('first'), begin('second')];
    gone.end();
    const callers = [undefined, gone, first, second].map((span) => ({ span }));
    expect(await tracer.shared(callers, async () => tracer.active())).toBe(first);
    for (const span of [first, second]) span.end();
    expect(finished('first')?.links).toEqual([]);
    expect(finished('second')?.links).toEqual([{ context: finished('first')?.spanContext() }]);
  });

  it('a batch of untraced callers stays out of the trace that happened to start it', async () => {
    const active = tracer.within(begin('other'), () =>
      tracer.shared([{ span: undefined }], async () => tracer.active()),
    );
    expect(await active).toBeUndefined();
  });

  it('a failure records the kind of the error, but not its message', async () => {
    const error = new SynodError('conflict', 'the key "secret" has changed');
    await expect(begin('call').during(() => Promise.reject(error))).rejects.toBe(error);
    expect(finished('call')).toMatchObject({
      attributes: { 'error.type': 'conflict' },
      status: { message: 'conflict' },
      events: [],
    });
    expect(tracer.collector?.counts.ended).toBe(1);
  });

  it('a sampled call with a trace id reaches both destinations, and a batch adds only to the story', async () => {
    const span = tracer.resume(`${TRACEPARENT};checkout`, 'served', {}, 'server') as Span;
    await tracer.shared([{ span }, { span: undefined }], async () => tracer.active()?.child('inner').end());
    expect(finished('served')).toBeUndefined();
    span.end();
    expect(finished('inner')?.parentSpanContext?.spanId).toBe(finished('served')?.spanContext().spanId);
    expect(exporter.getFinishedSpans()).toHaveLength(2);
    expect(tracer.book.stepsOf('checkout').steps.map(({ name }) => name)).toEqual(['served', 'batch', 'inner']);
  });
});
