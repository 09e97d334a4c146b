import type { AttemptId } from '@synod/mapreduce';
import type { Cancel, Clock, Log, Timers } from '@synod/runtime';
import { ExecutorProcess, type ExecutorOptions } from './executor-process';
import type { ExecutorReport, Order } from '@synod/engine';

/** Result of an attempt. */
export type AttemptEnd = Exclude<ExecutorReport, { kind: 'ready' | 'progress' }> | { readonly kind: 'stopped' };

export interface ExecutorPoolOptions extends ExecutorOptions {
  /** Maximum number of executors. Each executor runs one attempt at a time. */
  readonly slots: number;
  /** Stall timeout: the pool kills an attempt that makes no progress for this long. */
  readonly noProgressMs: number;
  /** Number of attempts after which an executor is replaced. This limits the effect of memory leaks in user code. */
  readonly attemptsPerExecutor: number;
}

interface Job {
  readonly order: Order;
  readonly end: (end: AttemptEnd) => void;
  records: number;
}

/** One executor and its current attempt. */
interface Slot {
  process: ExecutorProcess;
  ready: boolean;
  job: Job | undefined;
  attempts: number;
  lastSignUs: number;
}

/** Interval at which the pool checks the progress of attempts. */
const WATCH_US = 1_000_000;
/** Delay before replacing an executor that failed to start. */
const RESTART_US = 500_000;

/** Pool of a worker's executor processes. It starts them on demand, and replaces them after a failure, a hang or many attempts. */
export class ExecutorPool {
  private readonly slots: Slot[] = [];
  private readonly queue: Job[] = [];
  private cancelWatch: Cancel = () => undefined;
  private closed = false;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly log: Log },
    private readonly options: ExecutorPoolOptions,
  ) {
    this.watch();
  }

  get busy(): number {
    return this.slots.filter((slot) => slot.job !== undefined).length;
  }

  get queued(): number {
    return this.queue.length;
  }

  /** Runs an attempt as soon as an executor is free, and returns the result. Never rejects. */
  run(order: Order): Promise<AttemptEnd> {
    return new Promise((resolve) => {
      this.queue.push({ order, end: resolve, records: 0 });
      this.dispatch();
      this.grow();
    });
  }

  /** Ends an attempt immediately with the result `stopped`. Does nothing if this pool does not have the attempt. */
  stop(attempt: AttemptId): void {
    const waiting = this.queue.findIndex(({ order }) => order.attempt === attempt);
    for (const job of waiting < 0 ? [] : this.queue.splice(waiting, 1)) job.end({ kind: 'stopped' });
    const slot = this.slots.find(({ job }) => job?.order.attempt === attempt);
    if (slot !== undefined) this.kill(slot, { kind: 'stopped' });
  }

  /** Returns the running attempts, each with the number of records that it has processed. */
  progress(): { attempt: AttemptId; records: number }[] {
    return this.slots.flatMap(({ job }) =>
      job === undefined ? [] : [{ attempt: job.order.attempt, records: job.records }],
    );
  }

  close(): void {
    this.closed = true;
    this.cancelWatch();
    for (const { process } of this.slots) process.kill();
  }

  /** Adds an executor if the queue needs more than are already starting up. Does nothing if the pool is full. */
  private grow(): void {
    const starting = this.slots.filter(({ ready }) => !ready).length;
    if (this.queue.length > starting && this.slots.length < this.options.slots) this.slots.push(this.newSlot());
  }

  private dispatch(): void {
    for (const job of [...this.queue]) {
      const slot = this.slotFor(job);
      if (slot === undefined) return;
      this.queue.splice(this.queue.indexOf(job), 1);
      slot.job = job;
      slot.attempts++;
      slot.lastSignUs = this.ports.clock.monotonicUs();
      slot.process.tenant = tenantOf(job.order);
      slot.process.send(job.order);
    }
  }

  /** Returns a free executor for the job, or undefined. Prefers an executor that has already loaded the job's program. */
  private slotFor({ order }: Job): Slot | undefined {
    const tenant = tenantOf(order);
    const free = this.slots.filter((slot) => slot.ready && slot.job === undefined);
    const fitting =
      free.find(({ process }) => process.tenant === tenant) ?? free.find(({ process }) => process.tenant === undefined);
    const [other] = free;
    if (fitting === undefined && other !== undefined) this.retire(other); // Its successor dispatches when it is ready.
    return fitting;
  }

  private newSlot(): Slot {
    const lastSignUs = this.ports.clock.monotonicUs();
    const slot: Slot = { process: this.fork(() => slot), ready: false, job: undefined, attempts: 0, lastSignUs };
    return slot;
  }

  private fork(slot: () => Slot): ExecutorProcess {
    return new ExecutorProcess(
      this.options,
      (report) => this.heard(slot(), report),
      (how) => this.exited(slot(), how),
    );
  }

  private heard(slot: Slot, report: ExecutorReport): void {
    slot.lastSignUs = this.ports.clock.monotonicUs();
    if (report.kind === 'ready') {
      slot.ready = true;
      this.dispatch();
    } else if (report.kind === 'progress') {
      if (slot.job !== undefined) slot.job.records = report.records;
    } else {
      this.end(slot, report);
      const failed = report.kind === 'failed';
      if (failed || slot.attempts >= this.options.attemptsPerExecutor) this.retire(slot);
      else this.dispatch();
    }
  }

  private end(slot: Slot, end: AttemptEnd): void {
    const { job } = slot;
    slot.job = undefined;
    job?.end(end);
  }

  private kill(slot: Slot, end: AttemptEnd): void {
    this.end(slot, end);
    this.retire(slot);
  }

  /** Ends the executor process and starts a new one. */
  private retire(slot: Slot): void {
    slot.ready = false;
    slot.process.kill();
  }

  private exited(slot: Slot, how: string): void {
    slot.ready = false;
    this.end(slot, { kind: 'failed', failure: { kind: 'user', message: how } });
    if (this.closed) return;
    if (slot.attempts === 0) this.ports.log.error('an executor does not start; trying again', { how });
    this.ports.timers.after(slot.attempts > 0 ? 0 : RESTART_US, () => {
      if (this.closed) return;
      slot.attempts = 0;
      slot.process = this.fork(() => slot);
    });
  }

  private watch(): void {
    this.cancelWatch = this.ports.timers.after(WATCH_US, () => {
      this.watch();
      const { noProgressMs } = this.options;
      for (const slot of this.slots) {
        const silentUs = this.ports.clock.monotonicUs() - slot.lastSignUs;
        if (slot.job === undefined || silentUs < noProgressMs * 1_000) continue;
        const reason = `no progress for ${noProgressMs / 1_000} s; the executor was killed`;
        this.ports.log.warn('an attempt is stuck', { attempt: slot.job.order.attempt, reason });
        this.kill(slot, { kind: 'failed', failure: { kind: 'user', message: reason } });
      }
    });
  }
}

/**
 * Returns a key that is equal for orders that may share an executor. Two user programs never share one. In a secure cluster two jobs never
 * share one either, because code of the first job could read the token and the data of the second.
 */
function tenantOf({ token, program }: Order): string | undefined {
  return token ?? (program.kind === 'user' ? program.path : undefined);
}
