import { SynodError } from '@synod/runtime';

/**
 * Adds the missing right to a member's refusal, which has only etcd's words. Returns any other error as it is.
 * @param subject thing that the call uses, such as `the lock "a"`
 */
export function withNeededRight(error: unknown, subject: string, prefix: string): unknown {
  if (!(error instanceof SynodError) || error.kind !== 'permission-denied') return error;
  const quoted = JSON.stringify(prefix);
  const grant = `synod role grant ROLE --coordination --read ${quoted} --write ${quoted}`;
  const message = `permission denied for ${subject}; to allow its use, run: ${grant}`;
  return new SynodError('permission-denied', message, { ...error.details, cause: error });
}
