import { SynodError, type ErrorKind } from '../errors';
import { failureOfRead, mayResend } from './retry';

const ONCE = { idempotent: false };
const IDEMPOTENT = { idempotent: true };

function failure(kind: ErrorKind): SynodError {
  return new SynodError(kind, 'it failed');
}

describe('only-idempotent-requests-are-resent', () => {
  it.each(['unavailable', 'not-leader'] as const)(
    'a request that failed with %s had no effect and is resent',
    (kind) => {
      expect(mayResend(failure(kind), ONCE)).toBe(true);
      expect(mayResend(failure(kind), IDEMPOTENT)).toBe(true);
    },
  );

  it('a request whose answer was lost is resent only if it is idempotent', () => {
    expect(mayResend(failure('outcome-unknown'), ONCE)).toBe(false);
    expect(mayResend(failure('outcome-unknown'), IDEMPOTENT)).toBe(true);
  });

  it.each(['overloaded', 'invalid-argument', 'conflict', 'wrong-shard', 'corrupt'] as const)(
    'a request that failed with %s is not resent',
    (kind) => expect(mayResend(failure(kind), IDEMPOTENT)).toBe(false),
  );
});

describe('the failure of a read', () => {
  it('is unavailable if the answer was lost', () => {
    const lost = failure('outcome-unknown');
    expect(failureOfRead(lost)).toMatchObject({ kind: 'unavailable', message: 'it failed', cause: lost });
  });

  it('is the error itself otherwise', () => {
    for (const error of [failure('not-found'), new TypeError('a bug')]) expect(failureOfRead(error)).toBe(error);
  });
});
