import { invariant } from '@synod/invariant';
import type { AttemptId, JobId, WorkerId } from '../ids';
import { formatAttemptId } from './attempt-id';
import type { MapSource } from './events';
import type { Context, Job } from './job/job';
import type { Task } from './job/task-table';
import type { Payloads } from './model';
import type { FairQueue } from './policies/fair-queue';
import { hasData } from './policies/partition-sizes';
import { backupsMax, isStraggler } from './policies/stragglers';
import type { Worker } from './roster';

/**
 * Limit on the total expected duration of the tasks queued for one busy worker slot. Queueing lets the master send tiny tasks in batches,
 * instead of waiting one round trip per task.
 */
const QUEUE_MS = 90;
/** Maximum number of task attempts that may wait for one busy worker slot. */
export const QUEUED_MAX = 31;
/**
 * Maximum number of map outputs and jobs that the scheduler examines in one step. The remaining work is left to the next step, so a huge
 * job never stalls the master.
 */
const STEP_WORK_MAX = 100_000;
/**
 * Limit on pending journal writes. At the limit, the master stops assigning tasks. This bounds its memory while the journal is unreachable.
 */
export const BACKLOG_MAX = 4_096;

/** Assigns idle tasks to the least loaded workers, sharing the slots fairly between jobs. */
export function fillSlots<P extends Payloads>(
  jobs: ReadonlyMap<JobId, Job<P>>,
  queue: FairQueue,
  { roster, effects }: Context<P>,
): void {
  if (effects.backlog >= BACKLOG_MAX) return;
  const workers = [...roster.connected.values()];
  for (let work = 0; work < STEP_WORK_MAX; work += jobs.size) {
    const idlest = leastLoaded(workers);
    if (idlest === undefined) return;
    const offers = new Map<Job<P>, { task: Task<P>; worker: Worker }>();
    for (const job of jobs.values()) {
      const table = job.startable();
      const task = table?.nextIdle();
      if (table === undefined || task === undefined) continue;
      const eligible = job.eligible(workers);
      const worker = eligible === workers ? idlest : leastLoaded(eligible);
      if (worker !== undefined) offers.set(job, { task, worker });
      // Competing jobs get only free slots. Most steps of a busy cluster end here, however many jobs wait.
      if (offers.size > 1 && loadOf(idlest) >= 1) return;
    }
    // Tasks may queue only if no other job waits. Otherwise a job of tiny tasks would never leave a slot free.
    const contested = offers.size > 1;
    for (const [job, { task, worker }] of offers) {
      const expectedMs = job.state.table(task.kind).pace.expectedMs(task.inputBytes);
      const queuedMax = contested ? 0 : Math.min(QUEUED_MAX, Math.floor(QUEUE_MS / expectedMs));
      if (loadOf(worker) >= 1 + queuedMax) offers.delete(job);
    }
    const job = offers.size === 0 ? undefined : queue.next(offers.keys(), jobs.values());
    const offer = job && offers.get(job);
    if (job === undefined || offer === undefined) return;
    assign(job, offer.task, offer.worker);
    if (offer.task.kind === 'reduce') work += job.state.maps.tasks.length;
  }
}

/** Starts a backup attempt for one straggler of a job, if the job has no idle task and another worker has a free slot. */
export function backUpStraggler<P extends Payloads>(job: Job<P>): void {
  const { roster, nowMs } = job.context;
  const table = job.startable();
  if (table === undefined || job.state.plan?.backups[table.kind] !== true || table.nextIdle() !== undefined) return;
  const attempts = [...table.running.values()];
  const backups = attempts.filter((attempt) => attempt !== attempt.task.running[0]);
  if (backups.length >= backupsMax(attempts.length)) return;
  for (const { task, worker: slow, startedMs, fraction } of attempts) {
    // Careful mode is slow on every worker.
    if (task.running.length > 1 || task.blame?.next === 'careful') continue;
    if (!isStraggler(nowMs - startedMs, fraction, table.pace.expectedMs(task.inputBytes))) continue;
    const eligible = job.eligible([...roster.connected.values()]);
    const worker = leastLoaded(eligible.filter((other) => other.worker !== slow));
    if (worker === undefined || loadOf(worker) >= 1) continue;
    job.backupCount++;
    return assign(job, task, worker);
  }
}

function assign<P extends Payloads>(job: Job<P>, task: Task<P>, { worker, node, busy, slots }: Worker): void {
  const { context, state } = job;
  const { kind, index, blame } = task;
  context.counter++;
  const id = formatAttemptId({ job: state.id, kind, index, epoch: context.epoch, counter: context.counter });
  const ahead = Math.floor(busy.size / slots);
  state.table(kind).start({ id, task, worker, node, ahead, startedMs: context.nowMs, adopted: false, fraction: 0 });
  busy.add(id);
  job.involved.add(worker);
  const assignment = {
    worker,
    job: state.id,
    attempt: id,
    index,
    careful: blame?.next === 'careful',
    skip: blame?.skip ?? [],
  };
  if (kind === 'map') return context.effects.emit({ kind: 'assign-map', ...assignment });
  const start = state.reduceStarts[index] ?? 0;
  const end = state.reduceStarts[index + 1] ?? state.partitionBytes.length;
  context.effects.emit({
    kind: 'assign-reduce',
    ...assignment,
    partitions: { start, end },
    sources: sourcesOf(job, start, end),
  });
}

/** Lists the map outputs that have data in a range of partitions. */
function sourcesOf<P extends Payloads>({ state, context }: Job<P>, start: number, end: number): MapSource[] {
  const byWorker = new Map<WorkerId, AttemptId[]>();
  for (const { done, completion } of state.maps.tasks) {
    invariant(done && completion !== undefined, 'reduce-after-all-maps');
    if (!hasData(completion.sizes, start, end)) continue;
    const attempts = byWorker.get(completion.worker);
    if (attempts === undefined) byWorker.set(completion.worker, [completion.attempt]);
    else attempts.push(completion.attempt);
  }
  return [...byWorker].map(([worker, attempts]) => {
    const address = context.roster.connected.get(worker)?.address;
    invariant(address !== undefined, 'committed-map-outputs-are-on-live-workers', () => worker);
    return { address, attempts };
  });
}

function loadOf({ busy, slots }: Worker): number {
  return slots === 0 ? Infinity : busy.size / slots;
}

function leastLoaded(workers: readonly Worker[]): Worker | undefined {
  let best: Worker | undefined;
  for (const worker of workers) if (best === undefined || loadOf(worker) < loadOf(best)) best = worker;
  return best;
}
