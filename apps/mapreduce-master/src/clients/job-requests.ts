import type { Permit } from '@synod/access';
import type { JobId } from '@synod/mapreduce';
import { collectionPrefix, type mapreduceV1, Namespace } from '@synod/messages';
import { type Call, prefixEnd, type Random, SynodError, type Turnstile } from '@synod/runtime';
import type { Owner } from '@synod/service-kit';
import type { JobFolders } from '../files/job-folders';
import { bytesOf, inputPrefixes, type JobSpec, type RequestIdentity } from '../job';
import { deposed } from '../journal/fenced-writer';
import type { Submission } from '../leader/admission';
import type { Leader } from '../leader/leader';
import { digestOf } from '../leader/request-ids';
import {
  checkReplacedOutputs,
  checkSharedOutputs,
  GUARDED,
  mergeAndReplace,
  merging,
  replacing,
  storeOutputsOf,
} from '../outputs';
import {
  cancelRefused,
  checkRoot,
  hasCode,
  HIDDEN_RECORD,
  isPrivate,
  logsRefused,
  startRefused,
  withoutDetails,
} from './private-jobs';
import { allStagesOf, isPipeline, keptStagesOf, type Part, partsOf, type PipelineSpec } from '../pipeline';
import type { WorkerSessions } from '../workers/worker-sessions';
import { idOf, JobDirectory, jobsOf, parentOf, submittedViews, type View } from './job-directory';
import { bundleOf, jobSpecOf } from './job-spec';
import { outputText, taskMessage } from './job-view';
import { pipelineSpecOf } from './pipeline-spec';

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
/** Maximum number of attempts in the time line of a pipeline, as in that of a job. */
const TIMELINE_SPANS_MAX = 2_000;

export interface RequestParts {
  readonly nodeId: string;
  readonly random: Random;
  readonly folders: JobFolders;
  readonly sessions: WorkerSessions;
  /** Value of `--code-from-users`. */
  readonly codeFromUsers: boolean;
}

interface ClientCall extends Call {
  readonly signal: AbortSignal;
  /** Account that runs the cluster, if the caller must prove to be that account and has not. */
  readonly strangerTo: Owner | undefined;
}

/** Handles one client call on the leading master, and enforces the caller's permissions. */
export class JobRequests {
  private readonly directory: JobDirectory;

  constructor(
    private readonly parts: RequestParts,
    private readonly leader: Leader,
    private readonly submissions: Turnstile,
    private readonly permit: Permit,
    private readonly call: ClientCall,
  ) {
    this.directory = new JobDirectory(leader, parts.nodeId);
  }

  async submit(request: mapreduceV1.SubmitJobRequest__Output): Promise<mapreduceV1.SubmitJobResponse> {
    const { requestId, fingerprint, spec: given } = request;
    if (fingerprint.length > REQUEST_ID_LENGTH_MAX)
      throw new SynodError('invalid-argument', `fingerprint is longer than ${REQUEST_ID_LENGTH_MAX} characters`);
    const jobId = await this.start(() => {
      const bundle = bundleOf(given?.user);
      const spec = given?.stages.length ? pipelineSpecOf(given, bundle) : jobSpecOf(given, bundle);
      return this.accept({ requestId, digest: digestOf(spec), fingerprint: fingerprint || undefined }, spec, bundle);
    });
    return { jobId };
  }

  async retry(request: mapreduceV1.RetryJobRequest__Output): Promise<mapreduceV1.RetryJobResponse> {
    const { requestId, merge, replacingJobId } = request;
    const jobId = replacingJobId ?? request.jobId;
    const replace = replacingJobId !== undefined;
    if (merge && replace) throw mergeAndReplace();
    const view = await this.find(jobId);
    const { spec, outcome, owner } = view;
    // The new job acts as the caller, so the code of another user would gain the caller's rights.
    if (this.permit.user !== undefined && owner !== this.permit.user.name)
      this.permit.deny('retry the job of another user');
    const parent = parentOf(view);
    if (parent !== undefined)
      throw new SynodError('failed-precondition', `job ${jobId} is a stage of a pipeline; retry ${parent} instead`);
    if (outcome === undefined || outcome.kind === 'succeeded') {
      const state = outcome === undefined ? 'is still running' : 'has succeeded';
      throw new SynodError(
        'failed-precondition',
        `job ${jobId} ${state}; only a failed or cancelled job can be retried`,
      );
    }
    const bundle = spec.program.kind === 'user' ? this.leader.lifecycle.bundles.get(spec.program.sha256) : undefined;
    if (spec.program.kind === 'user' && bundle === undefined) {
      throw new SynodError('failed-precondition', `the code of job ${jobId} is no longer kept; submit the job again`);
    }
    const identity = {
      requestId,
      digest: digestOf({ retry: jobId, ...(merge && { merge }), ...(replace && { replace }) }),
    };
    const whole = isPipeline(spec)
      ? { program: spec.program, settings: spec.settings, stages: allStagesOf(spec) }
      : spec;
    const chosen = merge ? merging(whole) : replace ? replacing(whole) : whole;
    const failed = 'pipeline' in view ? view : undefined;
    const id = await this.start(() => this.accept({ ...identity, failed }, chosen, bundle));
    return { jobId: id, repeats: repeatsOf(this.directory.view(id)?.spec ?? chosen) };
  }

  async get(request: mapreduceV1.GetJobRequest__Output): Promise<mapreduceV1.GetJobResponse> {
    const { jobId, withTasks, withSkipped, withTimeline } = request;
    const { state, timelines } = this.leader;
    const view = await this.find(jobId);
    const spans = withTimeline ? jobsOf(view).flatMap((job) => timelines.of(job)) : [];
    return {
      job: this.describe(view),
      tasks: withTasks ? jobsOf(view).flatMap((job) => state.tasks(job).map(taskMessage)) : [],
      skipped: withSkipped
        ? this.directory.skipped(view).map((record) => (this.hides(view) ? HIDDEN_RECORD : record))
        : [],
      timeline: spans
        .sort((a, b) => a.startedMs - b.startedMs)
        .slice(-TIMELINE_SPANS_MAX)
        .map((span) => ({
          ...span,
          startedMs: Math.round(span.startedMs),
          endedMs: Math.round(span.endedMs ?? this.leader.nowMs),
        })),
    };
  }

  list({ limit, fromMs }: mapreduceV1.ListJobsRequest__Output): mapreduceV1.ListJobsResponse {
    const msOf = (view: View): number => Math.round(view.submittedMs);
    const views = submittedViews(this.leader).filter((view) => this.sees(view) && msOf(view) >= Number(fromMs));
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
    const running = submittedViews(this.leader).filter(
      ({ outcome, spec }) => outcome === undefined && partsOf(spec).some((part) => uses(part, namespace)),
    );
    const oldest = running.find((view) => this.sees(view));
    return { count: running.length, jobId: oldest === undefined ? '' : idOf(oldest) };
  }

  async cancel({ jobId }: mapreduceV1.CancelJobRequest__Output): Promise<mapreduceV1.CancelJobResponse> {
    const { user } = this.permit;
    const found = await this.find(jobId);
    const { strangerTo } = this.call;
    if (strangerTo !== undefined && isPrivate(found.spec)) throw cancelRefused(strangerTo);
    // A pipeline cannot succeed without one of its stages.
    const whole = (found.outcome === undefined ? parentOf(found) : undefined) ?? jobId;
    this.leader.cancel(whole, user === undefined ? 'cancelled by a client' : `cancelled by user ${user.name}`);
    await this.leader.awaitEnd(whole, CANCEL_US, this.call.signal);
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
      const news = JSON.stringify(job, (field, value: unknown) => (field === 'elapsedMs' ? 0 : value));
      if (news !== shown || interval % QUIET_INTERVALS_MAX === 0) yield { job };
      if (view.outcome !== undefined) return;
      shown = news;
      await this.leader.awaitEnd(jobId, WATCH_INTERVAL_US, this.call.signal);
    }
  }

  async *logs(jobId: JobId): AsyncGenerator<mapreduceV1.GetJobLogsResponse> {
    const view = await this.find(jobId);
    this.checkViewer(view);
    if (this.hides(view)) throw logsRefused();
    for (const job of jobsOf(view)) for await (const log of this.parts.sessions.logsOf(job)) yield { log };
    if (this.leader.term.ended.aborted) throw deposed(); // Some workers may not have answered.
  }

  /** Accepts a job in its turn. The wait for the job's plan comes afterwards, so that a slow store delays no other submission. */
  private async start(accept: () => Promise<JobId>): Promise<JobId> {
    const id = await this.submissions.run(this.call, accept);
    await this.leader.refuseMistake(id, this.call);
    return id;
  }

  private async accept(
    request: RequestIdentity & Pick<Submission, 'failed'>,
    spec: JobSpec | PipelineSpec,
    bundle: Buffer | undefined,
  ): Promise<JobId> {
    const { requestId } = request;
    if (requestId.length > REQUEST_ID_LENGTH_MAX) {
      throw new SynodError('invalid-argument', `request_id is longer than ${REQUEST_ID_LENGTH_MAX} characters`);
    }
    const { permit, parts } = this;
    if (this.call.strangerTo !== undefined && isPrivate(spec)) throw startRefused(this.call.strangerTo);
    if (hasCode(spec) && !parts.codeFromUsers) checkRoot(permit);
    checkSharedOutputs(spec);
    checkReplacedOutputs(spec);
    for (const part of partsOf(spec)) this.checkKeys(part);
    // The job reads a new output, to see that it replaces nothing. It reads a replaced one to find the old rows.
    for (const { prefix, isExclusive } of storeOutputsOf(spec, GUARDED))
      if (isExclusive) permit.checkScan(prefix, prefixEnd(prefix) ?? Buffer.alloc(0));
    const owner = permit.user?.name ?? '';
    const checkPath = await parts.folders.checkFor(owner, permit.user && permit);
    return this.leader.submit(
      {
        ...request,
        spec,
        bundle,
        owner,
        checkPath,
        requestId: requestId || parts.random.bytes(16).toString('hex'),
      },
      this.call.signal,
    );
  }

  private checkKeys(part: Part): void {
    const { permit } = this;
    for (const prefix of inputPrefixes(part)) permit.checkScan(prefix, prefixEnd(prefix) ?? Buffer.alloc(0));
    if (part.output?.kind === 'store') permit.checkKey('write', bytesOf(part.output.prefix));
    // A write of a record reads the definition and the former record.
    const { outputCollection } = part.settings;
    if (outputCollection !== undefined) permit.checkKey('read', collectionPrefix(outputCollection.collection));
  }

  /** @throws {SynodError} `not-found`, with the same text for an unknown job and for a job that the caller may not see */
  private async find(jobId: JobId): Promise<View> {
    const view = this.directory.view(jobId);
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

  private describe(view: View): mapreduceV1.Job {
    const job = this.directory.describe(view);
    return this.hides(view) ? withoutDetails(job) : job;
  }

  /** Reports whether the caller may not see the logs, errors and skipped records of a job, which may quote its input. */
  private hides({ spec, owner }: View): boolean {
    const { user } = this.permit;
    if (user !== undefined) return owner !== user.name && !user.rights.allows('read', Buffer.alloc(0));
    return this.call.strangerTo !== undefined && isPrivate(spec);
  }

  private sees({ owner }: View): boolean {
    const { user } = this.permit;
    return user === undefined || user.rights.operate || owner === user.name;
  }
}

/** Returns the sentence that says which work a retry repeats. */
function repeatsOf(spec: JobSpec | PipelineSpec): string {
  const kept = isPipeline(spec)
    ? keptStagesOf(spec).map(({ output, settings }) => outputText({ output: output!, settings }))
    : [];
  if (kept.length > 0)
    return `The new pipeline keeps ${kept.join(', ')} from an earlier run, and writes the other outputs from the input as it is now.`;
  const writes = partsOf(spec).some(({ output }) => output?.kind === 'store') ? ', and writes all results again' : '';
  const what = isPipeline(spec) ? 'pipeline runs all stages with' : 'job runs';
  return `The new ${what} the same code over the whole input as it is now${writes}.`;
}

/** Reports whether a job runs in a namespace. A job from the journal of 0.5.0 may also reach it through the stored prefix of its output. */
function uses({ settings, output }: Part, { name }: Namespace): boolean {
  if (settings.namespace === name) return true;
  const parts = ['keys', 'collections'] as const;
  return output?.kind === 'store' && parts.some((part) => Namespace.ofKey(bytesOf(output.prefix), part).name === name);
}
