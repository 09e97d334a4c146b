import type { Attempt } from '../attempt/attempt';
import { AttemptError, badInput, badRecord } from '../attempt/failure';
import { Call, type CallContext, type Subject } from './call';
import { type Encoder } from '../values/encoding';
import { shown } from '../values/shown';
import { describeThrown, isFullDisk } from '../values/errors';
import type { Outbox } from './outboxes';

/** Limits on the counters that user code defines. Needed because the master's journal stores the counters of every task. */
export const COUNTERS_MAX = 100;
const COUNTER_NAME_CHARACTERS_MAX = 64;

const UNAWAITED =
  'the function ended while its asynchronous work still ran; an await is missing: in an `async map`, write for … of with await, or await Promise.all(…)';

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
  private emitted = false;
  /** Description of the first value that a call has returned. It fails the job if no call emits anything. */
  private unusedReturn: string | undefined = undefined;

  constructor(
    readonly attempt: Attempt,
    readonly outbox: Outbox,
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
    const { strayWork } = this.attempt;
    const { callbackCount } = strayWork;
    this.enter(call);
    strayWork.enter();
    try {
      const returned = run(subject, call);
      if (returned !== undefined) {
        refusePromise(returned, subject);
        this.noteReturned(call, returned);
      }
    } catch (error) {
      call.thrown = { error };
    }
    strayWork.leave();
    this.leave(call);
    if (strayWork.callbackCount > callbackCount && call.thrown === undefined)
      this.attempt.refuseLate(subject.place(), UNAWAITED);
    return call;
  }

  /** Remembers that a call has returned a value, which its author may have meant as a result. */
  noteReturned(call: Call, returned: unknown): void {
    // `condition && emit(…)` and `condition || emit(…)` return the condition.
    if (this.emitted || !returned || returned === true) return;
    // `words.map((word) => emit(…))` returns an empty array if there are no words.
    if (Array.isArray(returned) && returned.length === 0) return;
    this.unusedReturn ??= `${call.subject.place().stage} returned ${shown(returned)}, and its task emitted nothing; call emit(key, value) for a result, or else return nothing`;
  }

  /** Marks the start of user code. */
  enter(call: Call): void {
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
    const fault = this.fault ?? this.attempt.lateFault ?? call.subject.fault ?? this.attempt.lookups.fault;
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

  /** Ends the stage after its last call of user code. */
  finish(): void {
    // A second attempt could resume after the records, and succeed without their results.
    if (!this.emitted && this.unusedReturn !== undefined) throw badInput(this.unusedReturn);
  }

  /** Drops the effects of a call. Returns false if some pairs have already reached the next stage. */
  undo(call: Call): boolean {
    this.outbox.rollback();
    return !call.overflowed;
  }

  late(subject: Subject): void {
    this.attempt.refuseLate(subject.place(), 'emit or count came after the function ended; an await is missing');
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
      const { progress, strayWork } = this.attempt;
      strayWork.asEngine(() => progress.silently(() => this.outbox.commit()));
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

function refusePromise(returned: unknown, subject: Subject): void {
  if (typeof (returned as Partial<PromiseLike<unknown>> | null)?.then !== 'function') return;
  // A later rejection must not kill the process before the attempt has reported the real mistake.
  Promise.resolve(returned).catch(() => undefined);
  // The master plans other tasks for an asynchronous job, so the job must declare it. No record is to blame, or may be skipped.
  throw badInput(
    `${subject.place().stage} returned a promise, but only a map that is declared async may; in defineJob, write \`async map(…) {…}\` or \`map: async (…) => …\``,
  );
}
