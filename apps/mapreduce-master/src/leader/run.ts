import { isDiskFault, isTransient } from '@synod/files';
import type { JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import type { Acceptance, AcceptedJob } from '../job';
import type { PipelineSpec } from '../pipeline';
import { Deferred, pause, RETRY_US, sharedController } from '../waiting';
import { jobError } from './job-error';
import type { ResourcePorts } from '../ports';

/** Accepted job, stage or pipeline. */
export type Accepted = AcceptedJob | (PipelineSpec & Acceptance & { readonly parent?: undefined });

/** Unfinished job, stage or pipeline during one term. Holds its snapshot, and repeats its actions after faults of machines. */
export class Run<Spec extends Accepted = Accepted> {
  /** Error that currently blocks the run. Cleared when a retry succeeds. */
  obstacle: string | undefined;
  /** Settles once the run is durable in the journal. */
  readonly accepted = new Deferred();
  /** Controller that aborts when the search for mistakes has passed or is delayed. The abort ends the wait of the submit call. */
  readonly checked = sharedController();
  /** Controller that aborts at the end of the run or the term. */
  readonly over = sharedController();
  private readonly working = new AbortController();
  /** Invariant `one-snapshot`: a pipeline holds its snapshot also while no stage runs. */
  private readonly hold: { release(): void } | undefined;

  constructor(
    private readonly ports: Pick<ResourcePorts, 'log' | 'timers' | 'store'>,
    readonly id: JobId,
    readonly spec: Spec,
    private readonly termEnded: AbortSignal,
  ) {
    this.hold = spec.readTs === undefined ? undefined : ports.store.hold(BigInt(spec.readTs));
  }

  /** Signal that stops the work before the first task: checks, planning, and opening the output. */
  get abandoned(): AbortSignal {
    return this.working.signal;
  }

  /** Stops this master's work on the run. Deletes nothing, so that the next leader can resume it. */
  abandon(): void {
    this.working.abort(new SynodError('failed-precondition', 'the planning was stopped'));
    this.hold?.release();
  }

  /** Repeats an action after transient errors, because a fault of a machine must not fail a job. */
  async persist<T>(signal: AbortSignal, action: () => T | Promise<T>, passing = isTransient): Promise<T> {
    while (!signal.aborted) {
      try {
        const result = await action();
        this.obstacle = undefined;
        return result;
      } catch (error) {
        if (!passing(error)) throw error;
        if (this.obstacle === undefined)
          this.ports.log.warn('a job has to wait', { job: this.id, error: error.message });
        this.obstacle = error.message;
        this.checked.abort();
        await pause(this.ports.timers, RETRY_US, signal);
      }
    }
    throw new SynodError('unavailable', 'this master no longer works on the job');
  }

  /** Does one step of the release. Gives up after a lasting error, because a job on a broken disk must still be able to end. */
  async cleanUp(action: string, work: () => Promise<void>): Promise<void> {
    try {
      await this.persist(this.termEnded, work, (error): error is Error => isTransient(error) && !isDiskFault(error));
    } catch (error) {
      this.ports.log.warn(`a job has ended, but the master could not ${action}`, {
        job: this.id,
        ...this.failure(action, error),
      });
    }
  }

  /** Converts an error into the fields of a failed outcome. */
  failure(action: string, error: unknown): { cause: string; reason: string } {
    const { kind, message } = jobError(this.ports.log, this.id, action, error);
    return { cause: kind, reason: message };
  }
}
