import { type Cancel, FORMATS, onAbort } from '@synod/runtime';
import type { Entry } from '../api/key-values';
import type { CallOptions } from '../api/options';
import type { Handler, QueueMetrics, Worker, WorkOptions } from '../api/queues';
import { checkInteger } from '../arguments';
import { NOT_FOR_CLOSE } from '../refused-options';
import { timeOf } from '../store/time';
import { Attempt, type AttemptParts, type Ending, leaseLost } from './attempt';
import { Alarm } from './cluster-clock';
import { decodeRow, type QueueKeys, type Row, timeIn } from './layout';
import { Mirror, type Mirrored, PAGE_ROWS } from './mirror';
import { fail } from './moves';
import { attemptsMaxOf, type Failure, failureOf, givesBack } from './retries';
import { Scheduler } from './scheduler';
import type { Shared } from './shared';
import type { Suspicion } from './suspects';
import { Warnings } from './warnings';
import type { WorkSettings } from './work-options';

const DRAIN_MS = 30_000;
/** Time for which a worker that has stopped its handlers waits for its writes. After that, the leases run out instead. */
const LAST_WRITES_MS = 5_000;
/** Steps by which `spread` follows lost and won races. It settles where one race in seventeen is lost. */
const SPREAD_UP = 4;
const SPREAD_DOWN = 0.25;
/** Limit of `spread` for each slot that competes for messages. It bounds how far a message starts from its place. */
const SPREAD_PER_SLOT = 4;

export type Counters = { -readonly [Name in keyof QueueMetrics]: number };

/** Row of `due`. */
interface Due {
  readonly key: Uint8Array;
  /** Time from which a worker has something to do: the due time, or the end of the lease. */
  readonly atMs: number;
  readonly version: bigint;
  /** Message; undefined if the row is none. */
  readonly message: { readonly row: Row; readonly value: string } | undefined;
}

/** Takes the due messages of one queue, runs their handlers, and ends the leases of workers that have fallen silent. */
export class QueueWorker implements Worker {
  private readonly closing = new AbortController();
  private readonly abandoning = new AbortController();
  private readonly parts: AttemptParts;
  private readonly mirror: Mirror<Due>;
  private readonly alarm: Alarm;
  private readonly warnings: Warnings;
  /** Attempts from the request for their lease to their acknowledgement, by token. */
  private readonly attempts = new Map<string, Attempt>();
  private readonly tasks = new Set<Promise<void>>();
  /** Number of used slots. A message frees its slot before its acknowledgement, which then shares a batch with the next lease. */
  private busy = 0;
  /** Number of due messages that the worker may skip at random, so that it does not race other workers for the same ones. */
  private spread = 0;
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
    const { ports, clock, store } = shared;
    const { signal } = this.closing;
    const report = (error: unknown): void => this.report(error);
    this.origin = ports.random.bytes(9).toString('base64url');
    this.warnings = new Warnings(ports, keys.queue);
    this.parts = { ...shared, ...settings, keys, abandoned: this.abandoning.signal };
    this.alarm = new Alarm(clock, ports, () => this.pump());
    const parse = (entry: Entry): Due => dueOf(keys, entry);
    this.mirror = new Mirror(keys.due, { ...shared, signal, parse, changed: () => this.pump(), report });
    // The row only lets `list` show a queue that is empty. The mirror reports what keeps it from being written.
    const about = JSON.stringify({ format: FORMATS.queueRows });
    store.kv.insert(keys.about, about, { signal }).catch(() => undefined);
    const cancel = onAbort(settings.signal, () => void this.close());
    const stopListening = ports.suspects.onLeave(() => this.pump());
    this.closed = Promise.all([this.mirror.run(), new Scheduler(shared, keys, signal, report).run()]).then(async () => {
      cancel();
      stopListening();
      await Promise.all(this.tasks);
    });
  }

  async close(options?: Pick<CallOptions, 'timeoutMs'>): Promise<void> {
    if (options != null) this.shared.calls.check(options, NOT_FOR_CLOSE);
    const { timeoutMs = DRAIN_MS } = options ?? {};
    if (timeoutMs !== Infinity) checkInteger(timeoutMs, 'timeoutMs', 0);
    this.closing.abort();
    this.alarm.set(Infinity);
    this.mirror.setPace('eager');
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

  /** Fills the free slots with the first rows that need work, and sets the alarm for the next. */
  private pump(): void {
    const { concurrency } = this.settings;
    const free = Math.min(concurrency - this.busy, 2 * concurrency - this.tasks.size);
    if (free <= 0 || this.closing.signal.aborted) return;
    const { rows } = this.mirror;
    const { reachedMs } = this.shared.clock;
    const ready: Mirrored<Due>[] = [];
    let wakeMs = Infinity;
    let index = 0;
    let rivalSlots = 0;
    for (; index < rows.length && ready.length < free + Math.floor(this.spread); index++) {
      const due = rows[index] as Mirrored<Due>;
      const lease = due.message?.row.lease;
      if ((lease !== undefined && this.attempts.has(lease.token)) || this.mustWait(due)) continue;
      if (due.atMs <= reachedMs) ready.push(due);
      else wakeMs = Math.min(wakeMs, due.atMs);
      if (due.atMs > reachedMs && lease === undefined) break;
      if (lease !== undefined) rivalSlots++;
    }
    // Without a backlog, workers race for the same message whatever they skip. Such races say nothing about the next burst.
    this.spread = ready.length < free ? 0 : Math.min(this.spread, SPREAD_PER_SLOT * (concurrency + rivalSlots));
    if (rows.length - index < PAGE_ROWS / 2) this.mirror.extend();
    this.alarm.set(ready.length < free ? wakeMs : Infinity);
    this.mirror.setPace(ready.length < free ? 'eager' : 'relaxed');
    const first = ready.length > free ? this.shared.ports.random.below(ready.length - free + 1) : 0;
    const chosen = ready.slice(first, first + free);
    let startedCount = 0;
    for (const due of chosen) {
      if (this.mustWait(due)) continue;
      this.start(due);
      startedCount++;
    }
    if (startedCount < chosen.length) this.pump();
  }

  private suspicionOf({ message }: Due): Suspicion {
    if (message?.row.lapsed !== true || message.row.lease !== undefined) return 'none';
    return message.row.attempts + 1 >= attemptsMaxOf(message.row, this.settings) ? 'last-chance' : 'suspect';
  }

  private mustWait(due: Due): boolean {
    return !this.shared.ports.suspects.admits(this.suspicionOf(due));
  }

  private start(due: Mirrored<Due>): void {
    const { suspects } = this.shared.ports;
    const suspicion = this.suspicionOf(due);
    suspects.enter(suspicion);
    this.busy++;
    let hasSlot = true;
    const freeSlot = (): void => {
      if (hasSlot) this.busy--;
      hasSlot = false;
      this.pump();
    };
    const { message } = due;
    const work = (): Promise<void> =>
      message === undefined
        ? this.bury(due)
        : message.row.lease === undefined
          ? this.process(due.key, message, freeSlot)
          : this.endLease(due, message.row);
    const task = this.mirror.attend(due, work).then(() => {
      this.tasks.delete(task);
      suspects.leave(suspicion);
      freeSlot();
    });
    this.tasks.add(task);
  }

  private async process(key: Uint8Array, message: NonNullable<Due['message']>, freeSlot: () => void): Promise<void> {
    const attempt = new Attempt(this.parts, key, message, this.origin + (this.taken++).toString(36));
    this.attempts.set(attempt.token, attempt);
    try {
      const isTaken = await attempt.take();
      this.spread = Math.max(0, Math.min(PAGE_ROWS / 2, this.spread + (isTaken ? -SPREAD_DOWN : SPREAD_UP)));
      if (!isTaken) return;
      if (this.closing.signal.aborted) return await attempt.release();
      this.counters.started++;
      const ending = await attempt.run(this.handler);
      const settled = this.settle(attempt, ending);
      freeSlot();
      // After an error the lease runs out, and the message runs again.
      await settled.catch((error: unknown) => this.abandoning.signal.aborted || this.report(error));
    } finally {
      this.attempts.delete(attempt.token);
    }
  }

  private async settle(attempt: Attempt, ending: Ending): Promise<void> {
    const { row } = attempt;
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
  private async endLease({ key, version }: Due, row: Row): Promise<void> {
    const error = `the worker did not renew its lease within ${row.lease?.ms} ms: its process died, was blocked or was cut off`;
    const failure = failureOf(row, error, this.settings, this.shared.ports.random);
    const hasEnded = await this.shared.store.transaction(
      async (tx) => {
        const isUnchanged = (await tx.getEntry(key))?.version === version;
        if (isUnchanged) await fail(tx, this.keys, key, { ...row, lapsed: true }, failure);
        return isUnchanged;
      },
      { signal: this.closing.signal },
    );
    if (!hasEnded) return;
    this.report(new Error(error), row);
    this.count(row, failure);
  }

  /** Moves a row that is no message to the dead letters, unchanged. */
  private async bury({ key, version }: Due): Promise<void> {
    await this.shared.store.transaction(
      async (tx) => {
        const entry = await tx.getEntry(key);
        if (entry?.version !== version) return;
        tx.delete(key);
        tx.put(this.keys.deadAt(timeOf(tx.timestamp), this.shared.producer.name(undefined)), entry.bytes);
      },
      { signal: this.closing.signal },
    );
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

function dueOf(keys: QueueKeys, entry: Entry): Due {
  const { keyBytes: key, value, version } = entry;
  const row = decodeRow(entry);
  if (row === undefined) return { key, version, atMs: 0, message: undefined };
  const atMs = row.lease === undefined ? timeIn(entry.key, keys.due) : timeOf(version) + row.lease.ms;
  return { key, version, atMs, message: { row, value } };
}
