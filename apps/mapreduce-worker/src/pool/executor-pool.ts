import type { AttemptId, JobId } from '@synod/mapreduce';
import type { Cancel } from '@synod/runtime';
import { type Assignment, type AttemptEnd, machineFault, STOPPED } from './assignment';
import type { ProcessOptions } from './executor-process';
import { type Limits, limitsOf, type WorkerLimits } from './limits';
import { type AttemptProgress, type PoolPorts, QUERIES, SupervisedExecutor } from './supervised-executor';

export interface ExecutorPoolOptions extends ProcessOptions, WorkerLimits {
  /** Maximum number of attempts that run at once. */
  readonly slots: number;
}

interface Waiting extends Assignment {
  readonly resolve: (end: AttemptEnd) => void;
}

/**
 * Maximum number of executor processes per slot. An executor serves only one job. If a slot had a single executor, jobs that alternate in
 * that slot would need a new process for every task.
 */
export const EXECUTORS_PER_SLOT = 3;
/**
 * Amount by which idle executors may exceed the pool's memory: a part of what lies above a small pool. Otherwise jobs that take turns would
 * start a process for each task.
 */
const IDLE_EXCESS = { part: 1 / 4, aboveMb: 1_024, mbMax: 256 };
/** Delay before a spare executor starts. Starting it at once would slow down the commit of the job that has just finished. */
const SPARE_DELAY_US = 30_000;

/** Executors of a worker, and the attempts that wait for a slot. Executors start on demand and stay for further attempts. */
export class ExecutorPool {
  /** Executors whose processes exist, least recently used first. */
  private readonly executors = new Set<SupervisedExecutor>();
  private readonly queue = new Set<Waiting>();
  private cancelSpare: Cancel = () => undefined;
  private closed = false;

  constructor(
    private readonly ports: PoolPorts,
    private readonly options: ExecutorPoolOptions,
  ) {}

  get busy(): number {
    return this.progress().length;
  }

  get queued(): number {
    return this.queue.size;
  }

  progress(): AttemptProgress[] {
    return [...this.executors].flatMap(({ progress }) => progress ?? []);
  }

  /** Runs an attempt as soon as a slot and its memory are free. Never rejects. */
  run(assignment: Assignment): Promise<AttemptEnd> {
    return new Promise((resolve) => {
      this.queue.add({ ...assignment, resolve });
      this.dispatch();
    });
  }

  /** Stops an attempt only if the attempt is still waiting. */
  recall(attempt: AttemptId): void {
    this.dequeue(({ order }) => order.attempt === attempt);
  }

  /** Stops an attempt immediately, if the attempt is waiting or running. */
  stop(attempt: AttemptId): void {
    this.recall(attempt);
    for (const executor of this.executors) if (executor.progress?.attempt === attempt) executor.kill();
  }

  /** Stops all attempts of a job, and kills everything that the job has started (invariant `nothing-outlives-a-job`). */
  release(job: JobId): void {
    this.dequeue((waiting) => waiting.job === job);
    const used = [...this.executors].filter((executor) => executor.serves(job));
    if (used.length === 0) return;
    for (const executor of used) executor.release();
    const endedCount = used.filter(({ idle }) => !idle).length;
    // An executor that stays takes only queries, so other jobs still need a spare.
    if (endedCount === 0 && this.idle.some(({ owner }) => owner === undefined)) return;
    this.cancelSpare();
    this.cancelSpare = this.ports.timers.after(SPARE_DELAY_US, () => this.startSpares(Math.max(1, endedCount)));
  }

  /** Kills all executors, and waits until they have ended. */
  async close(): Promise<void> {
    this.closed = true;
    this.cancelSpare();
    this.dequeue(() => true);
    for (const executor of this.executors) executor.kill();
    await Promise.all([...this.executors].map(({ gone }) => gone));
  }

  private get idle(): SupervisedExecutor[] {
    return [...this.executors].filter(({ idle }) => idle);
  }

  /** Memory that no executor claims; negative if idle executors must make room. */
  private get freeMb(): number {
    return (this.options.executorsMb ?? Infinity) - claimedMb([...this.executors]);
  }

  private dispatch(): void {
    for (const waiting of this.queue) {
      if (this.closed || this.busy === this.options.slots) return;
      const limits = limitsOf(waiting.order.settings.limits, this.options);
      // A job may have raised its limit above the memory of one slot.
      if (this.busy > 0 && limits.memoryMb > this.freeMb + claimedMb(this.idle)) return;
      this.queue.delete(waiting);
      void this.execute(waiting, limits)
        .catch(machineFault)
        .then((end) => {
          this.dispatch();
          waiting.resolve(end);
        });
    }
  }

  private async execute(assignment: Assignment, limits: Limits): Promise<AttemptEnd> {
    const fitting = this.idle.filter((executor) => executor.fits(limits)).reverse();
    // A careful attempt avoids the job's used executors. A leak of earlier tasks would be blamed on an innocent record.
    const ownedBy = (wanted: SupervisedExecutor['owner']): SupervisedExecutor | undefined =>
      fitting.find(({ owner }) => owner === wanted);
    const kept = assignment.order.program.kind === 'query' ? ownedBy(QUERIES) : undefined;
    const used = assignment.careful ? undefined : (ownedBy(assignment.job) ?? kept);
    const executor = used ?? ownedBy(undefined) ?? this.start(limits);
    this.executors.delete(executor);
    this.executors.add(executor);
    const ended = executor.run(assignment, limits);
    const spareMb = Math.max(0, (this.options.executorsMb ?? 0) - IDLE_EXCESS.aboveMb);
    const excessMb = Math.min(IDLE_EXCESS.mbMax, IDLE_EXCESS.part * spareMb);
    for (const idle of this.idle) if (this.freeMb < -excessMb) idle.kill();
    return ended;
  }

  private start(limits: Limits): SupervisedExecutor {
    const { idle } = this;
    if (idle.length + this.busy >= EXECUTORS_PER_SLOT * this.options.slots) idle[0]?.kill();
    const executor = new SupervisedExecutor(this.ports, this.options, limits);
    this.executors.add(executor);
    void executor.gone.then(() => this.executors.delete(executor));
    return executor;
  }

  /** Starts spare executors to replace those of a finished job, so that the next job need not wait for a process to start. */
  private startSpares(count: number): void {
    const others = this.idle.filter(({ takesOnlyQueries }) => !takesOnlyQueries);
    const missing = Math.min(count, this.options.slots - this.busy - others.length);
    try {
      for (let started = 0; started < missing && this.freeMb > 0; started++) this.start(limitsOf({}, this.options));
    } catch (error) {
      // The next attempt tries again, and reports the fault to the master.
      this.ports.log.warn('a spare executor did not start', { error: String(error) });
    }
  }

  private dequeue(matches: (waiting: Waiting) => boolean): void {
    for (const waiting of [...this.queue].filter(matches)) {
      this.queue.delete(waiting);
      waiting.resolve(STOPPED);
    }
    // An attempt that waited for memory may have held up smaller ones. The caller may be about to stop those too.
    queueMicrotask(() => this.dispatch());
  }
}

function claimedMb(executors: readonly SupervisedExecutor[]): number {
  return executors.reduce((sum, executor) => sum + executor.claimedMb, 0);
}
