import { type Failure, type QueueKeys, type Row, type Waiting } from '@synod/queues';
import { type Cancel, conceal, FORMATS, onAbort, UNLIMITED } from '@synod/runtime';
import type { CallOptions } from '../api/options';
import type { Handler, QueueMetrics, Worker, WorkOptions } from '../api/queues';
import { checkInteger, checkObject } from '../arguments';
import { Attempt, type AttemptParts, type Ending, leaseLost } from './attempt';
import { choreOf, isWaiting, type Offered } from './offers';
import { attemptsMaxOf, failureOf, givesBack } from './retries';
import { Scheduler } from './scheduler';
import type { Shared } from './shared';
import { Supply } from './supply';
import type { Suspicion } from './suspects';
import { Warnings } from './warnings';
import type { WorkSettings } from './work-options';

const DRAIN_MS = 30_000;
/** Time for which a worker that has stopped its handlers waits for its writes. After that, the leases run out instead. */
const LAST_WRITES_MS = 5_000;

export type Counters = { -readonly [Name in keyof QueueMetrics]: number };

/** Leases the messages that a queue's dispatcher offers, runs their handlers, and ends the leases of workers that have fallen silent. */
export class QueueWorker implements Worker {
  static {
    conceal(this, 'Worker');
  }

  private readonly closing = new AbortController();
  private readonly abandoning = new AbortController();
  private readonly parts: AttemptParts;
  private readonly supply: Supply;
  private readonly warnings: Warnings;
  /** Attempts from the request for their lease to their acknowledgement, by token. */
  private readonly attempts = new Map<string, Attempt>();
  private readonly tasks = new Set<Promise<void>>();
  /**
   * Number of used slots. A message takes its slot before its lease, and frees it in the turn in which it sends its acknowledgement. That
   * write then shares a batch with the next lease, but each has its own outcome.
   *
   * Invariant `leases-fit-the-slots`: for each slot, a worker leases at most one message whose handler has not ended, and two in all. A
   * crash costs each of them an attempt.
   */
  private busy = 0;
  private readonly origin: string;
  private taken = 0;
  /** Resolves when the worker has closed. */
  readonly closed: Promise<void>;

  constructor(
    private readonly shared: Shared,
    private readonly keys: QueueKeys,
    private readonly settings: WorkSettings,
    private readonly handler: Handler,
    private readonly counters: Counters,
  ) {
    const { ports, store } = shared;
    const { signal } = this.closing;
    const report = (error: unknown): void => this.report(error);
    this.origin = ports.random.bytes(9).toString('base64url');
    this.warnings = new Warnings(ports, keys.queue);
    this.parts = { ...shared, ...settings, keys, abandoned: this.abandoning.signal };
    const admits = (offered: Offered): boolean => ports.suspects.admits(this.suspicionOf(offered));
    const arrived = (): void => this.fillSlots();
    this.supply = new Supply(shared, keys, {
      id: this.origin,
      leaseMs: settings.leaseMs,
      signal,
      admits,
      arrived,
      report,
    });
    // The row only lets `list` show a queue that is empty. The supply reports what keeps it from being written.
    const about = JSON.stringify({ format: FORMATS.queueRows });
    store.kv.insert(keys.about, about, { signal }).catch(() => undefined);
    const cancel = onAbort(settings.signal, () => void this.close());
    const stopListening = ports.suspects.onLeave(arrived);
    this.closed = Promise.all([this.supply.run(), new Scheduler(shared, keys, signal, report).run()]).then(async () => {
      cancel();
      stopListening();
      await Promise.all(this.tasks);
    });
  }

  async close(options?: Pick<CallOptions, 'timeoutMs'>): Promise<void> {
    if (options != null) checkObject(options, 'options');
    const { timeoutMs = DRAIN_MS } = options ?? {};
    if (timeoutMs !== Infinity) checkInteger(timeoutMs, 'timeoutMs', 0);
    this.closing.abort();
    const { timers } = this.shared.ports;
    let cancel: Cancel | undefined;
    const stopHandlers = (): void => {
      // Writes go on. An aborted request for a lease, or an aborted acknowledgement, would leave its message leased.
      cancel = timers.after(LAST_WRITES_MS * 1_000, () => this.abandoning.abort());
      for (const attempt of this.attempts.values()) attempt.stop();
    };
    if (timeoutMs !== Infinity) cancel = timers.after(timeoutMs * 1_000, stopHandlers);
    await this.closed;
    cancel?.();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private fillSlots(): void {
    if (this.closing.signal.aborted) return;
    while (this.freeSlots > 0) {
      const offered = this.supply.next();
      if (offered === undefined) break;
      this.start(offered);
    }
    this.supply.request(this.freeSlots);
  }

  private get freeSlots(): number {
    const { concurrency } = this.settings;
    return Math.min(concurrency - this.busy, 2 * concurrency - this.tasks.size);
  }

  private suspicionOf(offered: Offered): Suspicion {
    if (offered.row?.lapsed !== true || !isWaiting(this.keys, offered)) return 'none';
    return offered.row.attempts + 1 >= attemptsMaxOf(offered.row, this.settings) ? 'last-chance' : 'suspect';
  }

  private start(offered: Offered): void {
    const { suspects } = this.shared.ports;
    const suspicion = this.suspicionOf(offered);
    suspects.enter(suspicion);
    this.busy++;
    let hasSlot = true;
    const freeSlot = (): void => {
      if (hasSlot) this.busy--;
      hasSlot = false;
      this.fillSlots();
    };
    // After an error, the dispatcher offers the row again.
    const task = this.handle(offered, freeSlot)
      .catch((error: unknown) => this.supply.pauseAfter(error))
      .then(() => {
        this.tasks.delete(task);
        suspects.leave(suspicion);
        freeSlot();
      });
    this.tasks.add(task);
  }

  private handle(offered: Offered, freeSlot: () => void): Promise<unknown> {
    return isWaiting(this.keys, offered) ? this.process(offered, freeSlot) : this.doChore(offered);
  }

  private async process(message: Waiting, freeSlot: () => void): Promise<void> {
    const attempt = new Attempt(this.parts, message, this.origin + (this.taken++).toString(36));
    const startedUs = this.shared.ports.clock.monotonicUs();
    this.attempts.set(attempt.token, attempt);
    try {
      if (!(await attempt.take())) return;
      if (this.closing.signal.aborted) return await attempt.release();
      this.counters.started++;
      const ending = await attempt.run(this.handler);
      const settled = this.settle(attempt, ending);
      this.supply.finished(startedUs);
      freeSlot();
      // After an error the lease runs out, and the message runs again.
      await settled.catch((error: unknown) => this.abandoning.signal.aborted || this.report(error));
    } finally {
      this.attempts.delete(attempt.token);
    }
  }

  private async settle(attempt: Attempt, ending: Ending): Promise<void> {
    const { row } = attempt.lease;
    if (attempt.isAcknowledged) {
      this.counters.acknowledged++;
      if (ending.kind === 'failed') this.reportFinal(ending.error, row);
      return;
    }
    if ('error' in ending && !givesBack(ending.error)) this.report(ending.error, row);
    switch (ending.kind) {
      case 'stopped':
        return attempt.release();
      case 'lost':
        this.counters.leasesLost++;
        return;
      case 'returned':
        if (await attempt.acknowledge()) {
          this.counters.acknowledged++;
          return;
        }
        this.report(leaseLost(), row);
        this.counters.leasesLost++;
        return;
      case 'failed': {
        const failure = await this.onTime(failureOf(row, ending.error, this.settings, this.shared.ports.random));
        if (await attempt.fail(failure)) return this.count(row, failure);
        this.counters.leasesLost++;
        return;
      }
    }
  }

  /** Moves the time that a handler has chosen for the next attempt, if it would come early. */
  private async onTime(failure: Failure): Promise<Failure> {
    if (failure.kind === 'dead' || failure.next.runAtMs === 0) return failure;
    const { futureTimes } = this.shared.store;
    if (!futureTimes.isRecent) await futureTimes.refresh(UNLIMITED);
    return { ...failure, next: { delayMs: 0, runAtMs: futureTimes.shifted(failure.next.runAtMs) } };
  }

  private async doChore(offered: Offered): Promise<void> {
    const { shared, keys, settings } = this;
    // This worker is not silent, even if its renewal is late.
    if (this.attempts.has(offered.row?.lease?.token ?? '')) return;
    const { transition, lapse } = choreOf(shared, keys, offered, settings);
    const call = shared.calls.begin({ signal: this.closing.signal });
    if (!(await shared.store.executor.commit(transition, [], call)).isDone || lapse === undefined) return;
    this.report(new Error(lapse.error), lapse.row);
    this.count(lapse.row, lapse.failure);
  }

  private count({ id }: Row, failure: Failure): void {
    if (failure.kind === 'given-back') return;
    this.counters[failure.kind]++;
    if (failure.kind === 'dead' && this.settings.onError === undefined) this.warnings.deadLetter(id, failure.error);
  }

  /** Reports an error after the acknowledgement. No retry and no dead letter follows, so the error would otherwise leave no trace. */
  private reportFinal(cause: unknown, row: Row): void {
    if (this.settings.onError !== undefined) return this.report(cause, row);
    const message = `message ${JSON.stringify(row.id)} of the queue ${JSON.stringify(this.keys.queue)}`;
    const problem = `the handler of ${message} failed after its transaction had acknowledged it, so it will not run again`;
    const advice = 'leave the remaining work to a message from tx.enqueue, or give the worker an onError';
    this.shared.ports.unhandled(new Error(`${problem}; ${advice}`, { cause }));
  }

  private report(error: unknown, row?: Row): void {
    const { onError }: WorkOptions = this.settings;
    if (onError === undefined) return row === undefined ? this.warnings.error(error) : undefined;
    const message = row && { id: row.id, attempt: row.attempts };
    const notify = (): unknown => this.shared.ports.outside.allowing(() => onError(error, message));
    // A faulty listener must not keep a message from its next step.
    new Promise((resolve) => resolve(notify())).catch((fault: unknown) => this.warnings.error(fault));
  }
}
