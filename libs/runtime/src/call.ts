import type { Cancel, Clock, Timers } from './time/clock';
import { SynodError } from './errors';

/**
 * Deadline and abort signal of one call. The object travels from the caller to the socket. It owns no timer and no listener: the code that
 * waits sets them, and only for as long as it waits.
 */
export interface Call {
  /** End of the time limit, on `Clock.monotonicUs`. Infinity if the caller has set no limit. */
  readonly deadlineUs: number;
  /** Length of the time limit, for error messages. */
  readonly timeoutUs: number;
  readonly signal?: AbortSignal | undefined;
  /** Client for which a node makes this call; see origin.ts. Absent if a process calls for itself. */
  readonly origin?: string | undefined;
}

/** Call without a time limit and without a signal. Each request of such a call has its default limit. */
export const UNLIMITED: Call = { deadlineUs: Infinity, timeoutUs: Infinity, signal: undefined, origin: undefined };

/** Returns a call whose time limit starts now. */
export function callWithin(clock: Clock, timeoutUs: number, signal?: AbortSignal, origin?: string): Call {
  return { deadlineUs: clock.monotonicUs() + timeoutUs, timeoutUs, signal, origin };
}

/** Returns the call itself if it has a time limit, and otherwise the call with the limit `defaultUs`. */
export function orWithin(call: Call, clock: Clock, defaultUs: number): Call {
  return call.deadlineUs === Infinity ? callWithin(clock, defaultUs, call.signal, call.origin) : call;
}

const NOTHING: Cancel = () => undefined;
const subscribers = new WeakMap<AbortSignal, { readonly listeners: Set<() => void>; readonly notify: () => void }>();

/**
 * Calls `listener` when the signal aborts, but not if it has already aborted. All listeners of a signal share one event listener: Node
 * warns about more than ten, and needs linear time to add each.
 * @returns function that removes the listener
 */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): Cancel {
  if (signal === undefined) return NOTHING;
  let shared = subscribers.get(signal);
  if (shared === undefined) {
    const listeners = new Set<() => void>();
    shared = { listeners, notify: () => listeners.forEach((each) => each()) };
    subscribers.set(signal, shared);
  }
  const { listeners, notify } = shared;
  // A function of its own, because the same listener may be added twice.
  const entry = (): void => listener();
  if (listeners.add(entry).size === 1) signal.addEventListener('abort', notify, { once: true });
  return () => {
    if (listeners.delete(entry) && listeners.size === 0) signal.removeEventListener('abort', notify);
  };
}

/**
 * Returns the error of an aborted call, which is the reason of its signal. The exception is a reason such as that of a lost lock: its kind
 * would claim that a write in doubt had no effect.
 */
export function abortError(signal: AbortSignal, { inDoubt }: { readonly inDoubt: boolean }): Error {
  const cause = signal.reason as Error;
  if (!inDoubt || !(cause instanceof SynodError)) return cause;
  return new SynodError('outcome-unknown', `the call was aborted and may have taken effect: ${cause.message}`, {
    cause,
  });
}

/** Dependencies of a wait. */
export interface WaitPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Signal that aborts when the owner of the wait is closed. */
  readonly closed?: AbortSignal;
}

/**
 * Waits for work that the call cannot stop, because other calls share it or because it is the application's code. The work must not write
 * on behalf of the call.
 * @param what name of the awaited thing, for the error message
 * @throws the reason of an aborted signal; {SynodError} `unavailable` at the deadline
 */
export function waitFor<T>(
  { clock, timers, closed }: WaitPorts,
  call: Call,
  work: Promise<T>,
  what: string,
): Promise<T> {
  const { deadlineUs, timeoutUs, signal } = call;
  if (deadlineUs === Infinity && signal === undefined && closed === undefined) return work;
  return new Promise((resolve, reject) => {
    const cancels: Cancel[] = [];
    const end = (): void => cancels.forEach((cancel) => cancel());
    const fail = (error: Error): void => {
      end();
      reject(error);
    };
    work.then((value) => {
      end();
      resolve(value);
    }, fail);
    for (const stop of [signal, closed]) {
      if (stop?.aborted === true) return fail(stop.reason as Error);
      cancels.push(onAbort(stop, () => fail(stop?.reason as Error)));
    }
    if (deadlineUs === Infinity) return;
    const late = (): void =>
      fail(new SynodError('unavailable', `the time limit of ${timeoutUs / 1_000} ms ended while waiting for ${what}`));
    cancels.push(timers.after(Math.max(0, deadlineUs - clock.monotonicUs()), late));
  });
}

/** Waits for `delayUs`. Returns early at the call's deadline, and when the call is aborted or its owner is closed. */
export function pause({ clock, timers, closed }: WaitPorts, call: Call, delayUs: number): Promise<void> {
  if (call.signal?.aborted === true || closed?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      for (const cancel of cancels) cancel();
      resolve();
    };
    const us = Math.max(0, Math.min(delayUs, call.deadlineUs - clock.monotonicUs()));
    const cancels = [timers.after(us, end), onAbort(call.signal, end), onAbort(closed, end)];
  });
}
