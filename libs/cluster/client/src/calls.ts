import { type Call, callWithin, type Clock, SynodError, UNLIMITED } from '@synod/runtime';
import type { CallOptions } from './api/options';
import { checkObject, checkSpelling, invalid, wrong } from './arguments';

/** Options whose misspelling is refused in every call. */
const SPELLED = ['signal', 'timeoutMs', 'ttlMs', 'maxAgeMs', 'attemptsMax', 'lease', 'ifRevision', 'fromRevision'];
/** Longest time limit, about 30 years. It stands for `Infinity`, which in a `Call` means that the caller has set no limit. */
const TIMEOUT_MS_MAX = 1e12;

/** Entrance of a client. Turns the options of each public call into a `Call`, until the client is closed. */
export class Calls {
  private readonly closing = new AbortController();
  private isClosed = false;

  constructor(private readonly clock: Clock) {}

  /** Signal that aborts in `close`. Its reason is a `failed-precondition` error. */
  get closed(): AbortSignal {
    return this.closing.signal;
  }

  /**
   * Starts a call.
   * @param refused options of other calls that this call would ignore with harm
   * @throws the reason of an aborted signal; {SynodError} `failed-precondition` after `close`; `invalid-argument` for wrong options
   */
  begin(options: unknown, refused: readonly string[] = []): Call {
    this.checkOpen();
    if (options === undefined) return UNLIMITED;
    checkOptions(options, refused);
    const { signal, timeoutMs } = options;
    if (signal != null && !isSignal(signal)) throw wrong(signal, 'signal', 'an AbortSignal');
    signal?.throwIfAborted();
    if (timeoutMs === undefined) return signal == null ? UNLIMITED : { ...UNLIMITED, signal };
    if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0))
      throw wrong(timeoutMs, 'timeoutMs', 'a number of at least 0');
    return callWithin(this.clock, Math.ceil(Math.min(timeoutMs, TIMEOUT_MS_MAX) * 1_000), signal ?? undefined);
  }

  /** Starts a call that consists of other public calls. Returns a function that gives the options of the next: the signal, and the time left. */
  steps(options: unknown): () => CallOptions {
    const { signal, deadlineUs } = this.begin(options);
    return () => ({
      ...(signal && { signal }),
      ...(deadlineUs < Infinity && { timeoutMs: Math.max(0, deadlineUs - this.clock.monotonicUs()) / 1_000 }),
    });
  }

  /** @throws {SynodError} `failed-precondition` after `close` */
  checkOpen(): void {
    if (this.isClosed) this.closed.throwIfAborted();
  }

  close(): void {
    this.isClosed = true;
    this.closing.abort(new SynodError('failed-precondition', 'the client is closed; connect again'));
  }
}

/**
 * Checks that options are an object, without misspelt names and without those in `refused`.
 * @param further options that only this call knows
 */
export function checkOptions(
  options: unknown,
  refused: readonly string[],
  further?: readonly string[],
): asserts options is Readonly<Record<string, unknown>> {
  checkObject(options, 'options');
  checkSpelling(options, further === undefined ? SPELLED : [...SPELLED, ...further]);
  for (const name of refused) if (options[name] !== undefined) throw invalid(`this call does not support ${name}`);
}

function isSignal(given: unknown): given is AbortSignal {
  return typeof (given as Partial<AbortSignal>).throwIfAborted === 'function';
}
