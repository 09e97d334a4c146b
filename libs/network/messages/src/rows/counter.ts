import { SynodError } from '@synod/runtime';

/** Reason why an increment is impossible. */
export type CounterFault = 'not-an-integer' | 'too-large';

const INTEGER = /^(0|-?[1-9]\d*)$/;

/** Adds to an integer that is stored as decimal text. A missing key counts as 0. */
export function addToCounter(stored: Buffer | undefined, by: number): number | CounterFault {
  const text = stored?.toString('latin1') ?? '0';
  if (!INTEGER.test(text)) return 'not-an-integer';
  const sum = Number(text) + by;
  return Number.isSafeInteger(Number(text)) && Number.isSafeInteger(sum) ? sum : 'too-large';
}

/** Returns the error for an increment that a transaction cannot apply. */
export function counterError(key: Buffer, fault: CounterFault): SynodError {
  const reason = fault === 'not-an-integer' ? 'is not a decimal integer' : `would exceed ±${Number.MAX_SAFE_INTEGER}`;
  const name = JSON.stringify(key.toString());
  return new SynodError('failed-precondition', `the value of ${name} ${reason}; the transaction wrote nothing`, {
    reason: 'increment-failed',
  });
}
