import { badRecord, type Place, PROGRESS_MS } from '@synod/engine';
import type { Cancel, Clock, Timers } from '@synod/runtime';
import type { LastWords } from '../executor/channels';
import { type Assignment, type AttemptEnd, machineFault } from './assignment';
import { type Limits, MB } from './limits';

/** Interface for inspecting a running executor. If the executor cannot answer, the returned promises never settle. */
export interface Probes {
  memoryBytes(): Promise<number>;
  diskBytes(): Promise<number>;
  /** Returns the position of the running user code, or null if no user code is on the stack. */
  source(): Promise<string | null>;
  /**
   * Returns the input record that user code is processing. The record is known only in careful mode, in which the executor first writes
   * each record's location to a file.
   */
  place(): Place | undefined;
}

/** Description of how an executor process exited. */
export interface Death {
  readonly code: number | null;
  readonly signal: string | null;
  /** Last characters on the standard error stream. */
  readonly stderr: string;
}

/**
 * Interval between two checks of an attempt's limits. The interval is shorter when an attempt is run to diagnose a failure (careful mode),
 * which helps to locate the code that fills the heap.
 */
const CHECK_MS = { normal: 100, careful: 10 };
const DISK_CHECK_MS = 500;
/**
 * Maximum amount by which one periodic check may increase an attempt's measured running time. Without this cap, attempts would time out
 * after a pause of the whole machine.
 */
const STEP_MS_MAX = 500;
/** Time to wait for the executor's main thread, which cannot answer during a system call. */
const SOURCE_WAIT_MS = 1_000;
/** Time to wait for the executor's watchdog thread, which user code cannot block. */
const FROZEN_MS = 10_000;
/** Signals that mean that the executor process has crashed. Any other signal was sent by an operator or by the kernel. */
const CRASH_SIGNALS = ['SIGABRT', 'SIGSEGV', 'SIGILL', 'SIGTRAP', 'SIGFPE'];

/**
 * Enforces the limits of one attempt, and decides whether user code or the machine caused a failure. Attributes a failure to a record only
 * if there is evidence, because the job may then skip that record.
 */
export class Supervisor {
  private ageMs = 0;
  private progressAtMs = 0;
  private diskCheckAtMs = 0;
  /** Source position of user code, last sampled at high memory use. Needed because V8 gives no stack trace when the heap runs out. */
  private heapSource: string | undefined;
  private stopped = false;
  private cancelTimer: Cancel = () => undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly assignment: Pick<Assignment, 'order' | 'careful'>,
    private readonly limits: Limits,
    private readonly probes: Probes,
  ) {}

  /** Waits until the attempt breaks a limit, and returns the failure. The promise may never settle after `stop`. */
  async watch(): Promise<AttemptEnd> {
    const { clock } = this.ports;
    for (let lastUs = clock.monotonicUs(); ;) {
      await this.pause(this.assignment.careful ? CHECK_MS.careful : CHECK_MS.normal);
      const nowUs = clock.monotonicUs();
      this.ageMs += Math.min((nowUs - lastUs) / 1_000, STEP_MS_MAX);
      lastUs = nowUs;
      const failure =
        (await this.checkMemory()) ?? (await this.checkDisk()) ?? (await this.checkProgress()) ?? this.checkAge();
      if (failure !== undefined) return failure;
    }
  }

  progressed(): void {
    this.progressAtMs = this.ageMs;
  }

  stop(): void {
    this.stopped = true;
    this.cancelTimer();
  }

  /** Checks a finished map output against the disk limit. The periodic checks can miss a short attempt. */
  judgeReport(end: AttemptEnd): AttemptEnd {
    return (end.kind === 'finished' ? this.judgeDisk(end.run?.offsets.at(-1) ?? 0) : undefined) ?? end;
  }

  judgeLastWords({ kind, cause, source, isFault = false }: LastWords): AttemptEnd {
    if (this.assignment.order.program.kind !== 'user')
      return isFault ? machineFault(cause) : userError(`unexpected error in Synod: ${cause}`);
    // An uncaught error may come from a promise or a timer of any earlier record.
    return userError(cause, kind === 'exit' ? this.probes.place() : undefined, source);
  }

  judgeDeath({ code, signal, stderr }: Death): AttemptEnd {
    if (signal !== null && !CRASH_SIGNALS.includes(signal)) return machineFault(`the executor was killed by ${signal}`);
    const place = this.probes.place();
    if (!stderr.includes('heap out of memory'))
      return userError(`the executor crashed with ${signal ?? `code ${code}`}`, place);
    return userError(`the heap of ${this.limits.heapMb} MB is exhausted; see limits.heapMb`, place, this.heapSource);
  }

  private async checkMemory(): Promise<AttemptEnd | undefined> {
    const { memoryMb, heapMb, fillsWorker } = this.limits;
    const bytes = await this.within(FROZEN_MS, this.probes.memoryBytes());
    if (bytes === undefined) return machineFault(`the executor was frozen for ${FROZEN_MS / 1_000} s`);
    // The watchdog measures when it answers, which may be many records after the question.
    const place = this.probes.place();
    if (bytes > memoryMb * MB) {
      // Wait only briefly, because the memory keeps growing.
      const source = await this.within(2 * CHECK_MS.normal, this.probes.source());
      await this.pause(CHECK_MS.careful);
      // If user code has moved on to another record, then any earlier record may have taken the memory.
      const culprit = this.probes.place()?.id === place?.id ? place : undefined;
      const advice = fillsWorker ? 'its worker has no more, whatever limits.memoryMb says' : 'see limits.memoryMb';
      return userError(`the task uses more than ${memoryMb} MB of memory; ${advice}`, culprit, source);
    }
    if (place !== undefined && bytes > heapMb * MB) {
      void this.probes.source().then((source) => (this.heapSource = source ?? this.heapSource));
    }
    return undefined;
  }

  private async checkDisk(): Promise<AttemptEnd | undefined> {
    if (this.ageMs - this.diskCheckAtMs < DISK_CHECK_MS) return undefined;
    this.diskCheckAtMs = this.ageMs;
    return this.judgeDisk((await this.within(FROZEN_MS, this.probes.diskBytes())) ?? 0);
  }

  private judgeDisk(bytes: number): AttemptEnd | undefined {
    const { diskMb } = this.limits;
    return bytes > diskMb * MB
      ? userError(`the task has more than ${diskMb} MB of temporary files; see limits.diskMb`)
      : undefined;
  }

  private async checkProgress(): Promise<AttemptEnd | undefined> {
    const { recordSeconds, stallSeconds } = this.limits;
    if (!this.silentFor(recordSeconds)) return undefined;
    const place = this.probes.place();
    const source = await this.within(SOURCE_WAIT_MS, this.probes.source());
    if (!this.silentFor(recordSeconds)) return undefined;
    if (place !== undefined || this.suspectsJob(source)) {
      return userError(`no progress for ${recordSeconds} s; see limits.recordSeconds`, place, source);
    }
    return this.silentFor(stallSeconds)
      ? machineFault(`no progress for ${stallSeconds} s outside user code`)
      : undefined;
  }

  /** @param source position of user code; null if no user code is on the stack; undefined if the main thread has not answered */
  private suspectsJob(source: string | null | undefined): boolean {
    const { order, careful } = this.assignment;
    if (typeof source === 'string') return true;
    // The pattern of grep can backtrack forever, on every machine.
    if (order.program.kind === 'built-in')
      return order.program.name === 'grep' && this.silentFor(this.limits.stallSeconds);
    // User code may be waiting for a system call or a promise. The careful repeat will find out.
    return !careful && (source === undefined || (order.kind === 'map' && order.settings.asynchronous));
  }

  private checkAge(): AttemptEnd | undefined {
    const { taskSeconds } = this.limits;
    return this.ageMs > taskSeconds * 1_000
      ? userError(`the task took more than ${taskSeconds} s; see limits.taskSeconds`)
      : undefined;
  }

  private silentFor(seconds: number): boolean {
    // A record may start up to `PROGRESS_MS` after the last report, and a report is dated by the check before it.
    return this.ageMs - this.progressAtMs > seconds * 1_000 + PROGRESS_MS + STEP_MS_MAX;
  }

  private within<T>(ms: number, answer: Promise<T>): Promise<T | undefined> {
    return Promise.race([answer, this.pause(ms)]);
  }

  private pause(ms: number): Promise<undefined> {
    this.cancelTimer();
    return new Promise((resolve) => {
      if (!this.stopped) this.cancelTimer = this.ports.timers.after(ms * 1_000, () => resolve(undefined));
    });
  }
}

function userError(cause: string, place?: Place, source?: string | null): AttemptEnd {
  if (place !== undefined) return { kind: 'failed', failure: badRecord(place, cause, source ?? undefined) };
  return { kind: 'failed', failure: { kind: 'user', message: source ? `${cause} (${source})` : cause } };
}
