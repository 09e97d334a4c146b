import type { SchedulerEvent } from '@synod/mapreduce';
import type { JobWorld, SimProcess } from './job-world';

/** Master's end of a session. */
export interface MasterEnd {
  readonly epoch: number;
  readonly process: SimProcess;
  step(event: SchedulerEvent): void;
}

/** Stream between a master and a worker. Delivers messages in order, and loses the messages in flight when it breaks. */
export class SimSession {
  broken = false;
  private blocked = false;
  private readonly arrivalMs = new Map<SimProcess, number>();

  constructor(
    private readonly world: JobWorld,
    readonly master: MasterEnd,
    readonly worker: SimProcess,
  ) {}

  toMaster(event: SchedulerEvent): void {
    this.send(this.master.process, () => this.master.step(event));
  }

  toWorker(receive: () => void): void {
    this.send(this.worker, () => {
      if (!this.blocked) receive();
    });
  }

  /** Delivers no further message to the worker, and breaks the session after a while. */
  block(forMs: number): void {
    this.blocked = true;
    this.world.later(forMs, () => (this.broken = true));
  }

  /** Delays the next messages to the worker. */
  stall(forMs: number): void {
    this.arrivalMs.set(this.worker, Math.max(this.arrivalMs.get(this.worker) ?? 0, this.world.nowMs + forMs));
  }

  private send(to: SimProcess, receive: () => void): void {
    const { world } = this;
    const arrivalMs = Math.max(this.arrivalMs.get(to) ?? 0, world.nowMs + world.random.between(1, 30));
    this.arrivalMs.set(to, arrivalMs);
    const deliver = (): void => {
      if (!this.broken) receive();
    };
    world.later(arrivalMs - world.nowMs, deliver, to);
  }
}
