import { setMaxListeners } from 'node:events';
import type { Timers } from '@synod/runtime';

/** Pause before the retry of an action after a transient error. */
export const RETRY_US = 200_000;

/** Waits until the delay has passed or one of the signals has aborted. Never rejects. */
export function pause(timers: Timers, delayUs: number, ...signals: AbortSignal[]): Promise<void> {
  if (signals.some(({ aborted }) => aborted)) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      for (const signal of signals) signal.removeEventListener('abort', end);
      resolve();
    };
    const cancel = timers.after(delayUs, end);
    for (const signal of signals) signal.addEventListener('abort', end);
  });
}

/** Promise that its owner settles from outside. Never causes an unhandled rejection. */
export class Deferred<T = void> {
  resolve: (value: T) => void = () => undefined;
  reject: (error: unknown) => void = () => undefined;
  readonly promise = new Promise<T>((resolve, reject) => Object.assign(this, { resolve, reject }));

  constructor() {
    this.promise.catch(() => undefined);
  }
}

/** Returns an abort controller whose signal allows any number of listeners. */
export function sharedController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}

/**
 * Returns a signal that aborts when any of `signals` aborts. Unlike `AbortSignal.any`, offers `unlink` to avoid leaks on long-lived
 * signals.
 */
export function either(...signals: AbortSignal[]): { signal: AbortSignal; unlink: () => void } {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  for (const signal of signals) signal.addEventListener('abort', abort);
  if (signals.some(({ aborted }) => aborted)) abort();
  return {
    signal: controller.signal,
    unlink: () => signals.forEach((signal) => signal.removeEventListener('abort', abort)),
  };
}
