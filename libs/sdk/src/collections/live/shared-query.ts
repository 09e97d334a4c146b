import { conditionText, type Query } from '@synod/records';
import { type Call, type Cancel, onAbort, UNLIMITED } from '@synod/runtime';
import { type Context, inSnapshot } from '../context';
import { runQuery } from '../query';
import type { ChangeRouter, Recipient } from './change-router';
import { pauseOrFail } from './lasting-watch';
import type { Question, Result } from './results';
import type { Transition } from './transitions';

/** Result of all equal live queries of a connection. At most one read runs, and only a waiting subscriber starts one. */
export class SharedQuery<V> implements Recipient {
  latest: { readonly result: Result<V>; readonly readTs: bigint } | undefined;
  /** Whether the latest result includes all changes up to the positions of the router's watches. */
  isCurrent = false;
  /** Whether a read has begun. Its snapshot may be too old for a subscriber that joins now. */
  hasBegun = false;
  /** Time since which a read waits for an answer of the cluster, over all its attempts; Infinity if none does. */
  waitingSinceUs = Infinity;
  private isReading = false;
  /** Timestamp before which a result cannot be brought up to date. */
  private outdatedTs = 0n;
  private filedCondition: { readonly text: string; readonly remove: Cancel } | undefined;
  private removePlaces: Cancel | undefined;
  private readonly wakes = new Set<() => void>();

  constructor(
    private readonly context: Context,
    private readonly query: Query,
    readonly question: Question<V>,
    readonly router: ChangeRouter,
    private readonly life: AbortController,
  ) {
    router.add(this, life.signal);
    onAbort(life.signal, () => {
      this.filedCondition?.remove();
      this.removePlaces?.();
    });
  }

  get needsOldRecords(): boolean {
    return this.question.needsOldRecords;
  }

  /** Calls `wake` whenever the result changes or needs a read. */
  onChange(wake: () => void): Cancel {
    this.wakes.add(wake);
    return () => this.wakes.delete(wake);
  }

  receive(transitions: readonly Transition[]): void {
    if (!this.isCurrent || this.latest === undefined) return;
    const { result, readTs } = this.latest;
    const { value } = result;
    this.isCurrent = result.absorb(transitions.filter(({ version }) => version > readTs));
    if (!this.isCurrent || result.value !== value) this.wakeAll();
  }

  outdate(ts: bigint): void {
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
    this.router.beginBacklog(this);
    try {
      const latest = await this.read();
      this.life.signal.throwIfAborted();
      this.file(latest.result);
      this.latest = latest;
      this.waitingSinceUs = Infinity;
      this.isCurrent = latest.readTs >= this.outdatedTs;
      this.receive(this.router.endBacklog(this));
    } catch (error) {
      this.router.endBacklog(this);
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
      result: await runQuery(context, view, query, (scope, plan) => question.read(scope, plan)),
      readTs: view.readTs,
    }));
  }

  private file({ condition, places }: Result<V>): void {
    const { byPlace, byCondition } = this.router;
    this.removePlaces?.();
    this.removePlaces = byPlace.add(places, this);
    const text = conditionText(condition);
    if (text === this.filedCondition?.text) return;
    this.filedCondition?.remove();
    this.filedCondition = { text, remove: byCondition.add(condition, this) };
  }

  private wakeAll(): void {
    for (const wake of this.wakes) wake();
  }
}
