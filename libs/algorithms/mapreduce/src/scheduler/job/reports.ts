import { invariant, unreachable } from '@synod/invariant';
import type { AttemptId } from '../../ids';
import { compareRanks, parseAttemptId } from '../attempt-id';
import type { Completion, WorkerName } from '../journal';
import type { AttemptReport, AttemptResult, Payloads } from '../model';
import { packSizes } from '../policies/partition-sizes';
import type { Failure } from '../policies/penalties';
import { blameAfterError, SKIP_LIST_MAX } from '../policies/user-errors';
import { SKIPPED_LISTED_MAX } from '../views';
import type { Job } from './job';
import type { Task } from './task-table';

/** Applies an attempt's final report to a running job. Also handles duplicate reports, and attempts assigned by an earlier master. */
export function applyReport<P extends Payloads>(job: Job<P>, from: WorkerName, report: AttemptReport<P>): void {
  const task = currentTask(job, report.attempt);
  if (task === undefined) return;
  const { nowMs } = job.context;
  const table = job.state.table(task.kind);
  const attempt = table.running.get(report.attempt);
  if (attempt !== undefined) table.drop(attempt);
  if (report.kind === 'finished') {
    if (attempt?.adopted === false)
      table.pace.record(task.inputBytes, (nowMs - attempt.startedMs) / (1 + attempt.ahead));
    return finish(job, task, from, report);
  }
  if (task.done) return;
  const failure = { startedMs: attempt?.startedMs ?? nowMs, nowMs };
  switch (report.kind) {
    case 'user-error':
      return blameUser(job, task, report);
    case 'input-error':
      return job.decide({ kind: 'failed', cause: 'input', reason: report.reason, attempt: report.attempt });
    case 'path-error':
      return blamePath(job, from, report, failure);
    case 'machine-fault':
      job.penalties.faulted(from.worker, failure);
      return job.noteFault(from.node, report.reason);
    case 'fetch-failed':
      job.penalties.fetchFailed(from.worker, nowMs);
      for (const source of report.sources) loseSource(job, source, from, failure);
      return job.noteFault(from.node, `cannot fetch from ${holdersOf(job, report.sources)}: ${report.reason}`);
    case 'stopped':
      return;
    default:
      return unreachable(report);
  }
}

/**
 * Returns the task that an attempt belongs to, or undefined if the attempt is obsolete. An error in user code makes all of the task's
 * attempts so far obsolete.
 */
export function currentTask<P extends Payloads>(job: Job<P>, attempt: AttemptId): Task<P> | undefined {
  const name = parseAttemptId(attempt);
  if (name === undefined) return undefined;
  const task = job.state.table(name.kind).tasks[name.index];
  return task?.blame !== undefined && compareRanks(name, task.blame.obsolete) <= 0 ? undefined : task;
}

/** Accepts an attempt's result as the result of its task, and stops the task's other attempts. */
export function complete<P extends Payloads>(job: Job<P>, task: Task<P>, completion: Completion<P>): void {
  job.record({ kind: 'completed', job: job.state.id, task: task.kind, index: task.index, completion });
  stopAttempts(job, task);
  job.proceed();
}

/**
 * Deletes a map output, unless it is its task's accepted result. Ignores attempts that write the job's final output; their unused files are
 * deleted later, together with the staging folder.
 */
export function discardIfUnused<P extends Payloads>(job: Job<P>, { worker }: WorkerName, attempt: AttemptId): void {
  const name = parseAttemptId(attempt);
  if (!job.state.shuffles || name?.kind !== 'map') return;
  const { effects } = job.context;
  effects.whenDurable(() => {
    const task = job.state.maps.tasks[name.index];
    if (task?.done !== true || task.completion?.attempt !== attempt) effects.emit({ kind: 'discard', worker, attempt });
    else invariant(currentTask(job, attempt) === task, 'obsolete-outputs-stay-lost', () => attempt);
  });
}

function finish<P extends Payloads>(
  job: Job<P>,
  task: Task<P>,
  { worker, node }: WorkerName,
  { attempt, result }: { readonly attempt: AttemptId; readonly result: AttemptResult<P> },
): void {
  const { plan, shuffles } = job.state;
  const earlier = task.completion;
  if (earlier?.attempt === attempt) return;
  job.penalties.succeeded(worker);
  const feedsReduces = shuffles && task.kind === 'map';
  const differs =
    earlier !== undefined && earlier.digest !== result.digest && earlier.digest !== '' && result.digest !== '';
  // Reduces may have read the earlier output. A mix of both outputs would match no sequential run (Dean & Ghemawat, §3.3).
  if (feedsReduces && plan?.deterministic === true && differs) {
    const split = job.context.describeSplit(plan.input, task.index);
    const advice =
      earlier.skippedCount + result.skippedCount > 0
        ? `they skipped ${earlier.skippedCount} and ${result.skippedCount} records; retry temporary errors inside map`
        : 'remove clocks, random numbers and shared state from map';
    const reason = `map is not deterministic: two attempts at ${split} gave different output; ${advice}, or set \`deterministic: false\``;
    return job.decide({ kind: 'failed', cause: 'nondeterministic', reason, attempt });
  }
  if (task.done) return;
  complete(job, task, {
    attempt,
    worker,
    node,
    counters: result.counters,
    digest: result.digest === '' ? (earlier?.digest ?? '') : result.digest,
    sizes: feedsReduces ? packSizes(result.outputBytes) : '',
    skippedCount: result.skippedCount,
    skipped: listable(job, task, result.skipped),
    attempts: Math.max(1, task.attempts),
    outputsLost: task.outputsLost,
  });
}

/** Returns the skipped records for which the job's list has room. A record that is listed already needs none. */
function listable<P extends Payloads>(
  { state }: Job<P>,
  task: Task<P>,
  skipped: readonly P['record'][],
): P['record'][] {
  const replaced = task.completion?.skipped.filter((record) => !state.skips.has(record)) ?? [];
  const room = SKIPPED_LISTED_MAX - state.skippedListed + replaced.length;
  const known = skipped.filter((record) => state.skips.has(record));
  return [...known, ...skipped.filter((record) => !state.skips.has(record)).slice(0, Math.max(0, room))];
}

function blameUser<P extends Payloads>(
  job: Job<P>,
  task: Task<P>,
  { attempt, record, reason }: AttemptReport<P> & { kind: 'user-error' },
): void {
  const { epoch, counter } = job.context;
  const skipsMax = job.state.plan?.skipsMax ?? 0;
  const blame = blameAfterError(task.blame, { record, skipsMax, obsolete: { epoch, counter } });
  if (blame === undefined) {
    const history =
      task.blame?.skip.length === SKIP_LIST_MAX
        ? `crashed on more than ${SKIP_LIST_MAX} records`
        : `failed ${(task.blame?.errors ?? 0) + 1} times`;
    return job.decide({
      kind: 'failed',
      cause: 'user',
      reason: `${task.kind} task ${task.index} ${history}: ${reason}`,
      attempt,
      record,
    });
  }
  job.record({ kind: 'blamed', job: job.state.id, task: task.kind, index: task.index, blame });
  stopAttempts(job, task);
  job.proceed();
}

/** Handles a worker's failure to open a job's files: gives the job's tasks to other workers. Fails the job if no other worker is left. */
function blamePath<P extends Payloads>(
  job: Job<P>,
  from: WorkerName,
  { attempt, reason }: AttemptReport<P> & { kind: 'path-error' },
  failure: Failure,
): void {
  const { roster } = job.context;
  job.penalties.pathFailed(from.worker, failure);
  // Workers that may still reconnect count too, because the faulty worker may be the first to reach a new master.
  if (job.penalties.withAccess(roster.names()).length > 0) job.noteFault(from.node, reason);
  else job.decide({ kind: 'failed', cause: 'input', reason, attempt });
}

/**
 * Returns the names of the nodes that hold the given map outputs, for use in messages. The reduce task itself knows only the nodes' network
 * addresses.
 */
function holdersOf<P extends Payloads>(job: Job<P>, sources: readonly AttemptId[]): string {
  const nodes = sources.flatMap((source) => {
    const completion = currentTask(job, source)?.completion;
    return completion?.attempt === source ? completion.node : [];
  });
  return nodes.length === 0 ? 'a lost worker' : [...new Set(nodes)].join(', ');
}

/** Marks a map output as lost after a reduce task failed to fetch it, so that the map task runs again. */
function loseSource<P extends Payloads>(job: Job<P>, source: AttemptId, reducer: WorkerName, failure: Failure): void {
  const map = currentTask(job, source);
  if (map?.kind !== 'map' || !map.done || map.completion?.attempt !== source) return;
  job.state.maps.loseOutput(map);
  job.penalties.unreachable(map.completion.worker, reducer.worker, failure);
  discardIfUnused(job, map.completion, source);
}

function stopAttempts<P extends Payloads>(job: Job<P>, task: Task<P>): void {
  for (const attempt of task.running) {
    job.state.table(task.kind).drop(attempt);
    job.context.effects.emit({ kind: 'stop', worker: attempt.worker, attempt: attempt.id });
  }
}
