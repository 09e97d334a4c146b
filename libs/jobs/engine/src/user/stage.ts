import type { Attempt } from '../attempt/attempt';
import { AttemptError, badRecord } from '../attempt/failure';
import { Call, type CallContext, type Subject } from './call';
import { type Encoder, shown } from '../values/encoding';
import { describeThrown, isFullDisk } from '../values/errors';
import type { Outbox } from './outboxes';
import { StrayWork } from './stray-work';

/** Limits on the counters that user code defines. Needed because the master's journal stores the counters of every task. */
const COUNTERS_MAX = 100;
const COUNTER_NAME_CHARACTERS_MAX = 64;

/**
 * Policy for mistakes in user code that would lose results, such as calling `emit` after `map` has returned. `strict` fails the attempt,
 * and `lenient` ignores the mistake. Programs that do not use `defineJob` run as `lenient`.
 */
export type Strictness = 'strict' | 'lenient';

/**
 * Runs the calls of one user function: `map`, `combine` or `reduce`. Each call is a small transaction. Its pairs and counts are kept if the
 * call succeeds. Otherwise they are dropped, and the failure is attributed to the record.
 * Source: Dean & Ghemawat, OSDI 2004, §4.6 (skipping bad records), §4.9 (counters).
 */
export class Stage implements CallContext {
  readonly encode: Encoder;
  private readonly counterNames: Set<string>;
  /** Fatal error that ends the attempt. User code cannot suppress it by catching it, and the job's error policy cannot skip it. */
  private fault: Error | undefined = undefined;
  /** Tracker of the timers and I/O started since user code was first called. */
  private strayWork: StrayWork | undefined = undefined;
  private emitted = false;
  /** Warning about the first value that a call has returned. It is printed if no call emits anything. */
  private unusedReturn: string | undefined = undefined;

  constructor(
    readonly attempt: Attempt,
    readonly outbox: Outbox,
    private readonly strictness: Strictness,
  ) {
    this.encode = outbox.encode;
    this.counterNames = new Set(attempt.userCounters.keys());
  }

  /** Reports whether a record or key should be processed. Returns false for a record or key that made an earlier attempt crash or hang. */
  admits(subject: Subject): boolean {
    const { skipList } = this.attempt;
    return skipList.size === 0 || !skipList.has(subject.id);
  }

  /** Calls a synchronous user function. The caller must pass the returned `Call` to `settle` or `undo`. */
  call<S extends Subject>(subject: S, run: (subject: S, call: Call) => unknown): Call {
    const call = new Call(subject, this);
    this.enter(call);
    try {
      const returned = run(subject, call);
      if (returned !== undefined) {
        refusePromise(returned);
        this.noteReturned(call, returned);
      }
    } catch (error) {
      call.thrown = { error };
    }
    this.leave(call);
    return call;
  }

  /** Remembers that a call has returned a value, which its author may have meant as a result. */
  noteReturned(call: Call, returned: unknown): void {
    // `condition && emit(…)` and `condition || emit(…)` return the condition.
    if (this.emitted || !returned || returned === true) return;
    this.unusedReturn ??= `${call.subject.place().stage} returned ${shown(returned)}, and its task emitted nothing; a returned value is dropped, so call emit(key, value)`;
  }

  /** Marks the start of user code. */
  enter(call: Call): void {
    this.strayWork ??= new StrayWork();
    const { placeFile, progress } = this.attempt;
    if (placeFile === undefined) return;
    // A wait for the disk or the store must not count as time spent on this record.
    progress.report();
    placeFile.enter(call.subject.place());
  }

  /** Marks the end of user code. */
  leave(call: Call): void {
    call.open = false;
    this.attempt.placeFile?.leave();
  }

  /**
   * Keeps the pairs and counts of a successful call. For a failed call, applies the job's error policy.
   * @returns false if the record was skipped
   */
  settle(call: Call): boolean {
    const fault = this.fault ?? call.subject.fault ?? this.attempt.lookups.fault;
    if (fault !== undefined) throw fault;
    if (call.thrown !== undefined) {
      this.blame(call, call.thrown.error);
      return false;
    }
    this.outbox.commit();
    this.emitted ||= call.pairCount > 0;
    const { userCounters } = this.attempt;
    if (call.counts === undefined) return true;
    for (const [name, amount] of call.counts) userCounters.set(name, (userCounters.get(name) ?? 0) + amount);
    return true;
  }

  /**
   * Finishes the stage after its last call of user code. If no call emitted anything, the user may have forgotten an `await`. In strict
   * mode, this method therefore waits briefly for a late `emit`, which fails the attempt.
   */
  async finish(): Promise<void> {
    if (!this.emitted && this.strictness === 'strict') {
      await this.strayWork?.wait(() => this.attempt.progress.report());
    }
    if (this.fault !== undefined) throw this.fault;
    if (!this.emitted && this.unusedReturn !== undefined) this.attempt.warnings.once('returned', this.unusedReturn);
  }

  /** Drops the effects of a call. Returns false if some pairs have already reached the next stage. */
  undo(call: Call): boolean {
    this.outbox.rollback();
    return !call.overflowed;
  }

  late(subject: Subject): void {
    if (this.strictness === 'lenient') return;
    const { text, source } = describeThrown(
      new Error('emit or count came after the function ended; an await is missing'),
    );
    throw (this.fault ??= new AttemptError(badRecord({ ...subject.place(), id: '' }, text, source)));
  }

  checkCounter(name: string): void {
    if (this.counterNames.has(name)) return;
    if (typeof name !== 'string' || name === '' || name.length > COUNTER_NAME_CHARACTERS_MAX) {
      throw new RangeError(`count needs a name of 1 to ${COUNTER_NAME_CHARACTERS_MAX} characters, not ${shown(name)}`);
    }
    // `in` also finds inherited names such as `constructor`, which would corrupt the master's sums.
    if (name in this.attempt.counters) throw new RangeError(`the counter name ${shown(name)} is reserved`);
    if (this.counterNames.size === COUNTERS_MAX)
      throw new RangeError(`a job may have at most ${COUNTERS_MAX} counters`);
    this.counterNames.add(name);
  }

  overflow(subject: Subject): void {
    if (this.fault !== undefined) throw this.fault;
    try {
      // An endless loop that emits must still look like a hang.
      this.attempt.progress.silently(() => this.outbox.commit());
      // The commit may have run the combiner, which overwrites the place.
      this.attempt.placeFile?.enter(subject.place());
    } catch (error) {
      throw (this.fault = error as Error);
    }
  }

  private blame(call: Call, error: unknown): void {
    // The record is innocent, and must not be skipped. The task runs again as after any fault of the machine.
    if (isFullDisk(error)) throw error;
    // The record is not to blame for a bad side file either.
    if (error instanceof AttemptError && error.failure.kind === 'input') throw error;
    const { text, source } = describeThrown(error);
    const hint = call.subject.hint?.(text);
    const record = badRecord(call.subject.place(), hint === undefined ? text : `${text}; ${hint}`, source);
    // If the call cannot be undone, the master skips the record in a new attempt.
    if (!this.undo(call) || record.place.id === '') throw new AttemptError(record);
    this.attempt.skipOrFail(record);
  }
}

function refusePromise(returned: unknown): void {
  if (typeof (returned as Partial<PromiseLike<unknown>> | null)?.then !== 'function') return;
  // A later rejection must not kill the process before the attempt has reported the real mistake.
  Promise.resolve(returned).catch(() => undefined);
  throw new TypeError('the function returned a promise, which only an `async map` in defineJob may do');
}
