import { type AllFiles, confinedFiles, isS3 } from '@synod/files';
import { jobOutput, type FileOutput } from '@synod/engine';
import type { AttemptId, JobId, SchedulerEvent } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import type { JobFolders } from '../files/job-folders';
import type { AcceptedJob, JobPayloads } from '../job';
import type { Term } from '../leadership/term';
import { findInputs, type FoundInput, type Plan, planJob } from '../planning/job-plan';
import type { Ports } from '../ports';
import type { JobStore } from '../store/job-store';
import { pause, sharedController } from '../waiting';
import { jobError } from './job-error';
import type { JobTokens } from './job-tokens';
import { isPassingAtTheEnd, Retries } from './retries';
import type { StoreTurns } from './store-turns';

type Answer = Promise<SchedulerEvent<JobPayloads>>;

/** Time in which the workers stop the attempts of an ended job, and the S3 server finishes the uploads that it has received. */
const LATE_UPLOAD_US = 10_000_000;

export interface ResourcePorts extends Ports {
  readonly store: JobStore;
  readonly folders: JobFolders;
  readonly fileSystem: AllFiles;
}

/** Checks of a plan that need the state of other jobs. */
interface PlanChecks {
  /** Throws if the job may not read the files that it has found. */
  readonly checkInputs: (inputs: readonly FoundInput[]) => void;
  /** Throws if the journal has no room for the plan. */
  readonly reserve: (plan: Plan) => void;
}

/** Input, output, snapshot and token of a running job. Carries out the scheduler's effects `plan`, `open`, `commit` and `release`. */
export class JobResources {
  readonly retries: Retries;
  /** Number of files that the search for the input has listed so far. */
  filesListed = 0;
  /** Controller that is aborted when the job's planning finishes or is delayed. The abort ends the submit call's wait for the plan. */
  readonly underway = sharedController();
  /** Controller that is aborted when the job's output is open, or the job is delayed. */
  readonly opened = sharedController();
  private readonly hold: { release(): void } | undefined;
  private readonly planning = new AbortController();
  private opening: Promise<unknown> | undefined;

  constructor(
    private readonly ports: ResourcePorts,
    private readonly id: JobId,
    private readonly job: AcceptedJob,
    private readonly term: Pick<Term, 'ended' | 'confirm'>,
    private readonly turns: StoreTurns,
  ) {
    this.hold = job.readTs === undefined ? undefined : ports.store.hold(BigInt(job.readTs));
    this.retries = new Retries(ports, id, () => {
      this.underway.abort();
      this.opened.abort();
    });
  }

  /** Divides the input. */
  async plan(slots: number, { checkInputs, reserve }: PlanChecks): Answer {
    const { signal } = this.planning;
    try {
      const plan = await this.retries.persist(signal, () => this.divide(slots, checkInputs));
      await this.retries.persist(signal, () => reserve(plan));
      this.underway.abort();
      return { kind: 'planned', job: this.id, plan };
    } catch (error) {
      return { kind: 'plan-failed', ...this.failure('read the input', error) };
    }
  }

  async open(): Answer {
    const { id, job, term } = this;
    const store = this.turns.stepsOf(job.owner, this.planning.signal);
    try {
      await (this.opening = this.retries.persist(
        this.planning.signal,
        () => this.folder()?.prepare() ?? store.openOutput(id, job, () => term.confirm()),
      ));
      this.opened.abort();
      return { kind: 'opened', job: id };
    } catch (error) {
      return { kind: 'open-failed', ...this.failure('create the output', error) };
    }
  }

  async commit(parts: readonly AttemptId[]): Answer {
    const { id, job, ports, term } = this;
    const folder = this.folder();
    if (folder === undefined) return this.checkResults();
    try {
      await this.retries.persist(term.ended, () => folder.commit(parts, job.settings));
    } catch (error) {
      const failure = this.failure('commit the output', error);
      // Invariant `only-success-has-files`.
      const published = await this.retries
        .persist(term.ended, () => folder.published(parts, job.settings))
        .catch(() => false);
      if (published !== true) return { kind: 'commit-failed', ...failure };
      ports.log.warn('the output of a job is visible, but could not be synced', failure);
    }
    return { kind: 'committed', job: id };
  }

  async release(tokens: JobTokens): Answer {
    const { id, job, ports, term } = this;
    this.abandon();
    await Promise.allSettled([this.opening]); // An output that opened after its closing would stay open.
    await this.closeOutput();
    // The removal of a staging folder on a disk stops late attempts. In S3 they can still add objects.
    if (job.output.kind === 'folder' && isS3(job.output.path))
      void pause(ports.timers, LATE_UPLOAD_US, term.ended).then(() =>
        term.ended.aborted ? undefined : this.closeOutput(),
      );
    await tokens.revoke(id, job);
    return { kind: 'released', job: id };
  }

  /**
   * Stops this master's work on the job: planning, opening the output, and renewing the snapshot's lease. Deletes nothing, so that the next
   * leader can resume the job.
   */
  abandon(): void {
    this.planning.abort(new SynodError('failed-precondition', 'the planning was stopped'));
    this.hold?.release();
  }

  private async checkResults(): Answer {
    const { id, job, term } = this;
    const store = this.turns.stepsOf(job.owner, term.ended);
    try {
      await this.retries.persist(term.ended, () => store.checkResults(id, job));
      return { kind: 'committed', job: id };
    } catch (error) {
      return { kind: 'commit-failed', ...this.failure('check the results', error) };
    }
  }

  private async closeOutput(): Promise<void> {
    const { id, job, ports, term } = this;
    try {
      await this.retries.persist(
        term.ended,
        () => this.folder()?.release() ?? ports.store.closeOutput(id, job),
        isPassingAtTheEnd,
      );
    } catch (error) {
      ports.log.warn('the output of a job could not be cleaned up', this.failure('close the output', error));
    }
  }

  private folder(): FileOutput | undefined {
    const { output } = this.job;
    if (output.kind !== 'folder') return undefined;
    const { fileSystem, folders } = this.ports;
    const isScratch = folders.scratch !== undefined && output.path.startsWith(`${folders.scratch}/`);
    return jobOutput(fileSystem, output.path, this.id, {
      use: isScratch ? 'scratch' : 'result',
      allowed: folders.allowedForJob(this.job),
    });
  }

  private async divide(slots: number, checkInputs: PlanChecks['checkInputs']): Promise<Plan> {
    const { job, ports } = this;
    const { signal } = this.planning;
    this.filesListed = 0;
    const seen = (files: number): void => void (this.filesListed += files);
    const files = await confinedFiles(ports.fileSystem, ports.folders.allowedForJob(job));
    const inputs = await findInputs(job, files, await ports.folders.checkFor(job.owner), { signal, seen });
    checkInputs(inputs);
    return planJob(job, inputs, { slots, store: this.turns.stepsOf(job.owner, signal), signal });
  }

  private failure(action: string, error: unknown): { job: JobId; cause: string; reason: string } {
    const { kind, message } = jobError(this.ports.log, this.id, action, error);
    return { job: this.id, cause: kind, reason: message };
  }
}
