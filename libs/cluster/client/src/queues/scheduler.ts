import { parseRecord, type QueueKeys } from '@synod/queues';
import { FORMATS, SynodError } from '@synod/runtime';
import type { Entry } from '../api/key-values';
import type { CallOptions } from '../api/options';
import type { Schedule } from '../api/queues';
import { timeOf } from '../store/time';
import { ById } from './by-id';
import { Alarm } from './cluster-clock';
import { DueTimes } from './due-times';
import { Mirror } from './mirror';
import { add, withDataStored } from './moves';
import { readPlace, withPlace } from './places';
import type { StoreTransaction } from './ports';
import type { Shared } from './shared';

/** Maximum number of messages that one transaction enqueues for a schedule. */
const BATCH_MAX = 100;
/** Maximum number of schedules whose transactions run at a time. */
const FIRING_MAX = 16;

/**
 * Cron line that a schedule with `overlap: 'skip'` shows to a process that does not know the option. That process fails to read the line, and
 * reports it instead of enqueueing. The true line is in `ownCron`.
 */
const NEEDS_UPGRADE = 'upgrade synod in this process to run a schedule with the option overlap';

/** Schedule as its row has it. */
export interface ScheduleRow extends Omit<Schedule, 'queue' | 'overlap'> {
  readonly overlap?: 'skip' | undefined;
  readonly group?: string | undefined;
  /** Data of each message, as JSON. */
  readonly data: string;
  /** Id of the last run; only with `overlap`. */
  readonly lastId?: string | undefined;
}

export function encodeSchedule(row: ScheduleRow): string {
  const reservation = row.overlap && { cron: NEEDS_UPGRADE, ownCron: row.cron };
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
  private readonly mirror: Mirror<{ readonly key: Uint8Array; readonly atMs: number }>;
  private readonly alarm: Alarm;
  private readonly firing = new Set<Promise<void>>();

  constructor(
    private readonly shared: Shared,
    private readonly keys: QueueKeys,
    private readonly signal: AbortSignal,
    report: (error: unknown) => void,
  ) {
    const parse = ({ keyBytes: key, value }: Entry) => ({ key, atMs: decodeSchedule(value)?.nextAtMs ?? Infinity });
    this.mirror = new Mirror(keys.schedules, { ...shared, signal, parse, changed: () => this.pump(), report });
    this.alarm = new Alarm(shared.clock, shared.ports, () => this.pump());
  }

  /** Runs until the signal aborts. Never rejects. */
  async run(): Promise<void> {
    await this.mirror.run();
    this.alarm.set(Infinity);
    await Promise.all(this.firing);
  }

  private pump(): void {
    const { mirror, firing, signal } = this;
    if (signal.aborted) return;
    const { store, clock } = this.shared;
    mirror.extend();
    for (const row of mirror.rows.filter(({ atMs }) => atMs <= clock.reachedMs).slice(0, FIRING_MAX - firing.size)) {
      const fired: Promise<void> = mirror
        .attend(row, () => store.transaction((tx) => this.fire(tx, row.key), { signal }))
        .then(() => {
          firing.delete(fired);
          this.pump();
        });
      firing.add(fired);
    }
    const nextMs = mirror.rows.reduce((first, { atMs }) => Math.min(first, atMs), Infinity);
    this.alarm.set(firing.size < FIRING_MAX ? nextMs : Infinity);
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
  await add(tx, keys, withDataStored(tx, keys, overlap === 'skip' ? await withPlace(tx, keys, row) : row), dueMs);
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
