import type { Job } from './job/job';
import type { Payloads } from './model';

/** Maximum time that an attempt should wait in a worker's queue. After this time, the master may take the attempt back. */
const QUEUED_MS_MAX = 500;

/**
 * Recalls attempts that are queued on a worker behind a slow attempt (invariant `no-task-waits-behind-a-stuck-one`).
 * Does nothing unless a slot is free or another job is competing for slots.
 * The worker ignores the recall if it has already started the attempt, so no work is repeated.
 */
export function recallQueued<P extends Payloads>(job: Job<P>, jobs: Iterable<Job<P>>): void {
  const { roster, effects, nowMs } = job.context;
  const { maps, reduces } = job.state;
  const overdue = [...maps.running.values(), ...reduces.running.values()].filter(({ worker, startedMs, firstSeen }) => {
    const holder = roster.connected.get(worker);
    const hasQueue = holder !== undefined && holder.busy.size > holder.slots;
    return hasQueue && firstSeen === undefined && nowMs - startedMs > QUEUED_MS_MAX;
  });
  if (overdue.length === 0) return;
  const workers = [...roster.connected.values()];
  const hasFreeSlot = job.penalties.eligible(workers, nowMs).some(({ busy, slots }) => busy.size < slots);
  // A competing job takes each slot as soon as the slot is free. Recalled tasks take turns with that job, and do not queue again.
  const competes = (other: Job<P>): boolean =>
    other !== job && other.startable()?.nextIdle() !== undefined && other.eligible(workers).length > 0;
  if (!hasFreeSlot && ![...jobs].some(competes)) return;
  for (const { worker, id } of overdue) effects.emit({ kind: 'recall', worker, attempt: id });
}
