import { stagingFolderOf } from '@synod/engine';
import { invariant } from '@synod/invariant';
import type { Assignment, AttemptReport, Scheduler, WorkerEffect } from '@synod/mapreduce';
import type { mapreduceV1 } from '@synod/messages';
import type { JobFolders } from '../files/job-folders';
import { type AcceptedJob, BUILT_IN_PROGRAMS, type JobPayloads, rewriteOf } from '../job';
import type { MasterMessage } from './session-protocol';

type Jobs = Pick<Scheduler<JobPayloads>, 'spec' | 'plan'>;

/**
 * Converts a scheduler effect into a message for a worker.
 * @param traceparent trace context of the attempt, if the job is traced
 */
export function messageOf(
  effect: WorkerEffect<JobPayloads>,
  jobs: Jobs,
  folders: JobFolders,
  traceparent?: string,
): MasterMessage {
  switch (effect.kind) {
    case 'assign-map': {
      const { common, job, plan, outputFile } = assignmentOf(effect, jobs, folders, traceparent);
      const lookups = job.settings.lookups === true && { lookupTs: job.readTs ?? 0 };
      const { splits, boundaries } = plan.input;
      const output = plan.partitions === 0 ? { outputFile } : { boundaries: [...boundaries] };
      return { runMap: { ...common, ...splits[effect.index], ...lookups, ...output } };
    }
    case 'assign-reduce': {
      const { common, outputFile } = assignmentOf(effect, jobs, folders, traceparent);
      const { start: partition, end: partitionEnd } = effect.partitions;
      const sources = effect.sources.map(({ address, attempts }) => ({ address, attempts: [...attempts] }));
      return { runReduce: { ...common, partition, partitionEnd, sources, outputFile } };
    }
    case 'stop':
    case 'recall':
    case 'acknowledge':
    case 'discard':
      return { [effect.kind]: { attempt: effect.attempt } };
    case 'forget-job':
      return { forgetJob: { jobId: effect.job } };
  }
}

/** Converts a worker's report for the scheduler. */
export function reportOf(report: mapreduceV1.AttemptReport__Output): AttemptReport<JobPayloads> {
  const { attempt, finished, userError, inputError, pathError, machineFault, fetchFailed } = report;
  if (finished) {
    const counters = Object.fromEntries(
      Object.entries(finished.counters).map(([name, value]) => [name, Number(value)]),
    );
    return {
      attempt,
      kind: 'finished',
      result: { ...finished, counters, outputBytes: finished.outputBytes.map(Number) },
    };
  }
  if (userError) {
    const { reason, record } = userError;
    return { attempt, kind: 'user-error', reason, record: record === null || record.id === '' ? undefined : record };
  }
  if (inputError) return { attempt, kind: 'input-error', reason: inputError.reason };
  if (pathError) return { attempt, kind: 'path-error', reason: pathError.reason };
  if (machineFault) return { attempt, kind: 'machine-fault', reason: machineFault.reason };
  if (fetchFailed) return { attempt, kind: 'fetch-failed', reason: fetchFailed.reason, sources: fetchFailed.sources };
  return { attempt, kind: 'stopped' };
}

function assignmentOf(
  { job: jobId, attempt, careful, skip }: Assignment<JobPayloads>,
  jobs: Jobs,
  folders: JobFolders,
  traceparent?: string,
) {
  const [job, plan] = [jobs.spec(jobId), jobs.plan(jobId)];
  invariant(job !== undefined && plan !== undefined, 'effects-name-running-jobs', () => attempt);
  const program = {
    jobId,
    partitions: plan.partitions,
    ...programOf(job, folders),
    ...(traceparent && { traceparent }),
  };
  const outputFile = job.output.kind === 'folder' ? `${stagingFolderOf(job.output.path, jobId)}/${attempt}` : '';
  return { common: { attempt, program, careful, skip: skip.map(({ id }) => id) }, job, plan, outputFile };
}

function programOf(job: AcceptedJob, folders: JobFolders): mapreduceV1.JobProgram {
  const { program, output, settings, token = '' } = job;
  const { open, closed, own } = folders.allowedForJob(job);
  return {
    ...(program.kind === 'user'
      ? { bundleSha256: Buffer.from(program.sha256, 'hex') }
      : { builtIn: BUILT_IN_PROGRAMS[program.name] }),
    token,
    folders: { open: [...open], closed: [...closed], own: [...own] },
    settings: JSON.stringify({ ...settings, rewrite: rewriteOf(job) }),
    storeOutput: output.kind === 'store' ? { prefix: output.prefix } : null,
  };
}
