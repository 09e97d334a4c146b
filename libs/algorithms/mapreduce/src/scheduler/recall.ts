import type { Job } from './job/job';
import type { Payloads } from './model';

/** Time after which a tiny task should have left the queue of its worker. */
const QUEUED_MS_MAX = 500;

/**
 * Takes back attempts that wait behind a slow attempt, if another worker has a free slot (invariant `no-task-waits-behind-a-stuck-one`).
 * A worker ignores the recall of an attempt that has started, so a recall never repeats work.
 */
export function recallQueued<P extends Payloads>(job: Job<P>): void {
  const { roster, effects, nowMs } = job.context;
  const { maps, reduces } = job.state;
  const overdue = [...maps.running.values(), ...reduces.running.values()].filter(({ worker, startedMs, firstSeen }) => {
    const holder = roster.connected.get(worker);
    const hasQueue = holder !== undefined && holder.busy.size > holder.slots;
    return hasQueue && firstSeen === undefined && nowMs - startedMs > QUEUED_MS_MAX;
  });
  if (overdue.length === 0) return;
  const eligible = job.penalties.eligible([...roster.connected.values()], nowMs);
  if (eligible.every(({ busy, slots }) => busy.size >= slots)) return;
  for (const { worker, id } of overdue) effects.emit({ kind: 'recall', worker, attempt: id });
}
