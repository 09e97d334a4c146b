import type { PipelineView } from '@synod/mapreduce';
import type { mapreduceV1 } from '@synod/messages';
import { bytesOf, placeText } from '../job';
import { earlierStagesOf, keptStagesOf, type PipelinePayloads, type StageSpec } from '../pipeline';
import { FINAL_STATES, NO_COUNTS, outcomeFields, outputText } from './job-view';

/** Counters that describe the output of a pipeline, and therefore leave out its scratch data. */
const OUTPUT_COUNTERS = ['output-lines', 'output-bytes'];

type Job = mapreduceV1.Job;

/**
 * Converts the state of a pipeline into the message for clients.
 * @param jobs message of each stage's job; undefined if the stage has not started
 */
export function pipelineMessage(view: PipelineView<PipelinePayloads>, jobs: readonly (Job | undefined)[]): Job {
  const { spec, outcome, owner } = view;
  const started = jobs.filter((job) => job !== undefined);
  const sum = (valueOf: (job: Job) => unknown, some = started): number => total(some.map(valueOf));
  const taskCounts = (kind: 'maps' | 'reduces') => sumFields(started.map((job) => job[kind] ?? {}));
  const own = spec.stages.map((stage, index) => stageStatus(stage, jobs[index]));
  const kept = keptStagesOf(spec).map(({ job: jobId, finished: { rows }, ...stage }) => ({
    ...stageStatus(stage, { jobId, state: 'JOB_STATE_SUCCEEDED', progress: 1 }),
    ...{ after: [], rows, kept: true },
  }));
  const stages = [...kept, ...own];
  const readers = jobs.flatMap((job, index) => (job !== undefined && own[index]!.inputs.length > 0 ? [job] : []));
  return {
    ...{ owner, stages },
    ...outcomeFields(outcome),
    jobId: view.pipeline,
    state: stateOf(view),
    program: spec.program.name,
    namespace: spec.settings.namespace ?? '',
    output: [...new Set(stages.flatMap(({ output }) => output || []))].join(', '),
    documents: sum((job) => job.documents, readers),
    inputBytes: sum((job) => job.inputBytes, readers),
    snapshotTs: spec.readTs ?? 0,
    maps: { total: 0, running: 0, completed: 0, failures: 0, ...taskCounts('maps') },
    reduces: { total: 0, running: 0, completed: 0, failures: 0, ...taskCounts('reduces') },
    mapsRerun: sum((job) => job.mapsRerun),
    counters: { ...NO_COUNTS, ...sumFields(spec.stages.map((stage, index) => countersOf(stage, jobs[index]))) },
    workers: workersOf(started),
    submittedAtMs: Math.round(view.submittedMs),
    elapsedMs: view.elapsedMs,
    progress: sum((job) => job.progress) / own.length,
    skipped: sum((job) => job.skipped),
    machineFaults: sum((job) => job.machineFaults),
    lastFault: started.findLast((job) => job.lastFault)?.lastFault ?? '',
    backups: sum((job) => job.backups),
  };
}

function stateOf({ outcome, phase, jobs }: PipelineView<PipelinePayloads>): mapreduceV1.JobState {
  if (outcome !== undefined) return FINAL_STATES[outcome.kind];
  if (jobs.every((job) => job?.outcome?.kind === 'succeeded')) return 'JOB_STATE_COMMITTING';
  return phase !== 'running' && jobs.every((job) => job === null) ? 'JOB_STATE_PLANNING' : 'JOB_STATE_MAPPING';
}

function stageStatus(stage: StageSpec, job: Job | undefined) {
  const { name, output, settings } = stage;
  return {
    name,
    after: earlierStagesOf(stage),
    inputs: [...new Set(Object.values(stage.inputs).flatMap(inputTexts))],
    output: output === undefined ? '' : outputText({ output, settings }),
    jobId: job?.jobId ?? '',
    state: job?.state ?? 'JOB_STATE_UNSPECIFIED',
    progress: job?.progress ?? 0,
    rows: job?.counters?.['output-lines'] ?? 0,
    elapsedMs: job?.elapsedMs ?? 0,
  } satisfies mapreduceV1.StageStatus;
}

function inputTexts(input: StageSpec['inputs'][string]): string[] {
  if (input.kind === 'stage') return [];
  if (input.kind === 'files') return [input.glob].flat();
  return [placeText(bytesOf(input.prefix))];
}

function countersOf({ output }: StageSpec, job: Job | undefined): object {
  const counters = Object.entries(job?.counters ?? {});
  return Object.fromEntries(counters.filter(([name]) => output !== undefined || !OUTPUT_COUNTERS.includes(name)));
}

function workersOf(jobs: readonly Job[]): mapreduceV1.JobWorker[] {
  const all = jobs.flatMap(({ workers = [] }) => workers);
  return [...new Set(all.map(({ nodeId = '' }) => nodeId))].map((nodeId) => ({
    ...sumFields(all.filter((worker) => worker.nodeId === nodeId).map(({ nodeId: _, ...counts }) => counts)),
    nodeId,
  }));
}

function sumFields(objects: readonly object[]): Record<string, number> {
  const sums = new Map<string, number>();
  for (const [name, value] of objects.flatMap((object) => Object.entries(object)))
    sums.set(name, total([sums.get(name), value]));
  return Object.fromEntries(sums);
}

function total(values: readonly unknown[]): number {
  return values.reduce<number>((sum, value) => sum + Number(value ?? 0), 0);
}
