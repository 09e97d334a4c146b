import { escapeName, type Namespace, unescapeName, SCHEDULES_PREFIX } from '@synod/messages';
import { QueueKeys } from '@synod/queues';
import { SynodError } from '@synod/runtime';
import type { CallOptions } from '../api/options';
import type { Schedule, ScheduleOptions } from '../api/queues';
import { checkFields, checkObject, checkText, invalid, wrong } from '../arguments';
import { timeOf } from '../store/time';
import { DueTimes } from './due-times';
import { checkName, ID_BYTES_MAX, keysOf } from './names';
import { payloadOf, requireTags } from './payloads';
import type { Store, StoreTransaction } from './ports';
import { decodeSchedule, encodeSchedule, enqueueDue, enqueueRun, isDue, type ScheduleRow } from './scheduler';
import type { Shared } from './shared';

/** The name of a job's queue adds `JOB_QUEUE` to the name of its schedule. */
export const NAME_BYTES_MAX = 90;
const JOB_QUEUE = 'job:';
/** One transaction may enqueue the data a hundred times. */
export const DATA_BYTES_MAX = 65_536;
/** Lead of the cluster's time that several elections in a row can cause. */
const AHEAD_MS_MAX = 60_000;
const FIELDS = ['cron', 'timeZone', 'missed', 'overlap', 'signal', 'timeoutMs'];

export type ScheduledJob = Extract<ScheduleOptions, { job: unknown }>['job'];

/** Checked arguments of `Queues.schedule`. */
export interface Definition {
  readonly keys: QueueKeys;
  readonly times: DueTimes;
  readonly row: Omit<ScheduleRow, 'nextAtMs'>;
  readonly job: ScheduledJob | undefined;
}

/** Checks a schedule. Unknown fields are refused, because a misspelt time zone would run it at other times. */
export function definitionOf(name: unknown, options: unknown, namespace: Namespace): Definition {
  checkName(name, 'the name of the schedule', NAME_BYTES_MAX);
  checkObject(options, 'the schedule');
  const { cron, timeZone = 'UTC', missed = 'latest', overlap = 'allow', queue, job, group } = options;
  if ((queue === undefined) === (job === undefined)) throw invalid('the schedule needs one of queue and job');
  checkFields(options, 'the schedule', [...FIELDS, ...(job === undefined ? ['queue', 'data', 'group'] : ['job'])]);
  const times = new DueTimes(cron, timeZone);
  if (missed !== 'latest' && missed !== 'all') throw wrong(missed, 'missed', '"latest" or "all"');
  if (overlap !== 'allow' && overlap !== 'skip') throw wrong(overlap, 'overlap', '"allow" or "skip"');
  if (group !== undefined) checkName(group, 'group', ID_BYTES_MAX);
  if (job !== undefined) {
    checkObject(job, 'job');
    checkText(job['program'], 'job.program');
  }
  const data = payloadOf(job === undefined ? (options['data'] ?? null) : { program: job['program'] }, DATA_BYTES_MAX);
  return {
    keys: keysOf(job === undefined ? queue : JOB_QUEUE + name, namespace),
    times,
    row: {
      name,
      cron: cron as string,
      timeZone: timeZone as string,
      missed,
      overlap: overlap === 'skip' ? overlap : undefined,
      group,
      data,
    },
    job: job && ({ ...job } as ScheduledJob),
  };
}

/**
 * Stores a schedule with its queue, so that a worker needs no right outside its queue. If its times change, the runs that are due by the
 * old times are enqueued first.
 * @param limits returns the signal and the time that the call has left
 */
export async function saveSchedule(
  shared: Shared,
  definition: Definition,
  limits: () => CallOptions,
): Promise<Schedule> {
  await requireTags(shared.store, definition.row.data, limits);
  for (;;) {
    const saved = await shared.store.transaction((tx) => save(tx, shared, definition, limits), limits());
    if (hasSameTimes(saved, definition.row)) return scheduleOf(saved, definition.keys.queue);
  }
}

/** Returns the row that it has written. The row keeps the old times while more runs are due than one transaction enqueues. */
async function save(
  tx: StoreTransaction,
  shared: Shared,
  { keys, times, row }: Definition,
  limits: () => CallOptions,
): Promise<ScheduleRow> {
  const { name } = row;
  const { namespace } = keys;
  const queue = await tx.get(pointerOf(namespace, name));
  if (queue !== undefined && queue !== keys.queue) throw nameTaken(name, queue);
  const oldValue = queue === undefined ? undefined : await tx.get(keys.schedule(name));
  const old = decodeSchedule(oldValue);
  let saved: ScheduleRow = { ...row, nextAtMs: old?.nextAtMs, lastId: row.overlap && old?.lastId };
  if (old === undefined || !hasSameTimes(old, row)) {
    const nextAtMs = times.after(timeOf(tx.timestamp));
    if (nextAtMs === undefined) throw invalid(`cron ${JSON.stringify(row.cron)} is never due`);
    checkFirstRun(shared.store, times);
    if (old !== undefined && isDue(old, tx))
      saved = await enqueueDue(
        tx,
        shared,
        keys,
        {
          ...saved,
          cron: old.cron,
          timeZone: old.timeZone,
          missed: old.missed,
        },
        limits,
      );
    if (!isDue(saved, tx)) saved = { ...row, nextAtMs, lastId: saved.lastId };
  }
  if (oldValue !== encodeSchedule(saved)) {
    tx.put(pointerOf(namespace, name), keys.queue);
    tx.put(keys.schedule(name), encodeSchedule(saved));
  }
  return saved;
}

/** Refuses new times while the cluster's time is so far ahead that their first run would be left out, or be early. */
function checkFirstRun({ futureTimes }: Store, times: Definition['times']): void {
  const { clusterMs, majorityMs } = futureTimes.present();
  const firstMs = clusterMs - majorityMs > AHEAD_MS_MAX ? times.after(majorityMs) : undefined;
  if (firstMs !== undefined) futureTimes.check(firstMs, 'the first due time', 'enqueue messages with delays');
}

function nameTaken(name: string, queue: string): SynodError {
  const problem = `the schedule ${JSON.stringify(name)} belongs to the queue ${JSON.stringify(queue)}`;
  return new SynodError('already-exists', `${problem}; choose another name, or call unschedule first to move it`);
}

function hasSameTimes(a: Definition['row'], b: Definition['row']): boolean {
  return a.cron === b.cron && a.timeZone === b.timeZone;
}

/** Enqueues a run with the present as its due time, and returns its id. */
export function triggerSchedule(shared: Shared, name: unknown, options: CallOptions): Promise<string> {
  checkName(name, 'the name of the schedule', NAME_BYTES_MAX);
  const { namespace } = shared.store;
  return shared.store.transaction(async (tx) => {
    const queue = await tx.get(pointerOf(namespace, name));
    const keys = queue === undefined ? undefined : new QueueKeys(queue, namespace);
    const schedule = keys && decodeSchedule(await tx.get(keys.schedule(name)));
    if (keys === undefined || schedule === undefined)
      throw new SynodError('not-found', `there is no schedule ${JSON.stringify(name)}`);
    const id = await enqueueRun(tx, shared, keys, schedule, timeOf(tx.timestamp));
    if (schedule.overlap === 'skip') tx.put(keys.schedule(name), encodeSchedule({ ...schedule, lastId: id }));
    return id;
  }, options);
}

export function deleteSchedule(store: Store, name: unknown, options: CallOptions): Promise<boolean> {
  checkName(name, 'the name of the schedule', NAME_BYTES_MAX);
  const { namespace } = store;
  return store.transaction(async (tx) => {
    const queue = await tx.get(pointerOf(namespace, name));
    if (queue === undefined) return false;
    tx.delete(pointerOf(namespace, name));
    tx.delete(new QueueKeys(queue, namespace).schedule(name));
    return true;
  }, options);
}

export function listSchedules(store: Store, options: CallOptions): Promise<Schedule[]> {
  const { namespace } = store;
  const pointers = pointerOf(namespace, '');
  return store.snapshot(async (now) => {
    const read = async ({ key, value: queue }: { key: string; value: string }): Promise<Schedule[]> => {
      const name = unescapeName(key.slice(pointers.length));
      const row = decodeSchedule(await now.get(new QueueKeys(queue, namespace).schedule(name)));
      return row === undefined ? [] : [scheduleOf(row, queue)];
    };
    return (await Promise.all((await now.entries(pointers).toArray()).map(read))).flat();
  }, options);
}

function pointerOf(namespace: Namespace, name: string): string {
  return namespace.keys.text + SCHEDULES_PREFIX + escapeName(name);
}

function scheduleOf({ name, cron, timeZone, missed, overlap, nextAtMs }: ScheduleRow, queue: string): Schedule {
  return { name, cron, timeZone, missed, overlap: overlap ?? 'allow', queue, nextAtMs };
}
