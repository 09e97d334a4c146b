import { failureName, type Span } from '@synod/runtime';
import { type Collector, hasApplicationProvider, openCollector, type SpanTracer } from '@synod/tracing';
import type { Collection } from './api/collections';
import type { Entries, Entry } from './api/key-values';
import type { Synod } from './api/synod';
import { relay } from './iteration';

type Method = (...args: unknown[]) => Promise<unknown>;

const RECORD_CALLS = [
  'get',
  'getMany',
  'getEntry',
  'findOne',
  'insert',
  'insertMany',
  'put',
  'update',
  'upsert',
  'increment',
  'delete',
];
const QUERY_CALLS = ['page', 'first', 'count', 'aggregate', 'explain', 'toArray'];

/**
 * Returns the collector for a connection: the application's tracer provider, or an exporter configured by `OTEL_*` environment variables.
 * Returns undefined if there is neither.
 */
export function clientCollector(): Collector | undefined {
  return openCollector({
    usesApplicationProvider: hasApplicationProvider(),
    log: { info: () => undefined, warn: (message) => process.emitWarning(`synod: ${message}`) },
  });
}

/** Returns a connection that records a span for each call. Without a collector, the application gets the plain connection instead. */
export function traced(synod: Synod, tracing: Pick<SpanTracer, 'begin' | 'within'>): Synod {
  const begin = (name: string): Span | undefined =>
    tracing.begin(name, { 'db.system.name': 'synod', 'db.operation.name': name });

  function methods<T extends object>(prefix: string, owner: T, names = methodsOf(owner)): T {
    const wrap = (name: string): Method => {
      const spanName = prefix + name;
      return (...args) => {
        const call = (): Promise<unknown> => (owner[name as keyof T] as Method)(...args);
        return begin(spanName)?.during(call) ?? tracing.within(undefined, call);
      };
    };
    return Object.fromEntries(names.map((name) => [name, wrap(name)])) as T;
  }

  /** Records one span for the whole iteration. The request for each page becomes a child span. */
  async function* entries(rows: AsyncIterator<Entry>): AsyncGenerator<Entry, void> {
    const span = begin('kv.entries');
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

  /** Traces the short calls of a collection. Those in a transaction belong to the transaction's span. */
  async function collection(...args: Parameters<Synod['collection']>): Promise<Collection> {
    const withSpans = <T extends object>(owner: T, names: string[]): T =>
      Object.assign(Object.create(owner) as T, methods('collection.', owner, names));
    const plain = (await synod.collection(...args)) as Collection;
    const find = (...query: Parameters<Collection['find']>): object => withSpans(plain.find(...query), QUERY_CALLS);
    return Object.assign(withSpans(plain, RECORD_CALLS), { find });
  }

  return {
    ...synod,
    ...methods('', synod, ['transaction', 'snapshot', 'execute', 'status']),
    collection: collection as Synod['collection'],
    kv: {
      ...methods('kv.', synod.kv),
      // A watch has no end, and so no span.
      watch: (...args) => synod.kv.watch(...args),
      entries: (...args: unknown[]) => {
        const plain = synod.kv.entries(...(args as [])) as Entries<Entry>;
        const rows = plain[Symbol.asyncIterator]();
        const { entries: toArray } = methods('kv.', { entries: plain.toArray.bind(plain) }, ['entries']);
        const iteration: AsyncIterable<Entry> = relay(rows, () => entries(rows));
        return Object.defineProperties(iteration, {
          cursor: { get: () => plain.cursor },
          toArray: { value: toArray },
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
  return Object.getOwnPropertyNames(Object.getPrototypeOf(owner)).filter((name) => name !== 'constructor');
}
