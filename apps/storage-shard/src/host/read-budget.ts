import { SynodError, type Timers } from '@synod/runtime';

/** Size of the values that a node may read in one event-loop turn, in bytes. */
const TURN_BYTES_MAX = 64 << 20;
/**
 * Threshold for resetting the read budget. The reset timer starts only after this many bytes have been read, so that small reads do not
 * each need a timer.
 */
const CARRY_BYTES_MAX = 1 << 20;
/** Maximum number of concurrent surveys (size estimates of key ranges) on a node. Each survey keeps up to 10,000 keys in memory. */
const SURVEYS_MAX = 32;

/** Limits the memory that a node uses to answer reads. Without a limit, one small request could load gigabytes. */
export class ReadBudget {
  private spentBytes = 0;
  private surveys = 0;

  constructor(private readonly timers: Timers) {}

  /**
   * Checks that the node may read another value.
   * @throws {SynodError} `overloaded` if the node has read too many bytes in this event-loop turn
   */
  check(): void {
    if (this.spentBytes < TURN_BYTES_MAX) return;
    throw new SynodError('overloaded', `this node is answering reads of ${this.spentBytes} bytes; back off`);
  }

  spend(value: Buffer | undefined): void {
    const resetScheduled = this.spentBytes > CARRY_BYTES_MAX;
    this.spentBytes += value?.length ?? 0;
    if (!resetScheduled && this.spentBytes > CARRY_BYTES_MAX) this.timers.after(0, () => (this.spentBytes = 0));
  }

  /**
   * Runs a survey (a size estimate of a key range), unless the node is at its limit of concurrent surveys.
   * @throws {SynodError} `overloaded` if too many surveys are in progress
   */
  async admitSurvey<T>(survey: () => Promise<T>): Promise<T> {
    if (this.surveys >= SURVEYS_MAX)
      throw new SynodError('overloaded', `this node is answering ${this.surveys} surveys; back off`);
    this.surveys++;
    try {
      return await survey();
    } finally {
      this.surveys--;
    }
  }
}
