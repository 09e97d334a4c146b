import { shareClass } from '@synod/runtime';
import type { StartOptions } from '../api/options';
import { checkFields, wrong } from '../arguments';
import { startTimeOf } from './start-time';

/** Error with which a handler makes its message a dead letter at once, whatever attempts are left. */
export class PermanentError extends Error {
  static {
    shareClass(this, 'PermanentError');
  }

  override readonly name = 'PermanentError';
}

/** Options of a `RetryLaterError`. Without a time, the usual backoff applies. */
export interface RetryLaterOptions extends StartOptions {
  /** Whether the attempt counts; true by default. With false, the handler gives its message back, and nothing has failed. */
  readonly countAttempt?: boolean | undefined;
  readonly cause?: unknown;
}

/** Error with which a handler chooses the time of the next attempt. If the attempt counts and was the last, there is no next one. */
export class RetryLaterError extends Error {
  static {
    shareClass(this, 'RetryLaterError');
  }

  override readonly name = 'RetryLaterError';
  readonly delayMs: number | undefined;
  readonly runAt: Date | undefined;
  readonly countAttempt: boolean;

  /** @throws {SynodError} `invalid-argument` for wrong options */
  constructor(message: string, options: RetryLaterOptions = {}) {
    checkFields(options, 'options', ['delayMs', 'runAt', 'countAttempt', 'cause']);
    const { delayMs, runAt, countAttempt = true } = options;
    const { runAtMs } = startTimeOf(options);
    if (typeof message !== 'string') throw wrong(message, 'the message of the error', 'a string');
    if (typeof countAttempt !== 'boolean') throw wrong(countAttempt, 'countAttempt', 'true or false');
    super(message, options);
    this.delayMs = delayMs;
    this.runAt = runAt && new Date(runAtMs);
    this.countAttempt = countAttempt;
  }
}
