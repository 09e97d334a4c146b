import { isDiskFault, isTransient } from '@synod/files';
import type { JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import type { Ports } from '../ports';
import { pause, RETRY_US } from '../waiting';

/** Reports whether a cleanup should wait for an error to pass. A job on a broken disk must still be able to end. */
export function isPassingAtTheEnd(error: unknown): error is Error {
  return isTransient(error) && !isDiskFault(error);
}

/** Repeats the actions of one job or pipeline after transient errors, because a fault of a machine must not fail it. */
export class Retries {
  /** Error that currently blocks the job. Cleared when a retry succeeds. */
  obstacle: string | undefined;

  /** @param delayed called after each transient error */
  constructor(
    private readonly ports: Pick<Ports, 'log' | 'timers'>,
    private readonly job: JobId,
    private readonly delayed: () => void,
  ) {}

  async persist<T>(signal: AbortSignal, action: () => T | Promise<T>, passing = isTransient): Promise<T> {
    while (!signal.aborted) {
      try {
        const result = await action();
        this.obstacle = undefined;
        return result;
      } catch (error) {
        if (!passing(error)) throw error;
        if (this.obstacle === undefined)
          this.ports.log.warn('a job has to wait', { job: this.job, error: error.message });
        this.obstacle = error.message;
        this.delayed();
        await pause(this.ports.timers, RETRY_US, signal);
      }
    }
    throw new SynodError('unavailable', 'this master no longer works on the job');
  }
}
