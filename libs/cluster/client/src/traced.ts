import { failureName, type Span } from '@synod/runtime';
import { hasApplicationProvider, openTracing, type Tracing } from '@synod/tracing';
import type { KeyValue, KeyValues } from './api/key-values';
import type { Synod } from './api/synod';

type Call = (...args: unknown[]) => Promise<unknown>;

/**
 * Returns the tracer for a connection. Returns undefined if tracing is off. Tracing needs either the application's tracer provider or an
 * exporter configured by `OTEL_*` environment variables.
 */
export function clientTracing(): Tracing | undefined {
  return openTracing({
    usesApplicationProvider: hasApplicationProvider(),
    log: { info: () => undefined, warn: (message) => process.emitWarning(`synod: ${message}`) },
  });
}

/** Returns a connection that records a span for each call. Without tracing, the application gets the plain connection instead. */
export function traced(synod: Synod, tracing: Tracing): Synod {
  const begin = (name: string): Span | undefined =>
    tracing.begin(name, { 'db.system.name': 'synod', 'db.operation.name': name });

  function methods<T, Name extends keyof T & string>(prefix: string, owner: T, names: readonly Name[]): Pick<T, Name> {
    const wrap = (name: Name): Call => {
      const spanName = prefix + name;
      return (...args) => {
        const call = (): Promise<unknown> => (owner[name] as Call)(...args);
        return begin(spanName)?.during(call) ?? tracing.within(undefined, call);
      };
    };
    return Object.fromEntries(names.map((name) => [name, wrap(name)])) as Pick<T, Name>;
  }

  /** Records one span for the whole iteration. The request for each page becomes a child span. */
  async function* entries(...args: Parameters<KeyValues['entries']>): AsyncGenerator<KeyValue> {
    const span = begin('kv.entries');
    const rows = synod.kv.entries(...args)[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await tracing.within(span, () => rows.next());
        if (next.done === true) return;
        yield next.value;
      }
    } catch (error) {
      span?.end(failureName(error));
      throw error;
    } finally {
      span?.end();
      await rows.return?.();
    }
  }

  const reads = ['get', 'getBytes', 'getJson'] as const;
  const writes = ['put', 'putJson', 'delete', 'insert', 'compareAndSet', 'increment', 'append'] as const;
  return {
    ...synod,
    ...methods('', synod, ['transaction', 'snapshot', 'execute', 'status']),
    kv: { ...methods('kv.', synod.kv, [...reads, ...writes]), entries },
    locks: methods('locks.', synod.locks, ['with', 'acquire']),
    coordination: methods('coordination.', synod.coordination, [
      'get',
      'list',
      'put',
      'delete',
      'watch',
      'lease',
      'elect',
    ]),
    jobs: methods('jobs.', synod.jobs, ['run', 'get', 'list']),
  };
}
