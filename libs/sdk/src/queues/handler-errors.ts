import { shareClass } from '@synod/runtime';
import type { StartOptions } from '../api/options';
import { checkFields, wrong } from '../arguments';
import { startTimeOf } from './start-time';

/**
 * Error with which a handler makes its message a dead letter at once, whatever attempts are left.
 * @example
 * ```ts
 * await using worker = synod.queues.work<{ id: number }>('mail', async ({ data }) => {
 *   if (!(await users.get({ id: data.id }))) throw new PermanentError('no such user');
 * });
 * ```
 */
export class PermanentError extends Error {
  static {
    shareClass(this, 'PermanentError');
  }

  /** Name of the class. */
  override readonly name = 'PermanentError';
}

/** Options of a {@link RetryLaterError}. Without a time, the usual backoff applies. */
export interface RetryLaterOptions extends StartOptions {
  /**
   * Whether the attempt counts; true by default. With false, the handler gives its message back, and `onError` is not called. A message can
   * be given back any number of times, and holds up its group meanwhile.
   */
  readonly countAttempt?: boolean | undefined;
  /** Error that led to this one. */
  readonly cause?: unknown;
}

/**
 * Error with which a handler chooses the time of the next attempt. If the attempt counts and was the last, there is no next one.
 * @example
 * ```ts
 * await using worker = synod.queues.work('mail', () => {
 *   throw new RetryLaterError('rate limit', { delayMs: 30_000, countAttempt: false });
 * });
 * ```
 */
export class RetryLaterError extends Error {
  static {
    shareClass(this, 'RetryLaterError');
  }

  /** Name of the class. */
  override readonly name = 'RetryLaterError';
  /** Time before the next attempt, in milliseconds. */
  readonly delayMs: number | undefined;
  /** Time of the next attempt. */
  readonly runAt: Date | undefined;
  /** Whether the attempt counts. */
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
