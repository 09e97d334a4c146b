import { type Guard, guardedService, type Permit } from '@synod/access';
import { jobRequestIdIn, type mapreduceV1, Namespace, serviceDefinition } from '@synod/messages';
import { type CallContext, type GrpcChannels, isProven, proveOwner, type ServiceHandlers } from '@synod/rpc';
import { type CalledMethod, callWithin, SynodError, Turnstile, type WaitPorts } from '@synod/runtime';
import type { Owner } from '@synod/service-kit';
import { Leader } from '../leader/leader';
import type { Master, RemoteLeader } from '../master';
import { either } from '../waiting';
import { JobRequests, type RequestParts } from './job-requests';
import { specIn } from './job-spec';

const SERVICE = 'synod.mapreduce.v1.MapReduce';
/** Time limit for a forwarded unary call. The client's own deadline usually ends the call sooner. */
const FORWARD_MS = 60_000;
/** Number of submissions that the leader prepares at a time. The others wait, and are dropped if their callers leave. */
const SUBMISSIONS_MAX = 8;

export interface ClientServiceParts extends RequestParts, WaitPorts {
  readonly master: Master;
  readonly guard: Guard;
  readonly owner?: Owner | undefined;
  /** Returns the address under which this master is registered. */
  readonly address: () => string;
  readonly channels: Pick<GrpcChannels, 'callUnary' | 'callServerStream'>;
}

/** Returns the gRPC service for clients. The leader answers each call. A standby master forwards the call to the leader. */
export function clientService(parts: ClientServiceParts): ServiceHandlers<typeof SERVICE> {
  const { master, guard, owner, channels } = parts;
  const methods = serviceDefinition(SERVICE);
  // Submissions share their writes to the journal, so fewer at a time would be no quicker.
  const submissions = new Turnstile(parts, { fixed: SUBMISSIONS_MAX });

  const isOwner = (context: CallContext): boolean =>
    owner !== undefined && isProven(owner.secret, parts.address(), context);

  /** Returns the metadata of a forwarded call. A standby vouches only for a caller who has proven the account. */
  function vouch<Request>(
    context: CallContext,
    { address }: RemoteLeader,
    method: CalledMethod<Request, unknown>,
    request: Request,
  ) {
    return proveOwner(address, method, request, owner !== undefined && isOwner(context) ? [owner.secret] : []);
  }

  async function route(context: CallContext, permit: Permit): Promise<JobRequests | RemoteLeader> {
    const { remainingMs, signal } = context;
    const strangerTo = owner?.isRequired === true && !isOwner(context) ? owner : undefined;
    const call = { ...callWithin(parts.clock, remainingMs * 1_000), signal };
    const leader = await master.findLeader(signal);
    if (leader instanceof Leader) return new JobRequests(parts, leader, submissions, permit, { ...call, strangerTo });
    if (permit.user === undefined && leader.reachable) return leader;
    // A standby cannot present the user's certificate, so the user must call the leader. So must any client if the link is broken.
    throw new SynodError('not-leader', `the master at ${leader.address} leads`, { hint: leader.address });
  }

  function unary<Request, Response, Answer>(
    method: CalledMethod<NoInfer<Request>, Response>,
    answer: (requests: JobRequests, request: Request) => Answer | Promise<Answer>,
    forwarded: (response: Response, leader: string) => Response = (response) => response,
  ) {
    return async (request: Request, context: CallContext, permit: Permit): Promise<Answer | Response> => {
      const to = await route(context, permit);
      if (to instanceof JobRequests) return answer(to, request);
      const { signal, unlink } = either(context.signal, to.ended);
      const deadlineMs = Math.min(FORWARD_MS, context.remainingMs);
      const metadata = vouch<Request>(context, to, method, request);
      const response = channels.callUnary(to.address, method, request, { deadlineMs, signal, metadata });
      return forwarded(await response.finally(unlink), to.address);
    };
  }

  function stream<Response, Answer>(
    method: CalledMethod<{ jobId: string }, Response>,
    answer: (requests: JobRequests, jobId: string) => AsyncIterable<Answer, void>,
  ) {
    return async function* (request: { jobId: string }, context: CallContext, permit: Permit) {
      const to = await route(context, permit);
      if (to instanceof JobRequests) return yield* answer(to, request.jobId);
      const { signal, unlink } = either(context.signal, to.ended);
      try {
        const metadata = vouch(context, to, method, request);
        yield* channels.callServerStream(to.address, method, request, { idempotent: true, signal, metadata });
      } finally {
        unlink();
      }
    };
  }

  const submit = unary(
    methods.SubmitJob,
    (to: JobRequests, request: mapreduceV1.SubmitJobRequest__Output) => to.submit(request),
    (response, leader) => ({ ...response, leader }),
  );

  const retry = unary(methods.RetryJob, (to: JobRequests, request: mapreduceV1.RetryJobRequest__Output) =>
    to.retry(request),
  );
  const list = unary(methods.ListJobs, (to: JobRequests, request: mapreduceV1.ListJobsRequest__Output) =>
    to.list(request),
  );

  // A standby does not forward the header of the namespace, so the master that was called applies it.
  return guardedService(guard, SERVICE, {
    SubmitJob: trusted((request, context, permit) => {
      const namespace = Namespace.ofCall(context);
      const requestId = jobRequestIdIn(namespace, request.requestId);
      return submit({ ...request, requestId, spec: request.spec && specIn(namespace, request.spec) }, context, permit);
    }),
    RetryJob: trusted((request, context, permit) =>
      retry({ ...request, requestId: jobRequestIdIn(Namespace.ofCall(context), request.requestId) }, context, permit),
    ),
    CancelJob: trusted(unary(methods.CancelJob, (to, request) => to.cancel(request))),
    GetJob: unary(methods.GetJob, (to, request) => to.get(request)),
    ListJobs: async (request, context, permit) => {
      const { name, isDefault } = Namespace.ofCall(context);
      const { jobs = [], ...page }: mapreduceV1.ListJobsResponse = await list(request, context, permit);
      return { ...page, jobs: jobs.filter(({ namespace }) => isDefault || namespace === name) };
    },
    CountRunningJobs: unary(methods.CountRunningJobs, (to, request) => to.countRunning(request)),
    GetJobLogs: stream(methods.GetJobLogs, (to, jobId) => to.logs(jobId)),
    WatchJob: stream(methods.WatchJob, (to, jobId) => to.watch(jobId)),
  });
}

/**
 * Wraps a handler so that it rejects unauthenticated calls from other machines. Without user accounts, a master trusts only local clients.
 */
function trusted<Request, Response>(
  handle: (request: Request, context: CallContext, permit: Permit) => Response,
): typeof handle {
  return (request, context, permit) => {
    if (permit.user !== undefined || isLoopbackPeer(context.peer)) return handle(request, context, permit);
    throw new SynodError(
      'permission-denied',
      'jobs are accepted over the loopback interface only; submit on the machine of the leading master, or use a secure cluster',
    );
  };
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
