import type { AttemptId, JobId, WorkerId } from '../../ids';
import { parseAttemptId } from '../attempt-id';
import type { Registration } from '../events';
import type { WorkerName } from '../journal';
import type { Payloads } from '../model';
import type { Job } from './job';
import { complete, currentTask } from './reports';
import { completionOf, type Task } from './task-table';

/** Running attempts and map outputs of one job on one worker. */
export interface Holdings {
  readonly running: ReadonlySet<AttemptId>;
  readonly outputs: ReadonlySet<AttemptId>;
}

export const NO_HOLDINGS: Holdings = { running: new Set(), outputs: new Set() };

/** Returns a registering worker's attempts and map outputs, grouped by job. */
export function holdingsByJob(registration: Registration): Map<JobId, Holdings> {
  const empty = (): Record<keyof Holdings, Set<AttemptId>> => ({ running: new Set(), outputs: new Set() });
  const byJob = new Map(registration.jobs.map((job) => [job, empty()]));
  const reported = registration.reports.map(({ attempt }) => attempt);
  for (const [list, attempts] of [
    ['running', registration.running],
    ['outputs', registration.outputs],
    [undefined, reported],
  ] as const) {
    for (const attempt of attempts) {
      const job = parseAttemptId(attempt)?.job;
      if (job === undefined) continue;
      const holdings = byJob.get(job) ?? empty();
      byJob.set(job, holdings);
      if (list !== undefined) holdings[list].add(attempt);
    }
  }
  return byJob;
}

/**
 * Reschedules a job's attempts and map outputs that a worker should have but no longer has (Dean & Ghemawat, §3.3).
 * @returns the number of lost attempts and outputs
 */
export function rescheduleMissing<P extends Payloads>(job: Job<P>, worker: WorkerId, holdings: Holdings): number {
  const { maps, reduces, shuffles } = job.state;
  const attempts = [...maps.running.values(), ...reduces.running.values()].filter(
    (attempt) => attempt.worker === worker && !holdings.running.has(attempt.id),
  );
  for (const attempt of attempts) job.state.table(attempt.task.kind).drop(attempt);
  const held = shuffles ? [...(maps.doneBy.get(worker) ?? [])] : [];
  const lost = held.filter((map) => !holdings.outputs.has(completionOf(map).attempt));
  for (const map of lost) maps.loseOutput(map);
  return attempts.length + lost.length;
}

/**
 * Reschedules the map tasks whose outputs were lost under the previous master. The journal does not record such losses, so this function
 * infers them: an output is lost if its worker is gone, or if a later attempt of the same map task failed.
 */
export function rescheduleGivenUp<P extends Payloads>(job: Job<P>): void {
  const { maps, shuffles } = job.state;
  for (const map of shuffles ? maps.tasks.filter(({ done }) => done) : []) {
    const { worker, attempt } = completionOf(map);
    const failedLater = currentTask(job, attempt) === undefined;
    if (failedLater || !job.context.roster.has(worker)) maps.loseOutput(map);
  }
}

/** Takes over the useful attempts and map outputs of a worker (invariant `finished-work-is-kept`). Stops the worker's other attempts. */
export function adopt<P extends Payloads>(job: Job<P>, { worker, node }: WorkerName, holdings: Holdings): void {
  const { effects, nowMs } = job.context;
  for (const output of holdings.outputs) {
    const map = currentTask(job, output);
    if (job.running && map?.completion?.attempt === output && !map.done) complete(job, map, map.completion);
  }
  for (const id of holdings.running) {
    const task = currentTask(job, id);
    if (task?.running.some((attempt) => attempt.id === id) === true) continue;
    if (task === undefined || task.done || !hasRoom(job, task)) effects.emit({ kind: 'stop', worker, attempt: id });
    else
      job.state
        .table(task.kind)
        .start({ id, task, worker, node, ahead: 0, startedMs: nowMs, adopted: true, fraction: 0 });
  }
}

/** Reports whether the plan allows one more attempt at a task. */
function hasRoom<P extends Payloads>({ state: { plan, maps } }: Job<P>, task: Task<P>): boolean {
  if (task.kind === 'map' && maps.running.size >= (plan?.mapsRunningMax ?? Infinity)) return false;
  return task.running.length === 0 || plan?.backups[task.kind] === true;
}
