import path from 'node:path';
import { readPlace } from '@synod/engine';
import type { AttemptId, JobId } from '@synod/mapreduce';
import type { Cancel, Clock, Log, Timers } from '@synod/runtime';
import type { ExecutorMessage } from '../executor/channels';
import { sizeOf } from '../jobs/scratch';
import { type Assignment, type AttemptEnd, machineFault, STOPPED } from './assignment';
import { ExecutorProcess, type ProcessOptions } from './executor-process';
import { type Limits, MB } from './limits';
import { type Death, Supervisor } from './supervisor';

export interface PoolPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
}

export interface AttemptProgress {
  readonly attempt: AttemptId;
  readonly records: number;
  readonly fraction: number;
}

/** Attempt that occupies an executor. */
interface Running {
  readonly assignment: Assignment;
  readonly supervisor: Supervisor;
  readonly resolve: (end: AttemptEnd) => void;
  progress: AttemptProgress;
}

const START_SECONDS_MAX = 60;
/** Interval between two checks of the memory of an idle executor. */
const IDLE_CHECK_US = 200_000;
/** Memory of an executor that has not run a task yet. */
const FRESH_MB = 64;
/**
 * Memory up to which an executor stays for further queries. DuckDB does not return all that it has used, and the rest would count against
 * the limit of the next query.
 */
const KEPT = { mbMax: 256, partOfLimit: 1 / 2 };

/** Owner of an executor that waits for the query of any job. No other program gets it, because its memory holds the remains of queries. */
export const QUERIES = Symbol('queries');

/**
 * Executor that runs one attempt at a time under a `Supervisor`. After a failed attempt, the executor's process is killed, because the
 * attempt's user code may still be running.
 */
export class SupervisedExecutor {
  /**
   * The only job that may use this executor. Executors are not shared, because a second job could see the first job's token and any state
   * left by its user code.
   */
  owner: JobId | typeof QUERIES | undefined;
  /** Whether the process has run user code or has seen a token. It then ends with its job. */
  private isTainted = false;
  private phase: 'starting' | 'ready' | 'dead' = 'starting';
  private running: Running | undefined;
  /**
   * Function that writes to the latest attempt's log. It stays set after the attempt finishes, because timers and child processes of user
   * code may still print.
   */
  private print: Assignment['print'] = () => undefined;
  private cancelIdleCheck: Cancel = () => undefined;
  /** Resident memory at the last measurement. */
  private residentMb = FRESH_MB;
  private readonly process: ExecutorProcess;

  constructor(
    private readonly ports: PoolPorts,
    options: ProcessOptions,
    private readonly size: Pick<Limits, 'heapMb' | 'memoryMb'>,
  ) {
    const listener = { receive: this.receive.bind(this), died: this.died.bind(this) };
    this.process = new ExecutorProcess(ports, { ...options, heapMb: size.heapMb }, listener);
    const cancel = ports.timers.after(START_SECONDS_MAX * 1e6, () => {
      if (this.phase === 'starting') this.kill(machineFault(`an executor did not start in ${START_SECONDS_MAX} s`));
    });
    void this.gone.then(cancel);
  }

  get gone(): Promise<void> {
    return this.process.gone;
  }

  get idle(): boolean {
    return this.phase !== 'dead' && this.running === undefined;
  }

  get takesOnlyQueries(): boolean {
    return this.owner !== undefined && !this.isTainted;
  }

  /** Progress of the current attempt, if there is one. */
  get progress(): AttemptProgress | undefined {
    return this.running?.progress;
  }

  /** Memory to set aside for this executor: its limit during an attempt, and otherwise what it holds. */
  get claimedMb(): number {
    if (this.running !== undefined) return this.size.memoryMb;
    return this.idle ? this.residentMb : 0;
  }

  serves(job: JobId): boolean {
    return this.owner === job || this.running?.assignment.job === job;
  }

  /** Reports whether the executor was started with the given memory limits. The limits of a running process cannot change. */
  fits({ heapMb, memoryMb }: Limits): boolean {
    return heapMb === this.size.heapMb && memoryMb === this.size.memoryMb;
  }

  /** Runs an attempt on an idle executor. Never rejects. */
  run(assignment: Assignment, limits: Limits): Promise<AttemptEnd> {
    const { attempt, program, token, output } = assignment.order;
    if (program.kind === 'user' || token !== undefined) this.isTainted = true;
    if (this.isTainted || program.kind === 'query') this.owner = assignment.job;
    this.print = assignment.print;
    this.cancelIdleCheck();
    const supervisor = new Supervisor(this.ports, assignment, limits, {
      memoryBytes: () => {
        // The supervisor asks at each check of its limits.
        void this.process.renewKeys();
        return this.measure();
      },
      source: () => this.process.probe('source'),
      diskBytes: async () =>
        (await sizeOf(this.process.folder)) + (output.kind === 'shuffle' ? await sizeOf(output.runFile) : 0),
      place: () => (assignment.careful ? readPlace(this.placeFile) : undefined),
    });
    return new Promise((resolve) => {
      this.running = { assignment, supervisor, resolve, progress: { attempt, records: 0, fraction: 0 } };
      if (this.phase === 'ready') this.begin(this.running);
    });
  }

  /** Ends the work for a job. The process stays only if it is idle, has run nothing of the job but its query, and is still small. */
  release(): void {
    if (this.isTainted || !this.idle) return this.kill();
    this.cancelIdleCheck();
    this.print = () => undefined;
    void this.measure().then((bytes) => {
      if (!this.idle) return;
      if (bytes > Math.min(KEPT.mbMax, KEPT.partOfLimit * this.size.memoryMb) * MB) this.kill();
      else this.owner = QUERIES;
    });
  }

  /** Kills the process, and ends the current attempt with `end`. */
  kill(end: AttemptEnd = STOPPED): void {
    this.phase = 'dead';
    this.cancelIdleCheck();
    this.process.kill();
    this.settle(end);
  }

  private get placeFile(): string {
    return path.join(this.process.folder, 'synod.place');
  }

  private async measure(): Promise<number> {
    const bytes = await this.process.probe('memoryBytes');
    this.residentMb = Math.ceil(bytes / MB);
    return bytes;
  }

  private begin(running: Running): void {
    const { order, careful } = running.assignment;
    const scratchPrefix = path.join(this.process.folder, order.attempt);
    // The engine derives the size of its tables from the limit.
    const settings = { ...order.settings, limits: { ...order.settings.limits, memoryMb: this.size.memoryMb } };
    this.process.send({ ...order, settings, scratchPrefix, placeFile: careful ? this.placeFile : undefined });
    void running.supervisor.watch().then((failure) => {
      if (this.running === running) this.kill(failure);
    });
  }

  private receive(message: ExecutorMessage): void {
    const { running } = this;
    if (message.kind === 'ready' && this.phase === 'starting') this.phase = 'ready';
    if (message.kind === 'print') return this.print(message.text);
    if (message.kind === 'exit' || message.kind === 'uncaught')
      return running
        ? this.kill(running.supervisor.judgeLastWords(message))
        : this.killIdle(message.cause, message.source);
    if (running === undefined) return;
    switch (message.kind) {
      case 'ready':
        return this.begin(running);
      case 'progress':
        running.progress = { ...running.progress, records: message.records, fraction: message.done };
        return running.supervisor.progressed();
      case 'failed':
        return this.kill(message);
      case 'finished':
      case 'fetch-failed':
        if (this.owner !== undefined) this.checkWhileIdle();
        return this.settle(running.supervisor.judgeReport(message));
    }
  }

  /** Checks the memory of an idle executor. Timers of user code can still allocate memory after an attempt has ended. */
  private checkWhileIdle(): void {
    const { memoryMb } = this.size;
    this.cancelIdleCheck = this.ports.timers.after(IDLE_CHECK_US, () => {
      this.checkWhileIdle();
      void this.measure().then((bytes) => {
        if (this.idle && bytes > memoryMb * MB)
          this.killIdle(`more than ${memoryMb} MB of memory; see limits.memoryMb`);
      });
    });
  }

  private killIdle(cause: string, source?: string): void {
    this.print(
      `synod: the executor was stopped after the end of this attempt: ${cause}${source ? ` (${source})` : ''}\n`,
    );
    this.kill();
  }

  private died(death: Death): void {
    if (this.phase !== 'starting') return this.kill(this.running?.supervisor.judgeDeath(death));
    const cause = /^\w*Error\b.*/m.exec(death.stderr)?.[0] ?? death.signal ?? `exit code ${death.code}`;
    this.kill(machineFault(`an executor did not start: ${cause}`));
  }

  private settle(end: AttemptEnd): void {
    this.running?.supervisor.stop();
    this.running?.resolve(end);
    this.running = undefined;
  }
}
