import { parseAttemptId } from '../attempt-id';
import type { Payloads } from '../model';
import { SkipTally } from '../policies/skip-tally';
import {
  type JobPhase,
  type JobView,
  SKIPPED_LISTED_MAX,
  type TaskCounts,
  type TaskView,
  type WorkerView,
} from '../views';
import { shownCounters } from './absent-columns';
import type { Job } from './job';
import type { JobState } from './job-state';
import { estimateProgress } from './progress';
import type { Task, TaskTable } from './task-table';

export function jobView<P extends Payloads>(job: Job<P>): JobView<P> {
  const { state, context } = job;
  const { owner, spec, atMs } = state.submitted;
  const untilMs = state.stage.kind === 'releasing' ? state.stage.decidedMs : context.nowMs;
  return {
    job: state.id,
    owner,
    spec,
    phase: phaseOf(state),
    submittedMs: atMs,
    elapsedMs: Math.max(0, Math.round(untilMs - atMs)),
    inputBytes: sum(state.maps, (task) => task.inputBytes),
    ...(state.plan?.documents !== undefined && { documents: state.plan.documents }),
    ...estimateProgress(state, context.nowMs),
    maps: taskCounts(state, state.maps),
    reduces: taskCounts(state, state.reduces),
    reduceStarts: state.reduceStarts,
    mapsRerun: sum(state.maps, (task) => task.outputsLost),
    counters: shownCounters(state.counters),
    skippedCount: state.skippedCount,
    workers: job.running ? workerViews(job) : [],
    backupCount: job.backupCount,
    faultCount: job.faultCount,
    faults: [...job.faults],
  };
}

export function taskViews<P extends Payloads>(state: JobState<P>): TaskView[] {
  return [...state.maps.tasks, ...state.reduces.tasks].map((task) => {
    const { kind, index, attempts, outputsLost, completion } = task;
    const common = { kind, index, attempts, outputsLost, failures: task.blame?.errors ?? 0 };
    if (completion !== undefined && isCompleted(state, task))
      return { ...common, state: 'completed', attempt: completion.attempt, node: completion.node };
    const [attempt] = task.running;
    return {
      ...common,
      state: attempt === undefined ? 'idle' : 'running',
      attempt: attempt?.id ?? '',
      node: attempt?.node ?? '',
    };
  });
}

export function skippedRecords<P extends Payloads>({ maps, reduces }: JobState<P>): P['record'][] {
  const tasks = [...maps.tasks, ...reduces.tasks];
  const reported = tasks.flatMap(({ blame, completion }) => [...(blame?.skip ?? []), ...(completion?.skipped ?? [])]);
  return new SkipTally().firstOf(reported).slice(0, SKIPPED_LISTED_MAX);
}

function phaseOf<P extends Payloads>({ stage, maps }: JobState<P>): JobPhase {
  if (stage.kind !== 'running') return stage.kind;
  return maps.allDone ? 'reducing' : 'mapping';
}

/** Reports whether a task counts as completed. A map task whose output was lost counts as incomplete only while the job is running. */
function isCompleted<P extends Payloads>({ stage }: JobState<P>, task: Task<P>): boolean {
  return stage.kind === 'running' ? task.done : task.completion !== undefined;
}

function taskCounts<P extends Payloads>(state: JobState<P>, table: TaskTable<P>): TaskCounts {
  // The error that fails a job is recorded in the outcome, not in the task.
  const outcome = state.stage.kind === 'releasing' ? state.stage.outcome : undefined;
  const fatal =
    outcome?.kind === 'failed' && outcome.cause === 'user' ? parseAttemptId(outcome.attempt ?? '') : undefined;
  return {
    total: table.tasks.length,
    running: sum(table, (task) => Number(task.running.length > 0)),
    completed: sum(table, (task) => Number(isCompleted(state, task))),
    failures: sum(table, (task) => task.blame?.errors ?? 0) + Number(fatal?.kind === table.kind),
  };
}

function workerViews<P extends Payloads>({ state: { maps, reduces, shuffles }, context }: Job<P>): WorkerView[] {
  const runningOn = (table: TaskTable<P>, worker: string): number =>
    [...table.running.values()].filter((attempt) => attempt.worker === worker).length;
  return context.roster
    .names()
    .map(({ worker, node }) => ({
      node,
      runningMaps: runningOn(maps, worker),
      runningReduces: runningOn(reduces, worker),
      mapOutputs: shuffles ? (maps.doneBy.get(worker)?.size ?? 0) : 0,
    }))
    .filter((view) => view.runningMaps + view.runningReduces + view.mapOutputs > 0);
}

function sum<P extends Payloads>({ tasks }: TaskTable<P>, valueOf: (task: Task<P>) => number): number {
  return tasks.reduce((total, task) => total + valueOf(task), 0);
}
