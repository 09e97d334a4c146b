import { failureName, type Span } from '@synod/runtime';
import { type Collector, hasApplicationProvider, openCollector, type SpanTracer } from '@synod/tracing';
import type { Entries, Entry } from './api/key-values';
import type { Synod } from './api/synod';
import { warnProcess } from './calls';
import { refuseJson, relay } from './iteration';
import { COLLECTION, type Surface } from './signatures/signatures';

type Method = (...args: unknown[]) => Promise<unknown>;

/** Starts the span of an operation. Returns undefined if it is not sampled. */
type Begin = (operation: string, args?: readonly unknown[]) => Span | undefined;

/** Operations whose first argument is a batch. */
const BATCHES = ['collection.getMany', 'collection.insertMany'];

/**
 * Returns the collector for a connection: the application's tracer provider, or an exporter configured by `OTEL_*` environment variables.
 * Returns undefined if there is neither.
 */
export function clientCollector(): Collector | undefined {
  return openCollector({
    usesApplicationProvider: hasApplicationProvider(),
    log: { info: () => undefined, warn: (message) => warnProcess('spans-undelivered', message) },
  });
}

/**
 * Returns a connection that records a span for each call, by OpenTelemetry's "Semantic conventions for database client spans". Without a
 * collector, the application gets the plain connection instead.
 */
export function traced(synod: Synod, tracing: Pick<SpanTracer, 'begin' | 'within'>, namespace?: string): Synod {
  const spansOf =
    (collection?: string): Begin =>
    (operation, [batch] = []) =>
      tracing.begin(collection === undefined ? operation : `${operation} ${collection}`, {
        'db.system.name': 'synod',
        'db.operation.name': operation,
        ...(namespace !== undefined && { 'db.namespace': namespace }),
        ...(collection !== undefined && { 'db.collection.name': collection }),
        ...(Array.isArray(batch) &&
          batch.length > 1 &&
          BATCHES.includes(operation) && { 'db.operation.batch.size': batch.length }),
      });

  function during<T>(span: Span | undefined, call: () => Promise<T>): Promise<T> {
    return span?.during(call) ?? tracing.within(undefined, call);
  }

  function methods<T extends object>(prefix: string, owner: T, names = methodsOf(owner)): T {
    const begin = spansOf();
    const wrap =
      (name: string): Method =>
      (...args) =>
        during(begin(prefix + name), () => (owner[name as keyof T] as Method)(...args));
    return Object.fromEntries(names.map((name) => [name, wrap(name)])) as T;
  }

  /** Records one span for a whole iteration. The request for each page becomes a child span. */
  function loop<T>(begin: Begin, operation: string, plain: AsyncIterable<T>): AsyncGenerator<T, void> {
    const rows = plain[Symbol.asyncIterator]();
    return relay(rows, () => steps(begin, operation, rows));
  }

  async function* steps<T>(begin: Begin, operation: string, rows: AsyncIterator<T>): AsyncGenerator<T, void> {
    const span = begin(operation);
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

  /** Traces a collection, its view in a transaction, or a query. Watches and live queries have no end, and so no span. */
  function records<T extends object>(begin: Begin, surface: Surface, owner: T): T {
    const wrapped = Object.create(owner) as Record<string | symbol, (...args: unknown[]) => unknown>;
    for (const { method, name, isSync, returns } of surface) {
      const call = <Result>(args: unknown[]): Result => (owner[method as keyof T] as Method)(...args) as Result;
      const operation = `collection.${method}`;
      if (!isSync) wrapped[method] = (...args) => during(begin(operation, args), () => call<Promise<unknown>>(args));
      else if (returns !== undefined) wrapped[method] = (...args) => records(begin, returns, call<object>(args));
      else if (name === 'query.entries')
        wrapped[method] = (...args) => loop(begin, operation, call<AsyncIterable<unknown>>(args));
    }
    if (Symbol.asyncIterator in owner)
      wrapped[Symbol.asyncIterator] = () => loop(begin, 'collection.find', owner as AsyncIterable<unknown>);
    return wrapped as T;
  }

  async function collection(...args: Parameters<Synod['collection']>): Promise<object> {
    const begin = spansOf(typeof args[0] === 'string' ? args[0] : undefined);
    return records(begin, COLLECTION, await during(begin('collection'), () => synod.collection(...args)));
  }

  return {
    ...synod,
    ...methods('', synod, ['transaction', 'snapshot', 'execute', 'status', 'collections']),
    collection: collection as Synod['collection'],
    kv: {
      ...methods('kv.', synod.kv),
      // A watch has no end, and so no span.
      watch: (...args) => synod.kv.watch(...args),
      entries: (...args: unknown[]) => {
        const plain = synod.kv.entries(...(args as [])) as Entries<Entry>;
        const { entries: toArray } = methods('kv.', { entries: plain.toArray.bind(plain) }, ['entries']);
        const iteration: AsyncIterable<Entry> = loop(spansOf(), 'kv.entries', plain);
        return Object.defineProperties(iteration, {
          cursor: { get: () => plain.cursor },
          toArray: { value: toArray },
          toJSON: { value: refuseJson },
        }) as Entries<Entry>;
      },
    },
    // A worker outlives its call, and has no span.
    queues: { ...methods('queues.', synod.queues), work: synod.queues.work.bind(synod.queues) },
    locks: methods('locks.', synod.locks),
    coordination: methods('coordination.', synod.coordination),
    jobs: methods('jobs.', synod.jobs),
  };
}

/** Returns the names of the methods of an object's class. */
function methodsOf(owner: object): string[] {
  const names = Object.getOwnPropertyNames(Object.getPrototypeOf(owner));
  return names.filter((name) => name !== 'constructor' && name !== 'toJSON');
}
