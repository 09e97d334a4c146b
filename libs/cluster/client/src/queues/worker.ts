import { type Failure, type QueueKeys, type Row, type Steps, transitions, type Waiting } from '@synod/queues';
import { type Cancel, FORMATS, onAbort } from '@synod/runtime';
import type { CallOptions } from '../api/options';
import type { Handler, QueueMetrics, Worker, WorkOptions } from '../api/queues';
import { checkInteger, checkObject } from '../arguments';
import { Attempt, type AttemptParts, type Ending, leaseLost } from './attempt';
import { attemptsMaxOf, failureOf, givesBack } from './retries';
import { Scheduler } from './scheduler';
import type { Shared } from './shared';
import { type Offered, Supply } from './supply';
import type { Suspicion } from './suspects';
import { Warnings } from './warnings';
import type { WorkSettings } from './work-options';

const DRAIN_MS = 30_000;
/** Time for which a worker that has stopped its handlers waits for its writes. After that, the leases run out instead. */
const LAST_WRITES_MS = 5_000;

export type Counters = { -readonly [Name in keyof QueueMetrics]: number };

/** Leases the messages that a queue's dispatcher offers, runs their handlers, and ends the leases of workers that have fallen silent. */
export class QueueWorker implements Worker {
  private readonly closing = new AbortController();
  private readonly abandoning = new AbortController();
  private readonly parts: AttemptParts;
  private readonly supply: Supply;
  private readonly warnings: Warnings;
  /** Attempts from the request for their lease to their acknowledgement, by token. */
  private readonly attempts = new Map<string, Attempt>();
  private readonly tasks = new Set<Promise<void>>();
  /** Number of used slots. A message frees its slot before its acknowledgement, which then shares a batch with the next lease. */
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

  private suspicionOf({ key, row }: Offered): Suspicion {
    if (row?.lapsed !== true || row.lease !== undefined || this.isDeadLetter(key)) return 'none';
    return row.attempts + 1 >= attemptsMaxOf(row, this.settings) ? 'last-chance' : 'suspect';
  }

  private isDeadLetter(key: Buffer): boolean {
    return key.indexOf(this.keys.dead) === 0;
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
    const { keys } = this;
    const { key, row } = offered;
    if (this.isDeadLetter(key)) return this.commit(() => transitions.removeIfUnchanged(keys, offered));
    if (row === undefined)
      return this.commit(() => transitions.deadLetterForeignRow(keys, offered, this.shared.producer.name(undefined)));
    return row.lease === undefined ? this.process({ ...offered, row }, freeSlot) : this.endLease(offered, row);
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
    if ('error' in ending && (attempt.isAcknowledged || !givesBack(ending.error))) this.report(ending.error, row);
    if (attempt.isAcknowledged) {
      this.counters.acknowledged++;
      return;
    }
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
        const failure = failureOf(row, ending.error, this.settings, this.shared.ports.random);
        if (await attempt.fail(failure)) return this.count(row, failure);
        this.counters.leasesLost++;
        return;
      }
    }
  }

  /** Fails the attempt of a silent worker, unless that has renewed its lease. */
  private async endLease(offered: Offered, row: Row): Promise<void> {
    if (this.attempts.has(row.lease?.token ?? '')) return;
    const error = `the worker did not renew its lease within ${row.lease?.ms} ms: its process died, was blocked or was cut off`;
    const failure = failureOf(row, error, this.settings, this.shared.ports.random);
    if (!(await this.commit(() => transitions.expire(this.keys, { ...offered, row }, failure)))) return;
    this.report(new Error(error), row);
    this.count(row, failure);
  }

  private async commit(transition: () => Steps<boolean>): Promise<boolean> {
    const { store, calls } = this.shared;
    return (await store.executor.commit(transition, [], calls.begin({ signal: this.closing.signal }))).isDone;
  }

  private count({ id }: Row, failure: Failure): void {
    if (failure.kind === 'given-back') return;
    this.counters[failure.kind]++;
    if (failure.kind === 'dead' && this.settings.onError === undefined) this.warnings.deadLetter(id, failure.error);
  }

  private report(error: unknown, row?: Row): void {
    const { onError }: WorkOptions = this.settings;
    if (onError === undefined) return row === undefined ? this.warnings.error(error) : undefined;
    const message = row && { id: row.id, attempt: row.attempts };
    // A faulty listener must not keep a message from its next step.
    new Promise((resolve) => resolve(onError(error, message))).catch((fault: unknown) => this.warnings.error(fault));
  }
}
