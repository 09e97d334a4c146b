import type { WorkerId } from '../../ids';

/** Time for which a worker gets no tasks of a job after a machine fault. Each consecutive fault doubles the time. */
const BACK_OFF = { firstMs: 50, maxMs: 5_000 };
/** Time for which a job avoids a worker after a failed fetch from that worker. Each further failure doubles the time. */
const AVOIDANCE = { firstMs: 1_000, maxMs: 3_600_000 };
/** Time for which a job uses only one end of a broken link. Each further failure doubles the time, so even long maps get done. */
const SEPARATION = { firstMs: 600_000, maxMs: Infinity };
/** A job avoids a worker that fails repeatedly for this many times as long as the failed attempt took. */
const WASTE_FACTOR = 10;

/** Time span of an attempt that has failed. */
export interface Failure {
  readonly startedMs: number;
  readonly nowMs: number;
}

/** Two workers, of which the first cannot fetch from the second. */
interface BrokenLink extends Penalty {
  readonly reducer: WorkerId;
  readonly holder: WorkerId;
}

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
   * Workers whose map outputs could not be fetched, or that fail slowly again and again. A successful map does not clear this penalty,
   * because the output may still be unreachable.
   */
  private readonly avoided = new Map<WorkerId, Penalty>();
  /**
   * Workers that could not open one of the job's files. Entries never expire, so the job tries a missing file on each worker in turn before
   * it fails.
   */
  private readonly withoutAccess = new Set<WorkerId>();

  /** Time of each worker's first machine fault since its last success. */
  private readonly faultySinceMs = new Map<WorkerId, number>();
  /** Time of the first failed fetch in which each worker took part, at either end. */
  private readonly fetchFailedMs = new Map<WorkerId, number>();
  private readonly brokenLinks = new Map<string, BrokenLink>();

  /**
   * Records a machine fault. A hung disk takes a minute to fail an attempt, so after the short pause alone, its worker would hold up one
   * task after another. A worker that fails again is therefore avoided for much longer than it took to fail (invariant
   * `slow-failures-are-avoided`).
   */
  faulted(worker: WorkerId, { startedMs, nowMs }: Failure): void {
    this.paused.set(worker, escalate(this.paused.get(worker), BACK_OFF, nowMs));
    if (!isRepeat(this.faultySinceMs, worker, { startedMs, nowMs })) return;
    const durationMs = Math.min(WASTE_FACTOR * (nowMs - startedMs), AVOIDANCE.maxMs);
    const untilMs = nowMs + durationMs;
    if (untilMs > (this.avoided.get(worker)?.untilMs ?? 0)) this.avoided.set(worker, { durationMs, untilMs });
  }

  pathFailed(worker: WorkerId, failure: Failure): void {
    this.withoutAccess.add(worker);
    this.faulted(worker, failure);
  }

  fetchFailed(worker: WorkerId, nowMs: number): void {
    this.waiting.set(worker, escalate(this.waiting.get(worker), BACK_OFF, nowMs));
  }

  /**
   * Records that a reducer could not fetch from the holder of a map output. One failure may be a brief fault. The link counts as broken if
   * one of its ends has been part of an earlier failure.
   */
  unreachable(holder: WorkerId, reducer: WorkerId, failure: Failure): void {
    const { nowMs } = failure;
    this.avoided.set(holder, escalate(this.avoided.get(holder), AVOIDANCE, nowMs));
    if (holder === reducer) return;
    const repeats = [holder, reducer].map((end) => isRepeat(this.fetchFailedMs, end, failure));
    if (!repeats.includes(true)) return;
    const key = JSON.stringify([reducer, holder]);
    this.brokenLinks.set(key, { ...escalate(this.brokenLinks.get(key), SEPARATION, nowMs), reducer, holder });
  }

  succeeded(worker: WorkerId): void {
    this.paused.delete(worker);
    this.waiting.delete(worker);
    this.faultySinceMs.delete(worker);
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
    const unpaused = candidates.filter((worker) => endOf(paused, worker) <= nowMs);
    const healthy = this.withoutBrokenLinks(unpaused, nowMs);
    const limitMs = Math.max(nowMs, Math.min(...healthy.map((worker) => endOf(avoided, worker))));
    return healthy.filter((worker) => endOf(avoided, worker) <= limitMs && endOf(waiting, worker) <= nowMs);
  }

  /**
   * Leaves out one end of each broken link (invariant `no-work-across-a-broken-link`), because every reduce fetches from every map. The
   * end with more broken links goes. If both have as many, the holder goes, because its outputs are lost already.
   */
  private withoutBrokenLinks<W extends { readonly worker: WorkerId }>(workers: W[], nowMs: number): W[] {
    if (this.brokenLinks.size === 0) return workers;
    const kept = new Set(workers.map(({ worker }) => worker));
    const joinsKept = ({ reducer, holder }: BrokenLink): boolean => kept.has(reducer) && kept.has(holder);
    const links = [...this.brokenLinks.values()].filter((link) => link.untilMs > nowMs && joinsKept(link));
    const counts = new Map<WorkerId, number>();
    const countOf = (end: WorkerId): number => counts.get(end) ?? 0;
    for (const { reducer, holder } of links) for (const end of [reducer, holder]) counts.set(end, countOf(end) + 1);
    for (const link of links) {
      if (joinsKept(link)) kept.delete(countOf(link.reducer) > countOf(link.holder) ? link.reducer : link.holder);
    }
    return workers.filter(({ worker }) => kept.has(worker));
  }
}

/**
 * Records the time of a worker's first failure, and reports whether a failed attempt started after it. Attempts that were running already
 * belong to the same incident.
 */
function isRepeat(firstMs: Map<WorkerId, number>, worker: WorkerId, { startedMs, nowMs }: Failure): boolean {
  const sinceMs = firstMs.get(worker);
  if (sinceMs === undefined) firstMs.set(worker, nowMs);
  return sinceMs !== undefined && sinceMs <= startedMs;
}

function escalate(last: Penalty | undefined, { firstMs, maxMs }: typeof BACK_OFF, nowMs: number): Penalty {
  // One incident often fails several attempts at once.
  if (last !== undefined && nowMs < last.untilMs) return last;
  const durationMs = last === undefined ? firstMs : Math.min(2 * last.durationMs, maxMs);
  return { durationMs, untilMs: nowMs + durationMs };
}
