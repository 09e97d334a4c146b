import { partExtension } from '@synod/engine';
import type { AttemptId, JobId, SchedulerEvent } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { findFiles } from '../files/glob-walk';
import type { JobFolders } from '../files/job-folders';
import { OutputFolder } from '../files/output-folder';
import type { AcceptedJob, JobPayloads } from '../job';
import type { Term } from '../leadership/term';
import { type Plan, planFiles, planRows } from '../planning/job-plan';
import type { Ports } from '../ports';
import type { JobStore } from '../store/job-store';
import { isSystemError, isTransient, pause, RETRY_US } from '../waiting';
import type { JobTokens } from './job-tokens';

type Answer = Promise<SchedulerEvent<JobPayloads>>;

export interface ResourcePorts extends Ports {
  readonly store: JobStore;
  readonly folders: JobFolders;
}

/** Input, output, snapshot and token of a running job. Carries out the scheduler's effects `plan`, `commit` and `release`. */
export class JobResources {
  /** Error that keeps the master from going on with this job, until the next try succeeds. */
  obstacle: string | undefined;
  private readonly hold: { release(): void } | undefined;
  private readonly planning = new AbortController();
  private opening: Promise<unknown> | undefined;

  constructor(
    private readonly ports: ResourcePorts,
    private readonly id: JobId,
    private readonly job: AcceptedJob,
    private readonly term: Pick<Term, 'ended' | 'confirm'>,
  ) {
    this.hold = job.readTs === undefined ? undefined : ports.store.hold(BigInt(job.readTs));
  }

  /** Divides the input and opens the output. @param reserve throws if the journal has no room for the plan */
  async plan(slots: number, reserve: (plan: Plan) => void): Answer {
    const { id, job, ports } = this;
    const { signal } = this.planning;
    try {
      const plan = await this.persist(signal, () => this.divide(slots));
      await this.persist(signal, () => reserve(plan));
      if (job.output.kind === 'store')
        await (this.opening = this.persist(signal, () => ports.store.openOutput(id, job, () => this.term.confirm())));
      return { kind: 'planned', job: id, plan };
    } catch (error) {
      return { kind: 'plan-failed', job: id, ...failureOf(error) };
    }
  }

  async commit(parts: readonly AttemptId[]): Answer {
    const { id, job } = this;
    try {
      await this.persist(this.term.ended, () => this.folder()?.commit(parts, partExtension(job.settings)));
      return { kind: 'committed', job: id };
    } catch (error) {
      return { kind: 'commit-failed', job: id, ...failureOf(error) };
    }
  }

  async release(tokens: JobTokens): Answer {
    const { id, job, ports } = this;
    this.abandon();
    await Promise.allSettled([this.opening]); // An output that opened after its closing would stay open.
    try {
      await this.persist(this.term.ended, () => this.folder()?.release() ?? ports.store.closeOutput(id, job));
    } catch (error) {
      ports.log.warn('the output of a job could not be cleaned up', { job: id, error: failureOf(error).reason });
    }
    await tokens.revoke(id, job);
    return { kind: 'released', job: id };
  }

  /** Stops planning and renewing the snapshot. Leaves everything in place for the next leader. */
  abandon(): void {
    this.planning.abort(new SynodError('failed-precondition', 'the planning was stopped'));
    this.hold?.release();
  }

  private folder(): OutputFolder | undefined {
    const { output } = this.job;
    return output.kind === 'folder' ? new OutputFolder(output.path, this.id) : undefined;
  }

  private async divide(slots: number): Promise<Plan> {
    const { job, ports } = this;
    if (job.input.kind === 'store') return planRows(job, job.input.prefix, ports.store, slots);
    const files = await findFiles(job.input.glob, await ports.folders.checkFor(job.owner), this.planning.signal);
    return planFiles(job, files, slots, this.planning.signal);
  }

  /** Repeats an action after transient errors, because a fault of a machine must not fail a job. */
  private async persist<T>(signal: AbortSignal, action: () => T | Promise<T>): Promise<T> {
    while (!signal.aborted) {
      try {
        const result = await action();
        this.obstacle = undefined;
        return result;
      } catch (error) {
        if (!isTransient(error)) throw error;
        if (this.obstacle === undefined)
          this.ports.log.warn('a job has to wait', { job: this.id, error: error.message });
        this.obstacle = error.message;
        await pause(this.ports.timers, RETRY_US, signal);
      }
    }
    throw new SynodError('unavailable', 'this master no longer works on the job');
  }
}

/** Describes an expected error. Throws any other error again. */
function failureOf(error: unknown): { cause: string; reason: string } {
  if (error instanceof SynodError) return { cause: error.kind, reason: error.message };
  if (isSystemError(error)) return { cause: 'failed-precondition', reason: error.message };
  throw error;
}
