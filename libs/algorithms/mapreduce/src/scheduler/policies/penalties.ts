import type { WorkerId } from '../../ids';

/** Time for which a worker gets no tasks of a job after a machine fault. Each consecutive fault doubles the time. */
const BACK_OFF = { firstMs: 50, maxMs: 5_000 };
/** Time for which a job avoids a worker after a failed fetch from that worker. Each further failure doubles the time. */
const AVOIDANCE = { firstMs: 1_000, maxMs: 3_600_000 };

interface Penalty {
  readonly durationMs: number;
  readonly untilMs: number;
}

/**
 * Tracks faulty workers, so that a job stops assigning tasks to them. Without penalties, a worker with a full disk would attract every
 * task, because its attempts fail quickly and free its slots.
 */
export class Penalties {
  private readonly paused = new Map<WorkerId, Penalty>();
  /** Workers whose reduce attempts failed to fetch a map output. These workers are probably healthy, but get no tasks for a while. */
  private readonly waiting = new Map<WorkerId, Penalty>();
  /**
   * Workers whose map outputs could not be fetched. A successful map does not clear this penalty, because the output may still be
   * unreachable.
   */
  private readonly avoided = new Map<WorkerId, Penalty>();
  /**
   * Workers that could not open one of the job's files. Entries never expire, so the job tries a missing file on each worker in turn before
   * it fails.
   */
  private readonly withoutAccess = new Set<WorkerId>();

  faulted(worker: WorkerId, nowMs: number): void {
    this.paused.set(worker, escalate(this.paused.get(worker), BACK_OFF, nowMs));
  }

  pathFailed(worker: WorkerId, nowMs: number): void {
    this.withoutAccess.add(worker);
    this.faulted(worker, nowMs);
  }

  fetchFailed(worker: WorkerId, nowMs: number): void {
    this.waiting.set(worker, escalate(this.waiting.get(worker), BACK_OFF, nowMs));
  }

  unreachable(worker: WorkerId, nowMs: number): void {
    this.avoided.set(worker, escalate(this.avoided.get(worker), AVOIDANCE, nowMs));
  }

  succeeded(worker: WorkerId): void {
    this.paused.delete(worker);
    this.waiting.delete(worker);
  }

  /** Returns the workers that have never failed to open a file of the job. */
  withAccess<W extends { readonly worker: WorkerId }>(workers: readonly W[]): readonly W[] {
    return workers.filter(({ worker }) => !this.withoutAccess.has(worker));
  }

  /**
   * Returns the workers that may get a task now. A worker is excluded for a while after a failed fetch of its map outputs.
   * If this would exclude all healthy workers, the one whose penalty expires first stays eligible.
   */
  eligible<W extends { readonly worker: WorkerId }>(workers: readonly W[], nowMs: number): readonly W[] {
    const { paused, waiting, avoided, withoutAccess } = this;
    if (paused.size + waiting.size + avoided.size + withoutAccess.size === 0) return workers;
    const endOf = (penalties: typeof paused, { worker }: W): number => penalties.get(worker)?.untilMs ?? 0;
    const withAccess = this.withAccess(workers);
    const candidates = withAccess.length > 0 ? withAccess : workers;
    // Waiting workers count as healthy. Otherwise, lost maps would return at once to the worker that nobody can reach.
    const healthy = candidates.filter((worker) => endOf(paused, worker) <= nowMs);
    const limitMs = Math.max(nowMs, Math.min(...healthy.map((worker) => endOf(avoided, worker))));
    return healthy.filter((worker) => endOf(avoided, worker) <= limitMs && endOf(waiting, worker) <= nowMs);
  }
}

function escalate(last: Penalty | undefined, { firstMs, maxMs }: typeof BACK_OFF, nowMs: number): Penalty {
  // One incident often fails several attempts at once.
  if (last !== undefined && nowMs < last.untilMs) return last;
  const durationMs = last === undefined ? firstMs : Math.min(2 * last.durationMs, maxMs);
  return { durationMs, untilMs: nowMs + durationMs };
}
