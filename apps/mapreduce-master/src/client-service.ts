import path from 'node:path';
import { type Guard, guardedService, type Permit } from '@synod/access';
import type { mapreduceV1 } from '@synod/messages';
import type { WorkerId } from '@synod/mapreduce';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { type Clock, prefixEnd, SynodError } from '@synod/runtime';
import type { Job } from './job';
import type { JobFolders } from './job-folders';
import { type JobSpec, jobSpecOf } from './job-spec';
import { jobView, taskViews } from './job-view';
import type { MasterNode } from './master-node';

const SERVICE = 'synod.mapreduce.v1.MapReduce';
const REQUEST_ID_LENGTH_MAX = 128;
/** Minimum time between two progress updates to a client that watches a job. */
const WATCH_INTERVAL_MS = 100;

/** Callers that may see and cancel jobs. `visibleTo` decides which jobs. */
const VIEWERS = ['submitter', 'operator'] as const;

export interface ClientServiceParts {
  readonly node: MasterNode;
  readonly clock: Clock;
  readonly guard: Guard;
  readonly folders: JobFolders;
}

/** Returns the gRPC service for clients. The service checks rights, passes requests to the node, and encodes the answers. */
export function clientService({ node, clock, guard, folders }: ClientServiceParts): ServiceHandlers<typeof SERVICE> {
  const nodeOf = (worker: WorkerId): string => worker.slice(0, worker.lastIndexOf('#'));
  const view = (job: Job): mapreduceV1.Job => jobView(job, clock.monotonicUs(), nodeOf);
  return guardedService(guard, SERVICE, {
    SubmitJob: {
      admits: ['submitter'],
      async handle({ requestId, spec }, context, permit) {
        refuseRemoteStranger(context, permit);
        if (requestId.length > REQUEST_ID_LENGTH_MAX) {
          throw new SynodError('invalid-argument', `request_id is longer than ${REQUEST_ID_LENGTH_MAX} characters`);
        }
        const job = await node.submit(requestId, await authorize(jobSpecOf(spec), permit, folders));
        return { jobId: job.id };
      },
    },
    GetJob: {
      admits: VIEWERS,
      handle({ jobId, withTasks }, _, permit) {
        const job = node.find(jobId, visibleTo(permit));
        return { job: view(job), tasks: withTasks ? taskViews(job, nodeOf) : [] };
      },
    },
    WatchJob: {
      admits: VIEWERS,
      async *handle({ jobId }, context, permit) {
        const { signal } = context;
        const job = node.find(jobId, visibleTo(permit));
        while (job.outcome === undefined && !signal.aborted) {
          const change = job.nextChange(signal);
          yield { job: view(job) };
          await change;
          await pause(WATCH_INTERVAL_MS);
          const renewed = await guard.admit(context, `${SERVICE}/WatchJob`, VIEWERS);
          if (!visibleTo(renewed)(job)) renewed.deny('watch the jobs of other users any more');
        }
        yield { job: view(job) };
      },
    },
    CancelJob: {
      admits: VIEWERS,
      handle({ jobId }, context, permit) {
        refuseRemoteStranger(context, permit);
        const job = node.find(jobId, visibleTo(permit));
        node.cancel(job, permit.user && `cancelled by user ${permit.user.name}`);
        return { job: view(job) };
      },
    },
    ListJobs: {
      admits: VIEWERS,
      handle: (_, __, permit) => ({ jobs: node.all().filter(visibleTo(permit)).map(view) }),
    },
  });
}

/** Checks a job's output and store input against the caller's rights, and adds the owner. Input files are checked during planning. */
async function authorize(spec: JobSpec, permit: Permit, folders: JobFolders): Promise<JobSpec> {
  if (permit.user === undefined) return spec;
  const { name } = permit.user;
  const { input, output } = spec;
  if (input.kind === 'store') permit.checkScan(input.prefix, prefixEnd(input.prefix) ?? Buffer.alloc(0));
  const checkPath = await folders.checkFor(name, permit);
  // The staging folder lies beside the output, so the parent folder must be allowed too.
  for (const folder of [output, path.dirname(output)]) await checkPath(Buffer.from(folder));
  return { ...spec, owner: { name, checkPath } };
}

function visibleTo({ user }: Permit): (job: Job) => boolean {
  return (job) => user === undefined || user.rights.operate || job.spec.owner?.name === user.name;
}

/** Rejects unidentified calls from other machines. A master without users trusts only local clients. */
function refuseRemoteStranger({ peer }: CallContext, { user }: Permit): void {
  if (user !== undefined || isLoopbackPeer(peer)) return;
  throw new SynodError(
    'permission-denied',
    'jobs are accepted over the loopback interface only; submit on the machine of the master, or use a secure cluster',
  );
}

/**
 * Reports whether a client runs on the same machine as the master.
 * @param peer address in gRPC's form, such as `127.0.0.1:50000`, `[::1]:50000` or `::ffff:127.0.0.1:50000`
 */
export function isLoopbackPeer(peer: string): boolean {
  const host = peer
    .slice(0, Math.max(0, peer.lastIndexOf(':')))
    .replace(/^\[|\]$/g, '')
    .replace(/^::ffff:/i, '');
  return host === '::1' || /^127(\.\d{1,3}){3}$/.test(host);
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
