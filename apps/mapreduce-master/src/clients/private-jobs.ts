// A job with code or files acts with the rights of the cluster's account. Only that account may start or stop it, and see what it has read.
// In a secure cluster, the job folders confine the files, and only root may send code.
import { type Permit, Rights } from '@synod/access';
import type { mapreduceV1 } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { Owner } from '@synod/service-kit';
import { NO_COUNTS } from './job-view';
import { type JobSpec, sourcesOf } from '../job';
import { isPipeline, type PipelineSpec } from '../pipeline';

const HIDDEN =
  'the details may quote the input; with users, only the submitter and operators with --read-all see them; without, only the account that runs the cluster: as that account, use "synod mr", or the address of the console that was printed at its start';

export function hasCode(spec: JobSpec | PipelineSpec): boolean {
  return isPipeline(spec) || spec.program.kind === 'user' || spec.settings.stage !== undefined;
}

/** Refuses the code of a user without the role root. It could read the keys and data of the nodes that share the worker's account. */
export function checkRoot(permit: Permit): void {
  if (permit.user === undefined || permit.user.rights === Rights.ALL) return;
  permit.deny(
    'run code, a pipeline or SQL on the workers',
    'only users with the role root may, because code can read the files of its worker; to admit all users with --jobs, give the workers an account of their own, and start the masters with --code-from-users (SYNOD_CODE_FROM_USERS=true)',
  );
}

/** Reports whether a job is more than a built-in program from the store into the store. */
export function isPrivate(spec: JobSpec | PipelineSpec): boolean {
  if (isPipeline(spec) || hasCode(spec)) return true;
  return spec.output.kind !== 'store' || sourcesOf(spec).some(({ input }) => input.kind !== 'store');
}

export function startRefused({ secret }: Owner): SynodError {
  return new SynodError(
    'permission-denied',
    `a cluster without users takes code, and jobs on files, only from the account that runs it; submit as that account with "synod mr" or an SDK of release 0.6.0 or later, or set SYNOD_SECRET_FILE to a copy of ${secret.file}; other clients sign the call, see "Code and files" in docs/develop/grpc.md`,
  );
}

export function cancelRefused({ secret }: Owner): SynodError {
  return new SynodError(
    'permission-denied',
    `only the account that runs the cluster may cancel code, or a job on files; as that account, use "synod mr cancel", or the address of the console that was printed at its start; or set SYNOD_SECRET_FILE to a copy of ${secret.file}`,
  );
}

export function logsRefused(): SynodError {
  return new SynodError('permission-denied', HIDDEN);
}

/** Returns the state of a job without the texts that may quote its input. */
export function withoutDetails(job: mapreduceV1.Job): mapreduceV1.Job {
  const counters = Object.entries(job.counters ?? {}).filter(([name]) => Object.hasOwn(NO_COUNTS, name));
  return {
    ...job,
    counters: Object.fromEntries(counters),
    badRecord: null,
    ...(job.state === 'JOB_STATE_FAILED' && { reason: HIDDEN }),
    ...(job.lastFault && { lastFault: HIDDEN }),
  };
}

export const HIDDEN_RECORD: mapreduceV1.BadRecord = { message: HIDDEN };
