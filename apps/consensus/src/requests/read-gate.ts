import { invariant } from '@synod/invariant';
import { pipelineDepth, type Timers, type Traced, type Tracer } from '@synod/runtime';

interface Waiter extends Traced {
  /**
   * Number of the last read barrier (a round trip to the leader) that started before this read arrived. The read must wait for a later
   * barrier.
   */
  readonly after: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Batches linearizable reads, so that each batch needs only one round trip to the leader. Invariant `read-after-its-round-began`: the round
 * trip begins after all reads in the batch have arrived. The member reads its state only after the round trip.
 */
export class ReadGate {
  private waiting: Waiter[] = [];
  private isScheduled = false;
  private inflight = 0;
  private rounds = 0;

  constructor(
    private readonly timers: Timers,
    /**
     * Runs a read barrier with one round trip to the leader. Resolves once this member has applied every change acknowledged before the
     * call.
     */
    private readonly round: () => Promise<void>,
    /** Returns the round trip to the other members. Far from them, several barriers are in flight. */
    private readonly roundTripUs: () => number,
    private readonly tracer?: Tracer,
  ) {}

  pass(): Promise<void> {
    const passed = new Promise<void>((resolve, reject) =>
      this.waiting.push({ after: this.rounds, resolve, reject, span: this.tracer?.active() }),
    );
    this.runLater();
    return passed;
  }

  private runLater(): void {
    if (this.isScheduled || this.inflight >= pipelineDepth(this.roundTripUs())) return;
    this.isScheduled = true;
    this.timers.after(0, () => void this.run());
  }

  private async run(): Promise<void> {
    const group = this.waiting;
    this.waiting = [];
    this.isScheduled = false;
    this.inflight++;
    const round = ++this.rounds;
    try {
      await (this.tracer?.shared(group, this.round) ?? this.round());
      invariant(
        group.every(({ after }) => after < round),
        'read-after-its-round-began',
        () => `round ${round}`,
      );
      for (const { resolve } of group) resolve();
    } catch (error) {
      for (const { reject } of group) reject(error);
    }
    this.inflight--;
    if (this.waiting.length > 0) this.runLater();
  }
}
