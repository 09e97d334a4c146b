import { parseRecord, type QueueKeys, transitions } from '@synod/queues';
import { Backoff, FORMATS, SynodError, UNLIMITED } from '@synod/runtime';
import { perform } from '@synod/store-client';
import type { CallOptions } from '../api/options';
import type { Schedule } from '../api/queues';
import { timeOf } from '../store/time';
import { ById, readPlace } from './by-id';
import { Alarm } from './cluster-clock';
import { DueTimes } from './due-times';
import type { StoreTransaction } from './ports';
import type { Shared } from './shared';

/** Maximum number of messages that one transaction enqueues for a schedule. */
const BATCH_MAX = 100;
/** Maximum number of schedules whose transactions run at a time. */
const FIRING_MAX = 16;
const PAUSE_US_MIN = 100_000;
const PAUSE_US_MAX = 5_000_000;

/** Cron line that the row format shows for a schedule with `overlap: 'skip'`. The true line is in `ownCron`. */
const RESERVED_CRON = 'upgrade synod in this process to run a schedule with the option overlap';

/** Schedule as its row has it. */
export interface ScheduleRow extends Omit<Schedule, 'queue' | 'overlap'> {
  readonly overlap?: 'skip' | undefined;
  readonly group?: string | undefined;
  /** Payload of each message. */
  readonly data: string;
  /** Id of the last run; only with `overlap`. */
  readonly lastId?: string | undefined;
}

export function encodeSchedule(row: ScheduleRow): string {
  const reservation = row.overlap && { cron: RESERVED_CRON, ownCron: row.cron };
  return JSON.stringify({ format: FORMATS.queueRows, ...row, ...reservation });
}

export function decodeSchedule(value: string | undefined): ScheduleRow | undefined {
  const record = parseRecord(value ?? '') as (ScheduleRow & { readonly ownCron?: string }) | undefined;
  if (record === undefined) return undefined;
  const { ownCron = record.cron, ...row } = record;
  return { ...row, cron: ownCron };
}

/**
 * Enqueues the messages of one queue's schedules. Any number of schedulers may run. Invariant `one-message-per-due-time`: one transaction
 * enqueues a message and advances the schedule.
 */
export class Scheduler {
  /** Next due time of each schedule, by its key in Latin-1. The times may lag, so `fire` reads the row again. */
  private readonly dueMs = new Map<string, number>();
  private backoff: Backoff | undefined;
  private readonly alarm: Alarm;
  private readonly firing = new Set<Promise<void>>();

  constructor(
    private readonly shared: Shared,
    private readonly keys: QueueKeys,
    private readonly signal: AbortSignal,
    private readonly report: (error: unknown) => void,
  ) {
    this.alarm = new Alarm(shared.clock, shared.ports, () => this.pump());
  }

  /** Runs until the signal aborts. Never rejects. */
  async run(): Promise<void> {
    while (!this.signal.aborted) await this.follow().catch((error: unknown) => this.pauseAfter(error));
    this.alarm.set(Infinity);
    await Promise.all(this.firing);
  }

  /** Lists the schedules, and then applies their changes. A change that is older than the list does no harm, because its successors follow. */
  private async follow(): Promise<void> {
    const { keys, signal } = this;
    const { store, clock } = this.shared;
    const watch = store.kv.watch(keys.schedules, { signal });
    await watch.ready;
    this.dueMs.clear();
    for await (const { keyBytes, value } of store.kv.entries(keys.schedules, { signal })) this.note(keyBytes, value);
    this.pump();
    for await (const { changes, timestamp } of watch) {
      clock.observe(timestamp);
      for (const { keyBytes, value } of changes) this.note(keyBytes, value);
      this.pump();
    }
  }

  private note(keyBytes: Uint8Array, value: string | undefined): void {
    const key = Buffer.from(keyBytes).toString('latin1');
    if (value === undefined) this.dueMs.delete(key);
    else this.dueMs.set(key, decodeSchedule(value)?.nextAtMs ?? Infinity);
  }

  private pump(): void {
    const { firing } = this;
    if (this.signal.aborted) return;
    let nextMs = Infinity;
    for (const [key, atMs] of this.dueMs) {
      if (atMs <= this.shared.clock.reachedMs && firing.size < FIRING_MAX) {
        const fired: Promise<void> = this.attend(key, atMs).then(() => {
          firing.delete(fired);
          this.pump();
        });
        firing.add(fired);
      } else nextMs = Math.min(nextMs, atMs);
    }
    this.alarm.set(firing.size < FIRING_MAX ? nextMs : Infinity);
  }

  /** Fires a schedule. Either that changes its row, or another process has, so the watch brings the next due time. Never rejects. */
  private async attend(key: string, atMs: number): Promise<void> {
    this.dueMs.delete(key);
    try {
      await this.shared.store.transaction((tx) => this.fire(tx, Buffer.from(key, 'latin1')), { signal: this.signal });
      this.backoff = undefined;
    } catch (error) {
      await this.pauseAfter(error);
      if (!this.dueMs.has(key)) this.dueMs.set(key, atMs);
    }
  }

  private async pauseAfter(error: unknown): Promise<void> {
    if (this.signal.aborted) return;
    // A watch that has fallen behind the retention time only needs a new start.
    if (!(error instanceof SynodError && error.kind === 'expired')) this.report(error);
    this.backoff ??= new Backoff(this.shared.ports, PAUSE_US_MIN, PAUSE_US_MAX);
    await this.backoff.pause({ ...UNLIMITED, signal: this.signal });
  }

  private async fire(tx: StoreTransaction, key: Uint8Array): Promise<void> {
    const schedule = decodeSchedule((await tx.getEntry(key))?.value);
    if (schedule === undefined || !isDue(schedule, tx)) return;
    tx.put(
      key,
      encodeSchedule(await enqueueDue(tx, this.shared, this.keys, schedule, () => ({ signal: this.signal }))),
    );
  }
}

export function isDue({ nextAtMs = Infinity }: ScheduleRow, tx: StoreTransaction): boolean {
  return nextAtMs <= timeOf(tx.timestamp);
}

/** Enqueues a batch of the runs that are due. Returns the advanced schedule, which the caller must write in the same transaction. */
export async function enqueueDue(
  tx: StoreTransaction,
  shared: Shared,
  keys: QueueKeys,
  schedule: ScheduleRow,
  limits: () => CallOptions,
): Promise<ScheduleRow> {
  const nowMs = timeOf(tx.timestamp);
  const times = timesOf(schedule);
  let { nextAtMs: dueMs, lastId } = schedule;
  if (dueMs !== undefined && schedule.missed !== 'all') dueMs = times.withoutMissed(dueMs, nowMs);
  for (let count = 0; dueMs !== undefined && dueMs <= nowMs && count < BATCH_MAX; count++) {
    const last = lastId && (await new ById(shared.store, keys, limits).follow(tx, await readPlace(tx, keys, lastId)));
    if (!last || last.state === 'dead') {
      const id = await enqueueRun(tx, shared, keys, schedule, dueMs);
      lastId = schedule.overlap && id;
    }
    dueMs = times.after(dueMs);
  }
  return { ...schedule, nextAtMs: dueMs, lastId };
}

/** Enqueues one run, and returns its id. */
export async function enqueueRun(
  tx: StoreTransaction,
  { producer }: Shared,
  keys: QueueKeys,
  { name, group, data, overlap }: ScheduleRow,
  dueMs: number,
): Promise<string> {
  const id = `${name}@${new Date(dueMs).toISOString()}`;
  const row = { id, name: producer.name(group), enqueuedAtMs: dueMs, attempts: 0, group, data };
  await perform(tx.buffered, transitions.enqueue(keys, overlap === 'skip' ? { ...row, indexed: true } : row, dueMs));
  return id;
}

function timesOf({ name, cron, timeZone }: ScheduleRow): DueTimes {
  try {
    return new DueTimes(cron, timeZone);
  } catch (cause) {
    const message = `this process cannot run the schedule ${JSON.stringify(name)}: ${(cause as Error).message}`;
    throw new SynodError('failed-precondition', message, { cause });
  }
}
