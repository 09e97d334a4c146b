import type { Permit } from '@synod/access';
import type { JobId, JobView } from '@synod/mapreduce';
import { collectionPrefix, type mapreduceV1, Namespace } from '@synod/messages';
import { type Call, prefixEnd, type Random, SynodError, type Turnstile } from '@synod/runtime';
import type { JobFolders } from '../files/job-folders';
import { bytesOf, inputPrefixes, type JobPayloads, type JobSpec } from '../job';
import { deposed } from '../journal/fenced-writer';
import type { Leader } from '../leader/leader';
import type { WorkerSessions } from '../workers/worker-sessions';
import { bundleOf, jobSpecOf } from './job-spec';
import { jobMessage, taskMessage } from './job-view';

const REQUEST_ID_LENGTH_MAX = 128;
/** Minimum time between two updates to a client that watches a job. */
const WATCH_INTERVAL_US = 100_000;
/**
 * Maximum number of update intervals without a message to a client that watches a job. After that, the client gets an update even if
 * nothing has changed, so that it can detect a frozen master.
 */
const QUIET_INTERVALS_MAX = 10;
/** Maximum time for which a cancel request waits for the job to stop. */
const CANCEL_US = 5_000_000;

type View = JobView<JobPayloads>;

export interface RequestParts {
  readonly nodeId: string;
  readonly random: Random;
  readonly folders: JobFolders;
  readonly sessions: WorkerSessions;
}

/** Handles one client call on the leading master, and enforces the caller's permissions. */
export class JobRequests {
  constructor(
    private readonly parts: RequestParts,
    private readonly leader: Leader,
    private readonly submissions: Turnstile,
    private readonly permit: Permit,
    private readonly call: Call & { readonly signal: AbortSignal },
  ) {}

  async submit({ requestId, spec }: mapreduceV1.SubmitJobRequest__Output): Promise<mapreduceV1.SubmitJobResponse> {
    const jobId = await this.start(() => {
      const bundle = bundleOf(spec?.user);
      return this.accept(requestId, jobSpecOf(spec, bundle), bundle);
    });
    return { jobId };
  }

  async retry({ requestId, jobId }: mapreduceV1.RetryJobRequest__Output): Promise<mapreduceV1.RetryJobResponse> {
    const { spec, outcome, owner } = await this.find(jobId);
    // The new job acts as the caller, so the code of another user would gain the caller's rights.
    if (this.permit.user !== undefined && owner !== this.permit.user.name)
      this.permit.deny('retry the job of another user');
    if (outcome === undefined || outcome.kind === 'succeeded') {
      const state = outcome === undefined ? 'is still running' : 'has succeeded';
      throw new SynodError(
        'failed-precondition',
        `job ${jobId} ${state}; only a failed or cancelled job can be retried`,
      );
    }
    const bundle = spec.program.kind === 'user' ? this.leader.bundles.get(spec.program.sha256) : undefined;
    if (spec.program.kind === 'user' && bundle === undefined) {
      throw new SynodError('failed-precondition', `the code of job ${jobId} is no longer kept; submit the job again`);
    }
    const writes = spec.output.kind === 'store' ? ', and writes all results again' : '';
    const repeats = `The new job runs the same code over the whole input as it is now${writes}.`;
    return { jobId: await this.start(() => this.accept(requestId, spec, bundle)), repeats };
  }

  async get(request: mapreduceV1.GetJobRequest__Output): Promise<mapreduceV1.GetJobResponse> {
    const { jobId, withTasks, withSkipped, withTimeline } = request;
    const { state, timelines } = this.leader;
    return {
      job: this.describe(await this.find(jobId)),
      tasks: withTasks ? state.tasks(jobId).map(taskMessage) : [],
      skipped: withSkipped ? [...state.skipped(jobId)] : [],
      timeline: (withTimeline ? timelines.of(jobId) : []).map((span) => ({
        ...span,
        startedMs: Math.round(span.startedMs),
        endedMs: Math.round(span.endedMs ?? this.leader.nowMs),
      })),
    };
  }

  list({ limit, fromMs }: mapreduceV1.ListJobsRequest__Output): mapreduceV1.ListJobsResponse {
    const msOf = (view: View): number => Math.round(view.submittedMs);
    const views = this.leader.state.views().filter((view) => this.sees(view) && msOf(view) >= Number(fromMs));
    const last = views[limit - 1];
    const page = last === undefined ? views : views.filter((view) => msOf(view) <= msOf(last));
    const next = views[page.length];
    return { jobs: page.map((view) => this.describe(view)), nextMs: next === undefined ? 0 : msOf(next) };
  }

  async countRunning(
    request: mapreduceV1.CountRunningJobsRequest__Output,
  ): Promise<mapreduceV1.CountRunningJobsResponse> {
    const namespace = Namespace.of(request.namespace, 'namespace');
    this.permit.checkKey('write', namespace.keys.bytes);
    await this.leader.term.confirm(); // A later leader may have accepted more jobs.
    const running = this.leader.state
      .views()
      .filter(({ outcome, spec }) => outcome === undefined && uses(spec, namespace));
    return { count: running.length, jobId: running.find((view) => this.sees(view))?.job ?? '' };
  }

  async cancel({ jobId }: mapreduceV1.CancelJobRequest__Output): Promise<mapreduceV1.CancelJobResponse> {
    const { user } = this.permit;
    await this.find(jobId);
    this.leader.cancel(jobId, user === undefined ? 'cancelled by a client' : `cancelled by user ${user.name}`);
    await this.leader.awaitEnd(jobId, CANCEL_US, this.call.signal);
    const view = await this.find(jobId);
    if (view.outcome !== undefined || view.phase === 'committing') return { job: this.describe(view) };
    throw new SynodError('outcome-unknown', `job ${jobId} has not ended yet; cancel the job again`);
  }

  /** Yields the state of a job until the job ends. */
  async *watch(jobId: JobId): AsyncGenerator<mapreduceV1.WatchJobResponse> {
    this.checkViewer(await this.find(jobId));
    let shown = '';
    for (let interval = 0; !this.call.signal.aborted; interval++) {
      const view = await this.find(jobId);
      const job = this.describe(view);
      const news = JSON.stringify({ ...job, elapsedMs: 0 });
      if (news !== shown || interval % QUIET_INTERVALS_MAX === 0) yield { job };
      if (view.outcome !== undefined) return;
      shown = news;
      await this.leader.awaitEnd(jobId, WATCH_INTERVAL_US, this.call.signal);
    }
  }

  async *logs(jobId: JobId): AsyncGenerator<mapreduceV1.GetJobLogsResponse> {
    this.checkViewer(await this.find(jobId));
    for await (const log of this.parts.sessions.logsOf(jobId)) yield { log };
    if (this.leader.term.ended.aborted) throw deposed(); // Some workers may not have answered.
  }

  /** Accepts a job in its turn. The wait for the job's plan comes afterwards, so that a slow store delays no other submission. */
  private async start(accept: () => Promise<JobId>): Promise<JobId> {
    const id = await this.submissions.run(this.call, accept);
    await this.leader.refuseEmptyInput(id, this.call);
    return id;
  }

  private async accept(requestId: string, spec: JobSpec, bundle: Buffer | undefined): Promise<JobId> {
    if (requestId.length > REQUEST_ID_LENGTH_MAX) {
      throw new SynodError('invalid-argument', `request_id is longer than ${REQUEST_ID_LENGTH_MAX} characters`);
    }
    const { permit, parts } = this;
    for (const prefix of inputPrefixes(spec)) permit.checkScan(prefix, prefixEnd(prefix) ?? Buffer.alloc(0));
    if (spec.output.kind === 'store') permit.checkKey('write', bytesOf(spec.output.prefix));
    // A write of a record reads the definition and the former record.
    const { outputCollection } = spec.settings;
    if (outputCollection !== undefined) permit.checkKey('read', collectionPrefix(outputCollection.collection));
    const owner = permit.user?.name ?? '';
    const checkPath = await parts.folders.checkFor(owner, permit.user && permit);
    return this.leader.submit(
      {
        spec,
        bundle,
        owner,
        checkPath,
        requestId: requestId || parts.random.bytes(16).toString('hex'),
      },
      this.call.signal,
    );
  }

  /** @throws {SynodError} `not-found`, with the same text for an unknown job and for a job that the caller may not see */
  private async find(jobId: JobId): Promise<View> {
    const view = this.leader.state.view(jobId);
    if (view !== undefined && this.sees(view)) return view;
    await this.leader.term.confirm(); // A later leader may know the job.
    throw new SynodError('not-found', `there is no job ${JSON.stringify(jobId)} among the running and recent jobs`, {
      reason: 'job-not-found',
    });
  }

  /** Makes a stream about the job of another user end with the right to operate. */
  private checkViewer({ owner }: View): void {
    if (owner !== this.permit.user?.name) this.permit.checkOperator('see the jobs of other users any more');
  }

  private sees({ owner }: View): boolean {
    const { user } = this.permit;
    return user === undefined || user.rights.operate || owner === user.name;
  }

  private describe(view: View): mapreduceV1.Job {
    const master = this.parts.nodeId;
    const lacksWorkers = (view.phase === 'mapping' || view.phase === 'reducing') && this.leader.slots === 0;
    const obstacle = this.leader.obstacleOf(view.job) ?? (lacksWorkers ? 'no worker is connected' : undefined);
    return {
      ...jobMessage(view),
      ...(view.phase === 'planning' && { documents: view.spec.documents || this.leader.filesListed(view.job) }),
      master,
      epoch: this.leader.term.epoch,
      ...(obstacle !== undefined && { lastFault: `${master}: ${obstacle}` }),
    };
  }
}

/** Reports whether a job runs in a namespace, or reaches it from the default namespace through the stored prefix of its output. */
function uses({ settings, output }: JobSpec, { name }: Namespace): boolean {
  if (settings.namespace === name) return true;
  const parts = ['keys', 'collections'] as const;
  return output.kind === 'store' && parts.some((part) => Namespace.ofKey(bytesOf(output.prefix), part).name === name);
}
