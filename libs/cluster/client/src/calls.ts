import { type Call, callWithin, type Clock, SynodError, UNLIMITED } from '@synod/runtime';
import type { CallOptions } from './api/options';
import { checkObject, checkSpelling, wrong } from './arguments';
import { checkRefused, NOTHING, type Refused } from './refused-options';
import { UnknownOptions } from './unknown-options';

/** Options whose misspelling is refused in every call. */
const SPELLED = ['signal', 'timeoutMs', 'ttlMs', 'maxAgeMs', 'attemptsMax', 'lease', 'ifRevision', 'fromRevision'];
/** Longest time limit, about 30 years. It stands for `Infinity`, which in a `Call` means that the caller has set no limit. */
const TIMEOUT_MS_MAX = 1e12;

/** Entrance of a client. Turns the options of each public call into a `Call`, until the client is closed. */
export class Calls {
  private readonly closing = new AbortController();
  private isClosed = false;
  private readonly unknown: UnknownOptions;

  constructor(
    private readonly clock: Clock,
    warn: (text: string) => void,
  ) {
    this.unknown = new UnknownOptions(warn);
  }

  /** Signal that aborts in `close`. Its reason is a `failed-precondition` error. */
  get closed(): AbortSignal {
    return this.closing.signal;
  }

  /**
   * Starts a call.
   * @param further options that only this call knows, and whose misspelling is refused
   * @throws the reason of an aborted signal; {SynodError} `failed-precondition` after `close`; `invalid-argument` for wrong options
   */
  begin(options: unknown, refused = NOTHING, further?: readonly string[]): Call {
    this.checkOpen();
    if (options === undefined) return UNLIMITED;
    const { signal, timeoutMs } = this.check(options, refused, further);
    if (signal != null && !isSignal(signal)) throw wrong(signal, 'signal', 'an AbortSignal');
    signal?.throwIfAborted();
    if (timeoutMs === undefined) return signal == null ? UNLIMITED : { ...UNLIMITED, signal };
    if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0))
      throw wrong(timeoutMs, 'timeoutMs', 'a number of at least 0');
    return callWithin(this.clock, Math.ceil(Math.min(timeoutMs, TIMEOUT_MS_MAX) * 1_000), signal ?? undefined);
  }

  /** Starts a call that consists of other public calls. Returns a function that gives the options of the next: the signal, and the time left. */
  steps(options: unknown, refused?: Refused): () => CallOptions {
    const { signal, deadlineUs } = this.begin(options, refused);
    return () => ({
      ...(signal && { signal }),
      ...(deadlineUs < Infinity && { timeoutMs: Math.max(0, deadlineUs - this.clock.monotonicUs()) / 1_000 }),
    });
  }

  /**
   * Checks that options are an object, without refused and misspelt names, and returns them. Warns about names that no call knows.
   * @param further options that only this call knows
   */
  check(options: unknown, refused: Refused, further?: readonly string[]): Readonly<Record<string, unknown>> {
    checkObject(options, 'options');
    checkRefused(options, refused);
    checkSpelling(options, further === undefined ? SPELLED : [...further, ...SPELLED]);
    this.unknown.check(options);
    return options;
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

/** Tells a person about a mistake or an error that no caller receives. */
export function warnProcess(text: string): void {
  process.emitWarning(`synod: ${text}`);
}

function isSignal(given: unknown): given is AbortSignal {
  return typeof (given as Partial<AbortSignal>).throwIfAborted === 'function';
}
