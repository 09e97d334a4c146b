import type { Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import { EtcdError } from '../state/errors';

interface Waiter {
  readonly done: () => boolean;
  readonly resolve: () => void;
}

/** Queue of requests waiting for this member to apply log entries. */
export class AppliedWaits implements BackgroundTask {
  private waiters: Waiter[] = [];

  constructor(
    private readonly timers: Timers,
    private readonly timeoutUs: number,
  ) {}

  /**
   * Waits until a condition holds. Checks the condition after each applied transaction.
   * @throws {EtcdError} `timed-out-apply` if the condition does not hold in time
   */
  until(done: () => boolean): Promise<void> {
    if (done()) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const waiter = {
        done,
        resolve: () => {
          cancel();
          resolve();
        },
      };
      const cancel = this.timers.after(this.timeoutUs, () => {
        this.waiters = this.waiters.filter((other) => other !== waiter);
        reject(new EtcdError('timed-out-apply'));
      });
      this.waiters.push(waiter);
    });
  }

  applied(): void {
    this.check();
  }

  reloaded(): void {
    this.check();
  }

  private check(): void {
    const { waiters } = this;
    if (waiters.length === 0) return;
    this.waiters = waiters.filter(({ done }) => !done());
    for (const waiter of waiters) if (!this.waiters.includes(waiter)) waiter.resolve();
  }
}
