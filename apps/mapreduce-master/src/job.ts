import {
  type JobId,
  type OldJobOutcome as JobOutcome,
  JobScheduler,
  type OldSchedulerEffect as SchedulerEffect,
  type OldSchedulerEvent as SchedulerEvent,
} from '@synod/mapreduce';
import type { ErrorKind } from '@synod/runtime';
import type { InputPlan, InputSnapshot, InputSplit } from './input-plan';
import type { JobSpec } from './job-spec';
import type { JobToken } from './job-token';
import type { OutputFolder } from './output-folder';

/** Failure limit for one task. The whole job fails when a task reaches this limit. */
const ATTEMPTS_MAX = 4;
/** Maximum number of times that a map task's output may be lost. Beyond that, a failed fetch fails the job. */
const OUTPUTS_LOST_MAX = 5;

type Stage =
  | { readonly kind: 'planning' }
  | { readonly kind: 'scheduled'; readonly plan: InputPlan; readonly scheduler: JobScheduler }
  /** The job ended before its input was divided into splits. */
  | { readonly kind: 'unplanned' };

/** A job on this master. The master keeps some ended jobs, so that clients can ask for their results. */
export class Job {
  private stage: Stage = { kind: 'planning' };
  private ended:
    { readonly outcome: JobOutcome; readonly failureKind: ErrorKind | ''; readonly atUs: number } | undefined;
  private readonly listeners = new Set<() => void>();

  constructor(
    readonly id: JobId,
    private asked: JobSpec,
    readonly output: OutputFolder,
    /** Snapshot that the tasks read; undefined if the input consists of files. */
    readonly snapshot: InputSnapshot | undefined,
    readonly startedUs: number,
    /** Credential of the job's tasks; undefined in a cluster without users. */
    readonly token: JobToken | undefined,
  ) {}

  get spec(): JobSpec {
    return this.asked;
  }

  get scheduler(): JobScheduler | undefined {
    return this.stage.kind === 'scheduled' ? this.stage.scheduler : undefined;
  }

  get plan(): InputPlan | undefined {
    return this.stage.kind === 'scheduled' ? this.stage.plan : undefined;
  }

  get outcome(): JobOutcome | undefined {
    return this.ended?.outcome;
  }

  get failureKind(): ErrorKind | '' {
    return this.ended?.failureKind ?? '';
  }

  get partitions(): number {
    return this.spec.partitions ?? this.plan?.partitions ?? 0;
  }

  elapsedUs(nowUs: number): number {
    return (this.ended?.atUs ?? nowUs) - this.startedUs;
  }

  /** Stores the plan of the job's input, so that tasks can start. Does nothing if the job has ended. */
  planned(plan: InputPlan): void {
    if (this.stage.kind !== 'planning' || this.ended !== undefined) return;
    const scheduler = new JobScheduler({
      job: this.id,
      splits: plan.splits.length,
      partitions: this.spec.partitions ?? plan.partitions,
      attemptsMax: ATTEMPTS_MAX,
      outputsLostMax: OUTPUTS_LOST_MAX,
    });
    this.stage = { kind: 'scheduled', plan, scheduler };
    this.changed();
  }

  split(index: number): InputSplit | undefined {
    return this.plan?.splits[index];
  }

  /** Passes an event to the job's scheduler and returns the scheduler's effects. Does nothing if the job has no plan yet or has ended. */
  step(event: SchedulerEvent): readonly SchedulerEffect[] {
    if (this.stage.kind !== 'scheduled') return [];
    const effects = this.stage.scheduler.step(event);
    if (event.kind !== 'offer' || effects.length > 0) this.changed();
    return effects;
  }

  end(outcome: JobOutcome, failureKind: ErrorKind | '', atUs: number): void {
    if (this.ended !== undefined) return;
    if (this.stage.kind === 'planning') this.stage = { kind: 'unplanned' };
    this.dropInput();
    this.snapshot?.release();
    this.token?.revoke();
    this.ended = { outcome, failureKind, atUs };
    this.changed();
  }

  /** Waits until the job changes or `signal` aborts. */
  nextChange(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        this.listeners.delete(done);
        signal.removeEventListener('abort', done);
        resolve();
      };
      this.listeners.add(done);
      signal.addEventListener('abort', done);
      if (signal.aborted) done();
    });
  }

  /** Frees a finished job's program bundle and input splits. */
  private dropInput(): void {
    const { program } = this.asked;
    if (program.kind === 'user') this.asked = { ...this.asked, program: { ...program, bundle: Buffer.alloc(0) } };
    if (this.stage.kind === 'scheduled') this.stage = { ...this.stage, plan: { ...this.stage.plan, splits: [] } };
  }

  private changed(): void {
    for (const listener of [...this.listeners]) listener();
  }
}
