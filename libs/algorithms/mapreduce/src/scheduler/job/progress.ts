import type { Payloads } from '../model';
import type { JobState } from './job-state';
import type { Attempt, TaskTable } from './task-table';

/**
 * Estimates a job's progress and remaining time. Progress is measured in bytes read by tasks. During the map phase, the size of the reduce
 * input is extrapolated from the finished map tasks. The remaining time is based on the current speed, so earlier queueing delays do not
 * distort it.
 */
export function estimateProgress<P extends Payloads>(
  state: JobState<P>,
  nowMs: number,
): { progress: number; remainingMs: number | undefined } {
  const maps = workOf(state.maps, nowMs);
  const reduces = workOf(state.reduces, nowMs);
  const shuffledBytes = state.partitionBytes.reduce((sum, bytes) => sum + bytes, 0);
  const reduceBytes = reduces.total > 0 ? reduces.total : (shuffledBytes * maps.total) / Math.max(1, maps.done);
  const total = maps.total + reduceBytes;
  const processed = maps.done + maps.partial + reduces.done + reduces.partial;
  // Right after a takeover, only the average speed since the submission is known.
  const tookOver = [...state.maps.running.values(), ...state.reduces.running.values()].some(({ adopted }) => adopted);
  const fallback = tookOver ? processed / Math.max(1, nowMs - state.submitted.atMs) : 0;
  const bytesPerMs = maps.bytesPerMs + reduces.bytesPerMs || fallback;
  return {
    progress: total === 0 ? 0 : processed / total,
    remainingMs: bytesPerMs > 0 ? Math.round((total - processed) / bytesPerMs) : undefined,
  };
}

function workOf<P extends Payloads>(
  { tasks, pace }: TaskTable<P>,
  nowMs: number,
): Record<'total' | 'done' | 'partial' | 'bytesPerMs', number> {
  const work = { total: 0, done: 0, partial: 0, bytesPerMs: 0 };
  for (const { inputBytes, done, running } of tasks) {
    const bytes = Math.max(1, inputBytes);
    work.total += bytes;
    if (done) work.done += bytes;
    if (running.length === 0) continue;
    const foremost = running.reduce((a, b) => (b.fraction > a.fraction ? b : a));
    work.partial += foremost.fraction * bytes;
    work.bytesPerMs += bytes / Math.max(1, projectedMs(foremost, nowMs) ?? pace.expectedMs(bytes));
  }
  return work;
}

/** Estimates the total duration of an attempt from its speed so far. Returns undefined if this master has seen no progress yet. */
function projectedMs({ fraction, startedMs, adopted, firstSeen }: Attempt, nowMs: number): number | undefined {
  const since = adopted ? firstSeen : { fraction: 0, atMs: startedMs };
  return since !== undefined && fraction > since.fraction
    ? (nowMs - since.atMs) / (fraction - since.fraction)
    : undefined;
}
