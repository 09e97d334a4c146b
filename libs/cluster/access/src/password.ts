import { SynodError } from '@synod/runtime';

/** Number of bytes that bcrypt reads. It ignores the rest, so a longer password would also match with a wrong tail. */
export const PASSWORD_BYTES_MAX = 72;

/**
 * Checks a password that is about to be set. A login is never checked, because a stored password may be longer.
 * @throws {SynodError} `invalid-argument` if the password is too long
 */
export function checkNewPassword(password: string): void {
  if (Buffer.byteLength(password) <= PASSWORD_BYTES_MAX) return;
  throw new SynodError(
    'invalid-argument',
    `a password may have at most ${PASSWORD_BYTES_MAX} bytes in UTF-8; choose a shorter one`,
  );
}
