// Live queries, from the application down:
//   subscriber      one loop, with its own signal, time limit and pace
//   shared-query    the result of all equal loops of a connection; `results` says what a change does to a page and to a count
//   feed            the query's entry at the router of each collection that it reads; `related` says what a change does to a relation
//   change-router   one watch for all queries below a key prefix; it parses a change once, and finds its queries in `lookup`
// Invariant `live-results-are-snapshots`: each value is the query's result at one timestamp. The timestamps of a loop increase, and the
// first is not before the loop's start.
import {
  type Condition,
  conditionText,
  type Fields,
  packed,
  reachOf,
  relationsReadBy,
  type Selection,
  withoutRelations,
  withoutVersions,
} from '@synod/records';
import { onAbort } from '@synod/runtime';
import type { RecordPage } from '../../api/query-results';
import type { CallOptions } from '../../api/options';
import { checkInteger } from '../../arguments';
import { endable, type Ending } from '../../iteration';
import { prefixOf } from '../changes';
import type { Context } from '../context';
import { begin, PAGE_OPTIONS, pageRequestOf } from '../options';
import { recordPageOf } from '../query';
import { contextOf, openTargets, type Target } from '../relations/target';
import { type Admit, admittingView, readServedPage, servedTextOf } from '../served-page';
import { ChangeRouter } from './change-router';
import { needsOldRecords } from './related';
import { countQuestion, pageQuestion, type Question } from './results';
import { type ChangeSource, SharedQuery } from './shared-query';
import { Subscriber } from './subscriber';

/** Arguments of one loop. */
interface Loop<V, T> {
  readonly selection: Selection<Target>;
  readonly options: CallOptions;
  readonly optionNames: readonly string[];
  /** Checks the options. */
  readonly ask: () => Question<V>;
  /** Returns an object that the application may change. */
  readonly copy: (value: V) => T;
}

/** Runs one read of a live query within a server's budget. Equal queries share the function of the first, so it must outlive its caller. */
export type ReadBudget = <T>(read: (admit: Admit) => Promise<T>) => Promise<T>;

/** Implements `Query.live`. */
export function livePages(
  context: Context,
  selection: Selection<Target>,
  options: CallOptions = {},
): AsyncIterable<RecordPage<Fields>> {
  return endable((ending) =>
    follow(context, ending, {
      selection,
      options,
      optionNames: PAGE_OPTIONS,
      ask: () => pageQuestion(selection, pageRequestOf(options)),
      copy: (page) =>
        recordPageOf(
          page,
          page.joined.map((row) => context.included.recordOf(selection, row)),
        ),
    }),
  );
}

/** Yields pages as `livePages` does, for a server that passes them on: each record as JSON. */
export function liveTexts(
  context: Context,
  selection: Selection<Target>,
  options: CallOptions,
  bytesMax: number,
  budget: ReadBudget,
): AsyncIterable<RecordPage<string>> {
  return endable((ending) =>
    follow(context, ending, {
      selection,
      options,
      optionNames: PAGE_OPTIONS,
      ask: () => within(budget, pageQuestion(selection, { ...pageRequestOf(options), bytesMax }, readServedPage)),
      copy: ({ joined, cursor, previous }) => ({
        records: joined.map((row) => servedTextOf(selection, row)),
        cursor,
        previous,
      }),
    }),
  );
}

/** Implements `Query.liveCount`. */
export function liveCounts(
  context: Context,
  { query: found, unchecked = [] }: Selection<Target>,
  options: CallOptions & { readonly limit?: number | undefined } = {},
  budget?: ReadBudget,
): AsyncIterable<number> {
  const selection = {
    ...withoutRelations({ ...found, sort: [], unusedSort: found.sort, select: undefined, uses: [] }),
    unchecked,
  };
  const ask = (): Question<number> => {
    const limit = options.limit ?? Infinity;
    if (limit !== Infinity) checkInteger(limit, 'limit', 1);
    return within(budget, countQuestion(selection, limit));
  };
  return endable((ending) =>
    follow(context, ending, { selection, options, optionNames: ['limit'], ask, copy: Number }),
  );
}

function within<V>(budget: ReadBudget | undefined, question: Question<V>): Question<V> {
  if (budget === undefined) return question;
  return {
    ...question,
    read: (scope, plan) => budget((admit) => question.read({ ...scope, view: admittingView(scope.view, admit) }, plan)),
  };
}

async function* follow<V, T>(context: Context, ending: Ending, loop: Loop<V, T>): AsyncGenerator<T, void> {
  const { calls } = context;
  calls.checkOpen();
  if (ending.isLeft || (loop.options as CallOptions | null)?.signal?.aborted === true) return;
  const call = ending.join(begin(context, loop.options, loop.optionNames));
  const { signal, timeoutUs } = call;
  try {
    if (relationsReadBy(loop.selection).length > 0) await openTargets(context, loop.selection, call);
  } catch (error) {
    if (signal.aborted || calls.closed.aborted) return;
    throw error;
  }
  const question = loop.ask();
  for (let attempt = 1; ; attempt++) {
    const user = new AbortController();
    const subscriber = new Subscriber(context, share(context, loop.selection, question, user), user.signal, timeoutUs);
    // An abort releases everything, even if the application never asks for another value.
    for (const end of [signal, calls.closed]) {
      const cancel = onAbort(end, () => user.abort(end.reason));
      onAbort(user.signal, cancel);
    }
    try {
      for (;;) yield loop.copy(await subscriber.next());
    } catch (error) {
      if (signal.aborted || calls.closed.aborted) return;
      // The shared read may have failed on a snapshot from before this loop, as when its index was not ready yet.
      const mayBeOld = user.signal.aborted && subscriber.isCatchingUp && attempt === 1;
      if (!mayBeOld) throw error;
    } finally {
      user.abort();
    }
  }
}

function share<V>(
  context: Context,
  selection: Selection<Target>,
  question: Question<V>,
  user: AbortController,
): SharedQuery<V> {
  const { shares, declared } = context;
  const { query } = selection;
  const { condition, sort, select, scan, index } = query;
  const prefix = prefixOf(context, condition);
  // Each read checks the key of its handle's declaration, and may check the query by the stored shape.
  const checked = query.checkBy && (selection.unchecked ?? []);
  const asked = [packed(prefix), conditionText(condition), sort, select, scan, index, declared.key, checked];
  return shares.use(`${question.name} ${JSON.stringify(asked)}`, user, (life) => {
    const own = { router: routerOf(context, prefix, life), needsOldRecords: question.needsOldRecords };
    return new SharedQuery(
      context,
      withoutVersions(query),
      question,
      [own, ...relatedSources(context, selection, condition, life, 'included')],
      life,
    );
  });
}

/**
 * Returns a source for each relation, in the order of `relatedDependencies`.
 * @param parents condition that all parents match
 * @param role `deciding` if the parents are read for the condition or the order of another query
 */
function relatedSources(
  { declared }: Context,
  selection: Selection<Target>,
  parents: Condition,
  life: AbortController,
  role: 'included' | 'deciding',
): ChangeSource[] {
  return relationsReadBy(selection).flatMap((relation, at) => {
    const context = contextOf(relation.target);
    const reach = reachOf(relation, parents, declared.key);
    const router = routerOf(context, prefixOf(context, reach), life);
    const own = at < selection.include.length ? role : 'deciding';
    return [
      { router, needsOldRecords: own === 'deciding' || needsOldRecords(relation) },
      ...relatedSources(context, relation, reach, life, own),
    ];
  });
}

function routerOf(context: Context, prefix: Buffer, user: AbortController): ChangeRouter {
  return context.shares.use(`records ${packed(prefix)}`, user, (life) => new ChangeRouter(context, prefix, life));
}
