import { SynodError } from './errors';

/** Returns the error for a read or a transaction with too many keys or bytes. */
export function tooLarge(message: string): SynodError {
  return new SynodError('invalid-argument', message, { reason: 'too-large' });
}

/** Reports whether a part of a refused read or transaction may succeed. */
export function isTooLarge(error: unknown): error is SynodError {
  return error instanceof SynodError && error.details.reason === 'too-large';
}
