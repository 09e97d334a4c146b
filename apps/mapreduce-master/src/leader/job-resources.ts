import { confinedFiles, isS3 } from '@synod/files';
import { jobOutput, type FileOutput } from '@synod/engine';
import type { AttemptId, JobId, SchedulerEvent } from '@synod/mapreduce';
import type { AcceptedJob, JobPayloads, JobSpec } from '../job';
import type { Term } from '../leadership/term';
import { hasNewOutput, replacedFoldersOf } from '../outputs';
import { fileCount, findInputs, type FoundInput, isQuickToPlan, type Plan, planJob } from '../planning/job-plan';
import type { ResourcePorts } from '../ports';
import { pause } from '../waiting';
import { briefly, type Submission } from './admission';
import type { Run } from './run';
import type { StoreTurns } from './store-turns';
import { withValueFormat } from './value-format';

type Answer = Promise<SchedulerEvent<JobPayloads>>;

/** Time in which the workers stop the attempts of an ended job, and the S3 server finishes the uploads that it has received. */
const LATE_UPLOAD_US = 10_000_000;

/** Checks of a plan that need the state of other jobs. */
interface PlanChecks {
  /** Throws if the job may not read the files that it has found. */
  readonly checkInputs: (inputs: readonly FoundInput[]) => void;
  /** Throws if the journal has no room for the plan. */
  readonly reserve: (plan: Plan) => void;
}

/** Checks the files of a submitted job. If planning is quick, also returns the job's plan, which saves a separate journal write later. */
export async function prepareJob(
  { fileSystem, folders, store, timers }: ResourcePorts,
  id: JobId,
  { spec, owner, checkPath }: Submission<JobSpec>,
  slots: number,
  termEnded: AbortSignal,
): Promise<{ job: JobSpec & Pick<AcceptedJob, 'documents'>; plan: Plan | undefined }> {
  const allowed = folders.allowedFor(owner);
  const settings = await withValueFormat(spec, store);
  const found = await briefly(timers, termEnded, async (signal) => {
    const files = await confinedFiles(fileSystem, allowed);
    const inputs = await findInputs(spec, files, checkPath, { signal, replaced: replacedFoldersOf(spec) });
    const plan = isQuickToPlan(spec, inputs, slots) ? await planJob(spec, inputs, { slots, store, signal }) : undefined;
    return { documents: fileCount(inputs), plan };
  });
  const { plan, documents = 0 } = found ?? {};
  const replace = settings.replace === true;
  if (spec.output.kind === 'folder') await jobOutput(fileSystem, spec.output.path, id, { allowed, replace }).probe();
  return { job: { ...spec, settings, documents }, plan };
}

/** Reports whether only the accepted job can find out that its output is taken, because the master needs the job's token to look. */
export function checksOutputLate(job: AcceptedJob): boolean {
  return job.token !== undefined && hasNewOutput(job);
}

/** Input and output of a running job. Carries out the scheduler's effects `plan`, `open`, `commit` and `release`. */
export class JobResources {
  readonly job: AcceptedJob;
  /** Number of files that the search for the input has listed so far. */
  filesListed = 0;
  private opening: Promise<unknown> | undefined;

  constructor(
    private readonly ports: ResourcePorts,
    private readonly run: Run<AcceptedJob>,
    private readonly term: Pick<Term, 'ended' | 'confirm'>,
    private readonly turns: StoreTurns,
  ) {
    this.job = run.spec;
  }

  /** Divides the input. */
  async plan(slots: number, { checkInputs, reserve }: PlanChecks): Answer {
    const { run } = this;
    try {
      const plan = await run.persist(run.abandoned, () => this.divide(slots, checkInputs));
      await run.persist(run.abandoned, () => reserve(plan));
      if (!checksOutputLate(this.job)) run.checked.abort();
      return { kind: 'planned', job: run.id, plan };
    } catch (error) {
      return { kind: 'plan-failed', job: run.id, ...run.failure('read the input', error) };
    }
  }

  async open(): Answer {
    const { run, job, term } = this;
    const store = this.turns.stepsOf(job.owner, run.abandoned);
    try {
      this.opening = run.persist(
        run.abandoned,
        () => this.folder()?.prepare() ?? store.openOutput(run.id, job, () => term.confirm()),
      );
      await this.opening;
      run.checked.abort();
      return { kind: 'opened', job: run.id };
    } catch (error) {
      return { kind: 'open-failed', job: run.id, ...run.failure('create the output', error) };
    }
  }

  async commit(parts: readonly AttemptId[]): Answer {
    const { run, job, ports, term } = this;
    const folder = this.folder();
    if (folder === undefined) return this.commitInStore();
    try {
      await run.persist(term.ended, () => folder.commit(parts, job.settings));
    } catch (error) {
      const failure = { job: run.id, ...run.failure('commit the output', error) };
      // Invariant `only-success-has-files`.
      const published = await run.persist(term.ended, () => folder.published(parts, job.settings)).catch(() => false);
      if (published !== true) return { kind: 'commit-failed', ...failure };
      ports.log.warn('the output of a job is visible, but could not be synced', failure);
    }
    return { kind: 'committed', job: run.id };
  }

  async release(): Answer {
    const { job, ports, term } = this;
    await Promise.allSettled([this.opening]); // An output that opened after its closing would stay open.
    await this.closeOutput();
    // The removal of a staging folder on a disk stops late attempts. In S3 they can still add objects.
    if (job.output.kind === 'folder' && isS3(job.output.path))
      void pause(ports.timers, LATE_UPLOAD_US, term.ended).then(() =>
        term.ended.aborted ? undefined : this.closeOutput(),
      );
    return { kind: 'released', job: this.run.id };
  }

  /** Old rows go last, so a job that fails before this point has deleted none. */
  private async commitInStore(): Answer {
    const { run, job, ports, term } = this;
    const store = this.turns.stepsOf(job.owner, term.ended);
    try {
      await run.persist(term.ended, () => store.checkResults(run.id, job));
      if (job.settings.replace === true) await run.persist(term.ended, () => ports.store.removeOldRows(run.id, job));
      return { kind: 'committed', job: run.id };
    } catch (error) {
      return { kind: 'commit-failed', job: run.id, ...run.failure('commit the output', error) };
    }
  }

  private closeOutput(): Promise<void> {
    const { run, job, ports } = this;
    return run.cleanUp('close the output', () => this.folder()?.release() ?? ports.store.closeOutput(run.id, job));
  }

  private folder(): FileOutput | undefined {
    const { output } = this.job;
    if (output.kind !== 'folder') return undefined;
    const { fileSystem, folders } = this.ports;
    const isScratch = folders.scratch !== undefined && output.path.startsWith(`${folders.scratch}/`);
    return jobOutput(fileSystem, output.path, this.run.id, {
      use: isScratch ? 'scratch' : 'result',
      allowed: folders.allowedForJob(this.job),
      replace: this.job.settings.replace === true,
    });
  }

  private async divide(slots: number, checkInputs: PlanChecks['checkInputs']): Promise<Plan> {
    const { job, ports } = this;
    const signal = this.run.abandoned;
    this.filesListed = 0;
    const seen = (files: number): void => void (this.filesListed += files);
    const files = await confinedFiles(ports.fileSystem, ports.folders.allowedForJob(job));
    const options = { signal, seen, replaced: replacedFoldersOf(job) };
    const inputs = await findInputs(job, files, await ports.folders.checkFor(job.owner), options);
    checkInputs(inputs);
    return planJob(job, inputs, { slots, store: this.turns.stepsOf(job.owner, signal), signal });
  }
}
