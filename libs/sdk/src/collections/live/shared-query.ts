// Cost of a live query:
//   a loop joins an equal one               a check for new changes; no query
//   a write that concerns no query          one parse and one look-up
//   a write that can change a page          one read of that page, with its relations, so that each value shows one moment
//   a batch of writes beside counts         one read of the old records, for all counts and all pages with `skip` together
//   a count at its `limit` loses a match    at most one count up to the limit
//   over 16 MiB of old records in a batch   each count is read again
//   over 16 MiB of changes during a read    that query is read again
// A count keeps only its number in memory.
import type { Query } from '@synod/records';
import { type Call, type Cancel, UNLIMITED } from '@synod/runtime';
import { type Context, inSnapshot } from '../context';
import type { ChangeRouter, Recipient } from './change-router';
import { Feed } from './feed';
import { type LastingWatch, pauseOrFail } from './lasting-watch';
import type { Dependency } from './dependency';
import type { Question, Result } from './results';
import type { Transition } from './transitions';

/** Changes of one collection that a live query needs. */
export interface ChangeSource extends Pick<Recipient, 'needsOldRecords'> {
  readonly router: ChangeRouter;
}

/** Result of all equal live queries of a connection. At most one read runs, and only a waiting subscriber starts one. */
export class SharedQuery<V> {
  readonly watches: readonly LastingWatch[];
  latest: { readonly result: Result<V>; readonly readTs: bigint } | undefined;
  /** Whether the latest result includes all changes up to the positions of the watches. */
  isCurrent = false;
  /** Whether a read has begun. Its snapshot may be too old for a subscriber that joins now. */
  hasBegun = false;
  /** Time since which a read waits for an answer of the cluster, over all its attempts; Infinity if none does. */
  waitingSinceUs = Infinity;
  private isReading = false;
  /** Timestamp before which a result cannot be brought up to date. */
  private outdatedTs = 0n;
  private readonly feeds: readonly Feed[];
  private readonly wakes = new Set<() => void>();

  /** @param sources the query's own collection, and then that of each relation */
  constructor(
    private readonly context: Context,
    private readonly query: Query,
    readonly question: Question<V>,
    sources: readonly ChangeSource[],
    private readonly life: AbortController,
  ) {
    this.watches = [...new Set(sources.flatMap(({ router }) => router.watches))];
    this.feeds = sources.map(({ router, needsOldRecords }, at) => {
      const recipient: Recipient = {
        needsOldRecords,
        receive: (transitions) => this.receive(at, transitions),
        outdate: (ts) => this.outdate(ts),
      };
      return new Feed(router, recipient, life.signal);
    });
  }

  /** Calls `wake` whenever the result changes or needs a read. */
  onChange(wake: () => void): Cancel {
    this.wakes.add(wake);
    return () => this.wakes.delete(wake);
  }

  /** Handles changes from one of the sources. */
  receive(source: number, transitions: readonly Transition[]): void {
    if (!this.isCurrent || this.latest === undefined) return;
    const { result, readTs } = this.latest;
    const { value } = result;
    this.isCurrent = dependencyOf(result, source).absorb(transitions.filter(({ version }) => version > readTs));
    if (!this.isCurrent || result.value !== value) this.wakeAll();
  }

  private outdate(ts: bigint): void {
    if (ts > this.outdatedTs) this.outdatedTs = ts;
    if (this.latest === undefined || this.latest.readTs >= ts) return;
    this.isCurrent = false;
    this.wakeAll();
  }

  /** Reads the result unless it is current or being read. Never rejects. */
  async refresh(): Promise<void> {
    if (this.isCurrent || this.isReading) return;
    this.isReading = true;
    this.hasBegun = true;
    for (const { router, recipient } of this.feeds) router.beginBacklog(recipient);
    try {
      const latest = await this.read();
      this.life.signal.throwIfAborted();
      for (const [at, feed] of this.feeds.entries()) feed.file(dependencyOf(latest.result, at));
      this.latest = latest;
      this.waitingSinceUs = Infinity;
      this.isCurrent = latest.readTs >= this.outdatedTs;
      for (const { router, recipient } of this.feeds) recipient.receive(router.endBacklog(recipient));
    } catch (error) {
      for (const { router, recipient } of this.feeds) router.endBacklog(recipient);
      await pauseOrFail(this.context, this.life, error);
    }
    this.isReading = false;
    this.wakeAll();
  }

  private read(): Promise<NonNullable<typeof this.latest>> {
    const { context, query, question } = this;
    const isRetry = this.waitingSinceUs < Infinity;
    const nextCall = (): Call => {
      if (!isRetry) this.waitingSinceUs = context.waits.clock.monotonicUs();
      return { ...UNLIMITED, signal: this.life.signal };
    };
    return inSnapshot(context, nextCall, async (view) => ({
      result: await context.reader.run(view, query, (scope, plan) => question.read(scope, plan)),
      readTs: view.readTs,
    }));
  }

  private wakeAll(): void {
    for (const wake of this.wakes) wake();
  }
}

function dependencyOf(result: Result<unknown>, source: number): Dependency {
  return source === 0 ? result : (result.related?.[source - 1] as Dependency);
}
