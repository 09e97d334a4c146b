// A stand-in has the calls of a public object that does not exist yet. Each call waits for that object, and then goes to it. The calls come
// from the table of signatures, so a new one needs a line here only if it returns something other than a promise.
import { invariant } from '@synod/invariant';
import { onAbort, waitFor, type WaitPorts, type Warn } from '@synod/runtime';
import type { Entries, ListOptions } from '../api/key-values';
import type { CallOptions } from '../api/options';
import type { ClientMetrics } from '../api/synod';
import type { KeyWatch } from '../api/watches';
import { isOrdinary } from '../arguments';
import type { Calls } from '../calls';
import { endable, refuseJson } from '../iteration';
import type { Signature, Surface } from '../signatures/signatures';
import { OpenTransaction } from '../store/transactions';
import { captured } from './captured';
import type { Lazy } from './lazy';
import { waitingWorker } from './waiting-worker';

export interface LazyParts {
  readonly calls: Calls;
  readonly waits: WaitPorts;
  readonly warn: Warn;
  /** Transaction of the calls. It counts them, so that it does not commit while one of them waits. */
  readonly tx?: OpenTransaction | undefined;
}

/** Call that was made before its object existed. */
interface EarlyCall<Result> {
  readonly parts: LazyParts;
  readonly signature: Signature;
  readonly args: readonly unknown[];
  readonly options: CallOptions & ListOptions;
  /** Result that the real object returns. */
  readonly result: Lazy<Result>;
}

type Methods = Record<string, (...args: unknown[]) => unknown>;

/** Stand-ins for the results of synchronous calls, by the name of the call. */
const RESULTS: Readonly<Record<string, (call: EarlyCall<never>) => unknown>> = {
  'synod.metrics': (): ClientMetrics => ({ cache: { hits: 0, misses: 0, hitRate: 0, bytes: 0 }, queues: {} }),
  'kv.entries': entries,
  'kv.watch': watch,
  'queues.work': ({ parts, signature, args, result }) => waitingWorker(parts, signature, args, result),
  'collection.in': ({ parts, signature, args: [tx], result }) =>
    standIn({ ...parts, tx: tx instanceof OpenTransaction ? tx : undefined }, signature.returns ?? [], result),
  'collection.find': (call) => ({
    ...standIn<object>(call.parts, call.signature.returns ?? [], call.result),
    [Symbol.asyncIterator]: () => iteration(call, 'throws'),
    toJSON: refuseJson,
  }),
  'collection.watch': watch,
  'query.entries': (call) => iteration(call, 'throws'),
  'query.live': (call) => iteration(call, 'ends'),
  'query.liveCount': (call) => iteration(call, 'ends'),
};

/** Returns an object with the calls of a surface. They need no `this`. */
export function standIn<T extends object>(parts: LazyParts, surface: Surface, lazy: Lazy<T>): T {
  const methods: Methods = {};
  for (const signature of surface) {
    const { method, name, isSync, optionsIndex } = signature;
    const standInOf = RESULTS[name];
    invariant(isSync === (standInOf !== undefined), 'synchronous-call-has-a-stand-in', () => name);
    const invoke = (owner: T, args: unknown[]): unknown => (owner as Methods)[method]?.(...args);
    methods[method] = (...given) => {
      if (lazy.value !== undefined) return invoke(lazy.value, given);
      const args = captured(given);
      const options = isOrdinary(args[optionsIndex]) ? args[optionsIndex] : {};
      if (standInOf === undefined) return whenOpen(parts, lazy, options, (owner) => invoke(owner, args));
      return standInOf({ parts, signature, args, options, result: lazy.map((owner) => invoke(owner, args) as never) });
    };
  }
  return methods as T;
}

/** Waits for an object within the limits of a call, and then uses it. A call that has given up is never made. */
export async function whenOpen<T, Result>(
  { calls, waits, tx }: LazyParts,
  lazy: Lazy<T>,
  { signal, timeoutMs }: CallOptions,
  use: (real: T) => Result | Promise<Result>,
): Promise<Result> {
  // For a lock, a limit of 0 concerns only the lock's holder.
  const call = calls.begin({ signal, timeoutMs: timeoutMs === 0 ? undefined : timeoutMs });
  if (tx !== undefined) tx.reading++;
  try {
    return use(await waitFor(waits, call, lazy.get(), 'the connection, or the declaration of a collection'));
  } finally {
    if (tx !== undefined) tx.reading--;
  }
}

/** @param atAbort what the real iteration does when the caller's signal aborts */
function iteration<T>(call: EarlyCall<AsyncIterable<T>>, atAbort: 'throws' | 'ends'): AsyncGenerator<T, void> {
  const { parts, result, options } = call;
  return endable(async function* (ending) {
    let iterator: AsyncIterator<T>;
    try {
      iterator = await ending.race(whenOpen(parts, result, options, (real) => real[Symbol.asyncIterator]()));
    } catch (error) {
      if (atAbort === 'ends' && options.signal?.aborted === true) return;
      throw error;
    }
    onAbort(ending.signal, () => void iterator.return?.());
    yield* { [Symbol.asyncIterator]: () => iterator };
  });
}

function entries(call: EarlyCall<Entries<unknown>>): Entries<unknown> {
  const { parts, result, options } = call;
  return Object.defineProperties(iteration(call, 'throws') as AsyncIterable<unknown>, {
    cursor: { get: () => (result.value === undefined ? options.after || undefined : result.value.cursor) },
    toArray: { value: () => whenOpen(parts, result, options, (real) => real.toArray()) },
    toJSON: { value: refuseJson },
  }) as Entries<unknown>;
}

function watch(call: EarlyCall<KeyWatch>): KeyWatch {
  const ready = whenOpen(call.parts, call.result, call.options, (real) => real.ready);
  // The iteration reports a failure too, so nobody has to await `ready`.
  ready.catch(() => undefined);
  return Object.assign(iteration(call, 'ends'), { ready });
}
