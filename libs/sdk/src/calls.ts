import { type Call, callWithin, type Clock, SynodError, UNLIMITED, type Warn, type WarningName } from '@synod/runtime';
import type { CallOptions } from './api/options';
import { checkObject, wrong } from './arguments';
import type { OutsideWrites } from './outside-writes';

/** Number of different warnings after which they end. An application may send queries of ever new shapes. */
const WARNINGS_MAX = 200;
/** Longest time limit, about 30 years. It stands for `Infinity`, which in a `Call` means that the caller has set no limit. */
const TIMEOUT_MS_MAX = 1e12;

/** Entrance of a client. Turns the options of each public call into a `Call`, until the client is closed. */
export class Calls {
  private readonly closing = new AbortController();
  private isClosed = false;
  private readonly warned = new Set<string>();

  constructor(
    private readonly clock: Clock,
    private readonly warn: Warn,
    /** See `ClientOptions.origins`. */
    private readonly origins?: WeakMap<AbortSignal, string>,
    readonly outside?: OutsideWrites,
  ) {}

  /** Signal that aborts in `close`. Its reason is a `failed-precondition` error. */
  get closed(): AbortSignal {
    return this.closing.signal;
  }

  /**
   * Starts a call.
   * @throws the reason of an aborted signal; {SynodError} `failed-precondition` after `close`; `invalid-argument` for wrong options
   */
  begin(options: unknown): Call {
    this.checkOpen();
    if (options === undefined) return UNLIMITED;
    checkObject(options, 'options');
    const { signal, timeoutMs } = options;
    if (signal != null && !isSignal(signal)) throw wrong(signal, 'signal', 'an AbortSignal');
    signal?.throwIfAborted();
    const origin = signal == null ? undefined : this.origins?.get(signal);
    if (timeoutMs === undefined) return signal == null ? UNLIMITED : { ...UNLIMITED, signal, origin };
    if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0))
      throw wrong(timeoutMs, 'timeoutMs', 'a number of at least 0');
    return callWithin(this.clock, Math.ceil(Math.min(timeoutMs, TIMEOUT_MS_MAX) * 1_000), signal ?? undefined, origin);
  }

  /** Starts a call that consists of other public calls. Returns a function that gives the options of the next: the signal, and the time left. */
  steps(options: unknown): () => CallOptions {
    const { signal, deadlineUs } = this.begin(options);
    return () => ({
      ...(signal && { signal }),
      ...(deadlineUs < Infinity && { timeoutMs: Math.max(0, deadlineUs - this.clock.monotonicUs()) / 1_000 }),
    });
  }

  /** Warns a person, unless this client has already emitted the same text. */
  warnOnce(name: WarningName, text: string): void {
    if (this.warned.has(text) || this.warned.size === WARNINGS_MAX) return;
    this.warned.add(text);
    this.warn(name, text);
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

/** Emits a process warning, whose `code` is its name in the table `WARNINGS`. */
export function warnProcess(name: WarningName, text: string): void {
  process.emitWarning(`synod: ${text}`, { code: name });
}

function isSignal(given: unknown): given is AbortSignal {
  return typeof (given as Partial<AbortSignal>).throwIfAborted === 'function';
}
