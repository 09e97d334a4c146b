import type { JobOutcome, JobView, TaskView } from '@synod/mapreduce';
import { type mapreduceV1, Namespace } from '@synod/messages';
import { bytesOf, type JobPayloads, type JobSpec, placeText } from '../job';

/** Causes of job failure that the scheduler itself detects. All other causes are `SynodError` kinds. */
const TASK_CAUSES = ['user', 'input', 'nondeterministic', 'too-many-skips'];

/** Counters that every job shows. Workers report only the counters above 0. */
export const NO_COUNTS = Object.fromEntries(
  [
    ...['map-input-bytes', 'map-input-records', 'map-output-pairs', 'map-written-pairs', 'map-written-bytes', 'spills'],
    ...['shuffle-bytes', 'reduce-input-pairs', 'reduce-groups', 'output-lines', 'output-bytes'],
  ].map((name) => [name, 0]),
);

export const FINAL_STATES = {
  succeeded: 'JOB_STATE_SUCCEEDED',
  failed: 'JOB_STATE_FAILED',
  cancelled: 'JOB_STATE_CANCELLED',
} as const;
const TASK_STATES = {
  idle: 'TASK_STATE_IDLE',
  running: 'TASK_STATE_RUNNING',
  completed: 'TASK_STATE_COMPLETED',
} as const;

/** Converts the state of a job into the message for clients. */
export function jobMessage(view: JobView<JobPayloads>): mapreduceV1.Job {
  const { spec, outcome, owner, maps, reduces, mapsRerun, progress, counters, remainingMs } = view;
  const fault = view.faults.at(-1);
  return {
    ...{ owner, maps, reduces, mapsRerun, progress },
    counters: { ...NO_COUNTS, ...counters },
    jobId: view.job,
    state: stateOf(view),
    program: spec.program.name,
    namespace: spec.settings.namespace ?? '',
    output: outputText(spec),
    parent: spec.parent?.pipeline ?? '',
    ...outcomeFields(outcome),
    documents: view.documents ?? spec.documents,
    inputBytes: Math.round(view.inputBytes),
    snapshotTs: spec.readTs ?? 0,
    workers: view.workers.map(({ node, mapOutputs, ...running }) => ({
      nodeId: node,
      unfetchedMapOutputs: mapOutputs,
      ...running,
    })),
    submittedAtMs: Math.round(view.submittedMs),
    // The clock of an earlier leader may have been ahead.
    elapsedMs: Math.max(0, Math.round(view.elapsedMs)),
    ...(remainingMs !== undefined && { remainingMs: Math.round(remainingMs) }),
    skipped: view.skippedCount,
    machineFaults: view.faultCount,
    lastFault: fault === undefined ? '' : `${fault.node}: ${fault.reason}`,
    backups: view.backupCount,
  };
}

export function outcomeFields(outcome: JobOutcome<JobPayloads> | undefined): mapreduceV1.Job {
  return {
    reason: outcome !== undefined && 'reason' in outcome ? outcome.reason : '',
    ...(outcome?.kind === 'failed' && {
      failureKind: TASK_CAUSES.includes(outcome.cause) ? 'failed-precondition' : outcome.cause,
      badRecord: outcome.record ?? null,
    }),
  };
}

export function taskMessage({ kind, state, node, ...rest }: TaskView): mapreduceV1.Task {
  return {
    ...rest,
    kind: kind === 'map' ? 'TASK_KIND_MAP' : 'TASK_KIND_REDUCE',
    state: TASK_STATES[state],
    nodeId: node,
  };
}

function stateOf({ outcome, phase, maps, reduces }: JobView): mapreduceV1.JobState {
  if (outcome !== undefined) return FINAL_STATES[outcome.kind];
  if (phase === 'planning') return 'JOB_STATE_PLANNING';
  if (phase === 'committing' || (reduces.total > 0 && reduces.completed === reduces.total))
    return 'JOB_STATE_COMMITTING';
  // A failed or cancelled job shows its last phase until its resources are released.
  if (maps.completed < maps.total) return 'JOB_STATE_MAPPING';
  return reduces.total > 0 ? 'JOB_STATE_REDUCING' : 'JOB_STATE_COMMITTING';
}

export function outputText({ output, settings: { outputCollection } }: Pick<JobSpec, 'output' | 'settings'>): string {
  if (outputCollection !== undefined) return `collection:${Namespace.split(outputCollection.collection).name}`;
  return output.kind === 'folder' ? output.path : placeText(bytesOf(output.prefix));
}
