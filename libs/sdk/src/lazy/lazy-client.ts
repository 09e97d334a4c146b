import type { Clock, Timers, Warn } from '@synod/runtime';
import type { Collection } from '../api/collections';
import type { CollectionOptions } from '../api/declarations';
import type { LazySynod } from '../api/lazy';
import type { Synod } from '../api/synod';
import { Calls } from '../calls';
import { CONTEXT, contextOf, type Target } from '../collections/relations/target';
import { COLLECTION, COORDINATION, JOBS, KV, LOCKS, QUEUES, type Surface, SYNOD } from '../signatures/signatures';
import { Lazy } from './lazy';
import { standIn, whenOpen } from './stand-ins';

export interface LazyPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly warn: Warn;
}

/**
 * Returns a client that dials at its first call, and again at the first call after a failure.
 * @param dial opens a connection, and gives up when its signal aborts
 */
export function lazyClient(
  { clock, timers, warn }: LazyPorts,
  dial: (signal: AbortSignal) => Promise<Synod>,
): LazySynod {
  const calls = new Calls(clock, warn);
  const parts = { calls, waits: { clock, timers, closed: calls.closed }, warn };
  const connection = new Lazy(async () => {
    calls.checkOpen();
    return dial(calls.closed);
  });
  /** Collections that no call has tried to declare. */
  const unused = new Set<Lazy<Collection>>();
  const own = standIn(parts, SYNOD, connection);
  const part = <Name extends 'kv' | 'queues' | 'locks' | 'coordination' | 'jobs'>(
    name: Name,
    surface: Surface,
  ): Synod[Name] =>
    standIn(
      parts,
      surface,
      connection.map((synod) => synod[name]),
    );

  const lazyCollection = (name: string, declaration?: undefined, options?: CollectionOptions): Collection => {
    const collection: Lazy<Collection> = connection.map((synod) => {
      unused.delete(collection);
      return synod.collection(name, declaration, options);
    });
    unused.add(collection);
    const opened = collection as Lazy<Collection & Target>;
    const target: Target = {
      name,
      [CONTEXT]: () => (opened.value ? contextOf(opened.value) : opened.get().then(contextOf)),
    };
    return Object.assign(standIn(parts, COLLECTION, collection), target);
  };

  let closing: Promise<void> | undefined;
  const closeParts = async (): Promise<void> => {
    // The handlers of a running client need all calls until they have ended.
    await connection.value?.close();
    calls.close();
    await (await connection.opening?.catch(() => undefined))?.close();
  };
  const close = (): Promise<void> => (closing ??= closeParts());

  return {
    ...own,
    kv: part('kv', KV),
    queues: part('queues', QUEUES),
    locks: part('locks', LOCKS),
    coordination: part('coordination', COORDINATION),
    jobs: part('jobs', JOBS),
    lazyCollection: lazyCollection as LazySynod['lazyCollection'],
    // A snapshot cannot read a collection that is declared after its start. A transaction can, because it runs again.
    snapshot(work, options) {
      if (unused.size === 0) return own.snapshot(work, options);
      const declared = connection.map(() => Promise.allSettled([...unused].map((collection) => collection.get())));
      return whenOpen(parts, declared, options ?? {}, () => own.snapshot(work, options));
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}
