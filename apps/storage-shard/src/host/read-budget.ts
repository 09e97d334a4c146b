import { SynodError, type Timers } from '@synod/runtime';

/** Size of the values that a node may read in one event-loop turn, in bytes. */
const TURN_BYTES_MAX = 64 << 20;
/** Number of bytes that may carry over into the next turn, so that small reads rarely need a timer. */
const CARRY_BYTES_MAX = 1 << 20;

/** Limits the responses that all shards of a node build in one event-loop turn. One small message can ask for gigabytes. */
export class ReadBudget {
  private spentBytes = 0;

  constructor(private readonly timers: Timers) {}

  /**
   * Checks that the node may read another value.
   * @throws {SynodError} `overloaded` if the budget of this turn is spent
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
}
